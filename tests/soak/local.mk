# The prover: what clients were told, under faults, is judged by a checker.
check_PROGRAMS += tests/soak/epoll
tests_soak_epoll_SOURCES = tests/soak/epoll.c

# Each thing that hosts, programs and people do beside each other one: SECONDS or
# MINUTES for each pair.
.PHONY: pairs
pairs: all tests/pace tests/soak/epoll
	minutes='$(MINUTES)' seconds='$(SECONDS)'; \
	[ -z "$$minutes" ] || seconds=$$((60 * minutes)); \
	$(SOAK) PAIRS="$${PAIRS:-all}" NAMES=$${NAMES:-100000} \
	    PAIR_SECONDS=$${seconds:-8} \
	    $(abs_top_srcdir)/tests/soak/pairs.t
