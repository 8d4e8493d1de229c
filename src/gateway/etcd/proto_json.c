/*
 * proto_json.c: one converter for all messages, driven by protobuf-c's descriptors.
 */
#include "config.h"

#include "etcd/proto_json.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>

#include <sodium.h>

#include "base/json.h"
#include "etcd/alloc.h"

static int encode_object(const ProtobufCMessageDescriptor *, json_t *, unsigned, struct buf *);

static const ProtobufCFieldDescriptor *
find_field(const ProtobufCMessageDescriptor *type, const char *name)
{
	const ProtobufCFieldDescriptor *field;
	char snake[64];
	size_t len = 0;

	field = protobuf_c_message_descriptor_get_field_by_name(type, name);
	if (field != NULL)
		return field;
	for (; *name != '\0' && len + 2 < sizeof(snake); name++) {
		if (isupper((unsigned char)*name))
			snake[len++] = '_';
		snake[len++] = (char)tolower((unsigned char)*name);
	}
	snake[len] = '\0';
	return protobuf_c_message_descriptor_get_field_by_name(type, snake);
}

static bool
parse_number(const ProtobufCFieldDescriptor *field, const json_t *value, int64_t *ret)
{
	const char *text = json_string_value(value);
	const ProtobufCEnumValue *named;
	char *end;

	if (field->type == PROTOBUF_C_TYPE_BOOL) {
		*ret = json_is_true(value);
		return json_is_boolean(value);
	}
	if (text == NULL) {
		*ret = json_integer_value(value);
		return json_is_integer(value);
	}
	if (field->type == PROTOBUF_C_TYPE_ENUM) {
		named = protobuf_c_enum_descriptor_get_value_by_name(field->descriptor, text);
		*ret = named != NULL ? named->value : 0;
		return named != NULL;
	}
	errno = 0;
	*ret = strtoll(text, &end, 10);
	return errno == 0 && end != text && *end == '\0';
}

/* Accepts both base64 alphabets, with or without padding. */
static int
decode_base64(const char *text, struct buf *out)
{
	size_t len = strlen(text), start = out->len, n;
	int variant = strpbrk(text, "-_") != NULL ? sodium_base64_VARIANT_URLSAFE_NO_PADDING :
	    sodium_base64_VARIANT_ORIGINAL_NO_PADDING;
	uint8_t *to = buf_grow(out, len + 1);

	while (len > 0 && strchr("=\r\n", text[len - 1]) != NULL)
		len--;
	if (to == NULL || sodium_base642bin(to, len, text, len, "\r\n", &n, NULL, variant) != 0)
		return -EBADMSG;
	out->len = start + n;
	return 0;
}

static int
encode_value(const ProtobufCFieldDescriptor *field, json_t *value, unsigned depth, struct buf *out)
{
	const char *text = json_string_value(value);
	int64_t number;
	size_t start;
	int err = 0;

	if (field->type != PROTOBUF_C_TYPE_MESSAGE && field->type != PROTOBUF_C_TYPE_BYTES &&
	    field->type != PROTOBUF_C_TYPE_STRING) {
		if (!parse_number(field, value, &number))
			return -EBADMSG;
		/* Not proto_number(): a zero counts in a list. */
		proto_varint(out, field->id << 3 | PROTOBUF_C_WIRE_TYPE_VARINT);
		proto_varint(out, (uint64_t)number);
		return 0;
	}
	start = proto_begin(out, field->id);
	if (field->type == PROTOBUF_C_TYPE_MESSAGE)
		err = encode_object(field->descriptor, value, depth + 1, out);
	else if (text == NULL)
		err = -EBADMSG;
	else if (field->type == PROTOBUF_C_TYPE_BYTES)
		err = decode_base64(text, out);
	else
		buf_raw(out, text, strlen(text));
	proto_end(out, start, out->len - start);
	return err;
}

static int
encode_object(const ProtobufCMessageDescriptor *type, json_t *object, unsigned depth,
    struct buf *out)
{
	int err = json_is_object(object) ? 0 : -EBADMSG;
	const char *name;
	json_t *value;

	if (depth > PROTO_DEPTH_MAX)
		return -E2BIG;
	json_object_foreach (object, name, value) {
		const ProtobufCFieldDescriptor *field = find_field(type, name);

		if (err != 0 || field == NULL || json_is_null(value))
			continue;
		if (field->label != PROTOBUF_C_LABEL_REPEATED)
			err = encode_value(field, value, depth, out);
		else if (!json_is_array(value))
			err = -EBADMSG;
		for (size_t i = 0; err == 0 && i < json_array_size(value); i++)
			err = encode_value(field, json_array_get(value, i), depth, out);
	}
	return err;
}

