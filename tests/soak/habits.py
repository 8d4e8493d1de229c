"""habits.py: what programs and people do in the tree while hosts go on.

Each is a few lines for bash(1), in a directory of their own that is below $mount.
`once' prepares that; `again' is repeated, the $n-th time, and must succeed, whatever
else happens: unless by promise that stops changes.  $tmp is beside the tree.
"""
import glob
import os
import re
import shlex
import signal
import subprocess
import tempfile
import time
from typing import Dict, List, NamedTuple

PATIENCE = 60  # s that one time may take, on a busy machine


class Habit(NamedTuple):
    again: str
    once: str = ''


TWENTY = 'mkdir d; for k in {1..20}; do echo old > d/$k; done'
ADD_ONE = """'read -r k < count; echo $((k + 1)) > count'"""
FREE_PORT = 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])'
ZOOKEEPER = """import sys, time, zk
at, node, until = sys.argv[1:]
c = zk.Client(at)
c.create(node, b'0', zk.EPHEMERAL)
n = 0
while n == 0 or time.time() < int(until):
    n += 1
    c.get(node, watch=True)
    assert c.set(node, b'%d' % n, n - 1).version == n
    c.sync()
    assert len(c.events) == n, 'a watch has not fired once'
c.close()"""

HABITS: Dict[str, Habit] = {
    # ---- files ----
    'tar': Habit("""tar xf $tmp/tar
        tar df $tmp/tar
        rm -r base
        [ ! -e base ]""", 'tar cf $tmp/tar -C "$GOV_SRC/src" base'),
    'git': Habit("""git clone -q shared mine
        cd mine
        echo $n > file$n
        git add .
        git commit -qm $n
        git push -q origin HEAD:main
        git pull -q origin main
        git fsck --strict 2> /dev/null
        cd ..
        rm -r mine""", 'git init -q --bare -b main shared'),
    'editor': Habit("""vim -es -u NONE -i NONE -c '%s/.*/'$n/ -c wq text
        grep -qx $n text""", 'echo 0 > text'),
    'large': Habit("""head -c 1000000 /dev/urandom > $tmp/large
        seq 4 | xargs -P 4 -n 1 cp $tmp/large
        seq 4 | xargs -n 1 cmp $tmp/large"""),
    'list': Habit('[ "$(ls -l $mount/many | wc -l)" = $((NAMES + 1)) ]'),
    'descriptors': Habit("""ulimit -n 4000
        for k in {1..1500}; do
            exec {reads}< d/$((k % 20 + 1)) {writes}<> d/$((k % 20 + 1))
        done
        while [ $EPOCHSECONDS -lt $until ]; do sleep 0.1; done
        read -r text <& $reads
        [ "$text" = old ]""", TWENTY),
    'epoll': Habit('"$GOV_BUILD/tests/soak/epoll" . $((until - EPOCHSECONDS + 1))'),
    'container': Habit("""unshare -m --propagation slave bash -euc '
            mkdir -p $tmp/volume
            mount --bind . $tmp/volume
            cd $tmp/volume
            echo $n > f
            mv f g
            grep -qx $n g'
        grep -qx $n g"""),
    # ---- locks and events ----
    'flock': Habit("""for k in {1..4}; do flock lock bash -c %s & done
        wait
        grep -qx $((4 * n)) count""" % ADD_ONE, 'echo 0 > count'),
    'lock': Habit("""$GOV lock lock -- bash -c %s
        grep -qx $n count""" % ADD_ONE, 'echo 0 > count'),
    'heartbeat': Habit("""touch -c beat
        sleep 0.1
        [ -e beat ]""", '$GOV ttl . 4s; touch beat'),
    'inotify': Habit("""for k in {1..8}; do
            inotifywait -qq -t 1 . .. & watch[k]=$!
        done
        echo $n > f
        for k in {1..8}; do wait ${watch[k]} || [ $? = 2 ]; done"""),
    'feed': Habit("""rev=$(< $mount/.gov/version)
        timeout 30 $GOV watch --since $rev -n 10 . > $tmp/feed & feed=$!
        for k in {1..10}; do mkdir d$n.$k; done
        wait $feed
        [ "$(grep -o "/d$n[.][0-9]*" $tmp/feed | sort -u | wc -l)" = 10 ]
        rmdir d$n.*"""),
    # ---- history, and what operators type ----
    'history': Habit("""echo $n > f
        rev=$(< $mount/.gov/version)
        for k in {1..8}; do
            cat $mount/.gov/of/${PWD#$mount/}/f/* > /dev/null & one[k]=$!
            find $mount/.gov/rev/$rev/config -type f -print0 | head -z -n 1000 |
                xargs -0 cat > /dev/null & all[k]=$!
        done
        for k in {1..8}; do wait ${one[k]}; wait ${all[k]}; done"""),
    'restore': Habit("""rev=$(< $mount/.gov/version)
        rm -rf $tmp/d
        cp -r d $tmp
        for k in {1..9}; do echo $n > d/$k; done
        rm d/10
        $GOV restore --to $rev d > /dev/null
        diff -r d $tmp/d""", TWENTY),
    'apply': Habit("""rm -rf $tmp/d
        cp -r d $tmp
        for k in {1..9}; do echo $n > $tmp/d/$k; done
        $GOV apply $tmp/d d > /dev/null
        diff -r d $tmp/d""", TWENTY),
    'confirm': Habit("""echo bad | $GOV put --confirm 1h d/1
        $GOV confirm --undo d/1
        grep -qx old d/1
        echo $n | $GOV put --confirm 1h d/2
        $GOV confirm d/2
        echo brief | $GOV put --for 1s d/3
        until grep -qx old d/3; do sleep 0.1; done
        grep -qx $n d/2""", TWENTY),
    'backup': Habit("""$GOV backup -m $mount $tmp/backup.tar
        $GOV backup --verify $tmp/backup.tar"""),
    'commands': Habit("""$GOV status --state $state || [ $? = 6 ] # no leader yet
        $GOV members --state $state
        $GOV tag --state $state $tag$n
        $GOV log -n 9 .
        $GOV why . || [ $? = 1 ]
        $GOV sync .
        $GOV tag --state $state -d $tag$n"""),
    'freeze': Habit("""$GOV freeze -m $n . > /dev/null
        trap '$GOV thaw . > /dev/null' EXIT
        if echo $n 2> /dev/null > f; then exit 1; fi
        trap - EXIT
        $GOV thaw . > /dev/null
        echo $n > f
        grep -qx $n f"""),
    'rules': Habit("""echo $n | $GOV put d/1
        if echo '{' | $GOV put d/1 2> /dev/null; then exit 1; fi
        grep -qx $n d/1
        ln -sfn '@{ring:1}' d/link
        grep -qx $n d/link
        setfattr -n gov.approve -v 1 d
        trap 'setfattr -x gov.approve d' EXIT
        id=$(echo $n | $GOV put --json d/2 2> /dev/null | tr -cd 0-9)
        SUDO_USER=nobody $GOV approve $id > /dev/null
        grep -qx $n d/2""", 'mkdir d; setfattr -n gov.check -v json d'),
    'top': Habit("""$GOV top --once --state $state > /dev/null
        $GOV health --state $state > /dev/null || [ $? -le 2 ]
        python3 -m json.tool $mount/.gov/snapshot > /dev/null
        ls $mount/.gov/alarms > /dev/null"""),
    # ---- ZooKeeper's clients ----
    'door': Habit("""port=$(python3 -c %s)
        printf '[doors]\\nzookeeper = %%s\\nzookeeper_auth = none\\n' $port > $tmp/conf
        "$GOV_BUILD/govfs-doors" -c $tmp/conf --state $state 2> $tmp/log &
        trap "kill $!" EXIT
        until grep -q 'come in at' $tmp/log; do kill -0 $!; sleep 0.05; done
        python3 -c %s 127.0.0.1:$port /$tag.$n $until""" % (
        shlex.quote(FREE_PORT), shlex.quote(ZOOKEEPER))),
}


