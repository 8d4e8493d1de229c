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
LOCKS = 'flock', 'lockf'
REFUSALS = 'EINVAL', 'EDQUOT', 'ESTALE', 'EIO'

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


def process_of(step):
    """A child writes into its parent's uncommitted content."""
    return step.actor[0].replace('b', 'a')


def is_unlock(step):
    return step.call in LOCKS and step.arguments[1] == 'un'


def commits_nothing(steps):
    """In both builds, the files are as before the last step."""
    last = steps[-1]
    return last.old.there == last.new.there == steps[-2].new.there


def first_change(steps, belongs):
    """The first truncating open or write through a chosen open file, or None."""
    return next((step for step in steps[:-1] if step.handle and belongs(step.handle) and (
        step.call in WRITES or step.call == 'open' and 't' in step.handle.flags)), None)


def may_be_discarded(rule, steps, change):
    """A rule or a lost lock can refuse that change, and one of F11's events has followed it."""
    def ends_refusal(step):
        before = steps[step.at - 1]
        if step.new.there != before.new.there:
            return True
        reopens = step.call in ('open', 'save') and step.handle and step.handle.flags != 'r'
        locks = step.call in LOCKS and not is_unlock(step)
        return process_of(step) == process_of(change) and (reopens or locks)

    can_refuse = rule in ('json', 'quota', 'guard') or any(step.call == 'break' for step in steps)
    return can_refuse and change and any(map(ends_refusal, steps[change.at + 1:]))


def discarded_writes_fail(rule, steps):
    """F11: a descriptor fails once its refused writes are discarded"""
    last = steps[-1]
    if last.call not in (*WRITES, 'fsync', 'close') or last.new.result not in REFUSALS:
        return False
    change = first_change(steps, lambda handle: handle == last.handle)
    return last.new.there == steps[-2].new.there and may_be_discarded(rule, steps, change)


def other_descriptor_continues(rule, steps):
    """F11: a process's other descriptors go on from the committed content after a discard"""
    last = steps[-1]
    if last.call not in (*WRITES, 'save', 'close') or last.new.result != 'ok':
        return False
    if last.handle and first_change(steps, lambda handle: handle == last.handle):
        return False
    change = first_change(steps, lambda handle: handle.opener[0] == process_of(last))
    return rule == 'json' and may_be_discarded(rule, steps, change)


def unlock_repeats_no_error(rule, steps):
    """F15: an unlock does not repeat an error that its process has got"""
    last = steps[-1]
    if not is_unlock(last) or last.new.result != 'ok' or not commits_nothing(steps):
        return False
    return any(step.new.result == last.old.result and process_of(step) == process_of(last)
               for step in steps[:-1])


def unlock_leaves_error(rule, steps):
    """F15: an unlock does not take a loss's error from fsync or close"""
    last = steps[-1]
    if last.call not in ('fsync', 'close') or last.old.result != 'ok':
        return False
    return last.old.there == last.new.there and any(
        is_unlock(step) and step.handle == last.handle and step.new.result == last.new.result
        for step in steps[:-1])


def creator_reports_refusal(rule, steps):
    """F15: a descriptor reports that its file's creation was refused, even without a write"""
    last = steps[-1]
    if not last.handle or 'c' not in last.handle.flags or not commits_nothing(steps):
        return False
    if f'{last.handle.name}=' in last.new.there + last.new.here:
        return False
    # A child's exit gets the error, and that report removes the name from the writer's host.
    if '+' in last.actor and last.old.result == last.new.result == 'ENOLCK':
        return True
    return (is_unlock(last) or last.call in ('fsync', 'close')) and \
        last.old.result == 'ok' and last.new.result in REFUSALS


def new_owner_is_refused(rule, steps):
    """known fault 110: in both builds, the first use by a file's new owner or group is a race"""
    step = steps[-1]
    if not step.actor.endswith('+2') or step.old[1:] != step.new[1:]:
        return False
    has_committed = step.new.there != steps[step.at - 1].new.there
    return has_committed and 'EACCES' in (step.old.result, step.new.result) and \
        any(earlier.call == 'chown' for earlier in steps)


def lock_owner_is_reused(rule: str, steps: list[Step]) -> bool:
    """in both builds, a child that locks or truncates may get an exited writer's lock owner"""
    last = steps[-1]
    return last.call in (*LOCKS, 'truncate') and differs_only_in_content(rule, last) and any(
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


CHANGES = [unlock_repeats_no_error, unlock_leaves_error, creator_reports_refusal,
           discarded_writes_fail, other_descriptor_continues]
CRASHES_OF_RELEASE = []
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
        rules = RACES if old else []
    else:
        rules = CHANGES + RACES if old else CRASHES_OF_RELEASE
    annotated = list(annotate(steps, old or new, new))
    return next((rule.__doc__ for rule in rules if rule(steps[0].split()[0], annotated)), None)
