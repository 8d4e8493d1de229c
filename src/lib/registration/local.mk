libcommon_a_SOURCES += \
	src/lib/registration/nacos_file.c src/lib/registration/nacos_file.h \
	src/lib/registration/registration.c src/lib/registration/registration.h
