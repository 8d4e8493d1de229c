"""The differences from the last release that are intended, each with its reason.

Only the first row that differs is judged, because all later ones can follow from it.  A rule names
the steps that must precede that row, and what may differ in it.  Empty CHANGES after a release.
"""
import collections
import itertools
import re

WRITES = 'write', 'pwrite', 'ftruncate'
CHANGES_ACCESS = 'chmod', 'chown', 'setfacl'
ADDS_READERS = *CHANGES_ACCESS, 'cat', 'stat', 'sync'
COMMITS = *WRITES, 'close', 'fsync', 'flock', 'lockf'

Handle = collections.namedtuple('Handle', 'opener opened_at name flags')
Step = collections.namedtuple('Step', 'at actor user call arguments handle old new')


def annotate(steps, old, new):
    """The steps up to the first difference, each with its open file and both rows."""
    slots = collections.defaultdict(dict)
    a, c, r = steps[0].split()[1]
    users = {'a': a, 'b': a, 'c': c, 'r': r, '-': None}
    for at, text in enumerate(steps[1:] + ['- end']):
        actor, call, *arguments = text.split() if text[1] in ' +~!' else ['-', *text.split()]
        own = slots[actor[0]]
        handle = own.get(arguments[0]) if arguments else None
        if call == 'open' and new[at].result == 'ok':
            handle = own[arguments[0]] = Handle(actor, at, *arguments[1:])
        elif call == 'save':
            handle = Handle(actor, at, *arguments[:2])
        elif call == 'dup' and handle:
            own[arguments[1]] = handle
        elif call == 'close':
            own.pop(arguments[0], None)
        elif call == 'fork':
            slots['b'] = dict(own)
        yield Step(at, actor, users[actor[0]], call, arguments, handle, old[at], new[at])
        if old[at] != new[at]:
            return


def differs_only_in_content(rule, step):
    """Names, owners and modes are equal.  Other content can get another verdict from a rule."""
    def rest(row):
        verdicts = {'json': '|EINVAL|ok', 'quota': '|EDQUOT|ok'}.get(rule, '')
        return re.sub(r"'.*?'|\d+B" + verdicts, '', ' '.join(row[step.call == 'end':]))

    # A call that adds readers fails if the content that it commits is rejected.
    is_rejected_once = rule == 'json' and {step.old.result, step.new.result} == {'ok', 'EINVAL'}
    return rest(step.old) == rest(step.new) or (is_rejected_once and step.call in ADDS_READERS)


def writes(steps: list[Step]) -> list[Step]:
    return [step for step in steps if step.call in WRITES and step.new.result == 'ok']


def removed_file_is_forgotten(rule: str, steps: list[Step]) -> bool:
    """govfs-rules(7): after a reload, a file that replaces a removed one counts as new"""
    calls = [step.call for step in steps if step.new.result == 'ok']
    if rule != 'json' or 'reload' not in calls or steps[-1].call not in (*COMMITS, 'exit', 'end'):
        return False
    return not {'unlink', 'backup'}.isdisjoint(calls[:calls.index('reload')])


def new_owner_is_refused(rule, steps):
    """known fault 110: in both builds, the first use by a file's new owner or group is a race"""
    step = steps[-1]
    if not step.actor.endswith('+2') or step.old[1:] != step.new[1:]:
        return False
    has_committed = step.new.there != steps[step.at - 1].new.there
    return has_committed and 'EACCES' in (step.old.result, step.new.result) and \
        any(earlier.call == 'chown' for earlier in steps)


def lock_owner_is_reused(rule: str, steps: list[Step]) -> bool:
    """in both builds, a child that locks the file may get an exited writer's lock owner"""
    last = steps[-1]
    return last.call in ('flock', 'lockf') and differs_only_in_content(rule, last) and any(
        '+' in step.actor and step.actor == last.actor for step in writes(steps))


def validators_race(rule, steps):
    """in both builds, two files that one tick commits are validated at once, in either order"""
    def files(state):
        return {file.split('=')[0]: file for file in state.split(', ')}

    def lies_within(tick, *states):
        before, after = (files(step.new.there) for step in (steps[tick.at - 1], tick))
        return all(files(state).get(name) in (before.get(name), after.get(name))
                   for state in states for name in 'fgp')

    def versions(name, history):
        return [file for file, _ in itertools.groupby(files(state).get(name) for state in history)]

    end = steps[-1]
    if rule != 'json' or end.call != 'end' or end.old[1:] != end.new[1:]:
        return False
    ticks = [step for step in steps[1:] if step.call == 'tick' or '~' in step.actor]
    old, new = (row.result.split(' > ') for row in (end.old, end.new))
    if len(old) != len(new) or any(versions(name, old) != versions(name, new) for name in 'fgp'):
        return False
    return all(a == b or any(lies_within(tick, a, b) for tick in ticks) for a, b in zip(old, new))


CHANGES = []
CRASHES_OF_RELEASE = []
CHANGED_BY_RELOAD = [removed_file_is_forgotten]
RACES = [new_owner_is_refused, lock_owner_is_reused, validators_race]


def exposes_old_content(old: list, new: list) -> bool:
    """In any row, the first content has read permissions that the last release never gave it."""
    def read_bits(rows: list) -> set[int]:
        modes = re.findall(r"f='9999999[^']*' (\d+)", ' '.join(row.there for row in rows))
        return {bit for mode in modes for bit in (0o40, 0o4) if int(mode, 8) & bit}

    return not read_bits(new) <= read_bits(old)


def explain(steps, old, new, is_same_build):
    """The reason why those rows may differ, or None.  old is None after a crash."""
    if old and exposes_old_content(old, new):
        return None
    if is_same_build:
        rules = RACES + CHANGED_BY_RELOAD * ('reload' in steps) if old else []
    else:
        rules = RACES + CHANGES if old else CRASHES_OF_RELEASE
    annotated = list(annotate(steps, old or new, new))
    return next((rule.__doc__ for rule in rules if rule(steps[0].split()[0], annotated)), None)
