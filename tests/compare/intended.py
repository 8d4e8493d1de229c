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
NAMES = 'link', 'rename', 'relink', 'backup'
COMMITS = *WRITES, 'close', 'fsync', 'flock', 'lockf'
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


def writes(steps: list[Step]) -> list[Step]:
    return [step for step in steps if step.call in WRITES and step.new.result == 'ok']


def writes_after(steps, at, handle):
    """Through that handle, or through another one of its process."""
    return [step for step in steps[at + 1:] if step.call in (*WRITES, 'save') and step.handle and
            step.handle.opener == handle.opener]


def may_be_refused(rule: str, step: Step) -> bool:
    """Nobody is told of a commit that a timer, a lock, an exit or another's append has started."""
    is_silent = step.call in ('tick', 'flock', 'lockf', 'exit', 'save', 'close')
    has_rule = rule in ('json', 'quota')
    if not has_rule:  # a denied open, chown or rename is no failed save
        return step.new.result in REFUSALS and step.call in COMMITS
    return step.new.result in REFUSALS or is_silent or step.actor[1:] in ('+', '~')


def new_slot(step: Step) -> str | None:
    return step.arguments[step.call == 'dup'] if step.call in ('open', 'dup') else None


def refusals(rule: str, steps: list[Step]) -> list[tuple[Step, Step]]:
    """Each truncation, with each later step at which its commit may have been refused."""
    def replaces_descriptor(step: Step) -> bool:  # dup2() does not report the close's error
        return rule in ('json', 'quota') and new_slot(step) is not None and any(
            (earlier.actor, new_slot(earlier)) == (step.actor, new_slot(step))
            for earlier in steps[:step.at])

    return [(cut, step) for cut in truncations(steps) for step in steps[cut.at + 1:]
            if may_be_refused(rule, step) or replaces_descriptor(step)]


def changes_nothing(steps: list[Step]) -> bool:
    return len(steps) > 1 and steps[-1].new.there == steps[-2].new.there


def appends(step: Step) -> bool:
    is_write = step.call in ('write', 'pwrite', 'save') and step.new.result == 'ok'
    return is_write and 'a' in step.handle.flags


def waiting_access(steps: list[Step]) -> list[Step]:
    """The changes of access by a truncating process or its descendants."""
    return [step for cut in truncations(steps) for step in steps[cut.at + 1:]
            if step.call in CHANGES_ACCESS and step.new.result == 'ok' and
            step.actor[0] in cut.actor[0].replace('a', 'ab')]


def refused_save_is_continued(rule: str, steps: list[Step]) -> bool:
    """F1: a write continues a refused overwrite, instead of going into the old content"""
    last = steps[-1]
    keeps_access = bool(waiting_access(steps))
    if not (keeps_access or differs_only_in_content(rule, last)):
        return False
    return any(writes_after(steps, refusal.at, cut.handle)
               for cut, refusal in refusals(rule, steps))


def refused_save_stays(rule: str, steps: list[Step]) -> bool:
    """F11: a refused overwrite stays its writer's content, and its commits fail until a write"""
    last = steps[-1]
    closes_twice = last.call == 'open'  # its dup2() and close() of the slot's descriptors
    pairs = [(cut, step) for cut, step in refusals(rule, steps if closes_twice else steps[:-1])
             if last.actor[0] in cut.actor[0].replace('a', 'ab')]
    if closes_twice and 't' in last.arguments[2] and last.new.result == 'EINVAL':
        return rule == 'json' and last.handle is not None and changes_nothing(steps)
    if not pairs or not changes_nothing(steps):
        return False
    if last.call in ('read', 'cat', 'stat'):
        return last.old[1:] == last.new[1:]
    if last.call == 'close' and last.new.result == 'ok':  # the last close still fails
        slots = {new_slot(step) for step in steps if step.actor == last.actor and step.handle and
                 step.handle.name == last.handle.name} - {None}
        has_copy = len(slots) > 1 or any(step.call in ('dup', 'fork') for step in steps)
        return has_copy and last.old[1:] == last.new[1:]
    return last.new.result in REFUSALS or (last.new.result == 'ESTALE' and last.call in WRITES)


def refused_truncate_stays(rule: str, steps: list[Step]) -> bool:
    """F11: the same holds if the writer has truncated its open file by name"""
    last = steps[-1]
    later = itertools.dropwhile(lambda step: step.call != 'truncate',
                                (step for step in steps[:-1] if step.actor == last.actor))
    return last.call in COMMITS and last.new.result in REFUSALS and changes_nothing(steps) and any(
        step.call in COMMITS and step.new.result == last.new.result for step in later)


def old_content_gets_no_readers(rule: str, steps: list[Step]) -> bool:
    """S1: after a failed save, each call on that host that adds readers fails with EBUSY"""
    last = steps[-1]
    if last.call not in CHANGES_ACCESS + NAMES or not last.new.result.startswith('EBUSY'):
        return False
    has_failed = any(step.new.result.startswith(('EINVAL', 'EDQUOT', 'ESTALE')) or
                     (step.new.result in REFUSALS and step.call in COMMITS) for step in steps[:-1])
    has_failed |= last.old.result == 'ESTALE'  # the call itself commits a save that is fenced
    later = {step.call for change in truncations(steps) + writes(steps)
             for step in steps[change.at:]}
    was_fenced = any(step.call == 'break' for step in steps) and later & {'flock', 'lockf', 'tick'}
    has_yielded = any(appends(step) and step.actor[0] == 'r'
                      for cut in truncations(steps) for step in steps[cut.at:])
    # A child's exit can commit another file, in both builds.
    return (changes_nothing(steps) or last.old.there == last.new.there) and \
        bool(has_failed or 'kill' in later or was_fenced or has_yielded or
             refusals(rule, steps[:-1]))


