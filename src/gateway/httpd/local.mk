libgateway_a_SOURCES += \
	src/gateway/httpd/call.c \
	src/gateway/httpd/fields.c \
	src/gateway/httpd/grpc.c \
	src/gateway/httpd/grpc.h \
	src/gateway/httpd/http.h \
	src/gateway/httpd/http1.c \
	src/gateway/httpd/http2.c \
	src/gateway/httpd/httpd_internal.h \
	src/gateway/httpd/response.c \
	src/gateway/httpd/server.c
src/gateway/httpd/http1.$(OBJEXT): AM_CPPFLAGS += $(HTTP_PARSER_CFLAGS)

check_PROGRAMS += tests/gateway/echo
tests_gateway_echo_SOURCES = tests/gateway/echo.c
tests_gateway_echo_LDADD = $(GATE_LIBS)
