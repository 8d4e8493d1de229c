/*
 * x500.h: the subject of a certificate, in DER, as an identity in ZooKeeper's x509 ACLs.
 *
 * Different subjects must never get the same identity, so a subject is spelled without loss, or not
 * at all.  Subjects that differ only in the string types of their texts are the same.
 */
#ifndef TLS_X500_H
#define TLS_X500_H

#include "base/buf.h"

/*
 * False if tls_session_subject() would omit a part, such as an empty RDN or a value's type, and so
 * give the spelling of another subject.
 */
bool x500_is_spelled_in_full(struct slice subject);

/*
 * Appends the subject as Java's X500Principal.getName() spells it.  Returns false, and leaves an
 * unusable part in ret, if the subject is empty, malformed or too long, if Java releases spell it
 * differently, or if tls_session_subject() gives that spelling to another subject.  The caller must
 * check that the result is UTF-8.
 */
bool x500_format_java(struct slice subject, struct buf *ret);

#endif
