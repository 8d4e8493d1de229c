// widebench times one group of the rows of tests/bench/wide, on one system or two.
//
//	widebench [OPTION...] GROUP NAME=LOGS=ADDRESSES[=EXTRA]...
//	widebench -rows REGEXP GROUP      succeeds if the group has such a row
//
// The servers of a system are the processes whose standard error goes to a file below LOGS.
// ADDRESSES are separated by commas; clients use the first, unless they need several hosts.  Each
// group's file describes its addresses and EXTRA.
//
// The output is a template for markdown.awk, and the figures are appended to a file.  They are in
// microseconds per operation.  A row that fails is reported, and makes the exit status 1.
package main

import (
	"flag"
	"fmt"
	"math"
	"math/rand"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

const (
	// A shorter round would vanish in the servers' idle use.
	shortestRound = 50 * time.Millisecond
	// Followers get this long to finish a round.  etcd commits its database every 100 ms.
	settleTime = 110 * time.Millisecond
	timeout    = 10 * time.Minute // only ends a hang
)

var (
	minRounds  = flag.Int("rounds", 4, "rounds of each row")
	maxRounds  = flag.Int("max-rounds", 8, "rounds of a row that has time left")
	rowSeconds = flag.Float64("seconds", 1.5, "no extra round of a row starts after this time")
	warmUp     = flag.Float64("warm", 20, "seconds of load before ZooKeeper is measured")
	pattern    = flag.String("rows", "", "selects rows by their label")
	figures    = flag.String("figures", os.DevNull, "file for the figures")
)

type system struct {
	name, extra string
	at          []string
	pids        []int
	idle        float64 // CPU seconds per second
	cleanups    []func()
}

// A trial is one row on one system.  run returns its number of operations.  Without `before',
// which is not timed, it is repeated until the round is long enough.
type trial struct {
	before func()
	run    func() int
}

// A row is measured at each of its sizes, which replaces the N in its name.
type row struct {
	name    string
	sizes   []int
	prepare func(s *system, n int) trial
}

var groups = map[string][]row{}
var serial atomic.Int64

func (r row) label(n int) string {
	size := strconv.Itoa(n)
	for i := len(size) - 3; i > 0; i -= 3 {
		size = size[:i] + "," + size[i:]
	}
	return regexp.MustCompile(`\bN\b`).ReplaceAllString(r.name, size)
}

func unique() string { return fmt.Sprint("r", serial.Add(1)) }

func child(parent string, i int) string { return fmt.Sprintf("%s/k%06d", parent, i) }

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func value[T any](v T, err error) T { must(err); return v }

// attempt returns the error with which f panics.
func attempt(f func()) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%.300v", p)
		}
	}()
	f()
	return nil
}

// text resembles a configuration file, and differs in each call.
func text(n int) []byte {
	b := make([]byte, 0, n+64)
	for len(b) < n {
		b = fmt.Appendf(b, "service.option%d=host-%d.internal:%d\n", len(b), rand.Intn(999),
			rand.Intn(9999))
	}
	return b[:n]
}

func noise(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(rand.Int())
	}
	return b
}

// spread calls f for each i below n, on that many workers, and returns n.
func spread(workers, n int, f func(worker, i int)) int {
	var next atomic.Int64
	var wg sync.WaitGroup
	errors := make([]error, workers)
	for w := range workers {
		wg.Go(func() {
			errors[w] = attempt(func() {
				for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
					f(w, i)
				}
			})
		})
	}
	wg.Wait()
	for _, err := range errors {
		must(err)
	}
	return n
}

func repeat(workers, n int, f func(worker, i int)) trial {
	return trial{run: func() int { return spread(workers, n, f) }}
}

// The clock ID is that of clock_getcpuclockid(3).
func processCPU(pid int) float64 {
	var t syscall.Timespec
	syscall.Syscall(syscall.SYS_CLOCK_GETTIME, uintptr(^pid<<3|2), uintptr(unsafe.Pointer(&t)), 0)
	return float64(t.Nano()) / 1e9
}

func clientCPU() float64 {
	var u syscall.Rusage
	must(syscall.Getrusage(syscall.RUSAGE_CHILDREN, &u))
	return processCPU(os.Getpid()) + float64(u.Utime.Nano()+u.Stime.Nano())/1e9
}

func (s *system) serverCPU() (seconds float64) {
	for _, pid := range s.pids {
		seconds += processCPU(pid)
	}
	return seconds
}

