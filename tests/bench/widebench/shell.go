// The groups "reads" and "writes", with tools on the mount or a local disk, and "gov".
//
// The addresses are a mount, the same tree on another host, and a local directory, in which the
// scripts run.  EXTRA is the build directory.  Scripts have these variables:
//
//	M  the mount                         N  the row's size
//	D  the row's directory on the mount  U  a name that differs in each repetition
//	S  where `share' copies tree$N, which has N files of 256 bytes, 200 in each directory

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

const functions = `S=$M/config/tree$N
load() {
	mkdir -p "$2"
	[ -d "$M/.gov" ] || { cp -r "$1/." "$2"; return; }
	for part in "$1"/*; do mkdir -p "$2/${part##*/}"; gov apply "$part" "$2/${part##*/}"; done
}
share() { [ -d "$S" ] || load tree$N "$S"; }
as_user() { setpriv --reuid=65534 --regid=65534 --clear-groups "$@"; }
large() { for f in a b; do base64 /dev/urandom | head -c $N > $f; done; cp a "$D/f"; }
`

// Repeating within one shell keeps its start out of the short rounds.
const repetition = `end=$((${EPOCHREALTIME/[.,]/} + %d)) n=0
while ((n == 0 || ${EPOCHREALTIME/[.,]/} < end)); do
	U=${U%%_*}_$((n += 1))
	{ %s; } > /dev/null
done
echo $n`

func (s *system) shell(dir string, n int, script string) string {
	own, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var errors strings.Builder
	c := exec.CommandContext(own, "bash", "-ec", functions+script)
	c.Dir, c.Stderr = s.at[2], &errors
	c.Env = append(os.Environ(), "PATH="+s.extra+":"+os.Getenv("PATH"), "GOV_BUILD="+s.extra,
		"M="+s.at[0], "D="+dir, fmt.Sprint("N=", n), "U="+unique())
	out, err := c.Output()
	if err != nil {
		panic(fmt.Sprint(err, ": ", errors.String()))
	}
	return strings.TrimSpace(string(out))
}

func (s *system) createLocalTree(n int) {
	top := fmt.Sprint(s.at[2], "/tree", n)
	if _, err := os.Stat(top); err == nil {
		return
	}
	for i := range n {
		file := fmt.Sprintf("%s/d%d/f%d.conf", top, i/200, i)
		must(os.MkdirAll(filepath.Dir(file), 0o755))
		must(os.WriteFile(file, append(text(255), '\n'), 0o644))
	}
}

// `setup' runs once, and `before' before each round.  `run' is `count' operations (default: N).
type scripts struct {
	setup, before, run string
	count              int
}

func shellRow(group, name string, sizes []int, script scripts) {
	groups[group] = append(groups[group], row{name, sizes, func(s *system, n int) trial {
		dir, count, length := s.at[0]+"/config/"+unique(), script.count, shortestRound
		if count == 0 {
			count = n
			s.createLocalTree(n)
		}
		s.shell(dir, n, `mkdir -p "$D"; `+script.setup)
		var t trial
		if script.before != "" {
			t.before, length = func() { s.shell(dir, n, script.before) }, 0
		}
		t.run = func() int {
			repeated := fmt.Sprintf(repetition, length.Microseconds(), script.run)
			return count * value(strconv.Atoi(s.shell(dir, n, repeated)))
		}
		return t
	}})
}

func toolReads() {
	for _, tool := range [][2]string{{"ls -lR", `ls -lR "$S"`}, {"find", `find "$S" -name x`},
		{"du", `du -s "$S"`}, {"grep -r", `grep -rc service "$S"`},
		{"tar c", `tar cf - -C "$S" . | cat`}} {
		shellRow("reads", "`"+tool[0]+"` of N files, per file", []int{500, 5000},
			scripts{setup: "share", run: "as_user " + tool[1]})
		shellRow("reads", "`"+tool[0]+"` of N files as root, per file", []int{500},
			scripts{setup: "share", run: tool[1]})
	}
	git := `git --git-dir=git$N/.git --work-tree="$S" `
	shellRow("reads", "`git status` of N files, per file", []int{500},
		scripts{setup: "share; git init -q git$N; " + git + "add -A", run: git + "status"})
	shellRow("reads", "`cat` of N bytes", byteCounts,
		scripts{setup: "large", run: `cat "$D"/f{,,,,}{,,,,}{,}`, count: 50})
	shellRow("reads", "`read` in bash, per line", []int{77000},
		scripts{setup: "large", run: `while read -r _; do :; done < "$D/f"`, count: 1000})
}

