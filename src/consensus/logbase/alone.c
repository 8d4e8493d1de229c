/*
 * alone.c: a log that begins with one host.
 */
#include "config.h"

#include "logbase/logbase.h"

#include <errno.h>

int
logbase_alone(uint64_t index, uint64_t term, uint64_t member, const char *address,
    struct buf *ret_logbase, struct buf *ret_members)
{
	const struct logbase logbase = {.begins = true, .index = index, .term = term,
	    .conf_index = 1};
	struct raft_configuration conf;
	struct raft_buffer bytes;
	int err = -ENOMEM;

	raft_configuration_init(&conf);
	if (raft_configuration_add(&conf, member, address, RAFT_VOTER) == 0 &&
	    raft_configuration_encode(&conf, &bytes) == 0) {
		buf_u64(ret_members, logbase.conf_index);
		buf_raw(ret_members, bytes.base, bytes.len);
		raft_free(bytes.base);
		err = buf_error(ret_members);
	}
	if (err == 0 && term != 0)
		err = logbase_encode(&logbase, &conf, ret_logbase);
	raft_configuration_close(&conf);
	return err;
}
