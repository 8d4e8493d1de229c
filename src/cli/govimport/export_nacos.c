/*
 * export_nacos.c: stages a Nacos export, which has the files GROUP/DATA_ID and their metadata.
 */
#include "config.h"

#include "govimport/export.h"

#include <assert.h>
#include <yaml.h>

#define METADATA ".metadata.yml"
#define DIRECTORY "nacos/config"

struct nacos_export {
	struct export *export;
	const char *namespace;
	bool has_metadata;
	yaml_document_t metadata; /* if `has_metadata' */
};

static int
fail_metadata(const struct nacos_export *n, const char *cause)
{
	return gov_fail("%s: nothing was changed: cannot read " METADATA ": %s; export the "
	    "configurations again", n->export->file, cause);
}

static int
parse_metadata(struct nacos_export *n, struct slice text)
{
	yaml_parser_t parser;
	int code = EXIT_OK;

	if (n->has_metadata || text.len == 0)
		return fail_metadata(n, n->has_metadata ? "it occurs twice" : "it is empty");
	if (!yaml_parser_initialize(&parser))
		return gov_fail("out of memory");
	yaml_parser_set_input_string(&parser, text.ptr, text.len);
	n->has_metadata = yaml_parser_load(&parser, &n->metadata);
	if (!n->has_metadata)
		code = fail_metadata(n, parser.problem != NULL ? parser.problem : "out of memory");
	yaml_parser_delete(&parser);
	return code;
}

static int
stage_nacos_member(void *arg, char *name, struct slice content)
{
	char *slash = strchr(name, '/');
	struct nacos_export *n = arg;

	if (strcmp(name, METADATA) == 0)
		return parse_metadata(n, content);
	if (strcmp(name, ".meta.yml") == 0) /* the older format, which has no types */
		return EXIT_OK;
	if (slash == NULL || slash != strrchr(name, '/'))
		return changeset_fail(name, "a Nacos export contains only GROUP/DATA_ID files");
	*slash = '\0';
	return export_stage(n->export, DIRECTORY,
	    (const char *[]){n->namespace, name, slash + 1, NULL}, content);
}

/* NULL unless the node is a scalar. */
static const char *
text_of(const yaml_node_t *node)
{
	return node != NULL && node->type == YAML_SCALAR_NODE ?
	    (const char *)node->data.scalar.value : NULL;
}

/* NULL unless the node is a mapping with that key. */
static const yaml_node_t *
value_of(yaml_document_t *document, const yaml_node_t *map, const char *key)
{
	if (map == NULL || map->type != YAML_MAPPING_NODE)
		return NULL;
	for (const yaml_node_pair_t *pair = map->data.mapping.pairs.start;
	    pair < map->data.mapping.pairs.top; pair++) {
		const char *name = text_of(yaml_document_get_node(document, pair->key));

		if (name != NULL && strcmp(name, key) == 0)
			return yaml_document_get_node(document, pair->value);
	}
	return NULL;
}

/* Like Nacos, this skips an entry whose file is not in the export. */
static int
stage_type(struct nacos_export *n, const yaml_node_t *entry)
{
	const char *group = text_of(value_of(&n->metadata, entry, "group"));
	const char *id = text_of(value_of(&n->metadata, entry, "dataId"));
	const char *type = text_of(value_of(&n->metadata, entry, "type"));
	struct staged_file *file;
	struct slice value;

	if (group == NULL || id == NULL)
		return fail_metadata(n, "an entry lacks its group or dataId");
	if (type == NULL || *type == '\0' || strcmp(type, "null") == 0)
		return EXIT_OK;
	file = export_find(n->export, DIRECTORY, (const char *[]){n->namespace, group, id, NULL});
	value = slice_str(type);
	if (file != NULL && file->wanted)
		changeset_set_attribute(file, "user.type", &value);
	return file != NULL ? EXIT_OK : EXIT_FAILED;
}

static int
stage_types(struct nacos_export *n)
{
	const yaml_node_t *list;
	int code = EXIT_OK;

	assert(n->has_metadata);
	list = value_of(&n->metadata, yaml_document_get_root_node(&n->metadata), "metadata");
	if (list == NULL || list->type != YAML_SEQUENCE_NODE)
		return fail_metadata(n, "it has no list named metadata");
	for (const yaml_node_item_t *item = list->data.sequence.items.start;
	    code == EXIT_OK && item < list->data.sequence.items.top; item++)
		code = stage_type(n, yaml_document_get_node(&n->metadata, *item));
	return code;
}

int
export_stage_nacos(struct export *e)
{
	struct nacos_export n = {e, e->namespace != NULL ? e->namespace : "public"};
	int code = changeset_read_zip(buf_slice(&e->zip), e->file, stage_nacos_member, &n);

	if (code == EXIT_OK && n.has_metadata)
		code = stage_types(&n);
	if (n.has_metadata)
		yaml_document_delete(&n.metadata);
	return code;
}
