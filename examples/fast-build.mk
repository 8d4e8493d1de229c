# With GOV_FAST_BUILD=1, make shortens a first build; the quickstart and tests/run set that.  The
# programs keep their optimization, and debuggers still get lines, but no variables.
if_fast = $(if $(filter 1,$(GOV_FAST_BUILD)),$1)
fast_cflags = $(patsubst -g,-g1,@CFLAGS@)
fast_objects = $(call if_fast,$(foreach name,$(noinst_LIBRARIES),$($(subst .,_,$(name))_OBJECTS)))

# Most sources need these headers.  Including them everywhere hides a missing #include, so CI
# builds without them.
precompiled_headers = sys/stat assert errno fcntl inttypes jansson limits signal stdarg stdbool \
	stdio stdlib string unistd uv
precompiled.h.gch: config.h
	$(AM_V_GEN)printf '#include <%s.h>\n' config $(precompiled_headers) > precompiled.h && \
	    $(COMPILE) -MD -MP -MT $@ -MF precompiled.d -x c-header -o $@.new precompiled.h && \
	    mv $@.new $@
-include precompiled.d
CLEANFILES += precompiled.*

$(fast_objects): | precompiled.h.gch
$(fast_objects): private DEFS += -include precompiled.h
$(call if_fast,%.$(OBJEXT) %.gch): CFLAGS = $(fast_cflags)

# A test's own file does little of its work.  Simulators and test doubles stay optimized.
$(call if_fast,$(filter-out tests/sim/%,$(C_TESTS:.t=.$(OBJEXT)))): \
    private CFLAGS = $(fast_cflags) -O0 -U_FORTIFY_SOURCE -Wno-error
