/*
 * instance.c: see instance.h.
 */
#include "config.h"

#include "govpartitions/instance.h"

#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/random.h>
#include <sys/socket.h>

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <linux/fs.h>

#include "base/durable.h"
#include "base/identity.h"
#include "base/marks.h"
#include "govcommon/govcommon.h"
#include "net/key.h"

#define BACKUP_MARK ".restore"
#define LEAVING_MARK ".leaving"
#define RECORD_MARK ".record"
#define GOV "/proc/self/exe"

/* Below the ports of examples/cluster and of outgoing connections. */
enum { LOOPBACK_FIRST_PORT = 12000, LOOPBACK_PORTS = 8000, LOOPBACK_TRIES = 20 };

static bool
explain(char ret_why[WHY_BYTES], const char *what, int err)
{
	if (err != 0)
		snprintf(ret_why, WHY_BYTES, "%.200s: %s", what, strerror(-err));
	return err == 0;
}

static bool
make_directory(const char *path, mode_t mode, char ret_why[WHY_BYTES])
{
	return explain(ret_why, path, mkdir(path, mode) == 0 || errno == EEXIST ? 0 : -errno);
}

static bool
is_same_file(const char *a, const char *b)
{
	struct stat x, y;

	return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

void
layout_init(struct layout *layout, const char *root_conf, const char *root_state)
{
	bool is_default = is_same_file(root_state, gov_configured_state(NULL));
	char path[PATH_MAX];

	*layout = (struct layout){.states = PARTITION_UNIT_STATES, .confs = PARTITION_UNIT_CONFS,
	    .has_units = is_default && access("/run/systemd/system", F_OK) == 0};
	if (layout->has_units)
		return;
	snprintf(layout->states, sizeof(layout->states), "%.1000s.d",
	    realpath(root_state, path) != NULL ? path : root_state);
	if (realpath(root_conf, path) != NULL)
		snprintf(layout->confs, sizeof(layout->confs), "%.1000s/clusters", dirname(path));
}

static int
put_mark(const struct layout *layout, const char *name, const char *suffix, const char *line)
{
	char file[NAME_MAX];

	snprintf(file, sizeof(file), "%s%s", name, suffix);
	return mark_put(layout->states, file, line);
}

static bool
get_mark(const struct instance *in, const char *suffix, char *ret, size_t size)
{
	char file[NAME_MAX];

	snprintf(file, sizeof(file), "%s%s", in->name, suffix);
	return mark_get(in->layout->states, file, ret, size);
}

int
layout_stage_backup(const struct layout *layout, const char *name, const char *path)
{
	(void)mkdir(layout->states, 0755);
	return put_mark(layout, name, BACKUP_MARK, path);
}

void
instance_init(struct instance *in, const struct layout *layout, const char *name)
{
	char unused[2];

	*in = (struct instance){.layout = layout};
	snprintf(in->name, sizeof(in->name), "%s", name);
	snprintf(in->state, sizeof(in->state), "%s/%s", layout->states, in->name);
	snprintf(in->conf, sizeof(in->conf), "%s/%s.conf", layout->confs, in->name);
	snprintf(in->control, sizeof(in->control), "%s/%s/control", layout->states, in->name);
	in->is_leaving = get_mark(in, LEAVING_MARK, unused, sizeof(unused));
	(void)get_mark(in, INSTANCE_MARK, in->id, sizeof(in->id));
}

static bool
set_id(struct instance *in, const char *id, char ret_why[WHY_BYTES])
{
	int err = put_mark(in->layout, in->name, INSTANCE_MARK, id);

	if (!explain(ret_why, in->layout->states, err))
		return false;
	snprintf(in->id, sizeof(in->id), "%s", id != NULL ? id : "");
	return true;
}

/* An identity that cannot be read counts too, so that nothing overwrites its data. */
bool
instance_has_identity(const struct instance *in)
{
	struct identity identity;

	return identity_load(in->state, &identity) != -ENOENT;
}

json_t *
instance_load_record(const struct instance *in)
{
	char text[LIMIT_PARTITION_FILE];

	return get_mark(in, RECORD_MARK, text, sizeof(text)) ? json_loads(text, 0, NULL) : NULL;
}

bool
instance_save_record(const struct instance *in, const json_t *record, char ret_why[WHY_BYTES])
{
	char *text = json_dumps(record, JSON_COMPACT | JSON_ENSURE_ASCII);
	int err = text != NULL ? put_mark(in->layout, in->name, RECORD_MARK, text) : -ENOMEM;

	free(text);
	return explain(ret_why, in->layout->states, err);
}

/* Valid until the next call; empty if the file is missing or invalid. */
static const struct conf *
load_instance_conf(const struct instance *in)
{
	static struct conf conf;
	char why[512];

	if (conf_load(in->conf, &conf, why, sizeof(why)) != 0)
		memset(&conf, 0, sizeof(conf));
	return &conf;
}

const char *
instance_host_name(const struct instance *in)
{
	return load_instance_conf(in)->name;
}

/* NULL unless the configuration names the partition's own mount point. */
static const char *
configured_mount(const struct instance *in)
{
	const char *mount = load_instance_conf(in)->mountpoint, *name = partition_of_mount(mount);

	return name != NULL && strcmp(name, in->name) == 0 ? mount : NULL;
}

bool
instance_is_mounted(const struct instance *in)
{
	const char *mount = configured_mount(in);
	char control[PATH_MAX];

	return mount != NULL && gov_control_socket(mount, control);
}

static int
try_port(const char *host, unsigned port)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
	struct addrinfo *found;
	char service[16];
	int fd, err, on = 1;

	snprintf(service, sizeof(service), "%u", port);
	if (getaddrinfo(host, service, &hints, &found) != 0)
		return -EADDRNOTAVAIL;
	fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	err = fd == -1 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
	    bind(fd, found->ai_addr, found->ai_addrlen) != 0 ? -errno : 0;
	if (fd != -1)
		close(fd);
	freeaddrinfo(found);
	return err;
}

