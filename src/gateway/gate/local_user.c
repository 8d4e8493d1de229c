/*
 * local_user.c: the Unix user at the other end of a TCP connection on loopback.
 */
#include "config.h"

#include "gate/gate_internal.h"

#include <sys/socket.h>

#include <grp.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <pwd.h>
#include <stdio.h>
#include <unistd.h>

#include "base/line.h"

enum { GROUPS_MAX = 200, N_CACHED = 64, CACHE_MS = 10000, NO_GROUP = 65534 };

/* A lookup in LDAP blocks the gateway, so it is not repeated for every connection. */
static struct cached_user {
	uid_t uid;
	uint64_t until_ms;
	uint8_t bytes[DOORWAY_CREDENTIAL];
	struct buf assertion; /* in `bytes'; empty: the user has too many groups */
} cached_users[N_CACHED];

union endpoint {
	struct sockaddr_in6 six;
	struct sockaddr_in four;
	struct sockaddr any;
};

static void
copy_endpoint(const union endpoint *from, __be16 *ret_port, __be32 ret_ip[4])
{
	if (from->any.sa_family == AF_INET6) {
		memcpy(ret_port, &from->six.sin6_port, sizeof(*ret_port));
		memcpy(ret_ip, &from->six.sin6_addr, sizeof(from->six.sin6_addr));
	} else {
		memcpy(ret_port, &from->four.sin_port, sizeof(*ret_port));
		memcpy(ret_ip, &from->four.sin_addr, sizeof(from->four.sin_addr));
	}
}

/* The kernel answers before send(2) returns. */
static bool
ask_kernel(const struct inet_diag_req_v2 *request, struct inet_diag_msg *ret)
{
	struct {
		struct nlmsghdr header;
		struct inet_diag_req_v2 body;
	} question = {{.nlmsg_len = sizeof(question), .nlmsg_type = SOCK_DIAG_BY_FAMILY,
	    .nlmsg_flags = NLM_F_REQUEST}, *request};
	struct {
		struct nlmsghdr header;
		struct inet_diag_msg body;
	} answer = {0};
	int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
	bool found = fd >= 0 && send(fd, &question, sizeof(question), 0) > 0 &&
	    recv(fd, &answer, sizeof(answer), MSG_DONTWAIT) == sizeof(answer) &&
	    answer.header.nlmsg_type == SOCK_DIAG_BY_FAMILY;

	if (fd >= 0)
		(void)close(fd);
	*ret = answer.body;
	return found;
}

static bool
find_owner(int fd, uid_t *ret)
{
	struct inet_diag_req_v2 request = {.sdiag_protocol = IPPROTO_TCP, .idiag_states = ~0u,
	    .id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}};
	union endpoint client = {0}, server = {0};
	socklen_t client_len = sizeof(client), server_len = sizeof(server);
	struct inet_diag_msg peer;

	if (getpeername(fd, &client.any, &client_len) != 0 ||
	    getsockname(fd, &server.any, &server_len) != 0)
		return false;
	request.sdiag_family = (uint8_t)client.any.sa_family;
	copy_endpoint(&client, &request.id.idiag_sport, request.id.idiag_src);
	copy_endpoint(&server, &request.id.idiag_dport, request.id.idiag_dst);
	/* A socket that its client has closed has no inode, and is reported as root's.  If no
	 * connection matches, the kernel reports any listener on the client's port. */
	if (!ask_kernel(&request, &peer) || peer.idiag_inode == 0 || peer.idiag_state == TCP_LISTEN)
		return false;
	*ret = peer.idiag_uid;
	/* After a reset, the addresses could already belong to another user's connection. */
	return getpeername(fd, &client.any, &client_len) == 0;
}

static void
describe_user(uid_t uid, struct buf *ret)
{
	const struct passwd *user = getpwuid(uid);
	const gid_t gid = user != NULL ? user->pw_gid : NO_GROUP;
	int n_groups = user != NULL ? GROUPS_MAX : 0;
	char name[LIMIT_USER + 1] = "";
	gid_t groups[GROUPS_MAX];

	if (user == NULL || line_clean(slice_str(user->pw_name), name, LIMIT_USER) == 0)
		(void)snprintf(name, sizeof(name), "%u", uid);
	if (user != NULL && getgrouplist(user->pw_name, gid, groups, &n_groups) < 0)
		return;
	buf_u8(ret, 0);
	buf_u8(ret, DOORWAY_ASSERT_USER);
	buf_slice16(ret, slice_str(name));
	buf_u32(ret, uid);
	buf_u32(ret, gid);
	for (int i = 0; i < n_groups; i++)
		buf_u32(ret, groups[i]);
}

const char *
gate_assert_local_user(struct gate_conn *c)
{
	const uint64_t now_ms = uv_now(c->gate->loop);
	struct cached_user *user;
	uid_t uid = 0;

	if (!gate_ip_is_loopback(&c->ip))
		return "local authentication admits only clients on loopback";
	if (!find_owner(c->stream.fd, &uid))
		return "cannot find the owner of its socket: the client has closed it, or the "
		    "kernel lacks the module tcp_diag";
	user = &cached_users[uid % N_CACHED];
	if (user->uid != uid || now_ms >= user->until_ms) {
		*user = (struct cached_user){.uid = uid, .until_ms = now_ms + CACHE_MS};
		user->assertion = (struct buf){.ptr = user->bytes, .cap = sizeof(user->bytes),
		    .max = sizeof(user->bytes)};
		describe_user(uid, &user->assertion);
	}
	if (user->assertion.len == 0 || buf_error(&user->assertion) != 0)
		return "its user has more than 200 groups";
	buf_raw(&c->assertion, user->bytes, user->assertion.len);
	return buf_error(&c->assertion) == 0 ? NULL : "out of memory";
}
