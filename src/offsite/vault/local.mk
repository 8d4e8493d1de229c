liboffsite_a_SOURCES += \
	src/offsite/vault/catalog.c src/offsite/vault/catalog.h \
	src/offsite/vault/moment.c src/offsite/vault/moment.h \
	src/offsite/vault/objects.c \
	src/offsite/vault/seal.c \
	src/offsite/vault/vault.c src/offsite/vault/vault.h
