gov_SOURCES += \
	src/govimport/govimport.h src/govimport/cmd_import.c \
	src/govimport/mirror.c src/govimport/mirror.h \
	src/govimport/remote.c src/govimport/remote.h
