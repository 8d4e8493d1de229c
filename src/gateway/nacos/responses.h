/*
 * responses.h: the HTTP encodings of an operation's result.
 *
 * Version 1 sends plain values.  Versions 2 and 3 wrap them in {"code", "message", "data"}.
 */
#ifndef NACOS_RESPONSES_H
#define NACOS_RESPONSES_H

#include "nacos/nacos_internal.h"

typedef void nacos_send_fn(struct nacos_call *, json_t *result);

nacos_send_fn nacos_send_true, nacos_send_ok, nacos_send_json, nacos_send_list, nacos_send_services,
    nacos_send_content, nacos_send_changes, nacos_send_namespaces, nacos_send_healthy;
nacos_send_fn nacos_wrap_true, nacos_wrap_ok, nacos_wrap_json, nacos_wrap_content,
    nacos_wrap_config, nacos_wrap_list, nacos_wrap_hosts, nacos_wrap_services,
    nacos_wrap_namespaces;
void nacos_send_failure(struct nacos_call *, unsigned status, json_t *result);

#endif
