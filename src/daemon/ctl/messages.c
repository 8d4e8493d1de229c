/*
 * messages.c: reads the keys of requests, and sets those of replies.
 *
 * A reply is {"ok":true, ...} or {"ok":false, "refusal":CODE, "error":"EPERM", "text":SENTENCE}.
 */
#include "config.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/hex.h"
#include "base/json.h"
#include "base/line.h"
#include "ctl/ctl_internal.h"

int
ctl_refuse_as(json_t *reply, enum refusal refusal)
{
	const struct refusal_info *info = refusal_info(refusal);

	ctl_set_error(reply, info->err, info->text);
	json_object_set_new(reply, "refusal", json_string(info->code));
	return info->err;
}

void
ctl_set_error(json_t *reply, int err, const char *text)
{
	const char *code = json_string_value(json_object_get(reply, "refusal"));
	const char *name = strerrorname_np(-err);

	json_object_set_new(reply, "ok", json_false());
	json_object_set_new(reply, "error",
	    json_string(name != NULL ? name : "EIO"));
	if (code == NULL || refusal_info(refusal_parse(code))->err != err)
		json_set_text(reply, "refusal", refusal_info(refusal_of_errno(err))->code);
	if (text == NULL && json_object_get(reply, "text") != NULL)
		return;
	if (text == NULL && err == -EROFS)
		text = refusal_errno_text(err);
	json_set_text(reply, "text", text != NULL ? text : strerror(-err));
}

json_t *
ctl_error(int err, const char *text)
{
	json_t *reply = json_object();

	ctl_set_error(reply, err, text);
	return reply;
}

int
ctl_refuse(json_t *reply, int err, const char *fmt, ...)
{
	char text[256];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	json_set_text(reply, "text", text);
	return err;
}

void
set_text(json_t *obj, const char *key, const char *bytes, size_t len)
{
	json_object_set_new(obj, key, json_of_text(slice_of(bytes, len)));
}

void
set_int(json_t *obj, const char *key, json_int_t n)
{
	json_object_set_new(obj, key, json_integer(n));
}

void
get_line(const json_t *request, const char *key, char *ret, size_t size)
{
	const json_t *text = json_object_get(request, key);

	ret[line_clean(slice_of(json_string_value(text), json_string_length(text)), ret,
	    size - 1)] = '\0';
}

bool
history_get_path(json_t *obj, const char *key, char *ret, size_t size, size_t *ret_len)
{
	json_t *text = json_object_get(obj, key);
	const char *hex;
	char name[32];

	snprintf(name, sizeof(name), "%s_hex", key);
	hex = json_string_value(json_object_get(obj, name));
	if (hex != NULL) {
		*ret_len = strlen(hex) / 2;
		return *ret_len <= size && hex_parse(hex, (uint8_t *)ret, *ret_len) == 0;
	}
	*ret_len = json_string_length(text);
	if (!json_is_string(text) || *ret_len > size)
		return false;
	memcpy(ret, json_string_value(text), *ret_len);
	return true;
}
