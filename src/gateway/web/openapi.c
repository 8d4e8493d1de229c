/*
 * openapi.c: generates the OpenAPI document from the routes and their operations.
 *
 * The document is written as JSON, which every YAML parser reads too.
 */
#include "config.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#include "web/exchange.h"

#define PREFIX "/api/v1"

static const char introduction[] =
    "Each operation is a request of govfs-control(7), and returns that request's reply. "
    "docs/http-api.md has examples, limits and proxy configurations.\n\n"
    "Paths start at the root of the tree. In a URL, a path is percent-encoded and may contain "
    "slashes. In JSON, a path that is not UTF-8 is hexadecimal, under the same key plus `_hex`. "
    "Unknown query parameters and body keys are errors. Clients must ignore unknown reply keys. "
    "`sync=true` makes a read linearizable.";
static const char error_help[] =
    "`code` is a refusal of govfs-control(7), which also lists the HTTP statuses. `cause` is for "
    "people. A rejected dry run has the status and code of the real request. If the diff could be "
    "computed, the error also has `files` and the other keys of a successful dry run.";

static json_t *describe_type(const struct schema *);

/* The depth of the recursion is that of the schemas. */
/* NOLINTBEGIN(misc-no-recursion) */
static json_t *
refer_to(const struct schema *type)
{
	if (type->name == NULL)
		return describe_type(type);
	return json_pack("{s:s+}", "$ref", "#/components/schemas/", type->name);
}

/* A path cannot be required, because either of its keys will do. */
static void
add_property(json_t *object, const struct schema_field *field, bool is_required)
{
	json_t *properties = json_object_get(object, "properties");
	char hex_key[64];

	json_object_set_new(properties, field->name, refer_to(field->type));
	if (field->type->kind == SCHEMA_PATH) {
		snprintf(hex_key, sizeof(hex_key), "%s_hex", field->name);
		json_object_set_new(properties, hex_key, refer_to(field->type));
	} else if (is_required) {
		if (json_object_get(object, "required") == NULL)
			json_object_set_new(object, "required", json_array());
		json_array_append_new(json_object_get(object, "required"),
		    json_string(field->name));
	}
}

static json_t *
describe_object(const struct schema *type)
{
	json_t *object = json_pack("{s:s, s:{}}", "type", "object", "properties");
	const struct schema_field *field = NULL;

	while ((field = schema_next_field(type, field)) != NULL)
		add_property(object, field, schema_requires(type, field));
	return object;
}

static json_t *
describe_text(const struct schema *type)
{
	json_t *text = json_pack("{s:s}", "type", "string");

	if (type->choices != NULL)
		json_object_set_new(text, "enum", json_array());
	for (size_t i = 0; type->choices != NULL && type->choices[i] != NULL; i++)
		json_array_append_new(json_object_get(text, "enum"), json_string(type->choices[i]));
	return text;
}

static json_t *
describe_type(const struct schema *type)
{
	switch (type->kind) {
	case SCHEMA_ANY:
		return json_object();
	case SCHEMA_FLAG:
		return json_pack("{s:s}", "type", "boolean");
	case SCHEMA_COUNT:
		return json_pack("{s:s, s:s, s:i, s:o*}", "type", "integer", "format", "int64",
		    "minimum", 0, "maximum",
		    type->max != 0 ? json_integer((json_int_t)type->max) : NULL);
	case SCHEMA_INTEGER:
		return json_pack("{s:s, s:s}", "type", "integer", "format", "int64");
	case SCHEMA_REAL:
		return json_pack("{s:s}", "type", "number");
	case SCHEMA_TEXT:
	case SCHEMA_PATH:
		return describe_text(type);
	case SCHEMA_TEXT_OR_NULL:
		return json_pack("{s:s, s:b}", "type", "string", "nullable", true);
	case SCHEMA_MODE:
	case SCHEMA_REVISION:
		return json_pack("{s:[{s:s}, {s:s}]}", "oneOf", "type", "string",
		    "type", "integer");
	case SCHEMA_LIST:
		return json_pack("{s:s, s:o}", "type", "array", "items", refer_to(type->items));
	case SCHEMA_MAP:
		return json_pack("{s:s, s:o}", "type", "object", "additionalProperties",
		    refer_to(type->items));
	case SCHEMA_OBJECT:
		return describe_object(type);
	}
	abort();
}
/* NOLINTEND(misc-no-recursion) */

static json_t *
content_of(const char *media, json_t *schema /* takes */)
{
	return json_pack("{s:{s:o}}", media, "schema", schema);
}

static json_t *
raw_content(const char *media)
{
	const bool is_binary = strcmp(media, "application/octet-stream") == 0;

	return content_of(media,
	    json_pack("{s:s, s:s*}", "type", "string", "format", is_binary ? "binary" : NULL));
}

static void
add_parameter(json_t *operation, struct slice name, const char *in, bool is_required,
    const struct schema *type)
{
	static const struct schema text = {.kind = SCHEMA_TEXT};

	/* In a URL, a mode or a revision is always text. */
	if (type == NULL || type->kind == SCHEMA_MODE || type->kind == SCHEMA_REVISION)
		type = &text;
	json_array_append_new(json_object_get(operation, "parameters"),
	    json_pack("{s:s%, s:s, s:b, s:o}", "name", name.ptr, name.len, "in", in, "required",
	    is_required, "schema", refer_to(type)));
}

