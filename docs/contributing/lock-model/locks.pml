/*
 * locks.pml: the protocol of sessions and locks that govfs adds above Raft.
 *
 * One host is modelled in full.  It may be a member or an observer.  Every other host is a rival that
 * takes the lock at the moment it is free, so "two holders" means: the lock is free in the state
 * machine while a program on this host counts on it.  Each step names its function.
 *
 * Taken from Raft: one order of commits; a quorum answers a leader only until the next election;
 * an earlier leader's entry commits before a later leader's first entry, or never.
 *
 * Time is in ticks of this host's clock, and every time is a countdown.  A leader's clock can stand
 * still, and can gain one tick in a TTL.  Messages wait for any time, are lost, or are repeated.
 *
 * All handles have one owner: the process for fcntl, and a reused address of the kernel for flock.
 *
 * Left out: the only voter, changes of the TTL, reloads, shared locks, queues and gov.lock_delay.
 *
 * Faults:  -DELECTIONS -DRELAY -DSTALLS -DBREAKS -DSTOPS -DRETRIES -DLATE_RELEASE -DLATE_OPEN
 * Check:   two holders; with -DTIMELY also that a reachable host keeps its session
 * Mutant:  -DBUG=NAME
 * Level:   16; with -DLEVEL=15, session_open does not name the session that it replaces
 */
#ifndef TTL
#define TTL 3
#endif
#ifndef LEVEL
#define LEVEL 16
#endif
#ifndef SESSIONS
#define SESSIONS 2
#endif
#ifndef HANDLES
#define HANDLES 1
#endif
#ifndef FLIGHTS
#define FLIGHTS 1
#endif
#if defined(BREAKS) || defined(STOPS)
#define PROMISES
#endif
#ifndef SLACK
#define SLACK 2 /* TIMELY: ticks for messages and elections, between two confirmed renewals */
#endif

#ifndef BUG
#define BUG 0
#endif
#define no_margin 1
#define lease_from_reply 2
#define reply_unconfirmed 3
#define late_reply_revives 4
#define short_first_ttl 5
#define relay_hides_refusal 6
#define reply_confirms_newest 7
#define promise_not_extended 8
#define break_ignores_promise 9
#define stop_ignores_promise 10
#define start_without_barrier 11
#define session_ignores_promise 12
#define renewals_await_commit 13
#define expiry_unconfirmed 14
#define owner_not_claimed 15
#define grant_ignores_unlocks 16

#define LEASE (BUG == no_margin -> TTL : TTL - 1) /* keep_lease_ns() */
#define GRANTED (TTL - 1) /* a TTL on the fastest clock that a leader may have */
#define DOWN(t) t = (t > 0 -> t - 1 : 0)
#define BIT(id) (1 << (id))

mtype = { NONE, AT_RELAY, SENT, ARRIVED, CONFIRMING, RENEWED, STALE, REFUSED, /* renewals */
	ASKED, ANSWERED,			/* a leader's query */
	LOCK, UNLOCK, UNLOCK_HANDLE, CLOSE,	/* commands, and their outcomes */
	OPENED, ENDED, BROKEN }

/* ---- the state machine ---- */
byte sm_session, sm_ended;	/* this host's session, and the set of its ended ones */
byte sm_handle;			/* of this host's lock; handle 0: the lock is free */
byte broken_once, forced_handle;

/* ---- the newest leader, and a deposed one that does not know it yet ---- */
typedef lead {
	bit leads, watches, was_due, is_overdue, proposed;
	byte session, left;
	mtype query = NONE;
}
lead l[2];
bit newest, is_stalled;
byte expire_entry; /* in some log, and not committed */

/* ---- on the way ---- */
typedef flight {
	mtype at = NONE;
	byte session, left; /* left: sent_ns + lease */
	bit leader;
}
flight f[FLIGHTS];
byte opens;			     /* set of the IDs of session_open commands */
byte predecessor[SESSIONS + 2];
chan commands = [3] of { mtype, byte, byte }; /* kind, session, handle */
chan outcomes = [3] of { mtype, byte };	      /* committed, and not yet applied on this host */

