"""Watches, locks, elections and expiry, through the JSON gateway."""
import os
import select
import signal
import sys
from concurrent.futures import ThreadPoolExecutor

from etcd_client import (ENDPOINTS, Client, Refused, check, cluster, events_until, prefix,
                         wait_until)

c = Client(ENDPOINTS[0])


def grant(ttl=600):
    return c.call("lease/grant", TTL=ttl)["ID"]


def count(key):
    return c.call("kv/range", **prefix(key)).get("count", 0)


def test_watch_control():
    rev = c.put(b"/w", b"1")
    os.mkdir(sys.argv[1] + "/config/elsewhere")
    now = c.call("kv/range", key=b"/w")["header"]["revision"]
    stream = c.stream("watch", {"createRequest": {"key": b"/w", "startRevision": str(rev)}},
                      {"progress_request": {}})
    _, event, progress = next(stream), next(stream), next(stream)
    check((len(event["events"]), progress["watch_id"], progress["header"]["revision"] >= now > rev),
          (1, -1, True), "E3: progress follows the events, and covers writes outside /gov/etcd")
    create = {"create_request": {"key": b"/w", "watch_id": 7}}
    stream = c.stream("watch", create, create, {"cancel_request": {"watch_id": 7}},
                      {"create_request": {"key": b"b", "range_end": b"a"}})
    check([(r["watch_id"], "canceled" in r) for _, r in zip(range(4), stream)],
          [(7, False), (-1, True), (7, True), (-1, True)],
          "watch IDs are chosen and cancelled; duplicates and empty ranges are refused")
    refusal = next(c.stream("watch", {"create_request": {"key": b"/w", "start_revision": -1}}))
    check((refusal.get("watch_id"), refusal.get("canceled"), refusal.get("cancel_reason")),
          (-1, True, "etcdserver: mvcc: required revision has been compacted"),
          "a watch from a negative revision is refused")
    idle = c.watch(key=b"/w")
    c.put(b"/other")
    c.call("kv/compaction", revision=c.put(b"/other"))
    check(len(events_until(idle, c.put(b"/w"))), 1, "E3: compaction spares an idle watch")
    os.kill(int(cluster("pid", 1)), signal.SIGHUP)
    revs = [c.put(b"/w") for _ in range(200)]
    check([e["kv"]["mod_revision"] for e in events_until(idle, revs[-1])], revs,
          "E5: writes and watches continue while govfsd restarts")


def test_fragments():
    for i in range(3):
        c.put(b"/big/%d" % i, bytes(900000))
    whole, parts = (c.watch(prev_kv=True, fragment=f, **prefix(b"/big/")) for f in (False, True))
    c.call("kv/deleterange", **prefix(b"/big/"))
    check(len(next(whole)["events"]), 3, "E3: a revision is not split")
    check(["fragment" in next(parts) for _ in range(3)], [True, True, False],
          "a large revision is split if the client asks for fragments")


def test_lock():
    held = c.call("lock/lock", name=b"lock")
    leases, waiters = [grant() for _ in range(3)], []
    for lease in leases:
        waiters.append(c.send("lock/lock", {"name": b"lock", "lease": lease}))
        wait_until(lambda: count(b"lock/") == len(waiters) + 1)
    waiters[0].http.close()
    wait_until(lambda: count(b"lock/") == 3)
    c.call("lease/revoke", ID=leases[1])
    try:
        outcome = waiters[1].receive()
    except Refused as error:
        outcome = str(error)
    check(outcome, "mutex: session is expired", "a waiter fails when its lease ends")
    c.put(b"/other")
    check(select.select([waiters[2].http.sock], [], [], 0)[0], [], "the last waiter still waits")
    c.call("lock/unlock", key=held["key"])
    check(waiters[2].receive()["key"], b"lock/%x" % leases[2], "unlocking passes the lock on")


def test_election():
    check(c.attempt("election/leader", name=b"e"), "election: no leader", "nobody leads at first")
    first = c.call("election/campaign", name=b"e", lease=grant(), value=b"1")["leader"]
    observer = c.stream("election/observe", {"name": b"e"})
    seen = [next(observer)]
    second = c.send("election/campaign", {"name": b"e", "lease": grant(), "value": b"3"})
    c.call("election/proclaim", leader=first, value=b"2")
    check(c.call("election/leader", name=b"e")["kv"]["value"], b"2", "the leader proclaims")
    c.call("election/resign", leader=first)
    second.receive()
    check(c.attempt("election/proclaim", leader=first), "election: not leader",
          "a former leader cannot proclaim")
    seen += next(observer), next(observer)
    check([r["kv"]["value"] for r in seen], [b"1", b"2", b"3"], "an observer sees every value")


