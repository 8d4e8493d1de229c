/*
 * conf.c: govfs.conf and STATE/identity.
 */
#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/tap.h"
#include "base/conf.h"
#include "base/hex.h"
#include "base/identity.h"

static char dir[] = "/tmp/govfs-conf-XXXXXX";
static char path[64];
static struct conf conf;
static char why[512];

static void
write_file(const char *file, const void *text, size_t len)
{
	FILE *f = fopen(file, "w");

	if (f == NULL || fwrite(text, 1, len, f) != len || fclose(f) != 0)
		bail_out("%s: %s", file, strerror(errno));
}

static int
load(const char *text)
{
	write_file(path, text, strlen(text));
	why[0] = '\0';
	return conf_load(path, &conf, why, sizeof(why));
}

static void
refused(const char *text, const char *sentence)
{
	struct conf before;
	int err;

	memset(&conf, 0x5a, sizeof(conf));
	before = conf;
	err = load(text);
	ok(err == -EINVAL && strncmp(why, path, strlen(path)) == 0 &&
		strcmp(why + strlen(path), sentence) == 0,
	    "refused:%s", sentence);
	if (strcmp(why + strlen(path), sentence) != 0)
		diag("got %s", why);
	if (memcmp(&before, &conf, sizeof(conf)) != 0)
		fail("what is refused changes nothing");
}

static void
test_defaults(void)
{
	is_int(load(""), 0, "an empty file is a configuration");
	is_str(conf.listen, "127.0.0.1:7440", "loopback is the default");
	is_str(conf.state, "/var/lib/govfs", "state has a default");
	is_str(conf.mountpoint, "/gov", "so has the mountpoint");
	is_int(conf.log, LOG_LEVEL_INFO, "and the log level");
	is_int(conf.election_ms, 500, "election_ms");
	is_int(conf.heartbeat_ms, 50, "heartbeat_ms");
	is_int(conf.write_timeout_ms, 5000, "write_timeout_ms");
	is_int(conf.max_file, LIMIT_FILE_DEFAULT, "max_file");
	is_int(conf.n_members, 0, "no member listed");
	ok(!conf.has_cluster, "no cluster named");
	ok(conf.name[0] != '\0', "a host has a name");
	is_int(conf_load("/nonsense/govfs.conf", &conf, why, sizeof(why)),
	    -ENOENT, "a file that was asked for must be there");
	is_str(why, "/nonsense/govfs.conf: No such file or directory",
	    "and the sentence names it");
}

static void
test_full(void)
{
	int err = load("# a comment\n"
		       "[host]\n"
		       "name = a.example-1\r\n"
		       "listen=[::1]:1\n"
		       "state = \"/srv/with ; semicolon\" ; and a comment\n"
		       "mountpoint = /mnt/gov\n"
		       "labels =  zone=eu\tcanary rack=a/3 \n"
		       "  log = debug\n"
		       "\n"
		       "; another\n"
		       "[cluster]\n"
		       "id = 000102030405060708090a0b0c0d0eFF\n"
		       "election_ms = 300\n"
		       "heartbeat_ms = 100\n"
		       "write_timeout_ms = 100\n"
		       "max_file = 4M\n"
		       "[members]\n"
		       "a.example-1 = 1 [::1]:1\n"
		       "b = ffffffffffffffff host.example:7441\n"
		       "c = 00000000000000ab [fe80::1]:7442");

	is_int(err, 0, "every key at once");
	if (err != 0)
		diag("%s", why);
	is_str(conf.name, "a.example-1", "name, before a CR LF");
	is_str(conf.listen, "[::1]:1", "listen");
	is_str(conf.state, "/srv/with ; semicolon", "quotes keep what looks like a comment");
	is_str(conf.mountpoint, "/mnt/gov", "mountpoint");
	is_str(conf.labels, "zone=eu\ncanary\nrack=a/3\n", "labels, as lines");
	is_int(conf.log, LOG_LEVEL_DEBUG, "an indented key is a key");
	ok(conf.has_cluster && conf.cluster[1] == 1 && conf.cluster[15] == 255,
	    "cluster id");
	is_int(conf.max_file, 4 << 20, "suffixes multiply");
	is_int(conf.n_members, 3, "all members");
	ok(conf_member(&conf, UINT64_MAX) == &conf.members[1],
	    "found by id");
	ok(conf_member(&conf, 2) == NULL, "or not");
	is_str(conf.members[1].address, "host.example:7441", "address");
	is_int(conf.members[2].id, 0xab, "id");
}

