/*
 * proto_json.h: conversion between protobuf and the JSON of etcd's HTTP gateway.
 *
 * Bytes are base64, 64-bit numbers are strings, enums are names, and defaults are omitted.
 * Input may also use plain numbers and lowerCamelCase names.  Unknown names are ignored.
 */
#ifndef ETCD_PROTO_JSON_H
#define ETCD_PROTO_JSON_H

#include "etcd/proto.h"

/*
 * Takes one JSON object and the white space after it off `text', and appends its protobuf
 * encoding.  Returns 0, -EBADMSG, or -E2BIG for too many fields or levels.
 */
int proto_from_json(const ProtobufCMessageDescriptor *, struct slice *text, size_t max_fields,
    struct buf *ret);
/* Appends the JSON for one of our responses.  Elements of a list must be adjacent in it. */
void proto_to_json(const ProtobufCMessageDescriptor *, struct slice message, struct buf *ret);

#endif
