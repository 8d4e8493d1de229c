// The group "etcd": etcd's Go client.

package main

import (
	"context"
	"fmt"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

var ctx = context.Background()

// The sizes of many rows.
var (
	clientCounts = []int{1, 32}
	itemCounts   = []int{1000, 10000}
	byteCounts   = []int{10000, 1000000}
	oneSize      = []int{1}
)

func dialEtcd(s *system, i int) *etcd.Client {
	c := value(etcd.New(etcd.Config{Endpoints: []string{s.at[i%len(s.at)]}}))
	s.cleanups = append(s.cleanups, func() { c.Close() })
	return c
}

func fillEtcd(c *etcd.Client, p string, n int, options ...etcd.OpOption) int {
	spread(4, n/100, func(_, batch int) {
		var ops []etcd.Op
		for i := range 100 {
			ops = append(ops, etcd.OpPut(child(p, batch*100+i), string(text(256)), options...))
		}
		value(c.Txn(ctx).Then(ops...).Commit())
	})
	return n
}

func count(c *etcd.Client, p string) int {
	return int(value(c.Get(ctx, p+"/", etcd.WithPrefix(), etcd.WithCountOnly())).Count)
}

// storedKeys returns the parent of n keys that the reading rows share.
func storedKeys(c *etcd.Client, n int) string {
	p := fmt.Sprint("/stored", n)
	if count(c, p) != n {
		fillEtcd(c, p, n)
	}
	return p
}

func revision(c *etcd.Client) int64 { return value(c.Get(ctx, "/none")).Header.Revision }

// f gets a client, and an unused path p.
func etcdRow(name string, sizes []int, f func(s *system, c *etcd.Client, p string, n int) trial) {
	groups["etcd"] = append(groups["etcd"], row{name, sizes, func(s *system, n int) trial {
		return f(s, dialEtcd(s, 0), "/"+unique(), n)
	}})
}

func rangeRow(name string, sizes []int, options ...etcd.OpOption) {
	etcdRow(name, sizes, func(_ *system, c *etcd.Client, _ string, n int) trial {
		p, options := storedKeys(c, n)+"/", append(options, etcd.WithPrefix())
		return repeat(1, 1, func(_, _ int) { value(c.Get(ctx, p, options...)) })
	})
}

func getRow(name string, options ...etcd.OpOption) {
	etcdRow(name, clientCounts, func(_ *system, c *etcd.Client, p string, n int) trial {
		value(c.Put(ctx, p, string(text(256))))
		return repeat(n, 20*n, func(_, _ int) { value(c.Get(ctx, p, options...)) })
	})
}

func etcdReads() {
	getRow("Linearizable get, N at once")
	getRow("Serializable get, N at once", etcd.WithSerializable())
	etcdRow("Get of N bytes", byteCounts, func(_ *system, c *etcd.Client, p string, n int) trial {
		value(c.Put(ctx, p, string(text(n))))
		return repeat(1, 5, func(_, _ int) { value(c.Get(ctx, p)) })
	})
	large := itemCounts[1:]
	rangeRow("Range of N keys", itemCounts)
	rangeRow("Range of N keys, keys only", large, etcd.WithKeysOnly())
	rangeRow("Range of N keys, count only", large, etcd.WithCountOnly())
	rangeRow("Range of N keys, first ten", large, etcd.WithLimit(10))
	rangeRow("Range of N keys, newest", large, etcd.WithLimit(1),
		etcd.WithSort(etcd.SortByCreateRevision, etcd.SortDescend))
	rangeRow("Range of N keys, by value", large, etcd.WithSort(etcd.SortByValue, etcd.SortAscend))
	etcdRow("Range of N keys, old revision", large,
		func(_ *system, c *etcd.Client, _ string, n int) trial {
			p := storedKeys(c, n)
			old := etcd.WithRev(revision(c))
			fillEtcd(c, p, n/10)
			return repeat(1, 1, func(_, _ int) { value(c.Get(ctx, p+"/", etcd.WithPrefix(), old)) })
		})
	etcdRow("Connect and get", oneSize, func(s *system, _ *etcd.Client, p string, _ int) trial {
		return repeat(10, 50, func(_, _ int) {
			c := value(etcd.New(etcd.Config{Endpoints: s.at[:1]}))
			defer c.Close()
			value(c.Get(ctx, p))
		})
	})
}

func compareAndSwap(c *etcd.Client, key string) {
	for done := false; !done; {
		rev := value(c.Get(ctx, key)).Kvs[0].ModRevision
		done = value(c.Txn(ctx).If(etcd.Compare(etcd.ModRevision(key), "=", rev)).
			Then(etcd.OpPut(key, unique())).Commit()).Succeeded
	}
}

func etcdWrites() {
	etcdRow("Put, N at once", clientCounts, func(_ *system, c *etcd.Client, p string, n int) trial {
		return repeat(n, 10*n, func(w, _ int) { value(c.Put(ctx, child(p, w), string(text(256)))) })
	})
	etcdRow("Put of N bytes", byteCounts, func(_ *system, c *etcd.Client, p string, n int) trial {
		values := []string{string(text(n)), string(text(n))}
		return repeat(1, 2, func(_, i int) { value(c.Put(ctx, p, values[i])) })
	})
	etcdRow("Compare-and-swap of one key, N at once", []int{1, 16},
		func(_ *system, c *etcd.Client, p string, n int) trial {
			value(c.Put(ctx, p, "0"))
			return repeat(n, 16, func(_, _ int) { compareAndSwap(c, p) })
		})
	etcdRow("New keys, 100 per transaction, per key", oneSize,
		func(_ *system, c *etcd.Client, p string, _ int) trial {
			return trial{run: func() int { return fillEtcd(c, p+unique(), 2000) }}
		})
	etcdRow("Overwrites, 100 per transaction, per key", oneSize,
		func(_ *system, c *etcd.Client, p string, _ int) trial {
			return trial{run: func() int { return fillEtcd(c, p, 2000) }}
		})
	etcdRow("Delete, N at once", clientCounts, func(_ *system, c *etcd.Client, p string, n int) trial {
		return trial{func() { fillEtcd(c, p, 400) },
			repeat(n, 40+10*n, func(_, i int) { value(c.Delete(ctx, child(p, i))) }).run}
	})
	etcdRow("Delete a prefix of N keys, per key", itemCounts,
		func(_ *system, c *etcd.Client, p string, n int) trial {
			return trial{func() { fillEtcd(c, p, n) }, func() int {
				return int(value(c.Delete(ctx, p+"/", etcd.WithPrefix())).Deleted)
			}}
		})
}

func nextEvents(watch etcd.WatchChan) int {
	response, isOpen := <-watch
	if must(response.Err()); !isOpen {
		panic("the watch has ended")
	}
	return len(response.Events)
}

func etcdWatches() {
	etcdRow("Watch N past events, per event", itemCounts[1:],
		func(_ *system, c *etcd.Client, p string, n int) trial {
			first := etcd.WithRev(revision(c) + 1)
			fillEtcd(c, p, n)
			return trial{run: func() (got int) {
				own, cancel := context.WithTimeout(ctx, timeout)
				defer cancel()
				for watch := c.Watch(own, p+"/", etcd.WithPrefix(), first); got < n; {
					got += nextEvents(watch)
				}
				return got
			}}
		})
	etcdRow("Notify N watchers, per event", []int{100, 1000},
		func(s *system, c *etcd.Client, p string, n int) trial {
			var watches []etcd.WatchChan
			for i := range 10 {
				for other := dialEtcd(s, i); len(watches) < (i+1)*n/10; {
					watches = append(watches, other.Watch(ctx, p))
				}
			}
			return trial{run: func() (got int) {
				value(c.Put(ctx, p, string(text(256))))
				for _, watch := range watches {
					got += nextEvents(watch)
				}
				return got
			}}
		})
}

func etcdLeases() {
	grant := func(c *etcd.Client) etcd.LeaseID { return value(c.Grant(ctx, 3000)).ID }
	etcdRow("Grant a lease and put, N at once", clientCounts,
		func(_ *system, c *etcd.Client, p string, n int) trial {
			return repeat(n, 5*n, func(_, _ int) {
				value(c.Put(ctx, p+"/"+unique(), "up", etcd.WithLease(grant(c))))
			})
		})
	etcdRow("Keep a lease alive, N at once", clientCounts,
		func(_ *system, c *etcd.Client, _ string, n int) trial {
			id := grant(c)
			return repeat(n, 10*n, func(_, _ int) { value(c.KeepAliveOnce(ctx, id)) })
		})
	etcdRow("Revoke a lease with N keys, per key", []int{100, 1000},
		func(_ *system, c *etcd.Client, p string, n int) trial {
			var id etcd.LeaseID
			return trial{func() { id = grant(c); fillEtcd(c, p, n, etcd.WithLease(id)) },
				func() int { value(c.Revoke(ctx, id)); return n }}
		})
	etcdRow("Lock and unlock, N contenders", []int{4, 40},
		func(s *system, c *etcd.Client, p string, n int) trial {
			var mutexes []*concurrency.Mutex
			hosts := []*etcd.Client{c, dialEtcd(s, 1), dialEtcd(s, 2)}
			for i := range n {
				session := value(concurrency.NewSession(hosts[i%3], concurrency.WithTTL(3000)))
				mutexes = append(mutexes, concurrency.NewMutex(session, p))
			}
			return repeat(n, 40, func(w, _ int) {
				must(mutexes[w].Lock(ctx))
				must(mutexes[w].Unlock(ctx))
			})
		})
}

func init() {
	etcdReads()
	etcdWrites()
	etcdWatches()
	etcdLeases()
}
