libcluster_a_SOURCES += src/cluster/clocks/clocks.c src/cluster/clocks/clocks.h
