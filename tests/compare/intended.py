"""The differences from the last release that are intended, each with its reason.

Only the first row that differs is judged, because all later ones can follow from it.  A rule names
the steps that must precede that row, and what may differ in it.  Empty CHANGES after a release.
"""
import collections
import itertools
import re

WRITES = 'write', 'pwrite', 'ftruncate'
ADDS_READERS = 'chmod', 'chown', 'setfacl', 'cat', 'stat', 'sync'
REFUSALS = 'EINVAL', 'EDQUOT', 'EACCES', 'EPERM'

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


def truncations(steps):
    return [step for step in steps if step.handle and step.new.result == 'ok' and
            (step.call == 'ftruncate' or (step.call == 'open' and 't' in step.handle.flags))]


def writes_after(steps, at, handle):
    """Through that handle, or through another one of its process."""
    return [step for step in steps[at + 1:] if step.call in (*WRITES, 'save') and step.handle and
            step.handle.opener == handle.opener]


def refused_save(rule, steps):
    """F1: a write continues a refused overwrite, instead of going into the old content"""
    def may_be_refused(step):
        # Nobody is told of a commit that a timer, a lock, an exit or another's append has started.
        is_silent = step.call in ('tick', 'flock', 'lockf', 'exit', 'save', 'close')
        has_rule = rule in ('json', 'quota')
        return step.new.result in REFUSALS or (has_rule and (is_silent or '+' in step.actor))

    def continues(write, refusal):
        before = [re.findall(write.handle.name + "='.*?'", steps[at].new.there)
                  for at in (refusal.at, write.at - 1)]
        appends = write.call != 'ftruncate' and 'a' in write.handle.flags
        return not appends and before[0] == before[1]

    return differs_only_in_content(rule, steps[-1]) and any(
        continues(write, refusal)
        for cut in truncations(steps) for refusal in steps[cut.at + 1:] if may_be_refused(refusal)
        for write in writes_after(steps, refusal.at, cut.handle))


def new_owner_is_refused(rule, steps):
    """known fault 110: in both builds, the first use by a file's new owner or group is a race"""
    step = steps[-1]
    if not step.actor.endswith('+2') or step.old[1:] != step.new[1:]:
        return False
    has_committed = step.new.there != steps[step.at - 1].new.there
    return has_committed and 'EACCES' in (step.old.result, step.new.result) and \
        any(earlier.call == 'chown' for earlier in steps)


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
CHANGED_BY_RELOAD = [refused_save]
RACES = [new_owner_is_refused, validators_race]


def explain(steps, old, new, is_same_build):
    """The reason why those rows may differ, or None.  old is None after a crash."""
    if is_same_build:
        rules = RACES + CHANGED_BY_RELOAD * ('reload' in steps) if old else []
    else:
        rules = RACES + CHANGES if old else CRASHES_OF_RELEASE
    annotated = list(annotate(steps, old or new, new))
    return next((rule.__doc__ for rule in rules if rule(steps[0].split()[0], annotated)), None)
