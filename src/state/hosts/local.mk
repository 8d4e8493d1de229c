libstate_a_SOURCES += \
	src/state/hosts/departed.c src/state/hosts/departed.h \
	src/state/hosts/history.c src/state/hosts/history.h \
	src/state/hosts/hosts.c src/state/hosts/hosts.h \
	src/state/hosts/rights.c