func toolWrites() {
	few := []int{100}
	shellRow("writes", "`cp -r`, per file", few, scripts{run: `cp -r tree$N "$D/$U"`})
	shellRow("writes", "`tar x`, per file", few,
		scripts{setup: "tar cf tar tree$N", run: `tar xf tar -C "$D" --one-top-level=$U`})
	shellRow("writes", "`rm -r`, per file", []int{200},
		scripts{before: `load tree$N "$D/x"`, run: `rm -r "$D/x"`})
	shellRow("writes", "`chmod -R` and back, per file", few,
		scripts{setup: `load tree$N "$D"`, run: `chmod -R g+w "$D"; chmod -R g-w "$D"`})
	shellRow("writes", "`mv` of a directory with N files, per file", []int{5000},
		scripts{setup: `load tree$N "$D/x"`, run: `mv "$D/x" "$D/y"; mv "$D/y" "$D/x"`})
	shellRow("writes", "`cp` and `sync` of N bytes", byteCounts, scripts{setup: "large",
		run: `for f in b a; do cp $f "$D/f"; sync "$D/f"; done`, count: 2})
	// A file holds at most 1 MiB.
	shellRow("writes", "Append a line to N bytes", []int{10000, 900000}, scripts{setup: "large",
		run: `echo $U >> "$D/f"`, count: 1})
	shellRow("writes", "Change a line among N bytes", byteCounts, scripts{setup: "large",
		run: `echo $U 1<> "$D/f"`, count: 1})
	webRow("writes", "`flock` and unlock, N contenders", []int{4, 40}, flockContenders)
	webRow("writes", "Rewrite a TTL file", oneSize, func(s *system, p string, _ int) trial {
		dir := s.at[0] + "/config/" + p
		s.shell(dir, 0, `mkdir "$D"; [ ! -d "$M/.gov" ] || gov ttl "$D" 1h`)
		return repeat(16, 200, func(_, i int) { must(os.WriteFile(child(dir, i), []byte("up\n"), 0o644)) })
	})
}

func flockContenders(s *system, name string, n int) trial {
	var files []*os.File
	for i := range n {
		file := value(os.OpenFile(s.at[i%2]+"/config/"+name, os.O_CREATE|os.O_RDWR, 0o644))
		files, s.cleanups = append(files, file), append(s.cleanups, func() { file.Close() })
	}
	return repeat(n, 80, func(w, _ int) {
		must(syscall.Flock(int(files[w].Fd()), syscall.LOCK_EX))
		must(syscall.Flock(int(files[w].Fd()), syscall.LOCK_UN))
	})
}

func govRow(name string, sizes []int, script scripts) { shellRow("gov", name, sizes, script) }

func govCommands() {
	for _, command := range [][2]string{{"--version", "gov --version"}, {"status", `gov status "$M"`},
		{"sync", `gov sync "$M"`}, {"lock", `gov lock "$M/locks/l" -- true`}} {
		govRow("`gov "+command[0]+"`", oneSize, scripts{run: command[1]})
	}
	govRow("`gov put` of N bytes", byteCounts,
		scripts{setup: "large", run: `gov put "$D/f" < b; gov put "$D/f" < a`, count: 2})
	govRow("`gov cat --rev` of N bytes", byteCounts, scripts{count: 1,
		setup: `large; gov put --print-rev "$D/f" < b > rev; cp a "$D/f"`,
		run:   `gov cat --rev "$(< rev)" "$D/f"`})
}

