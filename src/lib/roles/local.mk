libcommon_a_SOURCES += src/lib/roles/part.c src/lib/roles/part.h src/lib/roles/roles.c src/lib/roles/roles.h