func parseSystem(word string) *system {
	f := append(strings.SplitN(word, "=", 4), "")
	s := &system{name: f[0], at: strings.Split(f[2], ","), extra: f[3], idle: math.Inf(1)}
	for _, link := range value(filepath.Glob("/proc/[0-9]*/fd/2")) {
		if log, _ := os.Readlink(link); strings.HasPrefix(log, f[1]+"/") {
			s.pids = append(s.pids, value(strconv.Atoi(strings.Split(link, "/")[2])))
		}
	}
	return s
}

// The lowest sample counts, because a server may still be starting or compiling.
func measureIdleUse(systems []*system, samples int) {
	for range samples {
		start, before := time.Now(), make([]float64, len(systems))
		for i, s := range systems {
			before[i] = s.serverCPU()
		}
		time.Sleep(500 * time.Millisecond)
		for i, s := range systems {
			s.idle = min(s.idle, (s.serverCPU()-before[i])/time.Since(start).Seconds())
		}
	}
}

func (s *system) measure(t trial) (cpu, elapsed float64) {
	if t.before != nil {
		t.before()
		time.Sleep(settleTime)
	}
	server, client, start := s.serverCPU(), clientCPU(), time.Now()
	n := t.run()
	for t.before == nil && time.Since(start) < shortestRound {
		n += t.run()
	}
	elapsed, client = time.Since(start).Seconds(), clientCPU()-client
	time.Sleep(settleTime)
	cpu = s.serverCPU() - server - s.idle*time.Since(start).Seconds()
	// A local disk has no server, and gov does much of its work itself.
	if filepath.IsAbs(s.at[0]) {
		cpu += client
	}
	return 1e6 * cpu / float64(n), 1e6 * elapsed / float64(n)
}

// measureRow returns the lines for figures.awk.
func measureRow(r row, n int, key string, systems []*system) (lines []byte) {
	trials := make([]trial, len(systems))
	for i, s := range systems {
		defer s.cleanUp()
		trials[i] = r.prepare(s, n)
		// The first use fills caches and opens connections.
		if trials[i].before == nil {
			trials[i].run()
		}
	}
	time.Sleep(settleTime)
	start := time.Now()
	for round := 1; round <= *minRounds ||
		round <= *maxRounds && time.Since(start).Seconds() < *rowSeconds; round++ {
		for turn := range systems {
			i := (round + turn) % len(systems)
			cpu, elapsed := systems[i].measure(trials[i])
			lines = fmt.Appendf(lines, "%[1]s_cpu %[2]s %[3]f %[5]d\n%[1]s_time %[2]s %[4]f %[5]d\n",
				key, systems[i].name, cpu, elapsed, round)
		}
	}
	return lines
}

func (s *system) cleanUp() {
	for _, f := range s.cleanups {
		f()
	}
	s.cleanups = nil
}

func printTemplate(label, key string, systems []*system) {
	format := "| %[1]s | {govfs %[2]s_cpu} | {govfs %[2]s_time} |\n"
	if len(systems) > 1 {
		format = "| %[1]s | {govfs %[2]s_cpu} | {%[3]s %[2]s_cpu} | " +
			"{govfs %[2]s_cpu < %[3]s %[2]s_cpu} | {govfs %[2]s_time < %[3]s %[2]s_time} |\n"
	}
	fmt.Printf(format, label, key, systems[len(systems)-1].name)
}

func selectRows(group string) (rows []row) {
	wanted := regexp.MustCompile(*pattern)
	for _, r := range groups[group] {
		for _, n := range r.sizes {
			if wanted.MatchString(r.label(n)) {
				rows = append(rows, row{r.name, []int{n}, r.prepare})
			}
		}
	}
	return rows
}

func main() {
	flag.Parse()
	group, rows, status := flag.Arg(0), selectRows(flag.Arg(0)), 0
	if len(rows) == 0 {
		os.Exit(1)
	}
	if flag.NArg() == 1 {
		return
	}
	var systems []*system
	for _, word := range flag.Args()[1:] {
		s := parseSystem(word)
		if s.name == "zk" {
			warmZooKeeper(s)
			measureIdleUse([]*system{s}, 4)
		}
		systems = append(systems, s)
	}
	measureIdleUse(systems, 3)
	out := value(os.OpenFile(*figures, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644))
	for i, r := range rows {
		n, key := r.sizes[0], fmt.Sprint(group, i)
		if err := attempt(func() { value(out.Write(measureRow(r, n, key, systems))) }); err != nil {
			fmt.Fprintf(os.Stderr, "widebench: %s: %v\n", r.label(n), err)
			status = 1
		}
		printTemplate(r.label(n), key, systems)
	}
	os.Exit(status)
}