static void
test_refused(void)
{
	char text[8192];

	refused("[hosts]\nname = a\n", ":2: there is no section [hosts]");
	refused("name = a\n", ":1: name is outside any section: put a line "
	    "[host] above it");
	refused("a = 1 h:1\n", ":1: a is outside any section: put a line "
	    "[members] above it");
	refused("[cluster]\nlisten = h:1\n",
	    ":2: [cluster] has no key listen: it belongs below [host]");
	refused("[host]\nname = \"a\n",
	    ":2: a quote is not closed, or text follows the closing quote");
	refused("[host]\n\nnmae = a\n", ":3: [host] has no key nmae");
	refused("[host]\nid = a\n", ":2: [host] has no key id: it belongs below [cluster]");
	refused("[host]\nlog = info\nlog = info\n", ":3: log is given twice");
	refused("[host]\nlog = loud\n",
	    ":2: log must be error, warn, info or debug, not `loud'");
	refused("[host]\nlabels = a \"b\"\n",
	    ":2: labels must be words of letters, digits, `.', `_', `-', `/', "
	    "`=', at most 510 bytes in total, not `a \"b\"'");
	(void)snprintf(text, sizeof(text), "[host]\nlabels = %0510d\n", 0);
	ok(load(text) == 0 && strlen(conf.labels) == 511, "many labels");
	(void)snprintf(text, sizeof(text), "[host]\nlabels = %0511d\n", 0);
	is_int(load(text), -EINVAL, "but not more");
	refused("[host]\nname = a/b\n",
	    ":2: name must be up to 63 letters, digits, `.', `_', `-', "
	    "not `a/b'");
	refused("[host]\nname = ..\n",
	    ":2: name must be up to 63 letters, digits, `.', `_', `-', "
	    "not `..'");
	refused("[host]\nstate = here\n",
	    ":2: state must be an absolute path, not `here'");
	refused("[host]\nlisten = ::1:80\n",
	    ":2: listen must be ADDRESS:PORT, not `::1:80'");
	refused("[host]\nlisten = a:65536\n",
	    ":2: listen must be ADDRESS:PORT, not `a:65536'");
	refused("[cluster]\nid = 0001\n",
	    ":2: id must be 32 hexadecimal digits, not `0001'");
	refused("[cluster]\nmax_file = 5M\n",
	    ":2: max_file must be a size from 4K to 4M, not `5M'");
	refused("[cluster]\nelection_ms = 1K\n",
	    ":2: election_ms must be a number from 50 to 60000, in milliseconds, "
	    "not `1K'");
	refused("[cluster]\nelection_ms = -1\n",
	    ":2: election_ms must be a number from 50 to 60000, in milliseconds, "
	    "not `-1'");
	refused("[cluster]\nelection_ms = 100\n",
	    ": heartbeat_ms must be at most a third of election_ms");
	refused("[host]\nname\n", ":2: expected [section] or key = value");
	refused("[host\n", ":1: expected [section] or key = value");
	refused("[members]\na = 1\n",
	    ":2: a member must be written as NAME = HEXID ADDRESS:PORT");
	refused("[members]\na = 0 h:1\n",
	    ":2: a member must be written as NAME = HEXID ADDRESS:PORT");
	refused("[members]\na = 1 h:1 x\n",
	    ":2: a member must be written as NAME = HEXID ADDRESS:PORT");
	refused("[members]\na = 11112222333344445 h:1\n",
	    ":2: a member must be written as NAME = HEXID ADDRESS:PORT");
	refused("[members]\na = 1 h:1\nb = 01 h:2\n",
	    ":3: two members cannot have the same id");
	refused("[members]\na = 1 h:1\na = 2 h:2\n",
	    ":3: two members cannot be called a");
	refused("[members]\na = 1 h:1\nb = 2 H:1\n",
	    ":3: a and b cannot both be at H:1");
	refused("[host]\nname = a\nlisten = 10.0.0.1:1\n"
		"[members]\na = 1 10.0.0.2:1\n",
	    ": listen is 10.0.0.1:1, but [members] has a at 10.0.0.2:1; make them "
	    "match so that other hosts can connect");
	refused("[members]\na = 1 h:1\nb = 2 h:2\nc = 3 h:3\nd = 4 h:4\n"
		"e = 5 h:5\nf = 6 h:6\ng = 7 h:7\nh = 8 h:8\ni = 9 h:9\n"
		"j = a h:10\n",
	    ":11: [members] can list at most 9 members");
	memset(text, 'x', sizeof(text));
	memcpy(text, "[host]\nstate = /", 16);
	text[sizeof(text) - 1] = '\0';
	refused(text, ":2: the line is too long");
	text[4500] = '\0';
	text[4090] = '\n';
	text[4091] = '#';
	is_int(load(text), 0, "a path may be long, a comment longer");
	write_file(path, "[host]\0\n", 8);
	is_int(conf_load(path, &conf, why, sizeof(why)), -EILSEQ,
	    "NUL bytes are refused");
}

