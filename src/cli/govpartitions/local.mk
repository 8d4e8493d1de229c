libcli_a_SOURCES += \
	src/cli/govpartitions/agent.c src/cli/govpartitions/agent.h \
	src/cli/govpartitions/cmd_partition.c \
	src/cli/govpartitions/create.c \
	src/cli/govpartitions/delete.c \
	src/cli/govpartitions/govpartitions.h \
	src/cli/govpartitions/instance.c src/cli/govpartitions/instance.h \
	src/cli/govpartitions/membership.c \
	src/cli/govpartitions/supervise.c \
	src/cli/govpartitions/table.c src/cli/govpartitions/table.h \
	src/cli/govpartitions/votes.c
