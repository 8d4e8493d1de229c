/*
 * registration.h: what the file of a service instance says.
 *
 * govfsd, gov and the Nacos gateway all judge an instance by these functions.  A plain file has an
 * address and then labels, separated by white space.  nacos_file.h describes a Nacos instance.
 */
#ifndef REGISTRATION_REGISTRATION_H
#define REGISTRATION_REGISTRATION_H

#include "base/json.h"
#include "rules/instances.h"

enum { ADDRESS_HOST_MAX = 253, LABEL_KEY_MAX = 63 };

struct address {
	char text[ADDRESS_HOST_MAX + sizeof("[]:65535")];
	char host[ADDRESS_HOST_MAX + sizeof("[]:65535")]; /* without brackets */
	bool is_ip;
};

bool address_is_host_name(const char *);
/* HOST:PORT or [IPV6]:PORT. */
bool address_parse(struct slice, struct address *ret);

enum instance_state { INSTANCE_UP, INSTANCE_DISABLED, INSTANCE_LOST, N_INSTANCE_STATES };

/* An instance's file.  Its first LIMIT_INSTANCE_CONTENT bytes suffice, except for Nacos. */
struct registration {
	const struct service_root *root;
	struct slice name, content;
	bool is_truncated; /* the file is longer than `content' */
};

/* The state of a registered instance without a flag.  *ret_cause: why it is lost; or NULL. */
enum instance_state registration_state(const struct registration *, const char **ret_cause);
/* False: it has no address, so formats and templates skip it.  Labels never matter here. */
bool registration_address(const struct registration *, struct address *ret);
/* A new object of strings.  Appends the words that are no labels to `ignored', unless NULL. */
json_t *registration_labels(const struct registration *, json_t *ignored);

/* Is the text KEY=VALUE[,KEY=VALUE...]?  A comma that no KEY= follows belongs to a value. */
bool label_selector_valid(const char *);
/* Does the object have all labels of that valid selector? */
bool label_selector_matches(const char *, const json_t *labels);

#endif
