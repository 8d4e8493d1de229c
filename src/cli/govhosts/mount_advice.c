/*
 * mount_advice.c: see mount_advice.h.
 */
#include "config.h"

#include "govhosts/mount_advice.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "base/conf.h"
#include "base/fullio.h"
#include "govcommon/govcommon.h"

static void
warn_of_hidden_files(const char *mountpoint)
{
	char inside[LIMIT_PATH + sizeof("/x")];
	const struct dirent *entry;
	DIR *dir;

	snprintf(inside, sizeof(inside), "%s/x", mountpoint);
	if (gov_is_mounted(inside) || (dir = opendir(mountpoint)) == NULL)
		return;
	do
		entry = readdir(dir);
	while (entry != NULL && (!strcmp(entry->d_name, ".") || !strcmp(entry->d_name, "..")));
	if (entry != NULL)
		gov_note("warning: the mount will hide local files, such as %s/%s; to keep them, "
		    "stop govfsd, move them away, start it, and copy them back", mountpoint,
		    entry->d_name);
	closedir(dir);
}

/* Setting the label would deny containers their writes, and stop the mount without SELinux. */
static void
warn_of_selinux(void)
{
	char mode[8] = "";

	if (full_load(AT_FDCWD, "/sys/fs/selinux/enforce", mode, sizeof(mode)) > 0 && *mode == '1')
		gov_note("warning: SELinux is enforcing, so confined services cannot read the "
		    "mount, and may skip its files without an error. Either enable each service's "
		    "boolean, for example 'setsebool -P httpd_use_fusefs on', or set "
		    "'selinux_context = system_u:object_r:etc_t:s0' in [host] of govfs.conf, then "
		    "stop and start govfsd; see platforms.md");
}

bool
mount_advise(const char *conf_path, const char *state)
{
	static struct conf conf;
	char why[512];
	const bool is_configured = conf_load(conf_path, &conf, why, sizeof(why)) == 0 &&
	    strcmp(conf.state, state) == 0;

	if (is_configured && conf.mount == CONF_OFF)
		return false;
	if (is_configured)
		warn_of_hidden_files(conf.mountpoint);
	if (!is_configured || conf.selinux_context[0] == '\0')
		warn_of_selinux();
	return true;
}
