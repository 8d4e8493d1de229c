"""random_tree.py DIRECTORY SEED [lifetimes]: makes random changes below a directory."""
import os
import random
import subprocess
import sys

STEPS = 45


class Tree:
    def __init__(self, top, seed):
        self.random = random.Random(seed)
        self.dirs, self.files, self.links = [top], [], []
        for parent, dirs, files in os.walk(top):
            dirs.sort()
            for name in dirs + sorted(files):
                path = f'{parent}/{name}'
                (self.links if os.path.islink(path) else
                 self.dirs if name in dirs else self.files).append(path)

    def new_path(self, kind):
        kind.append(f'{self.random.choice(self.dirs)}/{self.random.getrandbits(32):x}')
        return kind[-1]

    def node(self):
        return self.random.choice(self.dirs + self.files)

    def mkdir(self):
        os.mkdir(self.new_path(self.dirs))

    def write(self, path=None):
        with open(path or self.random.choice(self.files), 'wb') as file:
            file.write(self.random.randbytes(self.random.choice([0, 9, 5000])))

    def create(self):
        self.write(self.new_path(self.files))

    def link(self):
        os.link(self.random.choice(self.files), self.new_path(self.files))

    def symlink(self):
        os.symlink(f'target{self.random.randrange(9)}', self.new_path(self.links))

    def remove(self):
        kind = self.random.choice([self.files, self.links])
        if len(kind) > 1:
            os.unlink(kind.pop(self.random.randrange(len(kind))))

    def chmod(self):
        os.chmod(self.node(), self.random.choice([0o500, 0o640, 0o755, 0o2770]))

    def chown(self):
        os.lchown(self.random.choice(self.dirs + self.files + self.links),
                  *self.random.sample([0, 4001, 4002], 2))

    def xattr(self):
        os.setxattr(self.node(), 'user.note', self.random.randbytes(4))

    def acl(self):
        path = self.node()
        default = self.random.choice(['', 'd:']) if path in self.dirs else ''
        entry = self.random.choice(['u:4003:rw', 'g:4004:r', 'u:4005:-'])
        subprocess.run(['setfacl', '-m', default + entry, path], check=True)

    def lifetime(self):
        path = self.random.choice([self.node(), self.random.choice(self.dirs)])
        os.setxattr(path, 'gov.lifetime', self.random.choice([b'forever', b'ttl=1h', b'ttl=2h']))


def main():
    tree = Tree(sys.argv[1], sys.argv[2])
    steps = [tree.mkdir, tree.create, tree.symlink] * 2 + [
        tree.write, tree.link, tree.remove, tree.chmod, tree.chown, tree.xattr, tree.acl]
    if 'lifetimes' in sys.argv[3:]:
        steps += [tree.lifetime] * 3
    tree.create()
    for _ in range(STEPS):
        tree.random.choice(steps)()


main()
