sbin_PROGRAMS += govfs-web
govfs_web_SOURCES = \
	src/web/assets.c \
	src/web/broker.c \
	src/web/events.c \
	src/web/http.c \
	src/web/login.c \
	src/web/look.c \
	src/web/tls.c \
	src/web/verbs.c \
	src/web/web.c src/web/web.h
govfs_web_LDADD = libgovcommon.a libgovfs.a $(MHD_LIBS) $(JANSSON_LIBS) $(UV_LIBS) $(INIH_LIBS) \
	-lpthread

page_files = $(addprefix src/web/page/,api.js changes.js cluster.js dom.js files.js icon.svg \
	index.html locks.js main.js metrics.js page.css picture.js words.js)
EXTRA_DIST += $(page_files)
src/web/assets.$(OBJEXT): $(page_files)
src/web/assets.$(OBJEXT): AM_CPPFLAGS += -DPAGE_DIR='"$(top_srcdir)/src/web/page"'