def environment(state: str, mount: str, tmp: str) -> Dict[str, str]:
    who = {'GIT_%s_%s' % (a, b): 'a@b' for a in ('AUTHOR', 'COMMITTER')
        for b in ('NAME', 'EMAIL')}
    return dict(os.environ, state=state, mount=mount, tmp=tmp,
        tag=os.path.basename(tmp), NAMES=os.environ.get('NAMES', '2000'), **who)


def make_many(mount: str) -> None:
    """What `list' lists: once, however long it takes, and not where `history' reads all."""
    subprocess.run(['bash', '-euc', 'mkdir -p many; cd many; [ -e $0 ] || '
        'seq $0 | xargs -P 32 -n 500 bash -c \'for f; do echo > $f; done\' -',
        os.environ.get('NAMES', '2000')], cwd=mount, check=True)


def wchans(group: int) -> str:
    """Where those of a process group wait."""
    found = set()
    for stat in glob.glob('/proc/[0-9]*/stat'):
        try:
            with open(stat) as f, open(stat[:-4] + 'stack') as stack:
                if int(f.read().rsplit(')', 1)[1].split()[2]) == group:
                    found.add(' '.join(re.findall(r'\] (\w+)',
                        stack.read())[:3]))
        except OSError:
            pass
    return '; '.join(sorted(found))


def run(script: str, at: str, env: Dict[str, str]) -> List[str]:
    """What is wrong with it."""
    with tempfile.TemporaryFile('w+', errors='replace') as said:
        # Not by cwd=: until the child has got there Python 3.11.2 runs no other thread,
        # and one of them is to let a paused host go on.
        p = subprocess.Popen(['nice', 'env', '-C', at, 'bash', '-euc', script], env=env,
            stdin=subprocess.DEVNULL, stdout=said, stderr=said,
            start_new_session=True)
        try:
            if p.wait(PATIENCE) == 0:
                return []
            why = 'exits %d' % p.returncode
        except subprocess.TimeoutExpired:
            why = 'hangs: ' + wchans(p.pid)
            os.killpg(p.pid, signal.SIGKILL)
        said.seek(0)
        return ['%s: %s' % (why, ' / '.join(said.read().splitlines()[-3:]))]


def again(name: str, at: str, env: Dict[str, str], seconds: float) -> List[str]:
    """Until that time is over, or it fails."""
    end, n, wrong = time.monotonic() + seconds, 0, []  # type: float, int, List[str]
    env['until'] = '%d' % (time.time() + seconds)
    while time.monotonic() < end and not wrong:
        n += 1
        wrong = run(HABITS[name].again, at, dict(env, n=str(n)))
    return ['%s, time %d, %s' % (name, n, why) for why in wrong]
