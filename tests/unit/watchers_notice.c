/*
 * watchers_notice.c: the units and the restart command in the notice "watches-lost".
 */
#include "config.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "operations/monitor/watchers_notice.h"
#include "tests/tap.h"

#define USER "0::/user.slice/user-1000.slice/user@1000.service/"
#define BY_HAND "restart these programs"

enum { N_MANY = 300 };

static struct program programs[N_MANY];
static size_t n_programs;

static void
add_program(const char *cgroups)
{
	char text[1024];
	struct program *p = &programs[n_programs++];

	assert(n_programs <= N_MANY);
	*p = (struct program){.pid = (pid_t)n_programs, .name = "app"};
	snprintf(text, sizeof(text), "%s\n", cgroups);
	program_set_unit(p, text);
}

/* A field of the notice about the added programs, which are then forgotten. */
static const char *
take_field(const char *key)
{
	static char value[4096];
	const struct program *list[N_MANY];
	json_t *notice;

	for (size_t i = 0; i < n_programs; i++)
		list[i] = &programs[i];
	notice = watchers_notice(list, n_programs, 0, false);
	snprintf(value, sizeof(value), "%s", json_string_value(json_object_get(notice, key)));
	json_decref(notice);
	n_programs = 0;
	return value;
}

static void
test_units(void)
{
	static const struct {
		const char *cgroups, *remedy, *what;
	} cases[] = {
	    {"0::/system.slice/a.service", "systemctl restart a.service", "a service"},
	    {"0::/system.slice/a.service/b.service", "systemctl restart a.service",
		"a group that a service has named like another service"},
	    {"0::/system.slice/_cpu.service", "systemctl restart cpu.service", "an escaped group"},
	    {"0::/system.slice/a@x\\x2dy.service", "systemctl restart 'a@x\\x2dy.service'",
		"a backslash"},
	    {"2:cpu:/\n1:name=systemd:/system.slice/a.service\n0::/", "systemctl restart a.service",
		"cgroup v1"},
	    {"1:name=systemd:/\n0::/system.slice/a.service", "systemctl restart a.service",
		"cgroup v2 beside an unused v1 hierarchy"},
	    {USER "app.slice/ssh.service", "systemctl --user -M 1000@ restart ssh.service",
		"a user unit"},
	    {"0::/system.slice/cron.service", BY_HAND, "a job of cron"},
	    {USER "init.scope", BY_HAND, "a user's service manager"},
	    {"0::/user.slice/user-0.slice/session-3.scope", BY_HAND, "a login session"},
	    {"0::/system.slice/docker-1f.scope/system.slice/a.service", BY_HAND, "a container"},
	    {USER "a;reboot;.service", BY_HAND, "shell syntax"},
	    {USER "a'b\\.service", BY_HAND, "a quote"},
	    {USER "*.service", BY_HAND, "a pattern"},
	    {USER "_-Hhost.service", BY_HAND, "an option"},
	    {"0::/../a.service", BY_HAND, "a group outside our cgroup namespace"},
	    {"0::/", BY_HAND, "no systemd"},
	    {"", BY_HAND, "no cgroups"},
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		const char *remedy;

		add_program(cases[i].cgroups);
		remedy = take_field("remedy");
		is_str(remedy, cases[i].remedy, "the remedy for %s", cases[i].what);
	}
}

static void
add_mixture(void)
{
	add_program("0::/init.scope");
	add_program(USER "app.slice/b.service");
	add_program("0::/system.slice/b.service");
	add_program("0::/system.slice/a.service");
	add_program("0::/system.slice/b.service");
}

static void
test_several(void)
{
	const char *field;

	add_mixture();
	field = take_field("remedy");
	is_str(field, "systemctl restart a.service b.service; systemctl --user -M 1000@ restart "
	    "b.service  # restart the other programs", "the remedy is one line of shell");
	add_mixture();
	field = strchr(take_field("text"), ':');
	is_str(field, ": \"app\" (pid 4, uid 0, a.service), \"app\" (pid 3, uid 0, b.service), "
	    "\"app\" (pid 2, uid 0, user unit b.service), \"app\" (pid 1, uid 0, init.scope) "
	    "and 1 more (see 'gov health --json')", "services come first, each once");
	for (int i = 0; i < N_MANY; i++) {
		char cgroups[64];

		snprintf(cgroups, sizeof(cgroups), "0::/system.slice/%03d.service", i);
		add_program(cgroups);
	}
	field = strstr(take_field("remedy"), "099");
	is_str(field, "099.service  # restart the other programs", "the remedy is limited");
}

int
main(void)
{
	test_units();
	test_several();
	return done_testing();
}
