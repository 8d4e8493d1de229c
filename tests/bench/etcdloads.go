// The loads of etcd.sh, which are part of etcdbench:
//
//	etcdbench populate FIRST KEYS ENDPOINT...
//	etcdbench create FIRST KEYS KEYS_PER_TXN ENDPOINT...     also prints the keys per second
//	etcdbench overwrite|swap|read|list|fanout SECONDS CLIENTS CONNS ENDPOINT...
//
// The keys are in groups of 10,000, and the loads use the first group.
package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"strconv"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const groupSize = 10000
const nWatchers = 1000

type request func(c *clientv3.Client, client, n int) error

var background = context.Background()

func storedKey(i int) string { return fmt.Sprintf("/keys/%d/%d", i/groupSize, i) }

func connectAll(n int, endpoints []string) (conns []*clientv3.Client) {
	for i := 0; i < n; i++ {
		conns = append(conns, connect(endpoints[i%len(endpoints)]))
	}
	return conns
}

// populate creates the keys from number first on, txnSize of them in each transaction.
func populate(first, n, txnSize int, endpoints []string) time.Duration {
	const nWorkers = 16
	var done sync.WaitGroup
	conns := connectAll(len(endpoints), endpoints)
	began := time.Now()
	for w := 0; w < nWorkers; w++ {
		done.Add(1)
		go func(w int) {
			defer done.Done()
			for at := w * txnSize; at < n; at += nWorkers * txnSize {
				var puts []clientv3.Op
				for i := at; i < at+txnSize && i < n; i++ {
					puts = append(puts, clientv3.OpPut(storedKey(first+i), value(i, 0)))
				}
				_, err := conns[w%len(conns)].Txn(background).Then(puts...).Commit()
				if err != nil {
					die(err)
				}
			}
		}(w)
	}
	done.Wait()
	took := time.Since(began)
	// A linearizable read waits until its server has applied all of them.
	for _, c := range conns {
		if _, err := c.Get(background, storedKey(first)); err != nil {
			die(err)
		}
	}
	return took
}

func overwrite(c *clientv3.Client, client, n int) error {
	_, err := c.Put(background, storedKey(rand.Intn(groupSize)), value(client, n))
	return err
}

func read(c *clientv3.Client, client, n int) error {
	_, err := c.Get(background, storedKey(rand.Intn(groupSize)))
	return err
}

func list(c *clientv3.Client, client, n int) error {
	r, err := c.Get(background, "/keys/0/", clientv3.WithPrefix())
	if err == nil && len(r.Kvs) != groupSize {
		return errors.New("the range is incomplete")
	}
	return err
}

// swapper sends the transaction that Kubernetes uses. A client's first call learns the revision.
func swapper(nClients int) request {
	revisions := make([]int64, nClients)
	return func(c *clientv3.Client, client, n int) error {
		key := storedKey(client)
		r, err := c.Txn(background).
			If(clientv3.Compare(clientv3.ModRevision(key), "=", revisions[client])).
			Then(clientv3.OpPut(key, value(client, n))).
			Else(clientv3.OpGet(key)).Commit()
		switch {
		case err != nil:
			return err
		case r.Succeeded:
			revisions[client] = r.Header.Revision
		case n == 0:
			revisions[client] = r.Responses[0].GetResponseRange().Kvs[0].ModRevision
		default:
			return errors.New("an uncontended swap failed")
		}
		return nil
	}
}

// broadcaster puts a key, and waits until all watchers have received the event.
func broadcaster(nClients int, conns []*clientv3.Client) request {
	const prefix = "/fanout/"
	received := make([]sync.WaitGroup, nClients)
	for i := 0; i < nWatchers; i++ {
		responses := conns[i%len(conns)].Watch(background, prefix, clientv3.WithPrefix(),
			clientv3.WithCreatedNotify())
		<-responses
		go func() {
			for r := range responses {
				for _, event := range r.Events {
					received[number(string(event.Kv.Key[len(prefix):]))-1].Done()
				}
			}
		}()
	}
	return func(c *clientv3.Client, client, n int) error {
		received[client].Add(nWatchers)
		_, err := c.Put(background, prefix+strconv.Itoa(client+1), value(client, n))
		if err == nil {
			received[client].Wait()
		}
		return err
	}
}

func storedLoad(name string, args []string) {
	n, conns := number(args[1]), connectAll(number(args[2]), args[3:])
	call := map[string]request{
		"overwrite": overwrite, "read": read, "list": list, "swap": swapper(n),
	}[name]
	if name == "fanout" {
		call = broadcaster(n, conns)
	}
	clients(n, seconds(args[0]), conns, call)
}
