"""drafts.py DIR COMMAND...: what is written and not committed when COMMAND replaces the daemon.

Each way in which a file can be open for writing, and what comes of it afterwards.
"""
import os, subprocess, sys

os.chdir(sys.argv[1])
W, RW, C, T, A, X = (getattr(os, "O_" + name) for name in
    ("WRONLY", "RDWR", "CREAT", "TRUNC", "APPEND", "EXCL"))

def old(name, text):
    with open(name, "w") as f:
        f.write(text)
def expect(*what):
    for got, want in what:
        assert got == want, (got, want)

old("part", "0123456789")
part = os.open("part", RW); os.read(part, 3); os.pwrite(part, b"ab", 2)
old("log", "one\n")
log = os.open("log", W | A); os.write(log, b"two\n")
old("cut", "cut")
cut = os.open("cut", W | T)
old("early", "cut")
early = os.open("early", W | T)
subprocess.run("echo kept >> early", shell=True, check=True)
born = os.open("born", W | C); os.write(born, b"new")
made = os.open("made", RW | C | X); os.fchmod(made, 0o604); os.write(made, b"made")
empty = os.open("empty", W | C | T)
old("two", "0000")
x, y = os.open("two", W), os.open("two", W)
os.pwrite(x, b"x", 0); os.pwrite(y, b"y", 3)
old("known", "read")
known, other = os.open("known", RW), os.open("known", W)
os.pwrite(other, b"R", 0); os.fsync(other)

subprocess.run(sys.argv[2:], check=True)

expect((os.pread(part, 99, 0), b"01ab456789"), (os.pread(made, 99, 0), b"made"),
    (os.pread(known, 9, 0), b"Read"), (os.fstat(made).st_mode & 0o777, 0o604))
expect(*((os.fstat(f).st_size, size) for f, size in ((log, 8), (cut, 0), (born, 3))))
os.pwrite(part, b"c", 4)
os.write(log, b"three\n")
os.write(early, b"short")
os.write(born, b"er")
os.write(empty, b"text")
os.pwrite(known, b"j", 3)
for f in part, log, cut, early, born, made, empty, x, y, known, other:
    os.close(f)
expect(*((open(name).read(), text) for name, text in dict(part="01abc56789",
    log="one\ntwo\nthree\n", cut="", early="short", born="newer", made="made",
    empty="text", two="x00y", known="Reaj").items()))