def test_contention():
    def work(n):
        own, deleted = Client(ENDPOINTS[0]), 0
        for i in range(30):
            own.put(b"/busy")
            own.put(b"/job-%d-%d" % (n, i))
            answer = own.call("kv/txn", compare=[{"key": b"/busy", "result": "GREATER"}],
                              success=[{"request_delete_range": prefix(b"/job-")}])
            deleted += answer["responses"][0]["response_delete_range"].get("deleted", 0)
        return deleted
    with ThreadPoolExecutor(4) as pool:
        check(sum(pool.map(work, range(4))), 120, "E1: racing range deletes count each key once")


def test_binary_keys_in_range():
    def claim(start, n):
        put = {"request_put": {"key": start + bytes([0x80 + n]) * 300}}
        return c.send("kv/txn", {"compare": [{**prefix(start), "target": "CREATE"}],
                                 "success": [put]})
    starts = [b"/claim/" + bytes([letter]) for letter in b"abcdefghij"]
    for start in starts:
        for racer in [claim(start, n) for n in range(6)]:
            racer.receive()
    check([count(start) for start in starts], [1] * len(starts),
          "E1: of racing writers of long binary keys, only one finds their range empty")


def test_hot_key():
    lease = grant()
    start = c.put(b"/hot", b"a", lease=lease)
    always = [{"target": "VALUE", "result": "NOT_EQUAL", "value": b"closed"},
              {"target": "VERSION", "result": "LESS", "version": 10**6},
              {"target": "MOD", "result": "GREATER", "mod_revision": start - 1},
              {"target": "LEASE", "result": "EQUAL", "lease": lease}]

    def txn(compare, value):
        put = {"key": b"/hot", "value": value, "lease": lease}
        return c.send("kv/txn", {"compare": [{"key": b"/hot", **one} for one in compare],
                                 "success": [{"request_put": put}]})

    def winners(calls):
        return sum(call.receive().get("succeeded", False) for call in calls)

    check(winners([txn(always, b"az"[i % 2:][:1]) for i in range(300)]), 300,
          "E1: comparisons that stay true do not conflict")
    check(winners([txn([{"target": "VERSION", "result": "LESS", "version": 311}], b"a")
                   for _ in range(50)]), 10, "E1: a bound on the version admits exactly so many")
    check(winners([txn(always, b"closed") for _ in range(50)]), 1,
          "E1: the first write that falsifies a comparison stops the others")


def test_resumed_watches():
    start, keys = c.put(b"/rare/old"), [b"/rare/a", b"/rare/b", b"/rare/a"]
    for key in keys:
        c.call("kv/txn", success=[{"request_put": {"key": b"/noise/%d" % i}} for i in range(128)])
        c.put(key)
        c.call("kv/deleterange", key=b"/rare/old")
    c.call("kv/deleterange", **prefix(b"/noise/"))
    last = c.put(b"/rare/a")
    for span, want in (({"key": b"/rare/a"}, [b"/rare/a"] * 3),
                       (prefix(b"/rare/"), [keys[0], b"/rare/old", *keys[1:], b"/rare/a"])):
        events = events_until(c.watch(**span, start_revision=start + 1), last)
        check([event["kv"]["key"] for event in events], want,
              "E3: a watch that skips unrelated changes misses none of its own")


quiet = c.watch(key=b"/quiet", progress_notify=True)
expiring = c.watch(key=b"/expiring", prev_kv=True, filters=["NOPUT"])
c.put(b"/expiring", b"last", lease=grant(5))
for test in (test_watch_control, test_fragments, test_lock, test_election, test_contention,
             test_binary_keys_in_range, test_hot_key, test_resumed_watches):
    test()
check(next(expiring)["events"][0]["prev_kv"]["value"], b"last", "E4: expiry deletes the key")
check(list(next(quiet)), ["header"], "a quiet watch gets progress notifications")
print("done")
