libgateway_a_SOURCES += \
	src/gateway/gate/conn.c \
	src/gateway/gate/conn.h \
	src/gateway/gate/fetches.c \
	src/gateway/gate/fetches.h \
	src/gateway/gate/gate.c \
	src/gateway/gate/gate.h \
	src/gateway/gate/gate_internal.h \
	src/gateway/gate/identity.c \
	src/gateway/gate/identity.h \
	src/gateway/gate/listener.c \
	src/gateway/gate/local_user.c \
	src/gateway/gate/pushes.c \
	src/gateway/gate/pushes.h \
	src/gateway/gate/renewal.c \
	src/gateway/gate/renewal.h \
	src/gateway/gate/request.c \
	src/gateway/gate/request.h
