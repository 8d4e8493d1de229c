libgovfs_a_SOURCES += src/trace/otlp.c src/trace/otlp.h src/trace/trace.c src/trace/trace.h
