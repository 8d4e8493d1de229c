/*
 * file_routes.c: raw content, conditional requests, commits and searches.
 */
#include "config.h"

#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/limits_requests.h"
#include "govcommon/result.h"
#include "web/exchange.h"

enum { ETAG_BYTES = 48, NODE_DIGITS = 16 };

/* The revision alone would not change when another file of the same commit takes the path. */
static void
add_etag(struct exchange *x, const json_t *reply, char ret[ETAG_BYTES])
{
	snprintf(ret, ETAG_BYTES, "\"%lld-%.*s\"", gov_int(reply, "rev"), NODE_DIGITS,
	    gov_str(reply, "node"));
	http_add_header(x->call, "etag", ret);
}

/* Of the reply to a "raw" get.  The pointer is NULL if the reply has none. */
static struct slice
raw_content(const json_t *reply)
{
	const json_t *content = json_object_get(reply, "content");

	return slice_of(json_string_value(content), json_string_length(content));
}

void
respond_file(struct exchange *x, json_t *reply)
{
	const char *known = request_header(x->call, "if-none-match");
	const struct slice content = raw_content(reply);
	char etag[ETAG_BYTES];

	if (respond_if_refused(x, reply))
		return;
	if (strcmp(gov_str(reply, "type"), "directory") == 0) {
		(void)respond_refusal(x, REFUSAL_is_directory,
		    "the path is a directory; list it with /api/v1/list?path=PATH");
		return;
	}
	if (content.ptr == NULL) {
		(void)respond_refusal(x, REFUSAL_try_again, "govfsd on this host is older than "
		    "govfs-web; use another host, or run 'systemctl reload govfs'");
		return;
	}
	add_etag(x, reply, etag);
	http_add_header(x->call, "content-disposition", "attachment");
	if (strcmp(known, "*") == 0 || strstr(known, etag) != NULL)
		http_respond(x->call, 304, NULL, SLICE_EMPTY);
	else
		http_respond(x->call, 200, "application/octet-stream", content);
}

/* Takes an ETag or a bare revision.  Compressing proxies add W/, and shells remove quotes. */
static bool
parse_etag(const char *text, json_t *request)
{
	const char *tag = text + (strncmp(text, "W/", 2) == 0 ? 2 : 0);
	const char *digits = tag + (*tag == '"'), *end = digits + strspn(digits, "0123456789");

	if (end == digits || end - digits > 18 || *digits == '0')
		return false;
	json_set_number(request, "if_rev", strtoull(digits, NULL, 10));
	if (*end == '-' && strspn(end + 1, "0123456789abcdef") == NODE_DIGITS) {
		json_object_set_new(request, "if_node", json_stringn(end + 1, NODE_DIGITS));
		end += 1 + NODE_DIGITS;
	}
	return strcmp(end, *tag == '"' ? "\"" : "") == 0;
}

/* A condition that cannot be enforced is refused, never ignored. */
static bool
set_condition(struct exchange *x)
{
	const char *match = http_header(x->call, "if-match").ptr;
	const char *none_match = http_header(x->call, "if-none-match").ptr;

	if ((match != NULL && (none_match != NULL || !parse_etag(match, x->request))) ||
	    (none_match != NULL && strcmp(none_match, "*") != 0))
		return respond_refusal(x, REFUSAL_invalid, "unsupported condition; send either "
		    "If-Match with one ETag of this file, or 'If-None-Match: *'");
	if (none_match != NULL)
		json_set_number(x->request, "if_rev", 0);
	return true;
}

static bool
set_content(struct exchange *x)
{
	if (*request_header(x->call, "content-range") != '\0' ||
	    *request_header(x->call, "content-encoding") != '\0')
		return respond_refusal(x, REFUSAL_invalid, "Content-Range and Content-Encoding are "
		    "not supported; send the whole file uncompressed");
	if (x->call->body.len > LIMIT_FILE_MAX)
		return respond_refusal(x, REFUSAL_too_large, "a file can hold at most %u MiB",
		    LIMIT_FILE_MAX >> 20);
	return json_set_bytes(x->request, "content", x->call->body) == 0 ||
	    respond_refusal(x, REFUSAL_internal, "out of memory");
}

static void
get_file(struct exchange *x, bool content, reply_fn *then)
{
	json_t *get = json_pack("{s:s, s:b, s:b, s:O*, s:O*}", "request", "get", "raw", true,
	    "content", content, "path", json_object_get(x->request, "path"),
	    "path_hex", json_object_get(x->request, "path_hex"));

	upstream_send(x, get, then);
	json_decref(get);
}

/* GET follows symbolic links, so its ETag is a condition on their target. */
static void
on_resolved(struct exchange *x, json_t *file)
{
	if (gov_refusal(file) == REFUSAL_NONE) {
		json_object_del(x->request, "path");
		json_object_del(x->request, "path_hex");
		json_object_update_new(x->request, json_pack("{s:O*, s:O*}",
		    "path", json_object_get(file, "path"),
		    "path_hex", json_object_get(file, "path_hex")));
	}
	exchange_forward(x);
}

