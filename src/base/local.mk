libgovfs_a_SOURCES += \
	src/base/beneath.c src/base/beneath.h \
	src/base/buf.c src/base/buf.h \
	src/base/busy.c src/base/busy.h \
	src/base/carry.c src/base/carry.h \
	src/base/child.c src/base/child.h \
	src/base/chores.c src/base/chores.h \
	src/base/clock.c src/base/clock.h \
	src/base/conf.c src/base/conf.def src/base/conf.h \
	src/base/conf_value.c src/base/conf_value.h \
	src/base/container.h \
	src/base/family.c src/base/family.h \
	src/base/fault.c src/base/fault.def src/base/fault.h \
	src/base/fullio.c src/base/fullio.h \
	src/base/hash.c src/base/hash.h \
	src/base/hex.c src/base/hex.h \
	src/base/identity.c src/base/identity.h \
	src/base/idmap.c src/base/idmap.h \
	src/base/inherit.c src/base/inherit.h \
	src/base/ioctl.h \
	src/base/json.c src/base/json.h \
	src/base/limits.h \
	src/base/limits_archive.h \
	src/base/limits_doors.h \
	src/base/limits_rules.h \
	src/base/line.c src/base/line.h \
	src/base/log.c src/base/log.h \
	src/base/lull.c src/base/lull.h \
	src/base/marks.c src/base/marks.h \
	src/base/memory.c src/base/memory.h \
	src/base/metric.c src/base/metric.def src/base/metric.h \
	src/base/reader.c src/base/reader.h \
	src/base/reason.c src/base/reason.h \
	src/base/request.def \
	src/base/slice.h \
	src/base/slow.c src/base/slow.h \
	src/base/stage.c src/base/stage.h \
	src/base/stream.c src/base/stream.h \
	src/base/text.c src/base/text.h \
	src/base/traceparent.c src/base/traceparent.h \
	src/base/walk.c src/base/walk.h \
	src/base/watchdog.c src/base/watchdog.h \
	src/base/when.c src/base/when.h \
	src/base/worker.c src/base/worker.h
