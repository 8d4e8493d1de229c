/*
 * operations.h: the handlers of all control operations (protocol/operations.def), for ctl_open().
 */
#ifndef OPERATIONS_OPERATIONS_H
#define OPERATIONS_OPERATIONS_H

extern const struct ctl_service control_operations;

#endif
