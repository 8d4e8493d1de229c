libcommon_a_SOURCES += \
	src/lib/keyspace/escape.c src/lib/keyspace/escape.h \
	src/lib/keyspace/grants.c src/lib/keyspace/grants.h \
	src/lib/keyspace/jute.h \
	src/lib/keyspace/keypath.c src/lib/keyspace/keypath.h
