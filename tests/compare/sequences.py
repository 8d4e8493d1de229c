"""Seeded sequences of file operations.

A sequence is 'RULE USERS MODE DIR_MODE WATCH; STEP; STEP...', for example
  'json 001 600 777 watch; a open 0 f wt; a+ chmod f 644; a write 0 11; a close 0'

  RULE   plain, json, ttl, quota or guard.  It applies to directory d, which has the file f.
         The names g and o (f.old) in d, and p outside d, are free.  The lock file l is outside d.
  USERS  of the processes a, c and r: 0 is root, and 1 and 2 share group 9.
  WATCH  watch: an unrelated local process reads all files after each step.  blind: only the other
         host does, because a local reader refreshes the kernel's attributes.
  STEP   'ACTOR CALL ARGUMENTS' (see Calls in processes.py), 'tick', 'reload' or 'break NAME'.
  ACTOR  a; its child b, after 'a fork'; the unrelated c; or r on the other host.
         a+ is a child that makes one call and exits, as chmod(1) does; a+2 runs as user 2.
         a~ makes its call while the commits of a tick are under way.
         a! is a+ while the replay is held; a then looks at once at the call's first name.
"""
import random

WEIGHTS = dict(open=3, write=7, pwrite=1, ftruncate=2, read=1, close=3, fsync=1, dup=.7, fork=.5,
               end=.6, look=1, save=2, name=1, truncate=.3, access=1, lock=1, tick=1)
THEMES = {'content': {}, 'access': dict(access=7, look=3), 'locks': dict(lock=6, tick=2),
          'fence': dict(lock=4, access=3, look=2)}
LOCK_SLOT = 3


def parse(text):
    return [step.strip() for step in text.split(';')]