static void
add_arguments(json_t *operation, const struct route *route)
{
	json_t *body = json_pack("{s:s, s:{}}", "type", "object", "properties");
	struct slice names = route_names(route->args);
	const struct schema_field *field;
	char capture[64];

	while ((field = route_next_argument(route, &names)) != NULL) {
		const bool is_required = route_requires(route, field);

		snprintf(capture, sizeof(capture), "{%s}", field->name);
		if (strstr(route->pattern, capture) != NULL)
			add_parameter(operation, slice_str(field->name), "path", true, field->type);
		else if (strcmp(route->method, "POST") == 0)
			add_property(body, field, is_required);
		else
			add_parameter(operation, slice_str(field->name), "query", is_required,
			    field->type);
	}
	if (strcmp(route->method, "GET") == 0 && !route->is_public)
		add_parameter(operation, slice_str("sync"), "query", false,
		    schema_find(&schema_Request, "sync")->type);
	for (names = route_names(route->headers); names.len > 0;)
		add_parameter(operation, next_field(&names, ' '), "header", false, NULL);
	if (strcmp(route->method, "PUT") == 0)
		json_object_set_new(operation, "requestBody",
		    json_pack("{s:o}", "content", raw_content("application/octet-stream")));
	if (json_object_size(json_object_get(body, "properties")) > 0)
		json_object_set_new(operation, "requestBody", json_pack("{s:o}", "content",
		    content_of("application/json", json_incref(body))));
	json_decref(body);
}

static json_t *
success_content(const struct route *route)
{
	const struct schema *reply = route->reply;

	if (route->media != NULL)
		return raw_content(route->media);
	if (reply == NULL)
		reply = operation_find(route->operation)->reply;
	return content_of("application/json", refer_to(reply != NULL ? reply : &schema_Done));
}

static json_t *
describe_responses(const struct route *route)
{
	json_t *responses = json_pack("{s:{s:s, s:o}, s:{s:s}}", "200", "description", "Success",
	    "content", success_content(route), "default", "$ref", "#/components/responses/Error");

	if (route->respond == respond_commit || route->respond == respond_file_write)
		json_object_set_new(responses, "202", json_pack("{s:s, s:o}", "description",
		    "A proposal was created or a rollout started",
		    "content", success_content(route)));
	if (route->respond == respond_file)
		json_object_set_new(responses, "304", json_pack("{s:s}", "description",
		    "Not modified"));
	return responses;
}

static void
add_route(json_t *paths, const struct route *route)
{
	const char *path = route->pattern + strlen(PREFIX);
	json_t *operation = json_pack("{s:s, s:s, s:s*, s:[]}", "operationId", route->id, "summary",
	    route->summary, "description", route->help, "parameters");
	char method[8] = "";

	assert(slice_begins(slice_str(route->pattern), PREFIX));
	assert(strlen(route->method) < sizeof(method));
	if (route->is_public)
		json_object_set_new(operation, "security", json_array());
	add_arguments(operation, route);
	json_object_set_new(operation, "responses", describe_responses(route));
	for (size_t i = 0; route->method[i] != '\0'; i++)
		method[i] = (char)tolower((unsigned char)route->method[i]);
	if (json_object_get(paths, path) == NULL)
		json_object_set_new(paths, path, json_object());
	json_object_set_new(json_object_get(paths, path), method, operation);
}

static json_t *
api_key(const char *in, const char *name)
{
	return json_pack("{s:s, s:s, s:s}", "type", "apiKey", "in", in, "name", name);
}

static json_t *
describe_components(void)
{
	json_t *schemas = json_object();

#define TYPE(name, ...) json_object_set_new(schemas, #name, describe_type(&schema_##name));
#include "protocol/types.def"
	json_object_del(schemas, "Request"); /* only the control socket has its keys */
	return json_pack("{s:{s:{s:s, s:s}, s:o, s:o, s:o, s:o, s:o}, s:{s:{s:s, s:o}}, s:o}",
	    "securitySchemes", "bearer", "type", "http", "scheme", "bearer",
	    "token", api_key("header", "X-Govfs-Token"),
	    "cookie", api_key("cookie", "govfs_login"),
	    "csrf", api_key("header", "X-Govfs-CSRF"),
	    "proxy", api_key("header", "X-Govfs-Proxy-Token"),
	    "proxyUser", api_key("header", "X-Govfs-User"),
	    "responses", "Error", "description", error_help,
	    "content", content_of("application/json", refer_to(&schema_ApiError)),
	    "schemas", schemas);
}

static char *
generate_document(void)
{
	json_t *paths = json_object(), *document;
	char *text;

	for (const struct route *route = routes; route->method != NULL; route++) {
		if (route->id != NULL)
			add_route(paths, route);
	}
	document = json_pack("{s:s, s:{s:s, s:s, s:s}, s:[{s:s}], "
	    "s:[{s:[]}, {s:[]}, {s:[], s:[]}, {s:[], s:[], s:[]}], s:o, s:o}", "openapi", "3.0.3",
	    "info", "title", "govfs HTTP API", "version", "1", "description", introduction,
	    "servers", "url", PREFIX,
	    "security", "bearer", "token", "cookie", "csrf", "proxy", "proxyUser", "csrf",
	    "paths", paths, "components", describe_components());
	text = json_dumps(document, JSON_INDENT(1));
	json_decref(document);
	return text;
}

void
start_openapi(struct exchange *x)
{
	static char *text; /* the route is public, so the work is done only once */

	if (text == NULL)
		text = generate_document();
	if (text == NULL)
		http_abort(x->call);
	else
		http_respond(x->call, 200, x->route->media, slice_str(text));
}
