# The real mount, session and state machine on simulated kernels; see main.c.
check_PROGRAMS += tests/sim/locks.t
tests_sim_locks_t_SOURCES = tests/sim/locks/cancellations.c tests/sim/locks/cluster.c \
	tests/sim/locks/expiry.c tests/sim/locks/fence.c \
	tests/sim/locks/host.c tests/sim/locks/judge.c tests/sim/locks/kernel.c \
	tests/sim/locks/lives.c tests/sim/locks/loop.c tests/sim/locks/main.c \
	tests/sim/locks/programs.c tests/sim/locks/system.c tests/sim/locks/world.h
LOCK_SIM_WRAPPED = clock_gettime free fuse_session_receive_buf getpid getrandom open syscall write
# system.c replaces some functions of an object whose other functions are still needed.
tests_sim_locks_t_LDFLAGS = $(AM_LDFLAGS) $(LOCK_SIM_WRAPPED:%=-Wl,--wrap=%) \
	-Wl,--allow-multiple-definition
tests_sim_locks_t_LDADD = tests/libtest.a libfs.a $(COMMON_LIBS) $(RAFT_LIBS) $(FUSE_LIBS) \
	$(URING_LIBS)

# As print-sim-commands.
.PHONY: print-lock-sim-commands
print-lock-sim-commands:
	@echo '$(COMPILE)'
	@echo '$(CCLD) $(AM_CFLAGS) $(CFLAGS) $(tests_sim_locks_t_LDFLAGS) $(LDFLAGS)' \
	    '$(tests_sim_locks_t_OBJECTS)'
	@echo '$(tests_sim_locks_t_LDADD) $(LIBS)'

# For the patches that a test on real mounts finds.
.PHONY: print-govfsd-commands
print-govfsd-commands:
	@echo '$(COMPILE)'
	@echo '$(CCLD) $(AM_CFLAGS) $(CFLAGS) $(AM_LDFLAGS) $(LDFLAGS) $(govfsd_OBJECTS)'
	@echo '$(govfsd_LDADD) $(LIBS)'
