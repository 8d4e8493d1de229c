// The group "zookeeper".  The client speaks the protocol directly, so that it can pipeline.

package main

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"time"
)

type zkConn struct {
	net.Conn
	in     *bufio.Reader
	xid    int
	events int
}

const (
	zkCreate, zkDelete, zkGet, zkSet              = 1, 2, 4, 5
	zkChildren, zkSync, zkCheck, zkMulti, zkClose = 8, 9, 13, 14, -11
	zkEphemeral, zkSequential                     = 1, 2
)

type zkOp struct {
	code int
	body []byte
}

func jute(fields ...any) (b []byte) {
	for _, field := range fields {
		switch v := field.(type) {
		case int:
			b = binary.BigEndian.AppendUint32(b, uint32(v))
		case bool:
			b = append(b, map[bool]byte{true: 1}[v])
		case string:
			b = append(binary.BigEndian.AppendUint32(b, uint32(len(v))), v...)
		}
	}
	return b
}

func create(path string, size, flags int) zkOp {
	return zkOp{zkCreate, jute(path, string(text(size)), 1, 31, "world", "anyone", flags)}
}
func setData(path string, size, version int) zkOp {
	return zkOp{zkSet, jute(path, string(text(size)), version)}
}
func getData(path string, watch bool) zkOp { return zkOp{zkGet, jute(path, watch)} }
func remove(path string) zkOp              { return zkOp{zkDelete, jute(path, -1)} }

func multi(ops []zkOp) zkOp {
	var body []byte
	for _, op := range ops {
		body = append(append(body, jute(op.code, false, -1)...), op.body...)
	}
	return zkOp{zkMulti, append(body, jute(-1, true, -1)...)}
}

func (c *zkConn) frame() []byte {
	var n uint32
	c.SetReadDeadline(time.Now().Add(timeout))
	must(binary.Read(c.in, binary.BigEndian, &n))
	b := make([]byte, n)
	value(io.ReadFull(c.in, b))
	return b
}

func connectZk(address string) *zkConn {
	c := &zkConn{Conn: value(net.Dial("tcp", address))}
	c.in = bufio.NewReaderSize(c.Conn, 16384)
	value(c.Write(jute(string(jute(0, 0, 0, 40000, 0, 0, string(make([]byte, 16)))))))
	c.frame()
	return c
}

func dialZk(s *system, i int) *zkConn {
	c := connectZk(s.at[i%len(s.at)])
	s.cleanups = append(s.cleanups, func() { attempt(c.end) })
	return c
}

func (c *zkConn) end() { c.do(zkOp{code: zkClose}); c.Close() }

// try sends all operations without waiting, and returns how many failed.
func (c *zkConn) try(ops ...zkOp) (failed int) {
	var out []byte
	for _, op := range ops {
		c.xid++
		out = append(append(out, jute(8+len(op.body), c.xid, op.code)...), op.body...)
	}
	go c.Write(out)
	for left := len(ops); left > 0; {
		if b := c.frame(); int32(binary.BigEndian.Uint32(b)) == -1 {
			c.events++
		} else if left--; binary.BigEndian.Uint32(b[12:]) != 0 {
			failed++
		}
	}
	return failed
}

func (c *zkConn) do(ops ...zkOp) int {
	if failed := c.try(ops...); failed > 0 {
		panic(fmt.Sprint(failed, " operations failed"))
	}
	return len(ops)
}

func (c *zkConn) awaitEvent() {
	if c.events == 0 {
		c.frame()
	} else {
		c.events--
	}
}

func each(n int, f func(i int) zkOp) (ops []zkOp) {
	for i := range n {
		ops = append(ops, f(i))
	}
	return ops
}

func (c *zkConn) fill(p string, n, flags int) int {
	c.do(each(n/100, func(batch int) zkOp {
		return multi(each(100, func(i int) zkOp { return create(child(p, batch*100+i), 256, flags) }))
	})...)
	return n
}

// Java compiles a method only after thousands of calls, so each server gets each kind of request.
func warmZooKeeper(s *system) {
	start := time.Now()
	for time.Since(start).Seconds() < *warmUp {
		spread(len(s.at), len(s.at), func(_, host int) {
			c, p := connectZk(s.at[host]), "/"+unique()
			c.do(create(p, 256, 0))
			c.fill(p, 100, zkEphemeral)
			var ops []zkOp
			for range 100 {
				name := p + "/" + unique()
				ops = append(ops, create(name, 256, 0), getData(name, true), setData(name, 256, -1),
					zkOp{zkSync, jute(name)}, zkOp{zkChildren, jute(p, false)}, remove(name))
			}
			c.do(ops...)
			c.end()
		})
	}
}

// f gets a connection, and a new znode p.
func zkRow(name string, sizes []int, f func(s *system, c *zkConn, p string, n int) trial) {
	groups["zookeeper"] = append(groups["zookeeper"], row{name, sizes, func(s *system, n int) trial {
		c, p := dialZk(s, 0), "/"+unique()
		c.do(create(p, 256, 0))
		return f(s, c, p, n)
	}})
}