/*
 * Finds where the first object ends, before jansson spends some 200 bytes on each of its values.
 * Returns its length, or -E2BIG.  Syntax errors are left to jansson.
 */
static ssize_t
measure_object(const char *text, size_t len, size_t max_values)
{
	unsigned n_values = 0;
	bool quoted = false;
	int depth = 0;

	for (size_t i = 0; i < len; i++) {
		char c = text[i];

		quoted ^= c == '"';
		if (quoted) {
			i += c == '\\';
			continue;
		}
		depth += (c == '{') - (c == '}');
		if ((c == ',' || c == '{' || c == '[') && ++n_values > max_values)
			return -E2BIG;
		if (c == '}' && depth == 0)
			return (ssize_t)i + 1;
	}
	return (ssize_t)len;
}

int
proto_from_json(const ProtobufCMessageDescriptor *type, struct slice *text, size_t max_fields,
    struct buf *ret)
{
	const char *chars = text->ptr;
	ssize_t measured = measure_object(chars, text->len, max_fields);
	size_t len = (size_t)measured;
	json_t *object;
	int err;

	if (measured <= 0)
		return (int)measured; /* an empty body is an empty message */
	object = json_loadb(chars, len, 0, NULL);
	err = encode_object(type, object, 1, ret);
	json_decref(object);
	while (len < text->len && isspace((unsigned char)chars[len]))
		len++;
	*text = slice_of(chars + len, text->len - len);
	return buf_error(ret) != 0 ? -E2BIG : err;
}

static void
print_base64(struct slice bytes, struct buf *out)
{
	size_t size = sodium_base64_encoded_len(bytes.len, sodium_base64_VARIANT_ORIGINAL);
	char *to = (char *)buf_grow(out, size + 1);

	if (to == NULL)
		return;
	sodium_bin2base64(to + 1, size, bytes.ptr, bytes.len, sodium_base64_VARIANT_ORIGINAL);
	to[0] = to[size] = '"';
}

static void
print_string(struct slice bytes, struct buf *out)
{
	json_t *string = json_of_text(bytes);
	char *text = etcd_allocated(json_dumps(string, JSON_ENCODE_ANY));

	buf_raw(out, text, strlen(text));
	free(text);
	json_decref(string);
}

static void
print_value(const ProtobufCFieldDescriptor *field, const struct proto_field *f, struct buf *out)
{
	switch (field->type) {
	case PROTOBUF_C_TYPE_MESSAGE:
		proto_to_json(field->descriptor, f->bytes, out);
		break;
	case PROTOBUF_C_TYPE_BYTES:
		print_base64(f->bytes, out);
		break;
	case PROTOBUF_C_TYPE_STRING:
		print_string(f->bytes, out);
		break;
	case PROTOBUF_C_TYPE_BOOL:
		buf_printf(out, "%s", f->number != 0 ? "true" : "false");
		break;
	case PROTOBUF_C_TYPE_ENUM:
		buf_printf(out, "\"%s\"",
		    protobuf_c_enum_descriptor_get_value(field->descriptor, (int)f->number)->name);
		break;
	case PROTOBUF_C_TYPE_UINT64:
		buf_printf(out, "\"%" PRIu64 "\"", f->number);
		break;
	default:
		buf_printf(out, "\"%" PRId64 "\"", (int64_t)f->number);
	}
}

void
proto_to_json(const ProtobufCMessageDescriptor *type, struct slice message, struct buf *ret)
{
	const ProtobufCFieldDescriptor *field, *last = NULL;
	bool in_list = false;
	struct proto_field f;

	buf_u8(ret, '{');
	for (; proto_next(&message, &f); last = field) {
		field = protobuf_c_message_descriptor_get_field(type, f.id);
		assert(field != NULL);
		if (in_list && field != last)
			buf_u8(ret, ']');
		if (last != NULL)
			buf_u8(ret, ',');
		in_list = field->label == PROTOBUF_C_LABEL_REPEATED;
		if (field != last)
			buf_printf(ret, "\"%s\":%s", field->name, in_list ? "[" : "");
		print_value(field, &f, ret);
	}
	if (in_list)
		buf_u8(ret, ']');
	buf_u8(ret, '}');
}