/* How files come from other editors, and other people. */
static void
test_typed(void)
{
	static const char text[] = "[host]\r\nname = a\r\nlabels = x\r\n"
				   "[cluster]\r\nmax_file = 2M\r\n";
	char wide[2 * sizeof(text)];
	size_t n = 2;

	is_int(load("\xef\xbb\xbf[host]\nname = a\n"), 0, "a byte-order mark");
	for (int big = 0; big < 2; big++) {
		memcpy(wide, big ? "\xfe\xff" : "\xff\xfe", 2);
		for (size_t i = 0; i < sizeof(text) - 1; i++) {
			wide[2 + 2 * i + (size_t)big] = text[i];
			wide[3 + 2 * i - (size_t)big] = '\0';
		}
		n = 2 * sizeof(text);
		for (size_t skip = 0; skip <= 2; skip += 2) {
			write_file(path, wide + skip, n - skip);
			is_int(conf_load(path, &conf, why, sizeof(why)), 0,
			    "UTF-16, %s first, %s a mark", big ? "high" : "low",
			    skip ? "without" : "with");
			is_int(conf.max_file, 2 << 20, "is read to its end");
		}
	}
	is_int(load("[Host]\rName\t=\t'a'\t# me\r[cluster]\r"
		    "max_file =\xc2\xa0" "2 MB\rsession_ttl_ms = 20 s ; long\r"),
	    0, "quotes, tabs, comments, units, and lines that end in CR");
	is_str(conf.name, "a", "a value without its quotes");
	is_int(conf.max_file, 2 << 20, "2 MB");
	is_int(conf.session_ttl_ms, 20000, "20 s");
}

