units = $(addprefix examples/systemd/,govfs.service govfs-backup.service govfs-doors.service \
	govfs-archive.service govfs-steps.service govfs-partitions.service \
	govfs-probe@.service govfs-reload@.service govfs-render@.service)
timers = examples/systemd/govfs-archive.timer examples/systemd/govfs-backup.timer
instance_units = $(addprefix examples/systemd/,govfs@.service govfs-backup@.service \
	govfs-doors@.service govfs-archive@.service govfs-archive@.timer govfs-backup@.timer)
systemdsystemunit_DATA = $(units) $(instance_units) $(timers)
EXTRA_DIST += $(addsuffix .in,$(units)) $(timers) examples/systemd/instance-unit.sed
CLEANFILES += $(units) $(instance_units)

# Derived from the plain units, so that each sandbox is defined once.
make_instance_unit = $(MKDIR_P) examples/systemd && \
	sed -f '$(srcdir)/examples/systemd/instance-unit.sed' $< > $@
examples/systemd/%@.service: examples/systemd/%.service examples/systemd/instance-unit.sed
	$(AM_V_GEN)$(make_instance_unit)
examples/systemd/%@.timer: examples/systemd/%.timer examples/systemd/instance-unit.sed
	$(AM_V_GEN)$(make_instance_unit)

$(units): %: %.in Makefile
	$(AM_V_GEN)$(MKDIR_P) examples/systemd && sed -e 's|@sbindir[@]|$(sbindir)|' \
	    -e 's|@bindir[@]|$(bindir)|' -e 's|@UNIT_TYPE[@]|$(UNIT_TYPE)|' \
	    '$(srcdir)/$@.in' > $@
