# Every Markdown page in docs/ is distributed and installed; there is no list to edit.
guidesdir = $(docdir)/docs
dist_guides_DATA = $(patsubst $(srcdir)/%,%,$(wildcard $(srcdir)/docs/*.md))