def saved_meanwhile(rule: str, steps: list[Step]) -> bool:
    """S1: a version that another program saved during the failed save can get new readers"""
    last = steps[-1]
    if last.call not in CHANGES_ACCESS + NAMES or last.new.result != 'ok':
        return False
    return last.old.result in (*REFUSALS, 'ESTALE', 'ECANCELED') and any(
        step.call == 'save' and step.new.result == 'ok' and 't' in step.handle.flags
        for cut in truncations(steps) for step in steps[cut.at + 1:])


def truncation_does_not_yield(rule: str, steps: list[Step]) -> bool:
    """S1: a truncation with wider access fails after another program's append"""
    last = steps[-1]
    keeps_content = re.findall("'.*?'", last.new.there) == re.findall("'.*?'", last.old.there)
    is_refused = last.call == 'end' or last.new.result in ('ESTALE', 'EACCES', last.old.result)
    return keeps_content and is_refused and bool(waiting_access(steps)) and any(
        appends(step) and step.actor[0] != cut.actor[0]
        for cut in truncations(steps) for step in steps[cut.at:])


def access_waits_for_refused_save(rule: str, steps: list[Step]) -> bool:
    """S1: after a refusal, the writer's wider mode or ACL still waits for the new content"""
    last = steps[-1]
    if last.call == 'chown' or last not in waiting_access(steps) or not refusals(rule, steps[:-1]):
        return False
    before, after = (re.findall(r"' (\d+) ", step.new.there) for step in steps[-2:])
    return all(int(new, 8) & ~int(old, 8) & 0o444 == 0 for old, new in zip(before, after))


def permission_at_open(rule: str, steps: list[Step]) -> bool:
    """F10: a user's save is committed although another process has since changed the access"""
    last = steps[-1]
    is_admitted = last.old.result in ('EACCES', 'EPERM', last.new.result) or last.call == 'end'
    return is_admitted and last.old.there != last.new.there and any(
        change.call in CHANGES_ACCESS and change.new.result == 'ok' and change.user != write.user
        for write in steps if write.user not in ('0', None) and write.call == 'open' and
        write.new.result == 'ok' and 'r' not in write.handle.flags for change in steps[write.at:])


def opener_was_killed(rule: str, steps: list[Step]) -> bool:
    """F1: the child of a killed opener gets ECANCELED, instead of writing into the old content"""
    return steps[-1].actor[0] == 'b' and steps[-1].new.result == 'ECANCELED' and \
        changes_nothing(steps) and any((step.actor, step.call) == ('a', 'kill')
                                       for cut in truncations(steps) for step in steps[cut.at:])


def childs_append(rule: str, steps: list[Step]) -> bool:
    """F3: a script's writes are committed before its child's append"""
    def is_by_child(step: Step, cut: Step) -> bool:
        parent = cut.handle.opener
        return step.handle.opener in (parent + '+', 'b' * (parent == 'a'), 'b+' * (parent == 'a'))

    return (differs_only_in_content(rule, steps[-1]) or bool(waiting_access(steps))) and any(
        appends(step) and is_by_child(step, cut) and step.handle.name == cut.handle.name
        for cut in truncations(steps) for step in steps[cut.at + 1:])


def descendant_finds_access(rule: str, steps: list[Step]) -> bool:
    """F2: a descendant sees the writer's waiting access, and its open commits the save"""
    last = steps[-1]
    is_descendant = '+' in last.actor or last.actor[0] == 'b'
    return is_descendant and last.call in ('cat', 'stat', 'sync', 'open', 'save') and any(
        (step.call != 'chmod' or last.call != 'stat') and step.at < last.at and
        step.actor[0] in last.actor[0] + 'a' for step in waiting_access(steps))


def heartbeat_precedes_release(rule: str, steps: list[Step]) -> bool:
    """L3: a lock's release first commits its holder's writes to files with a lifetime"""
    last = steps[-1]
    locks = [step for step in steps[:-1] if step.call in ('flock', 'lockf') and
             step.new.result == 'ok' and step.arguments[1] != 'un']
    if rule != 'ttl' or last.call not in ('flock', 'lockf', 'close', 'open', 'exit', 'kill'):
        return False
    has_written = any(step.actor[0] in lock.actor[0].replace('a', 'ab') for lock in locks
                      for step in (writes(steps) + truncations(steps)) if step.at > lock.at)
    return has_written and last.old.result == last.new.result and not changes_nothing(steps)


def size_is_kept(rule: str, steps: list[Step]) -> bool:
    """L8: an ftruncate to the committed size, through an unwritten O_RDWR file, is no write"""
    def keeps_size(step: Step) -> bool:
        sizes = [len(content) for content in re.findall("'(.*?)'", step.new.there)]
        is_written = any(write.handle == step.handle for write in writes(steps[:step.at]))
        return 'u' in step.handle.flags and not is_written and \
            int(step.arguments[1]) in set(sizes) - {0}

    return any(step.call == 'ftruncate' and keeps_size(step) for step in writes(steps))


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


CHANGES = [old_content_gets_no_readers, saved_meanwhile, opener_was_killed, refused_save_stays,
           refused_truncate_stays, refused_save_is_continued, childs_append,
           truncation_does_not_yield, access_waits_for_refused_save, descendant_finds_access,
           permission_at_open, heartbeat_precedes_release, size_is_kept]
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