/* Hosts that use the same loopback address share a machine, and so cannot share a port. */
static bool
choose_address(const struct instance_settings *s, char ret[CONF_ADDRESS_BYTES],
    char ret_why[WHY_BYTES])
{
	const char *colon = strrchr(s->root_address, ':');
	char host[CONF_ADDRESS_BYTES];
	unsigned port = s->port;
	uint16_t root_port;
	bool is_shared;
	int err = conf_split_address(s->root_address, host, sizeof(host), &root_port);

	if (err != 0 || colon == NULL)
		return explain(ret_why, s->root_address, -EINVAL);
	is_shared = strcmp(host, "127.0.0.1") == 0 || strcmp(host, "::1") == 0;
	for (int i = 0; i < (is_shared ? LOOPBACK_TRIES : 1); i++) {
		if (is_shared) {
			uint32_t number;

			if (getrandom(&number, sizeof(number), 0) < 0)
				return explain(ret_why, "getrandom", -errno);
			port = LOOPBACK_FIRST_PORT + number % LOOPBACK_PORTS;
		}
		err = try_port(host, port);
		if (err == 0)
			break;
	}
	snprintf(ret, CONF_ADDRESS_BYTES, "%.*s:%u", (int)(colon - s->root_address),
	    s->root_address, port);
	return explain(ret_why, ret, err);
}

/* The labels place the voters in zones, and the root's timeouts suit the same network. */
static char *
format_instance_conf(const struct instance *in, const struct instance_settings *s,
    const char *address, const char *mounts)
{
	char shared[CONF_SHARED_BYTES], labels[CONF_LABELS_BYTES], *text;

	conf_shared(s->root_conf, shared);
	snprintf(labels, sizeof(labels), "%s", s->root_conf->labels);
	for (char *end = labels; (end = strchr(end, '\n')) != NULL;)
		*end = ' ';
	return asprintf(&text, "# The partition %s.  govfs.conf(5) explains every key.\n"
	    "[host]\nname = %s\nlisten = %s\nmountpoint = %s/%s\nstate = %s\n%s%s\n%s%s", in->name,
	    s->host, address, mounts, in->name, in->state, labels[0] != '\0' ? "labels = " : "",
	    labels, shared[0] != '\0' ? "[cluster]\n" : "", shared) == -1 ? NULL : text;
}

static bool
write_instance_conf(const struct instance *in, const struct instance_settings *s,
    const char *mounts, char ret_why[WHY_BYTES])
{
	char address[CONF_ADDRESS_BYTES], *text;
	int err;

	if (!choose_address(s, address, ret_why) ||
	    !make_directory(in->layout->confs, 0755, ret_why))
		return false;
	text = format_instance_conf(in, s, address, mounts);
	err = text == NULL ? -ENOMEM : durable_create(in->conf, text);
	if (err == 0 && chmod(in->conf, 0644) != 0)
		err = -errno;
	free(text);
	return explain(ret_why, in->conf, err);
}

static void
locate_mounts(const char *root_mount, char ret[PATH_MAX])
{
	const char *slash = strrchr(root_mount, '/');

	snprintf(ret, PATH_MAX, "%.*s/" PARTITION_MOUNTS,
	    slash != NULL ? (int)(slash - root_mount) : 0, root_mount);
}

