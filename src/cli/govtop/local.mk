libcli_a_SOURCES += \
	src/cli/govtop/cmd_top.c \
	src/cli/govtop/govtop.h \
	src/cli/govtop/panes.c \
	src/cli/govtop/screen.c \
	src/cli/govtop/sheet.c
