gov_SOURCES += \
	src/govtop/cmd_top.c \
	src/govtop/govtop.h \
	src/govtop/panes.c \
	src/govtop/screen.c \
	src/govtop/sheet.c
