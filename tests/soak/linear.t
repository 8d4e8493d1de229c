#!/usr/bin/env python3
"""The checker itself: histories known to be good and to be bad, and thousands of
small random ones, of which a search through all orders knows the answer."""
import itertools
import os
import random
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
sys.dont_write_bytecode = True
from linear import (NEVER, Impossible, Op, explain, log, names,  # noqa: E402
    register)

count = failed = 0


def ok(good, text):
    global count, failed
    count += 1
    failed += not good
    print('%sok %d - %s' % ('' if good else 'not ', count, text), flush=True)


def W(client, call, ret, value, f='write'):
    return Op(client, int(client[0]), call, ret, f, value)


def R(client, call, ret, value, fresh=True):
    return Op(client, int(client[0]), call, ret, 'read', value, fresh)


def good(text, ops, model=register, state=0):
    ok(explain(ops, model, state) is None, 'good: ' + text)


def bad(text, ops, model=register, state=0):
    ok(explain(ops, model, state) is not None, 'bad: ' + text)


good('nothing', [])
good('a read during a write sees either',
    [W('1', 0, 9, 1), R('2', 1, 2, 0), R('2', 3, 4, 1)])
bad('but not back', [W('1', 0, 9, 1), R('2', 1, 2, 1), R('3', 3, 4, 0)])
bad('a lost write', [W('1', 0, 1, 1), R('2', 2, 3, 0)])
good('another host may lag', [W('1', 0, 1, 1), R('2', 2, 3, 0, False)])
bad('its own writes are there', [W('1', 0, 1, 1), R('1b', 2, 3, 0, False)])
bad('who lags never goes back', [W('1', 0, 1, 1), R('2', 2, 3, 1, False),
    R('2b', 4, 5, 0, False)])
bad('what somebody has seen is there for a fresh read', [W('1', 0, 9, 1),
    R('2', 1, 2, 1, False), R('3', 3, 4, 0)])
good('an unknown write, late', [W('1', 0, NEVER, 1), R('2', 2, 3, 0),
    R('2', 4, 5, 1)])
good('... or never', [W('1', 0, NEVER, 1), R('2', 2, 3, 0)])
bad('... not twice', [W('1', 0, NEVER, 1), W('2', 2, 3, 2), R('2', 4, 5, 1),
    W('2', 6, 7, 3), R('2', 8, 9, 1)])
bad('a refused write that is seen', [R('2', 2, 3, 1)])
bad('a lost update', [W('1', 0, 5, (0, 1), 'swap'), W('2', 1, 6, (0, 2), 'swap')])
good('two updates', [W('1', 0, 5, (2, 1), 'swap'), W('2', 1, 6, (0, 2), 'swap')])
good('appends', [W('1', 0, 5, 'a', 'append'), W('2', 1, 6, 'b', 'append'),
    R('3', 7, 8, 'ba')], log, '')
bad('a lost append', [W('1', 0, 5, 'a', 'append'), W('2', 1, 6, 'b', 'append'),
    R('3', 7, 8, 'b')], log, '')
bad('an append that was done twice', [W('1', 0, 5, 'a', 'append'),
    R('3', 7, 8, 'aa')], log, '')
good('names', [W('1', 0, 5, 'a', 'add'), W('2', 6, 9, 'a', 'remove'),
    R('3', 7, 8, ['a']), R('3', 10, 11, [])], names, frozenset())
bad('two who made one name', [W('1', 0, 5, 'a', 'add'), W('2', 1, 9, 'a', 'add')],
    names, frozenset())


def any_order(ops, model, state):
    """All orders of all subsets that have what is known."""
    maybe = [op for op in ops if op.ret == NEVER]
    sure = [op for op in ops if op.ret != NEVER]
    for n in range(len(maybe) + 1):
        for some in itertools.combinations(maybe, n):
            for order in itertools.permutations(sure + list(some)):
                if valid(order, model, state):
                    return True
    return False


def valid(order, model, state):
    for i, op in enumerate(order):
        if any(b.ret < op.call and (op.fresh or b.host == op.host)
                for b in order[i + 1:]):
            return False
        try:
            state = model(state, op)
        except Impossible:
            return False
    return True


def of_register(r, n):
    """A change, or what is read."""
    old = r.choice((0, 10, 11, 12, 13))
    return r.choice((('write', 10 + n), ('swap', (old, 10 + n)), ('read', old)))


def of_log(r, n):
    text = ''.join(r.sample('abcd', r.randrange(4)))
    return r.choice((('append', 'abcdef'[n]), ('read', text)))


def of_names(r, n):
    some = r.sample('ab', r.randrange(3))
    return r.choice((('add', r.choice('ab')), ('remove', r.choice('ab')),
        ('read', some)))


def random_history(r, draw):
    ops = []
    for client in ('1', '1b', '2'):
        t = r.random()
        for _ in range(r.randrange(3)):
            call, t = t, t + r.random()
            f, value = draw(r, len(ops))
            lost = f != 'read' and r.random() < 0.3
            ops.append(Op(client, int(client[0]), call, NEVER if lost else t, f,
                value, f != 'read' or r.random() < 0.5))
            t += r.random() / 2
    return ops


first = int(os.environ.get('GOV_SEED', 1))
for draw, model, state in ((of_register, register, 0), (of_log, log, ''),
        (of_names, names, frozenset())):
    answers, wrong = {True: 0, False: 0}, []
    for seed in range(first, first + 3000):
        history = random_history(random.Random(seed), draw)
        want = any_order(history, model, state)
        answers[want] += 1
        if (explain(history, model, state) is None) != want:
            wrong.append(seed)
    ok(not wrong and min(answers.values()) > 100, 'random histories %s, %d good '
        'and %d bad, are judged as by trying all orders; seed %d%s' % (
        draw.__name__, answers[True], answers[False], first,
        ', wrong: %s' % wrong[:5] if wrong else ''))
print('1..%d' % count)
sys.exit(failed != 0)
