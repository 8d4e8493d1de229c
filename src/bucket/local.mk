libarchiver_a_SOURCES += \
	src/bucket/bucket.c src/bucket/bucket.h src/bucket/bucket_internal.h \
	src/bucket/credentials.c \
	src/bucket/dir.c \
	src/bucket/request.c \
	src/bucket/s3.c \
	src/bucket/sign.c \
	src/bucket/xml.c
