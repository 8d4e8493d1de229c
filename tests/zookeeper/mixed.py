"""mixed.py HOST:PORT: sends reads and writes without waiting, and prints what a client is told.

tests/bench/alike compares the output with ZooKeeper's.
"""
import random
import sys
import threading

from zk import EPHEMERAL, OPEN, SEQUENTIAL, Client, Refused

CREATE, DELETE, EXISTS, GET, SET, CHILDREN, PING, CHILDREN2 = 1, 2, 3, 4, 5, 8, 11, 12


def requests(top, seed, n):
    r = random.Random(seed)
    for i in range(n):
        path, watch, data = f'{top}/n{r.randrange(5)}', r.random() < 0.5, b'%d' % i
        yield r.choice(
            [(SET, path, data, -1)] * 8 + [(GET, path, watch)] * 5 +
            [(CREATE, path, data, OPEN, 0)] * 2 +
            [(DELETE, path, -1), (SET, path, data, 10**9), (EXISTS, path, watch),
             (CREATE, top + '/s-', data, OPEN, EPHEMERAL | SEQUENTIAL), (PING,),
             (CHILDREN, top, watch), (CHILDREN2, path, watch)])


def describe(op, reply):
    """Leaves out zxids and times, which differ between servers."""
    value = (reply.text() if op == CREATE else reply.bytes() if op == GET else
             reply.texts() if op in (CHILDREN, CHILDREN2) else None)
    if op not in (EXISTS, GET, SET, CHILDREN2):
        return value
    stat = reply.stat()
    return value, stat.version, stat.cversion, stat.length, stat.children


def transcript(address, top, seed=1, n=1500, pipelined=True):
    """A line for each request, with the watch events that came before its reply."""
    c, script, lines = Client(address), list(requests(top, seed, n)), []
    c.create(top)
    sender = threading.Thread(target=lambda: [c.ask(*request) for request in script if pipelined])
    sender.start()
    for request in script:
        if not pipelined:
            c.ask(*request)
        try:
            result = describe(request[0], c.answer())
        except Refused as e:
            result = e
        lines.append(f'{request[:2]} {c.events} {result}'.replace(top, ''))
        c.events = []
    sender.join()
    c.close()
    return lines


if __name__ == '__main__':
    for seed in range(3):
        print(*transcript(sys.argv[1], f'/mixed{seed}', seed), sep='\n')
    print('the end')