class Generator:
    """The steps never depend on results.  A call on a descriptor that failed gives EBADF."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        pick = self.pick
        self.rule = pick('plain plain plain json json ttl quota guard')
        self.theme = pick('content content access access access locks fence')
        self.steps = [f"{self.rule} {pick('000 000 010 111 121 101')} "
                      f"{pick('600 600 640 660 666')} {pick('777 777 770')} {pick('watch blind')}"]
        self.weights = WEIGHTS | THEMES[self.theme]
        for kind in self.random.sample(sorted(set(WEIGHTS) - {'open', 'write'}), 4):
            self.weights[kind] /= 10  # fewer kinds of call reach deeper states
        self.actors = pick('a a aaac aaar aaaacr')
        self.slots = {actor: {} for actor in 'acr'}  # of living actors: slot -> open flags
        self.numbers = (str(n) for n in range(11, 999) if n % 10)

    def pick(self, words):
        return self.random.choice(words.split())

    def data(self):
        refused = {'json': self.pick('x -'), 'quota': 'big'}.get(self.rule)
        return refused if refused and self.random.random() < .2 else next(self.numbers)

    def open(self, actor, name, flags, slot):
        self.slots[actor][slot] = flags
        return f'{actor} open {slot} {name} {flags}'

    def add_first_lock(self):
        chance = .8 if self.rule == 'guard' else .4 * (self.theme == 'locks')
        if self.theme != 'fence' and self.random.random() >= chance:
            return
        lock = self.pick('l l f') if self.theme == 'fence' else 'l'
        self.steps += [self.open('a', lock, 'r', LOCK_SLOT), f'a flock {LOCK_SLOT} ex']
        if self.theme == 'fence':
            self.steps += [f'break {lock}', f"r save f wt {self.data()} {self.pick('ex ex -')}"]

    def change_descriptors(self, kind, actor, slot, name):
        own = self.slots[actor]
        if kind == 'open':
            flags = self.pick('wct wct wct wct wct uct wca wca uca u uc w wcta wcts r'
                              if name == 'f' else 'wct wct wca uc wcx ucx')
            free = min({0, 1, 2} - set(own), default=self.random.randrange(4))
            return self.open(actor, name, flags, free)
        if kind == 'close':
            slot = self.random.choice(sorted(own))
            del own[slot]
            return f'{actor} close {slot}'
        if kind == 'dup':
            own[(slot + 1) % 3] = own[slot]
            return f'{actor} dup {slot} {(slot + 1) % 3}'
        if kind == 'end':
            del self.slots[actor]
            return f"{actor} {self.pick('kill kill exit')}"
        if actor != 'a' or 'b' in self.actors:
            return None
        self.slots['b'] = dict(own)
        self.actors += 'b' * self.actors.count('a')
        return 'a fork'

    def write(self, kind, actor, slot):
        can_overlap = self.rule != 'json' and actor != 'r' and 's' not in self.slots[actor][slot]
        by = actor + self.random.choice(['', '', '', '', '+', '~' * can_overlap])
        arguments = {'write': self.data(), 'pwrite': f"{self.data()} {self.pick('0 0 1 5')}",
                     'ftruncate': self.pick('0 0 0 2 9')}[kind]
        return f'{by} {kind} {slot} {arguments}'

    def step(self, actor):
        pick, choice = self.pick, self.random.choice
        files = sorted(set(self.slots[actor]) - {LOCK_SLOT})
        kind, = self.random.choices(list(WEIGHTS), self.weights.values()) if files else ['open']
        slot, name, by = choice(files or [0]), pick('f f f f f g'), actor + choice(['', '+'])
        if kind in ('open', 'close', 'dup', 'end', 'fork'):
            return self.change_descriptors(kind, actor, slot, name)
        if kind in ('write', 'pwrite', 'ftruncate'):
            return self.write(kind, actor, slot)
        return {
            'read': f'{actor} read {slot}',
            'fsync': f'{actor} fsync {slot}',
            'look': f"{pick(f'{by} {actor}+ {actor}+2')} {pick('cat cat stat sync')} {name}",
            'save': f"{pick(f'{by} {by} c r r')} save {name} {pick('wct wca')} {self.data()} -",
            'name': f'{by} ' + choice(['rename f g', 'rename g f', 'rename f p', 'link f g',
                                       'link f p', 'unlink f']),
            'truncate': f"{by} truncate {name} {pick('0 0 3')}",
            'access': f'{by} ' + choice([
                f'chmod {name} 644', f"chmod {name} {pick('600 640 666 755 444')}",
                f"chmod {slot} {pick('600 644 664')}", f"chown {name} {pick('2 -')} {pick('9 2')}",
                f"setfacl {name} {pick('4 6 0')}", f"chmod d {pick('777 777 770')}"]),
            'lock': f"{choice([f'{by} flock', f'{actor} flock', f'{actor} lockf'])} "
                    f"{choice(sorted(self.slots[actor]))} {pick('ex ex ex sh un un')}",
            'tick': 'tick',
        }[kind]


def generate(seed):
    """Any calls, by up to four processes."""
    generator = Generator(seed)
    steps, rnd = generator.steps, generator.random
    generator.add_first_lock()
    for _ in range(rnd.randint(4, 14)):
        alive = [actor for actor in generator.actors if actor in generator.slots]
        if alive and (step := generator.step(rnd.choice(alive))):
            steps.append(step)
    for actor, slots in generator.slots.items():
        if rnd.random() < .8:  # otherwise its exit closes them
            steps += [f'{actor} close {slot}' for slot in sorted(slots)]
    return steps


def generate_save(seed):
    """One overwrite, with a change of access and another program's call between its writes."""
    rnd = random.Random(seed)

    def maybe(chance, choices):
        if rnd.random() < chance:
            steps.extend(rnd.choice(choices.split('|')).split('; '))

    steps = [f"{rnd.choice(['plain', 'plain', 'json', 'ttl'])} {rnd.choice(['000', '111'])} "
             f"{rnd.choice(['600', '640'])} 770 {rnd.choice(['watch', 'blind'])}"]
    maybe(.2, 'a open 3 l r; a flock 3 ex; break l; r save f wt 77 ex')
    maybe(.4, 'a open 1 f wa|a open 1 f u')
    maybe(1, 'a open 0 f wct|a open 0 f wct|a open 0 f wcta|a open 0 f u; a ftruncate 0 0')
    for n in 1, 2:
        maybe(.6, f'a write 0 {n}1|a write 0 {n}1|a+ write 0 {n}1|a write 0 -')
        maybe(.7 / n, 'a+ chmod f 644|a+ chmod f 666|a chmod 0 644|a chown 0 - 9|a chown 0 2 2|'
                      'a+ setfacl f 4|a+ chmod d 777')
        maybe(.4, 'a+ cat f|a+2 cat f|a+ flock 0 ex|a fsync 0|a close 0|tick')
        maybe(.6, f'r save f wt {n}22222 -|r save f wa {n}3 -|c save f wa {n}4 -')
    maybe(.8, 'a write 0 31|a write 1 32|a close 0; a write 1 32')
    return steps


def generate_replacement(seed):
    """A child replaces f in two calls, which a validator may refuse, and its parent looks."""
    rnd = random.Random(seed)

    def pick(choices):
        return rnd.choice(choices.split('|'))

    steps = [f"{pick('json|json|json|plain')} {pick('000|111|121')} {pick('600|640|666')} "
             f"{pick('777|770')} {pick('watch|blind')}"]
    for n in range(1, rnd.randint(2, 3)):
        steps += [pick(f'a stat f|a cat f|a open 0 f r|a+ chmod f 644|r save f wt {n}2 -'),
                  'a unlink p', f"a save p wct {pick(f'x|x|{n}1')} -",
                  pick('a! backup f o p|a! relink f p')]
    return steps


def of_seed(seed):
    if seed % 3 == 0:
        return generate_save(seed)
    return generate_replacement(seed) if seed % 30 == 1 else generate(seed)