static void
test_settle(void)
{
	is_int(load("[members]\na = 1 10.0.0.1:7\nb = 2 h:8\n"), 0, "a list");
	is_int(conf_set_self(&conf, 1, why, sizeof(why)), 0, "has this host");
	is_str(conf.listen, "10.0.0.1:7", "who listens where the list says");
	is_int(conf_set_self(&conf, 3, why, sizeof(why)), -EINVAL,
	    "or has it not");
	is_int(load("[host]\nlisten = 0.0.0.0:7\n[members]\n"
		    "a = 1 10.0.0.1:7\n"), 0, "all interfaces");
	is_int(conf_set_self(&conf, 1, why, sizeof(why)), 0, "will do");
	is_str(conf.listen, "0.0.0.0:7", "and stay");
	(void)load("[host]\nlisten = 0.0.0.0:8\n[members]\na = 1 10.0.0.1:7\n");
	is_int(conf_set_self(&conf, 1, why, sizeof(why)), -EINVAL,
	    "another port doesn't");
}

/* bytes at random never crash, and never pass half read. */
static void
test_noise(void)
{
	static const char pieces[][12] = {"[host]\n", "[members]\n", "a", "=",
	    "\n", "[", "]", "name", "listen", " ", "1", ":", "\t", "#", ";",
	    "\r", "\xff", "max_file", "[cluster]", "K", "id"};
	char text[1024];
	unsigned rng = 12345, n_good = 0;

	for (int run = 0; run < 2000; run++) {
		text[0] = '\0';
		for (int i = 0; i < 40; i++) {
			rng = rng * 1664525 + 1013904223;
			strcat(text,
			    pieces[(rng >> 16) %
				(sizeof(pieces) / sizeof(pieces[0]))]);
		}
		if (load(text) == 0)
			n_good++;
		else if (why[0] == '\0')
			fail("no sentence for %s", text);
	}
	pass("noise is refused with a sentence (%u of 2000 passed)", n_good);
}

static void
test_address(void)
{
	char host[16];
	uint16_t port;

	ok(conf_split_address("[::1]:0", host, sizeof(host), &port) == 0 &&
		strcmp(host, "::1") == 0 && port == 0,
	    "an IPv6 address loses its brackets");
	ok(conf_split_address("10.0.0.1:65535", host, sizeof(host), &port) ==
		    0 &&
		strcmp(host, "10.0.0.1") == 0 && port == 65535,
	    "an IPv4 address");
	is_int(conf_split_address(":1", host, sizeof(host), &port), -EINVAL,
	    "an address has a host");
	is_int(conf_split_address("a:", host, sizeof(host), &port), -EINVAL,
	    "and a port");
	is_int(conf_split_address("a:1x", host, sizeof(host), &port), -EINVAL,
	    "which is a number");
	is_int(conf_split_address("[]:1", host, sizeof(host), &port), -EINVAL,
	    "brackets are not a host");
	is_int(conf_split_address("0123456789012345:1", host, sizeof(host),
		   &port),
	    -EINVAL, "a long host does not fit");
}

static bool
same_ids(const struct identity *a, const struct identity *b)
{
	return a->member == b->member &&
	    memcmp(a->cluster, b->cluster, sizeof(a->cluster)) == 0;
}

/* A person has put it back. */
static void
test_identity_typed(const char *state, const char *file,
    const struct identity *made)
{
	static const char *const forms[] = {
	    "\xef\xbb\xbf"
	    "cluster = %s\r\nmember = %016" PRIx64 "\r\n",
	    "cluster = %s\nmember = %016" PRIx64,
	    "\ncluster = %s  \n\tmember=%016" PRIx64 "\n\n",
	};
	char hex[33], text[128];
	struct identity got = {0};

	hex_print(made->cluster, sizeof(made->cluster), hex);
	for (size_t i = 0; i < sizeof(forms) / sizeof(*forms); i++) {
		write_file(file, text, (size_t)snprintf(text, sizeof(text),
		    forms[i], hex, made->member));
		ok(identity_load(state, &got) == 0 && same_ids(&got, made),
		    "typed by hand it is the same (%zu)", i);
	}
	write_file(file, text, (size_t)snprintf(text, sizeof(text),
	    "cluster = %s\nmember = 1f\n", hex));
	is_int(identity_load(state, &got), -EUCLEAN,
	    "an id without its zeros may have lost digits");
}

