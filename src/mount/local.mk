libgovfs_a_SOURCES += \
	src/mount/applied.c \
	src/mount/device.c \
	src/mount/early.c \
	src/mount/features.c \
	src/mount/handover.c \
	src/mount/mount.c src/mount/mount.h \
	src/mount/mount_internal.h \
	src/mount/nap.c src/mount/nap.h \
	src/mount/op_copy.c \
	src/mount/op_create.c \
	src/mount/op_dir.c \
	src/mount/op_ioctl.c \
	src/mount/op_lock.c \
	src/mount/op_name.c \
	src/mount/op_node.c \
	src/mount/op_open.c \
	src/mount/op_propose.c \
	src/mount/op_read.c \
	src/mount/op_restore.c \
	src/mount/op_setattr.c \
	src/mount/op_write.c \
	src/mount/op_xattr.c \
	src/mount/probe.c src/mount/probe.h \
	src/mount/relabel.c \
	src/mount/replaced.c \
	src/mount/touch.c
