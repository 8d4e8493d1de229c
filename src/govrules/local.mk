gov_SOURCES += \
	src/govrules/cmd_rollout.c \
	src/govrules/cmd_rules.c \
	src/govrules/cmd_step.c \
	src/govrules/govrules.h \
	src/govrules/hosts.c \
	src/govrules/notes.c \
	src/govrules/rollout.c src/govrules/rollout.h \
	src/govrules/step.c src/govrules/step.h \
	src/govrules/step_serve.c
