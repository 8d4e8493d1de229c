libcli_a_SOURCES += \
	src/cli/govimport/govimport.h src/cli/govimport/cmd_import.c \
	src/cli/govimport/etcd_import.c src/cli/govimport/etcd_import.h \
	src/cli/govimport/etcd_source.c src/cli/govimport/etcd_source.h \
	src/cli/govimport/grpc_client.c src/cli/govimport/grpc_client.h \
	src/cli/govimport/export.c src/cli/govimport/export.h src/cli/govimport/export_apollo.c \
	src/cli/govimport/export_nacos.c \
	src/cli/govimport/journal.c src/cli/govimport/journal.h \
	src/cli/govimport/mirror.c src/cli/govimport/mirror.h \
	src/cli/govimport/remote.c src/cli/govimport/remote.h
