libcommon_a_SOURCES += \
	src/lib/changes/acl_text.c src/lib/changes/acl_text.h \
	src/lib/changes/blame.c src/lib/changes/blame.h \
	src/lib/changes/items.c src/lib/changes/items.h \
	src/lib/changes/lines.c src/lib/changes/lines.h \
	src/lib/changes/patchfile.c src/lib/changes/patchfile.h \
	src/lib/changes/patchfile_apply.c \
	src/lib/changes/rebase.c src/lib/changes/rebase.h \
	src/lib/changes/unified.c src/lib/changes/unified.h \
	src/lib/changes/unified_json.c src/lib/changes/unified_json.h \
	src/lib/changes/xdiff.c src/lib/changes/xdiff.h
libcommon_a_SOURCES += src/lib/changes/rollout_option.c src/lib/changes/rollout_option.h