/* ---- this host ---- */
bit is_up = 1, is_ready, is_opening, is_stopping, has_restarted;
byte id = 1, deadline, newest_sent, renew_in, late;
byte handle, lock_session, closed_handle;
bit is_asking, holds, is_broken, owes_release;
byte n_unlocks, n_retries; /* n_unlocks: unanswered ones */
byte promise;	/* what the program was told */
byte noted;	/* promise.until_ns */
byte recorded;	/* STATE/promises */

#define is_live (is_up && is_ready && deadline > 0)			 /* !session_lost() */
#define descriptor_works (is_live && lock_session == id && !is_broken) /* !handle_lost() */
#define counts_on_lock (holds && (descriptor_works || promise > 0))

/* ---- state/machine ---- */

inline tell(what, arg) {
	if :: is_up -> outcomes!what(arg) :: else fi
}

inline end_session() { /* and lock_session_end() */
	sm_ended = sm_ended | BIT(sm_session);
	tell(ENDED, sm_session);
	sm_session = 0; sm_handle = 0;
}

inline session_begin(new) {
	if
	:: sm_session == new || (sm_ended & BIT(new))
#if LEVEL >= 16
	:: sm_session != new && sm_session != 0 && sm_session != predecessor[new] ->
		tell(ENDED, new) /* refused: the host asks again with another ID */
#endif
	:: else ->
		if :: sm_session != 0 -> end_session() :: else fi;
		sm_session = new; tell(OPENED, new)
	fi;
	opens = opens & ~BIT(new); predecessor[new] = 0
}

inline apply_command() {
	commands?kind(session, arg);
	if
	:: session != sm_session -> skip /* session_enter() */
	:: else ->
		if
		:: kind == LOCK -> /* take_flock(), take_range() */
			sm_handle = arg; tell(LOCK, arg)
		:: kind == CLOSE -> end_session() /* session_finish() */
		:: else -> /* free_rows() */
			if :: kind == UNLOCK || sm_handle == arg -> sm_handle = 0 :: else fi;
			if :: kind == UNLOCK -> tell(UNLOCK, arg) :: else fi
		fi
	fi;
	kind = 0; session = 0; arg = 0
}

inline apply_expiry() { /* session_finish() */
	if :: expire_entry == sm_session && sm_session != 0 -> end_session() :: else fi;
	expire_entry = 0
}

/* ---- cluster/lease ---- */

#define arm(i, ticks) l[i].left = ticks; l[i].was_due = 0; l[i].is_overdue = 0

inline watch_follow() { /* and expiring_see() */
	if
	:: l[newest].session != sm_session ->
		l[newest].session = sm_session; l[newest].proposed = 0;
		arm(newest, (sm_session != 0 -> GRANTED : 0))
	:: else
	fi
}

inline each_flight(from, i, to) {
	for (k : 0 .. FLIGHTS - 1) {
		if
		:: f[k].at == from && f[k].leader == i ->
			f[k].at = to; f[k].leader = (f[k].at == CONFIRMING -> i : 0)
		:: else
		fi
	}
	k = 0
}

inline step_down(i) { /* check_term(), renew_leader() */
	each_flight(ARRIVED, i, REFUSED); each_flight(CONFIRMING, i, REFUSED);
	arm(i, 0);
	l[i].leads = 0; l[i].watches = 0; l[i].proposed = 0; l[i].session = 0; l[i].query = NONE
}

#define verdict_on(i) (!l[i].watches -> RENEWED : \
	(l[i].session != f[k].session -> STALE : (l[i].proposed -> REFUSED : RENEWED)))
#define has_flight(where, i) ((f[0].at == where && f[0].leader == i) || \
	(f[FLIGHTS - 1].at == where && f[FLIGHTS - 1].leader == i))
#define watch_is_due(i) (l[i].session != 0 && l[i].left == 0 && !l[i].proposed && !l[i].is_overdue)