func govHistory() {
	// One file with N lines, each of which has changed once.
	const edit = `[ -d "$M/config/edited" ] || { mkdir "$M/config/edited"; perl -e '
		@lines = map "service.option$_=host.internal\n", 1 .. $ENV{N};
		for (@lines) {
			s/$/ changed/;
			open F, ">", "$ENV{M}/config/edited/f" and syswrite F, join "", @lines and close F or die;
		}'; }`
	for _, command := range []string{"log", "log -p", "blame", "log --git-fast-export"} {
		govRow("`gov "+command+"` of N changes, per change", []int{300},
			scripts{setup: edit, run: "gov " + command + ` "$M/config/edited/f"`})
	}
	const change = `load tree$N "$D"; gov tag --mount "$M" ${D##*/}
		rm -rf changed; cp -r tree$N changed; perl -pi -e s/s/S/ changed/*/*; gov apply changed "$D"`
	govRow("`gov diff` of N files, per file", []int{200, 2000},
		scripts{setup: change, run: `gov diff ${D##*/} "$D" || [ $? = 1 ]`})
	govRow("`gov restore` of N files, per file", []int{200, 2000}, scripts{setup: change,
		before: `gov apply changed "$D"`, run: `gov restore --to ${D##*/} "$D"`})
	govRow("`gov restore` of N operands, per file", []int{200, 2000}, scripts{setup: change,
		before: `gov apply changed "$D"`, run: `gov restore --to ${D##*/} "$D"/*/*`})
}

func govTrees() {
	sizes := []int{200, 2000}
	govRow("`gov apply` of N new files, per file", sizes,
		scripts{run: `mkdir "$D/$U"; gov apply tree$N "$D/$U"`})
	govRow("`gov apply` of N unchanged files, per file", sizes,
		scripts{setup: "share", run: `gov apply tree$N "$S"`})
	govRow("`gov rm -r` of N files, per file", sizes,
		scripts{before: `mkdir "$D/x"; gov apply tree$N "$D/x"`, run: `gov rm -r "$D/x"`})
	govRow("`gov ls -lr` of N files, per file", sizes, scripts{setup: "share", run: `gov ls -lr "$S"`})
	govRow("`gov access show` of N files, per file", sizes,
		scripts{setup: "share", run: `gov access show "$S"`})
	govRow("`gov access grant` of N files, per file", sizes, scripts{setup: `load tree$N "$D"`,
		before: `gov access grant --public @5000 read "$D"`,
		run:    `gov access grant --public @5000 write "$D"`})
	govRow("`gov render` of N files, per file", sizes, scripts{setup: `mkdir "$D/k"
		for part in tree$N/*; do gov apply $part "$D/k"; done
		echo '{% for f in ls("k") %}{{ read("k/" ~ f) }}{% endfor %}' > "$D/t.j2"`,
		run: `gov render "$D/t.j2"`})
	govRow("`gov services` of N instances, per instance", []int{200}, scripts{setup: `
		mkdir "$M/status/${D##*/}"; gov ttl "$M/status/${D##*/}" 1h
		for ((i = 1; i <= N; i++)); do echo 127.0.0.1:$i > "$M/status/${D##*/}/$i"; done`,
		run: `gov services --mount "$M" ${D##*/}`})
	// A stopped host of its own, and its backup.
	const stop = `[ ! -d stopped$N ] || exit 0
		trap '"$CLUSTER" stopped$N down' EXIT
		"$CLUSTER" stopped$N up 1; load tree$N stopped$N/1/gov/config
		gov backup --state stopped$N/1/state backup$N.tar.zst`
	govRow("`gov fsck` of N files, per file", []int{500, 5000},
		scripts{setup: stop, run: `gov fsck stopped$N/1/state`})
	govRow("`gov backup --verify` of N files, per file", []int{500, 5000},
		scripts{setup: stop, run: `gov backup --verify backup$N.tar.zst`})
}

func init() {
	toolReads()
	toolWrites()
	govCommands()
	govHistory()
	govTrees()
}