static void
locate_link_target(const struct instance *in, const char *root_mount, char ret[PATH_MAX])
{
	locate_mounts(root_mount, ret);
	snprintf(ret + strlen(ret), PATH_MAX - strlen(ret), "/%s", in->name);
}

bool
instance_is_linked(const struct instance *in, const char *root_mount, const char *mount)
{
	char target[PATH_MAX];

	locate_link_target(in, root_mount, target);
	/* A mount that refuses reads cannot be compared, and is no reason to move anything. */
	return strcmp(target, mount) == 0 || is_same_file(target, mount) ||
	    stat(mount, &(struct stat){0}) != 0;
}

bool
instance_clear_link_target(const struct instance *in, const char *root_mount,
    char ret_why[WHY_BYTES])
{
	char path[PATH_MAX];

	locate_link_target(in, root_mount, path);
	if (access(path, F_OK) != 0 || rmdir(path) == 0)
		return true;
	snprintf(ret_why, WHY_BYTES, "%.150s is not the partition, but receives this host's writes "
	    "to it; move that directory away", path);
	return false;
}

/* A configuration that exists is kept, for example one that sets another address. */
static bool
configure_instance(const struct instance *in, const struct instance_settings *s,
    char ret_why[WHY_BYTES])
{
	char mounts[PATH_MAX], target[PATH_MAX];

	locate_mounts(s->root_mount, mounts);
	if (!make_directory(mounts, 0755, ret_why))
		return false;
	locate_link_target(in, s->root_mount, target);
	if (access(target, F_OK) != 0 && errno == ENOENT)
		(void)unlink(target); /* a dangling link from instance_move_mount() */
	if (access(in->conf, F_OK) != 0 && !write_instance_conf(in, s, mounts, ret_why))
		return false;
	if (configured_mount(in) != NULL)
		return true;
	snprintf(ret_why, WHY_BYTES, "%.120s must be valid and set mountpoint = %.80s/%s; correct "
	    "or remove the file", in->conf, mounts, in->name);
	return false;
}

bool
instance_prepare(struct instance *in, const struct instance_settings *s, char ret_member[17],
    char ret_why[WHY_BYTES])
{
	struct host_key key;
	uint64_t member;
	int err;

	if (in->id[0] == '\0' && !set_id(in, s->id, ret_why))
		return false;
	if (!configure_instance(in, s, ret_why) || !make_directory(in->state, 0711, ret_why))
		return false;
	err = host_key_load(in->state, &key);
	if (err == -ENOENT)
		err = host_key_make(in->state, &key);
	if (err != 0)
		return explain(ret_why, in->state, err);
	memcpy(&member, key.shown, sizeof(member)); /* as join_cluster() derives it */
	snprintf(ret_member, 17, "%016" PRIx64, member);
	return true;
}

bool
instance_found(const struct instance *in, bool restore, char ret_why[WHY_BYTES])
{
	char backup[PATH_MAX];

	if (restore && !get_mark(in, BACKUP_MARK, backup, sizeof(backup)))
		return explain(ret_why, "the backup to restore", -ENOENT);
	if (!run_quietly((const char *const[]){GOV, "init", "--state", in->state,
	    restore ? "--from" : NULL, backup, NULL}, "", ret_why))
		return false;
	(void)put_mark(in->layout, in->name, INSTANCE_FETCHED, NULL);
	return true;
}

bool
instance_join(const struct instance *in, const char *token, char ret_why[WHY_BYTES])
{
	if (!explain(ret_why, in->state, put_mark(in->layout, in->name, INSTANCE_RESTART, "")))
		return false;
	return run_quietly((const char *const[]){GOV, "join", "--config", in->conf, "--state",
	    in->state, "-", NULL}, token, ret_why);
}

/* A crashed govfsd leaves its mount, and every govfsd leaves the directory immutable. */
static int
remove_mount_point(const char *path)
{
	int fd, flags = 0;

	while (umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) == 0)
		continue;
	fd = open(path, O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd == -1)
		return errno == ENOENT ? 0 : -errno;
	if (ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0) {
		flags &= ~FS_IMMUTABLE_FL;
		(void)ioctl(fd, FS_IOC_SETFLAGS, &flags);
	}
	close(fd);
	/* Local files that the mount has hidden are not the partition's. */
	return rmdir(path) == 0 || errno == ENOTEMPTY ? 0 : -errno;
}

