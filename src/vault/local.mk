libarchiver_a_SOURCES += \
	src/vault/catalog.c src/vault/catalog.h \
	src/vault/moment.c src/vault/moment.h \
	src/vault/objects.c \
	src/vault/seal.c \
	src/vault/vault.c src/vault/vault.h
