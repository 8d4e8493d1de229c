/*
 * govimport.h: the command of gov for what other stores have.
 */
#ifndef GOVIMPORT_GOVIMPORT_H
#define GOVIMPORT_GOVIMPORT_H

#include "govcommon/govcommon.h"

extern const struct cmd cmd_import;

#endif
