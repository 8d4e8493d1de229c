#!/usr/bin/env python3
"""crowd.py: more of ZooKeeper's clients than its library has threads for.

    crowd.py sessions N SECONDS ENDPOINT...   come, say "leases", and ping for so long
    crowd.py watchers N ROUNDS ENDPOINT...    from a write until the last one is told

Prints "name value" lines, as zkbench.c does.
"""
import os
import resource
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from zk import Client  # noqa: E402

TIMEOUT_MS = 30000


def come(n: int, endpoints: list[str]) -> list[Client]:
    with ThreadPoolExecutor(32) as pool:
        return [c.result() for c in [pool.submit(Client, endpoints[i % len(endpoints)], TIMEOUT_MS)
                                     for i in range(n)]]


def go(clients: list[Client]) -> None:
    with ThreadPoolExecutor(32) as pool:
        for closed in [pool.submit(c.close) for c in clients]:
            closed.result()


def sessions(n: int, seconds: int, endpoints: list[str]) -> None:
    began = time.monotonic()
    clients = come(n, endpoints)
    print('came %.0f\nleases %d' % (n / (time.monotonic() - began), n), flush=True)
    began, between = time.monotonic(), TIMEOUT_MS / 3000 / n
    for i in range(int(seconds / between)):
        time.sleep(max(0, began + i * between - time.monotonic()))
        clients[i % n].ping()
    go(clients)


def watchers(n: int, rounds: int, endpoints: list[str]) -> None:
    clients, took = come(n + 1, endpoints), []
    path = clients[0].create('/watched-', b'0', mode=3)
    for _ in range(rounds):
        for c in clients[1:]:
            while c.exists(path, watch=True) is None:
                c.sync()
        began = time.monotonic()
        clients[0].ask(5, path, b'1', -1)
        for c in clients[1:]:
            c.next()
        took.append(time.monotonic() - began)
        clients[0].answer()
    print('p50 %.0f' % (1e6 * statistics.median(took)))
    go(clients)


most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
{'sessions': sessions, 'watchers': watchers}[sys.argv[1]](int(sys.argv[2]), int(sys.argv[3]),
                                                          sys.argv[4:])
