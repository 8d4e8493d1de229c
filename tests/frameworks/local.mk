EXTRA_DIST += tests/frameworks/run tests/frameworks/pom.xml tests/frameworks/Steps.java \
	$(patsubst $(top_srcdir)/%,%,$(wildcard $(top_srcdir)/tests/frameworks/*/*))
