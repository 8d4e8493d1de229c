libgovfs_a_SOURCES += src/roles/part.c src/roles/part.h src/roles/roles.c src/roles/roles.h