static void
test_identity(void)
{
	struct identity made = {0}, got = {0}, other = {.member = 7};
	char state[96], file[128];
	struct stat st;

	snprintf(state, sizeof(state), "%s/state", dir);
	snprintf(file, sizeof(file), "%s/identity", state);
	is_int(identity_load(state, &got), -ENOENT, "no identity yet");
	is_int(identity_create(state, &made), 0, "one is made");
	ok(made.member != 0, "with a member id");
	is_int(identity_load(state, &got), 0, "it can be read");
	ok(same_ids(&got, &made), "and says the same");
	ok(identity_is_founder(state) && identity_begun(state) == 0,
	    "its cluster was new, and has begun");
	is_int(identity_create(state, &other), -EEXIST, "it is made once");
	ok(!identity_is_founder(state), "trying again makes no new cluster");
	other = (struct identity){.member = 7};
	ok(identity_load(state, &got) == 0 && got.member == made.member,
	    "the first one stays");
	ok(stat(file, &st) == 0 && (st.st_mode & 07777) == 0600,
	    "nobody else reads it");

	test_identity_typed(state, file, &made);
	write_file(file, "cluster = 00\n", 13);
	is_int(identity_load(state, &got), -EUCLEAN, "damage is seen");
	write_file(file, "", 0);
	is_int(identity_load(state, &got), -EUCLEAN, "emptiness too");
	(void)unlink(file);
	snprintf(file, sizeof(file), "%s/founder", state);
	write_file(file, "", 0);
	snprintf(file, sizeof(file), "%s/identity", state);
	memset(other.cluster, 0xab, sizeof(other.cluster));
	is_int(identity_create(state, &other), 0, "one with given ids");
	ok(identity_load(state, &got) == 0 && got.member == 7 &&
		memcmp(got.cluster, other.cluster, 16) == 0,
	    "has them");
	(void)unlink(file);
	ok(!identity_is_founder(state),
	    "and founds none, whatever a failed try has left");
	(void)rmdir(state);
}

/* One host tells it, another one takes it. */
static void
test_shared(void)
{
	static const char *const refused[] = {
	    "no_such_key = 1\n", "max_file = 2M\n", "listen = 1.2.3.4:5\n", "id = 00\n",
	    "election_ms = 1\n", "election_ms = many\n", "election_ms\n", "\n\n=",
	    "election_ms = 99999999999999999999\n"};
	char told[CONF_SHARED_BYTES], taken[CONF_SHARED_BYTES];

	is_int(load(""), 0, "an empty file");
	conf_shared(&conf, told);
	is_str(told, "", "has nothing to share");
	is_int(load("[cluster]\nelection_ms = 2 s\nmax_file = 2M\nsession_ttl_ms = 3000\n"),
	    0, "one with times");
	conf_shared(&conf, told);
	is_str(told, "election_ms = 2000\nsession_ttl_ms = 3000\n", "shares them");
	conf_shared_take(told, taken);
	is_str(taken, told, "as they are");
	for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
		snprintf(told, sizeof(told), "session_ttl_ms = 3000\n%s", refused[i]);
		conf_shared_take(told, taken);
		is_str(taken, "session_ttl_ms = 3000\n", refused[i]);
	}
	conf_shared_take("heartbeat_ms = 10000\nsession_ttl_ms = 3000\n", taken);
	is_str(taken, "", "nor is anything, where together it would be refused");
}

int
main(void)
{
	if (mkdtemp(dir) == NULL)
		bail_out("mkdtemp: %s", strerror(errno));
	snprintf(path, sizeof(path), "%s/govfs.conf", dir);
	test_defaults();
	test_full();
	test_refused();
	test_typed();
	test_settle();
	test_noise();
	test_address();
	test_shared();
	test_identity();
	(void)unlink(path);
	if (rmdir(dir) != 0)
		diag("%s is left over", dir);
	return done_testing();
}
