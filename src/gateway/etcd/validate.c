/*
 * validate.c: required fields, operation limits and duplicate keys.
 */
#include "config.h"

#include "etcd/validate.h"

#include <sys/param.h>

#include "etcd/alloc.h"
#include "etcd/range.h"

/* A put or deletion that one operation of a branch may perform. */
struct write {
	struct key_span span;
	size_t op_idx;
};

struct writes {
	struct buf puts, deletes; /* of struct write */
};

static enum etcd_error check_op(const Etcd__RequestOp *, size_t max_ops);

static size_t
n_ops(const Etcd__TxnRequest *txn)
{
	return txn->n_success + txn->n_failure;
}

/* Numbers the operations of both branches together. */
static const Etcd__RequestOp *
nth_op(const Etcd__TxnRequest *txn, size_t i)
{
	return i < txn->n_success ? txn->success[i] : txn->failure[i - txn->n_success];
}

static enum etcd_error
check_txn(const Etcd__TxnRequest *txn, size_t max_ops)
{
	size_t widest = MAX(txn->n_compare, MAX(txn->n_success, txn->n_failure));
	enum etcd_error error = ETCD_OK;

	if (widest > max_ops)
		return ETCD_TOO_MANY_OPS;
	for (size_t i = 0; i < txn->n_compare; i++) {
		const Etcd__Compare *compare = txn->compare[i];

		if (compare->key.len == 0)
			return ETCD_EMPTY_KEY;
		if ((unsigned)compare->target > ETCD__COMPARE__TARGET__LEASE ||
		    (unsigned)compare->result > ETCD__COMPARE__RESULT__NOT_EQUAL)
			return ETCD_MALFORMED;
	}
	for (size_t i = 0; error == ETCD_OK && i < n_ops(txn); i++)
		error = check_op(nth_op(txn, i), max_ops - widest);
	return error;
}

static enum etcd_error
check_put(const Etcd__PutRequest *put)
{
	if (put->key.len == 0)
		return ETCD_EMPTY_KEY;
	if (put->ignore_value && put->value.len > 0)
		return ETCD_VALUE_PROVIDED;
	return put->ignore_lease && put->lease != 0 ? ETCD_LEASE_PROVIDED : ETCD_OK;
}

static enum etcd_error
check_range(const Etcd__RangeRequest *range)
{
	if ((unsigned)range->sort_order > ETCD__SORT_ORDER__DESCEND ||
	    (unsigned)range->sort_target > ETCD__RANGE_REQUEST__TARGET__VALUE)
		return ETCD_INVALID_SORT;
	return range->key.len == 0 ? ETCD_EMPTY_KEY : ETCD_OK;
}

static enum etcd_error
check_op(const Etcd__RequestOp *op, size_t max_ops)
{
	if ((op->request_range != NULL) + (op->request_put != NULL) +
	    (op->request_delete_range != NULL) + (op->request_txn != NULL) > 1)
		return ETCD_MALFORMED;
	if (op->request_range != NULL)
		return check_range(op->request_range);
	if (op->request_put != NULL)
		return check_put(op->request_put);
	if (op->request_delete_range != NULL)
		return op->request_delete_range->key.len == 0 ? ETCD_EMPTY_KEY : ETCD_OK;
	return op->request_txn != NULL ? check_txn(op->request_txn, max_ops) : ETCD_KEY_NOT_FOUND;
}

static void
collect_writes(const Etcd__RequestOp *op, size_t op_idx, struct writes *ret)
{
	struct write write = {.op_idx = op_idx};
	struct buf *list = &ret->deletes;

	for (size_t i = 0; op->request_txn != NULL && i < n_ops(op->request_txn); i++)
		collect_writes(nth_op(op->request_txn, i), op_idx, ret);
	if (op->request_put != NULL) {
		write.span.key = proto_slice(op->request_put->key);
		list = &ret->puts;
	} else if (op->request_delete_range != NULL) {
		write.span = SPAN_OF(op->request_delete_range);
	} else {
		return;
	}
	memcpy(etcd_allocated(buf_grow(list, sizeof(write))), &write, sizeof(write));
}

static int
compare_writes(const void *a, const void *b)
{
	return slice_cmp(((const struct write *)a)->span.key, ((const struct write *)b)->span.key);
}

/* Does another operation put a key that this deletion covers?  `puts' is sorted. */
static bool
deletes_a_put(const struct write *deletion, const struct write *puts, size_t n_puts)
{
	size_t low = 0, high = n_puts;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (compare_writes(&puts[middle], deletion) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	for (; low < n_puts && span_locate(deletion->span, puts[low].span.key) == 0; low++) {
		if (puts[low].op_idx != deletion->op_idx)
			return true;
	}
	return false;
}

/* May one operation of the branch put a key that another one may put or delete? */
static bool
has_collision(Etcd__RequestOp *const *ops, size_t n)
{
	struct writes writes = {.puts.max = SIZE_MAX, .deletes.max = SIZE_MAX};
	const struct write *puts, *deletes;
	bool found = false;
	size_t n_puts;

	for (size_t i = 0; n > 1 && i < n; i++)
		collect_writes(ops[i], i, &writes);
	n_puts = writes.puts.len / sizeof(*puts);
	if (n_puts > 1)
		qsort(writes.puts.ptr, n_puts, sizeof(*puts), compare_writes);
	puts = (const void *)writes.puts.ptr;
	deletes = (const void *)writes.deletes.ptr;
	for (size_t i = 1; !found && i < n_puts; i++)
		found = puts[i].op_idx != puts[i - 1].op_idx &&
		    compare_writes(&puts[i], &puts[i - 1]) == 0;
	for (size_t i = 0; !found && i < writes.deletes.len / sizeof(*deletes); i++)
		found = deletes_a_put(&deletes[i], puts, n_puts);
	buf_fini(&writes.puts);
	buf_fini(&writes.deletes);
	return found;
}

static bool
has_duplicates(const Etcd__TxnRequest *txn)
{
	if (txn == NULL)
		return false;
	for (size_t i = 0; i < n_ops(txn); i++) {
		if (has_duplicates(nth_op(txn, i)->request_txn))
			return true;
	}
	return has_collision(txn->success, txn->n_success) ||
	    has_collision(txn->failure, txn->n_failure);
}

enum etcd_error
etcd_validate(const Etcd__RequestOp *op, size_t max_ops)
{
	enum etcd_error error = check_op(op, max_ops);

	return error == ETCD_OK && has_duplicates(op->request_txn) ? ETCD_DUPLICATE_KEY : error;
}