#define LEADER(i) \
	:: d_step { /* ask_majority() */ \
		l[i].leads && l[i].query == NONE && (has_flight(ARRIVED, i) || watch_is_due(i)) -> \
		l[i].query = ASKED; l[i].was_due = watch_is_due(i); each_flight(ARRIVED, i, CONFIRMING) } \
	:: d_step { /* majority_answered() */ \
		l[i].query == ASKED && (i == newest || BUG == reply_unconfirmed) -> \
		l[i].query = ANSWERED } \
	:: d_step { /* leadership_confirmed() */ \
		l[i].query == ANSWERED -> \
		l[i].query = NONE; l[i].is_overdue = l[i].is_overdue || l[i].was_due; l[i].was_due = 0; \
		each_flight(CONFIRMING, i, verdict_on(i)) } \
	:: d_step { /* collect_sessions() */ \
		l[i].is_overdue || (BUG == expiry_unconfirmed && watch_is_due(i)) -> \
		l[i].is_overdue = 0; l[i].proposed = 1; \
		if :: i == newest || !l[newest].watches -> expire_entry = l[i].session :: else fi }

inline take_renewal(j, i) {
	if
	:: BUG == renewals_await_commit && !l[i].watches -> f[j].at = REFUSED
	:: else -> /* may_renew() */
		f[j].at = ARRIVED; f[j].leader = i;
		if :: l[i].session == f[j].session && !l[i].proposed -> arm(i, GRANTED) :: else fi
	fi
}

/* ---- cluster/session ---- */

inline land(j) {
	f[j].at = NONE; f[j].session = 0; f[j].left = 0; f[j].leader = 0
}

inline forget_session() {
	for (k : 0 .. FLIGHTS - 1) { f[k].left = 0 } /* keep_end() */
	k = 0;
#ifndef LATE_OPEN
	opens = 0; predecessor[id] = 0;
#endif
	id++; is_ready = 0; is_opening = 0; deadline = 0; newest_sent = 0; renew_in = 0;
	is_asking = 0; owes_release = 0; n_unlocks = 0; closed_handle = 0
}

inline flight_done(j) {
	if
	:: !is_ready || f[j].session != id -> skip
	:: else ->
		if
		:: f[j].at == RENEWED && (deadline > 0 || BUG == late_reply_revives) ->
			k = (BUG == lease_from_reply -> LEASE :
			    (BUG == reply_confirms_newest -> newest_sent : f[j].left));
			deadline = (k > deadline -> k : deadline); k = 0; late = 0
		:: f[j].at == STALE -> forget_session() /* session_lose() */
		:: f[j].at == REFUSED -> renew_in = (renew_in > 0) /* backoff_ns() */
		:: else
		fi
	fi;
	land(j)
}

#ifdef RELAY
#define FIRST_HOP AT_RELAY
#else
#define FIRST_HOP SENT
#endif
#ifdef TIMELY
#define RENEW_EVERY (TTL / 3)
#define IS_LOSSY false
#else
#define RENEW_EVERY 0 /* at any time */
#define IS_LOSSY true
#endif

#define FLIGHT(j) \
	:: d_step { /* renew_session() */ \
		is_live && renew_in == 0 && f[j].at == NONE -> \
		f[j].at = FIRST_HOP; f[j].session = id; f[j].left = LEASE; renew_in = RENEW_EVERY; \
		newest_sent = (BUG == reply_confirms_newest -> LEASE : 0) } \
	:: d_step { f[j].at == AT_RELAY -> f[j].at = SENT } /* asking_renew() */ \
	:: d_step { /* was_renewed(), with an error */ \
		f[j].at == AT_RELAY && IS_LOSSY -> \
		f[j].at = (BUG == relay_hides_refusal -> RENEWED : REFUSED) } \
	:: d_step { f[j].at == SENT && l[newest].leads -> take_renewal(j, newest) } /* recv_renew() */ \
	:: d_step { f[j].at == SENT && l[1 - newest].leads -> take_renewal(j, 1 - newest) } \
	:: d_step { /* recv_reply(), asks_renewed() */ \
		f[j].at == RENEWED || f[j].at == STALE || f[j].at == REFUSED -> flight_done(j) } \
	:: d_step { f[j].at != NONE && IS_LOSSY -> land(j) } /* it is lost */ \
	:: d_step { /* renew_tick(), asks_tick(): it is repeated with the same number */ \
		f[j].at != NONE && f[j].at != FIRST_HOP && IS_LOSSY -> \
		f[j].at = FIRST_HOP; f[j].leader = 0 }