void
start_file_write(struct exchange *x)
{
	if (!set_condition(x) || (exchange_is(x, "PUT") && !set_content(x)))
		return;
	if (exchange_is(x, "PUT") && gov_int(x->request, "if_rev") != 0)
		get_file(x, false, on_resolved);
	else
		exchange_forward(x);
}

static bool
is_pending(const json_t *reply)
{
	return gov_result_of(reply).http_status == 202;
}

/* Turns the reply to a dry run into the error of the real request, and keeps the diff. */
static void
adopt_dry_run_failure(const struct exchange *x, json_t *reply)
{
	json_t *failure = json_incref(json_object_get(reply, "failure"));

	if (failure == NULL && gov_int(reply, "needs") > 0 &&
	    !json_is_true(json_object_get(x->request, "break_glass")) &&
	    !json_is_true(json_object_get(x->request, "propose")))
		failure = refusal_reply(REFUSAL_needs_approval, NULL);
	if (failure == NULL)
		return;
	json_object_del(reply, "failure");
	json_object_update_new(reply, failure);
}

void
respond_commit(struct exchange *x, json_t *reply)
{
	adopt_dry_run_failure(x, reply);
	if (!respond_if_refused(x, reply))
		respond_json(x->call, (unsigned)gov_result_of(reply).http_status, reply);
}

/* If another writer came in between, the client must not get the ETag of content it never saw. */
static void
on_read_back(struct exchange *x, json_t *file)
{
	const struct slice content = raw_content(file);
	char etag[ETAG_BYTES];

	if (content.ptr != NULL && slice_eq(content, x->call->body))
		add_etag(x, file, etag);
	respond_commit(x, x->memory);
}

/* The commit's revision is not the file's if the content was already the same. */
static void
read_back(struct exchange *x, json_t *commit)
{
	x->memory = json_incref(commit);
	get_file(x, true, on_read_back);
}

void
respond_file_write(struct exchange *x, json_t *reply)
{
	const enum refusal refusal = gov_refusal(reply);

	if (refusal == REFUSAL_NONE && exchange_is(x, "PUT") && !is_pending(reply) &&
	    !json_is_true(json_object_get(x->request, "dry_run")))
		read_back(x, reply);
	else if ((refusal == REFUSAL_exists && json_object_get(x->request, "if_rev") != NULL) ||
	    (refusal == REFUSAL_not_found && gov_int(x->request, "if_rev") != 0))
		respond_error(x, 412, reply);
	else
		respond_commit(x, reply);
}

/* govfsd searches in short slices.  Joining them here saves the client a round trip for each. */
void
respond_search(struct exchange *x, json_t *reply)
{
	json_t *entries = json_object_get(reply, "entries"), *next = json_object_get(reply, "next");
	json_t *earlier = json_object_get(x->memory, "entries");
	long long left = gov_int(x->request, "limit");

	if (respond_if_refused(x, reply))
		return;
	left = (left < LIMIT_LIST_PAGE ? left : LIMIT_LIST_PAGE) -
	    (long long)json_array_size(entries);
	if (earlier != NULL) {
		json_array_extend(earlier, entries);
		json_object_set(reply, "entries", earlier);
		json_set_number(reply, "scanned",
		    gov_int(reply, "scanned") + gov_int(x->memory, "scanned"));
	}
	if (next == NULL || left <= 0 ||
	    uv_now(uv_default_loop()) - x->started_ms >= LIMIT_API_SEARCH_MS) {
		respond_json(x->call, 200, reply);
		return;
	}
	json_decref(x->memory);
	x->memory = json_incref(reply);
	json_object_set(x->request, "after", next);
	json_set_number(x->request, "limit", left);
	json_object_del(x->request, "sync");
	exchange_forward(x);
}

/* Names users as 'gov blame --json' does. */
static void
name_authors(json_t *reply)
{
	json_t *names = json_object(), *line;
	char uid[24], strings[16384];
	size_t i;

	json_array_foreach(json_object_get(reply, "lines"), i, line) {
		const char *behind = gov_str(line, "user");
		json_t *name;

		if (json_object_get(line, "uid") == NULL)
			continue;
		snprintf(uid, sizeof(uid), "%lld", gov_int(line, "uid"));
		if (json_object_get(names, uid) == NULL) {
			struct passwd entry, *pw = NULL;

			(void)getpwuid_r((uid_t)gov_int(line, "uid"), &entry, strings,
			    sizeof(strings), &pw);
			json_set_text(names, uid, pw != NULL ? pw->pw_name : uid);
		}
		if (*behind != '\0')
			name = json_sprintf("%s (%s)", behind, gov_str(names, uid));
		else
			name = json_string(gov_str(names, uid));
		json_object_set_new(line, "user", name);
	}
	json_decref(names);
}

void
respond_blame(struct exchange *x, json_t *reply)
{
	if (!respond_if_refused(x, reply))
		exchange_look_up(x, reply, name_authors, respond_reply);
}