// pipelineRow sends n operations at once.  `fresh' is an unused path in each pipeline.
func pipelineRow(name string, sizes []int, op func(p, fresh string, i int) zkOp) {
	zkRow(name+", N at once", sizes, func(_ *system, c *zkConn, p string, n int) trial {
		return trial{run: func() int {
			fresh := p + "/" + unique() + "_"
			return c.do(each(n, func(i int) zkOp { return op(p, fresh, i) })...)
		}}
	})
}

func zkPipelines() {
	both, many := []int{1, 500}, []int{500}
	pipelineRow("`getData`", both, func(p, _ string, _ int) zkOp { return getData(p, false) })
	pipelineRow("`setData`", both, func(p, _ string, _ int) zkOp { return setData(p, 256, -1) })
	pipelineRow("`create`", both, func(_, fresh string, i int) zkOp {
		return create(fmt.Sprint(fresh, i), 256, 0)
	})
	// A session has at most 16,384 ephemeral znodes, so each round gets a new one.
	zkRow("Sequential ephemeral `create`, N at once", []int{1000},
		func(s *system, _ *zkConn, p string, n int) trial {
			var c *zkConn
			ops := each(n, func(int) zkOp { return create(p+"/s", 16, zkEphemeral|zkSequential) })
			return trial{func() { c = dialZk(s, 0) }, func() int { return c.do(ops...) }}
		})
	pipelineRow("`sync`", both, func(p, _ string, _ int) zkOp { return zkOp{zkSync, jute(p)} })
	pipelineRow("`setData` and `getData` in turn", []int{200}, func(p, _ string, i int) zkOp {
		return []zkOp{setData(p, 256, -1), getData(p, false)}[i%2]
	})
	pipelineRow("`create` of parent, then child", []int{200}, func(_, fresh string, i int) zkOp {
		return create(fmt.Sprint(fresh, i/2, []string{"", "/state"}[i%2]), 64, 0)
	})
	zkRow("`create` of an existing znode, N at once", both,
		func(_ *system, c *zkConn, p string, n int) trial {
			ops := each(n, func(int) zkOp { return create(p, 0, 0) })
			return trial{run: func() int { return c.try(ops...) }}
		})
	zkRow("Versioned `setData` in `multi`, N at once", many,
		func(_ *system, c *zkConn, p string, n int) trial {
			c.fill(p, n, 0)
			version := -1
			return trial{run: func() int {
				version++
				return c.do(each(n, func(i int) zkOp {
					return multi([]zkOp{{zkCheck, jute(p, 0)}, setData(child(p, i), 100, version)})
				})...)
			}}
		})
	zkRow("`delete`, N at once", many, func(_ *system, c *zkConn, p string, n int) trial {
		ops := each(n, func(i int) zkOp { return remove(child(p, i)) })
		return trial{func() { c.fill(p, n, 0) }, func() int { return c.do(ops...) }}
	})
}

func zkLargeRequests() {
	zkRow("New znodes, 100 per `multi`, per znode", oneSize,
		func(_ *system, c *zkConn, p string, _ int) trial {
			return trial{run: func() int {
				parent := p + "/" + unique()
				c.do(create(parent, 0, 0))
				return c.fill(parent, 2000, 0)
			}}
		})
	zkRow("`getChildren` of N znodes", itemCounts, func(_ *system, c *zkConn, p string, n int) trial {
		c.fill(p, n, 0)
		return repeat(1, 5, func(_, _ int) { c.do(zkOp{zkChildren, jute(p, false)}) })
	})
	zkRow("`getData` of N bytes", byteCounts[1:], func(_ *system, c *zkConn, p string, n int) trial {
		c.do(setData(p, n, -1))
		return repeat(1, 5, func(_, _ int) { c.do(getData(p, false)) })
	})
	zkRow("`setData` of N bytes", byteCounts, func(_ *system, c *zkConn, p string, n int) trial {
		ops := []zkOp{setData(p, n, -1), setData(p, n, -1)}
		return repeat(1, 2, func(_, i int) { c.do(ops[i]) })
	})
}

func zkSessions() {
	zkRow("N sessions watch and read again, per event", []int{20, 200},
		func(s *system, c *zkConn, p string, n int) trial {
			watchers := make([]*zkConn, n)
			for i := range n {
				watchers[i] = dialZk(s, i)
				watchers[i].do(zkOp{zkSync, jute(p)}, getData(p, true))
			}
			return trial{run: func() int {
				c.do(setData(p, 256, -1))
				return spread(16, n, func(_, i int) {
					watchers[i].awaitEvent()
					watchers[i].do(getData(p, true))
				})
			}}
		})
	zkRow("Open and close a session, N at once", clientCounts,
		func(s *system, _ *zkConn, _ string, n int) trial {
			return repeat(n, 3*n, func(_, i int) { connectZk(s.at[i%len(s.at)]).end() })
		})
	zkRow("Close a session with N znodes, per znode", []int{100, 1000},
		func(s *system, _ *zkConn, p string, n int) trial {
			var c *zkConn
			return trial{func() { c = connectZk(s.at[0]); c.fill(p, n, zkEphemeral) },
				func() int { c.end(); return n }}
		})
}

func init() {
	zkPipelines()
	zkLargeRequests()
	zkSessions()
}