inline apply_outcome() {
	outcomes?kind(arg);
	if
	:: kind == OPENED && arg == id && is_opening -> /* begin_session() */
		is_opening = 0; is_ready = 1;
		if :: deadline == 0 -> forget_session() :: else fi
	:: kind == ENDED && arg == id -> forget_session() /* on_applied(), open_done() */
	:: kind == LOCK && arg == handle && is_asking -> /* finish_lock(), lock_go_on() */
		is_asking = 0; holds = descriptor_works;
		/* lock_release_pending() */
		holds = holds && (n_unlocks == 0 || BUG == grant_ignores_unlocks)
	:: kind == UNLOCK -> DOWN(n_unlocks) /* unlock_done() */
	:: kind == BROKEN && arg == handle && lock_session == id -> /* promises_break() */
		is_broken = 1; owes_release = 1
	:: else
	fi;
	kind = 0; arg = 0
}

inline daemon_ends(record) {
	recorded = (noted > 0 -> record : recorded);
	do :: outcomes?_, _ :: empty(outcomes) -> break od;
	forget_session();
	is_up = 0; is_stopping = 0; noted = 0; has_restarted = 1
}

#define can_commit (l[newest].watches && !is_stalled && len(outcomes) < 2)
#define has_room (len(commands) < 3)
/* left_locks_hold(): after a barrier, this host's tree has every lock that it was granted. */
#define left_locks_hold (recorded > 0 && sm_handle != 0 && BUG != start_without_barrier)
#define promises_hold(bug) (noted > 0 && BUG != bug)
#define is_waiting (f[0].at != NONE || f[FLIGHTS - 1].at != NONE)

