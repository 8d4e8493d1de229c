libcli_a_SOURCES += \
	src/cli/govhistory/changeset.c src/cli/govhistory/changeset.h \
	src/cli/govhistory/changeset_commit.c \
	src/cli/govhistory/changeset_encode.c \
	src/cli/govhistory/changeset_local.c \
	src/cli/govhistory/changeset_merge.c \
	src/cli/govhistory/changeset_patch.c \
	src/cli/govhistory/changeset_rollout.c \
	src/cli/govhistory/changeset_submodule.c \
	src/cli/govhistory/changeset_tar.c \
	src/cli/govhistory/cmd_apply.c \
	src/cli/govhistory/cmd_confirm.c \
	src/cli/govhistory/cmd_diff.c \
	src/cli/govhistory/cmd_edit.c \
	src/cli/govhistory/cmd_forget.c \
	src/cli/govhistory/cmd_log.c \
	src/cli/govhistory/cmd_note.c \
	src/cli/govhistory/cmd_proposals.c \
	src/cli/govhistory/cmd_quota.c \
	src/cli/govhistory/cmd_show.c \
	src/cli/govhistory/cmd_tag.c \
	src/cli/govhistory/cmd_undelete.c \
	src/cli/govhistory/fast_export.c \
	src/cli/govhistory/govhistory.h \
	src/cli/govhistory/patch_strip.c \
	src/cli/govhistory/proposal.c src/cli/govhistory/proposal.h \
	src/cli/govhistory/upcoming.c src/cli/govhistory/upcoming.h