/* The file is the operator's, so only that line changes, and the owner and mode stay. */
static bool
set_configured_mount(const struct instance *in, const char *mount, char ret_why[WHY_BYTES])
{
	char script[PATH_MAX + 64];

	if (strpbrk(mount, "\\\n") != NULL) /* sed would interpret these */
		return false;
	snprintf(script, sizeof(script), "/^\\s*mountpoint\\s*=/cmountpoint = %s", mount);
	return run_quietly((const char *const[]){"sed", "-i", "--follow-symlinks", script, in->conf,
	    NULL}, "", ret_why) && strcmp(load_instance_conf(in)->mountpoint, mount) == 0;
}

/* Programs that use the partition's own mount point, to outlive the root, follow the new link. */
bool
instance_move_mount(const struct instance *in, const char *root_mount, const char *mount,
    char ret_why[WHY_BYTES])
{
	char mounts[PATH_MAX], target[PATH_MAX], unused[WHY_BYTES];

	locate_mounts(root_mount, mounts);
	locate_link_target(in, root_mount, target);
	if (configured_mount(in) == NULL || !make_directory(mounts, 0755, unused) ||
	    !set_configured_mount(in, target, unused)) {
		snprintf(ret_why, WHY_BYTES, "its link does not lead to its mount; set mountpoint "
		    "= %.90s in %.120s", target, in->conf);
		return false;
	}
	if (!explain(ret_why, in->state, put_mark(in->layout, in->name, INSTANCE_RESTART, "")) ||
	    !instance_stop(in, false, ret_why))
		return false;
	if (remove_mount_point(mount) == 0)
		(void)!symlink(target, mount);
	return true;
}

/* The state directory may be a link to another disk, or a mount point, which then stays. */
static bool
remove_state(const struct instance *in, char ret_why[WHY_BYTES])
{
	static const char *const suffixes[] = {".log", ".pid", BACKUP_MARK, INSTANCE_RESTART,
	    INSTANCE_FETCHED};
	char path[INSTANCE_PATH_BYTES + 16];
	int dir;

	if (access(in->state, F_OK) == 0 && !run_quietly((const char *const[]){"find", "-H",
	    in->state, "-xdev", "-mindepth", "1", "-delete", NULL}, "", ret_why))
		return false;
	/* The deletion must be durable before anybody is told of it. */
	dir = open(in->state, O_DIRECTORY | O_CLOEXEC);
	if (dir != -1) {
		(void)fsync(dir);
		close(dir);
	}
	(void)rmdir(in->state);
	for (size_t i = 0; i < sizeof(suffixes) / sizeof(suffixes[0]); i++) {
		snprintf(path, sizeof(path), "%s%s", in->state, suffixes[i]);
		(void)unlink(path);
	}
	return true;
}

static bool
remove_copy(const struct instance *in, bool disable, char ret_why[WHY_BYTES])
{
	const char *mount = configured_mount(in);

	return instance_stop(in, disable, ret_why) && remove_state(in, ret_why) &&
	    (mount == NULL || explain(ret_why, mount, remove_mount_point(mount))) &&
	    explain(ret_why, in->state, put_mark(in->layout, in->name, LEAVING_MARK, NULL));
}

bool
instance_leave(const struct instance *in, char ret_why[WHY_BYTES])
{
	return explain(ret_why, in->state, put_mark(in->layout, in->name, LEAVING_MARK, "")) &&
	    remove_copy(in, false, ret_why);
}

/* Removes the record, and the backup and old state directories of gov recover. */
static bool
remove_leftovers(const struct instance *in, char ret_why[WHY_BYTES])
{
	char pattern[128];

	snprintf(pattern, sizeof(pattern), ".*/%s[.]\\(record\\|recover\\|old-[0-9]+\\)", in->name);
	return run_quietly((const char *const[]){"find", "-H", in->layout->states, "-mindepth", "1",
	    "-maxdepth", "1", "-regex", pattern, "-exec", "rm", "-rf", "--one-file-system", "{}",
	    "+", NULL}, "", ret_why);
}

bool
instance_erase(struct instance *in, char ret_why[WHY_BYTES])
{
	char old_conf[INSTANCE_PATH_BYTES + 8];

	if (!set_id(in, INSTANCE_ERASING, ret_why) || !remove_copy(in, true, ret_why) ||
	    !remove_leftovers(in, ret_why))
		return false;
	/* The file may hold the only record of where the partition's archive is. */
	snprintf(old_conf, sizeof(old_conf), "%s.old", in->conf);
	if (rename(in->conf, old_conf) != 0 && errno != ENOENT)
		return explain(ret_why, in->conf, -errno);
	return set_id(in, NULL, ret_why);
}
