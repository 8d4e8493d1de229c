gov_SOURCES += \
	src/govhistory/bring.c \
	src/govhistory/cmd_apply.c \
	src/govhistory/cmd_blame.c \
	src/govhistory/cmd_confirm.c \
	src/govhistory/cmd_diff.c \
	src/govhistory/cmd_edit.c \
	src/govhistory/cmd_forget.c \
	src/govhistory/cmd_log.c \
	src/govhistory/cmd_note.c \
	src/govhistory/cmd_proposals.c \
	src/govhistory/cmd_show.c \
	src/govhistory/cmd_tag.c \
	src/govhistory/cmd_undelete.c \
	src/govhistory/compare.c \
	src/govhistory/difference.c src/govhistory/difference.h \
	src/govhistory/draft.c src/govhistory/draft.h \
	src/govhistory/draft_changes.c \
	src/govhistory/draft_merge.c \
	src/govhistory/fast_export.c \
	src/govhistory/govhistory.h \
	src/govhistory/lines.c src/govhistory/lines.h \
	src/govhistory/pager.c \
	src/govhistory/patch.c \
	src/govhistory/patch_whole.c \
	src/govhistory/phrase.c \
	src/govhistory/proposal.c src/govhistory/proposal.h \
	src/govhistory/proposal_merge.c \
	src/govhistory/restore.c src/govhistory/restore.h \
	src/govhistory/submit.c