active proctype govfs() {
	mtype kind;
	byte k, session, arg;

	d_step { l[0].leads = 1; l[0].watches = 1 }
	do
	/* ---- the checks ---- */
	:: sm_handle == 0 && counts_on_lock && handle != forced_handle ->
		printf("two holders\n"); assert(false)
#ifdef TIMELY
	:: is_ready && (deadline == 0 || sm_session != id) ->
		printf("a reachable host has lost its session\n"); assert(false)
#endif

	/* ---- time ---- */
	:: d_step {
#ifdef TIMELY
		!is_opening && (is_waiting -> late < SLACK : (!is_ready || renew_in > 0)) ->
		late = late + is_waiting;
#endif
		DOWN(deadline); DOWN(newest_sent); DOWN(renew_in); DOWN(promise); DOWN(noted);
		if :: is_up -> DOWN(recorded) :: else fi;
		for (k : 0 .. FLIGHTS - 1) { DOWN(f[k].left) }
		k = 0;
		DOWN(l[1 - newest].left);
		if :: !is_stalled -> DOWN(l[newest].left) :: else fi /* watch_hold_clock() */
	}

	/* ---- leaders ---- */
	LEADER(0)
	LEADER(1)
#ifdef ELECTIONS
	:: d_step {
#ifdef TIMELY
		late < SLACK && !l[1 - newest].leads -> late++; step_down(newest);
#endif
		newest = 1 - newest; step_down(newest); l[newest].leads = 1 }
	:: d_step { l[1 - newest].leads -> step_down(1 - newest) }
	:: d_step { !l[newest].watches && expire_entry != 0 -> expire_entry = 0 } /* overwritten */
	:: d_step { /* watch_begin(), after the leader's first commit */
		!l[newest].watches && !is_stalled && len(outcomes) < 2 ->
		apply_expiry(); l[newest].watches = 1; watch_follow();
		if :: BUG == short_first_ttl && sm_session != 0 -> arm(newest, TTL / 3) :: else fi }
#endif
#ifdef STALLS
	:: is_stalled = !is_stalled /* a quorum answers, but stores nothing */
#endif

	/* ---- commits ---- */
	:: d_step { can_commit && expire_entry != 0 -> apply_expiry(); watch_follow() }
	:: d_step { can_commit && len(commands) > 0 -> apply_command(); watch_follow() }
	:: d_step { can_commit && (opens & BIT(1)) -> session_begin(1); watch_follow() }
	:: d_step { can_commit && (opens & BIT(2)) -> session_begin(2); watch_follow() }
#if SESSIONS > 2
	:: d_step { can_commit && (opens & BIT(3)) -> session_begin(3); watch_follow() }
#endif
#ifdef BREAKS
	:: d_step { /* steer_break(): a revoked lock stays */
		can_commit && sm_handle != 0 && !broken_once -> broken_once = 1; tell(BROKEN, sm_handle) }
	:: d_step { /* with --force, L7 allows two holders of this grant */
		can_commit && sm_handle != 0 && !broken_once -> broken_once = 1; tell(BROKEN, sm_handle);
		forced_handle = sm_handle; sm_handle = 0 }
#endif

	/* ---- the session ---- */
	FLIGHT(0)
#if FLIGHTS > 1
	FLIGHT(1)
#endif
	:: d_step { len(outcomes) > 0 -> apply_outcome() }
	:: d_step { /* session_want() */
		is_up && !is_ready && !is_opening && !is_stopping && id <= SESSIONS &&
		!promises_hold(session_ignores_promise) && !left_locks_hold ->
#if LEVEL >= 16
		/* A lagging host names an earlier session, which can only add refusals. */
		predecessor[id] = sm_session;
#endif
		is_opening = 1; opens = opens | BIT(id); deadline = LEASE; recorded = 0 }
	:: d_step { is_ready && deadline == 0 && BUG != late_reply_revives && IS_LOSSY ->
		forget_session() } /* keep_run() */
#ifdef STOPS
	:: d_step { is_ready && !is_stopping -> forget_session() } /* checkpoint_end_cause() */
	:: d_step { is_up && !has_restarted -> daemon_ends(TTL) } /* a crash; parse_promises() */
	:: d_step { is_up && !has_restarted && !is_stopping -> is_stopping = 1 } /* promises_drain() */
	:: d_step { /* session_stop(), left_promises_save() */
		is_stopping && has_room ->
		if :: is_live && !promises_hold(stop_ignores_promise) -> commands!CLOSE(id, 0) :: else fi;
		daemon_ends(noted) }
	:: d_step { !is_up -> is_up = 1 }
#endif

	/* ---- the program, and fs/locks ---- */
	:: d_step { /* lock_ask() */
		is_live && !is_stopping && !holds && !is_asking && handle < HANDLES && has_room &&
#ifdef LATE_RELEASE
		(closed_handle == 0 || len(commands) < 2) ->
		if /* lock_claim_owner(): the late RELEASE then frees nothing */
		:: closed_handle != 0 && BUG != owner_not_claimed ->
			commands!UNLOCK(id, closed_handle); closed_handle = 0; n_unlocks++
		:: else
		fi;
#else
		closed_handle == 0 ->
#endif
		handle++; lock_session = id; is_asking = 1; is_broken = 0; owes_release = 0;
		commands!LOCK(id, handle) }
#ifdef PROMISES
	:: d_step { /* promises_make() */
		holds && descriptor_works && !is_stopping ->
		promise = deadline;
		noted = (BUG == promise_not_extended && noted > 0 -> noted : deadline) }
#endif
	:: d_step { /* close(2), or the program's exit; promises_let_go() */
		holds && closed_handle == 0 -> holds = 0; promise = 0; noted = 0; recorded = 0;
		closed_handle = (lock_session == id -> handle : 0) }
	:: d_step { /* lock_released(), lock_flushed() */
		closed_handle != 0 && has_room ->
		commands!UNLOCK(id, closed_handle); closed_handle = 0; n_unlocks++ }
#ifdef RETRIES
	:: d_step { /* unlock_done() after ETIMEDOUT, unlock_try(): a new command */
		n_unlocks > 0 && n_retries == 0 && has_room ->
		commands!UNLOCK(id, 1); n_retries++; n_unlocks++ }
#endif
	:: d_step { /* promise_end(), release_broken() */
		owes_release && !promises_hold(break_ignores_promise) && has_room ->
		owes_release = 0; commands!UNLOCK_HANDLE(id, handle) }
	od
}
