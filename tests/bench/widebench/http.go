// The group "http": govfs's HTTP API, whose EXTRA is a token, and etcd's JSON gateway.

package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
)

type object = map[string]any

var web = &http.Client{Timeout: timeout,
	Transport: &http.Transport{MaxIdleConnsPerHost: 1024, DisableCompression: true}}

func (s *system) call(method, target string, body []byte, header ...string) []byte {
	request := value(http.NewRequest(method, "http://"+s.at[0]+target, bytes.NewReader(body)))
	if len(header) > 0 {
		request.Header.Set(header[0], header[1])
	}
	response := value(web.Do(request))
	defer response.Body.Close()
	content := value(io.ReadAll(response.Body))
	if response.StatusCode != http.StatusOK {
		panic(response.Status + ": " + string(content))
	}
	return content
}

func (s *system) callAPI(method, target string, body []byte) []byte {
	return s.call(method, "/api/v1/"+target, body, "Authorization", "Bearer "+s.extra)
}

func (s *system) callEtcd(method string, body object) {
	s.call("POST", "/v3/kv/"+method, value(json.Marshal(body)))
}

func (s *system) put(path string, content []byte) {
	if s.name == "etcd" {
		s.callEtcd("put", object{"key": []byte(path), "value": content})
	} else {
		s.callAPI("PUT", "files/"+path+"?parents=true", content)
	}
}

func (s *system) get(path string) {
	if s.name == "etcd" {
		s.callEtcd("range", object{"key": []byte(path), "serializable": true})
	} else {
		s.callAPI("GET", "files/"+path, nil)
	}
}

// createHundred creates children of p in one transaction.
func (s *system) createHundred(p string, first int) {
	var ops []object
	for i := first; i < first+100; i++ {
		if s.name == "etcd" {
			ops = append(ops, object{"request_put": object{"key": []byte(child(p, i)),
				"value": text(256)}})
		} else {
			ops = append(ops, object{"path": child(p, i), "content": string(text(256)),
				"parents": true})
		}
	}
	if s.name == "etcd" {
		s.callEtcd("txn", object{"success": ops})
	} else {
		s.callAPI("POST", "changes", value(json.Marshal(object{"changes": ops})))
	}
}

func (s *system) fill(p string, n int) int {
	return 100 * spread(4, n/100, func(_, batch int) { s.createHundred(p, 100*batch) })
}

func (s *system) list(p string, hasContents bool) {
	if s.name == "etcd" {
		s.callEtcd("range", object{"key": []byte(p + "/"), "range_end": []byte(p + "0"),
			"keys_only": !hasContents, "serializable": true})
		return
	}
	for after, next := "", []byte(`"next":"`); ; {
		page := s.callAPI("GET", fmt.Sprintf("list?path=%s&content=%t%s", p, hasContents, after), nil)
		at := bytes.LastIndex(page, next)
		if at < 0 {
			return
		}
		cursor, _, _ := bytes.Cut(page[at+len(next):], []byte(`"`))
		after = "&after=" + string(cursor)
	}
}

// f gets an unused name p.
func webRow(group, name string, sizes []int, f func(s *system, p string, n int) trial) {
	groups[group] = append(groups[group], row{name, sizes, func(s *system, n int) trial {
		return f(s, unique(), n)
	}})
}

func httpRow(name string, sizes []int, f func(s *system, path string, n int) trial) {
	webRow("http", name, sizes, func(s *system, p string, n int) trial { return f(s, "config/"+p, n) })
}

func contentRows(kind string, content func(int) []byte) {
	httpRow("Get of N bytes, "+kind, byteCounts, func(s *system, p string, n int) trial {
		s.put(p, content(n))
		return repeat(1, 3, func(_, _ int) { s.get(p) })
	})
	httpRow("Put of N bytes, "+kind, byteCounts, func(s *system, p string, n int) trial {
		values := [][]byte{content(n), content(n)}
		return repeat(1, 2, func(_, i int) { s.put(p, values[i]) })
	})
}

func listRow(name string, hasContents bool) {
	httpRow(name, itemCounts, func(s *system, p string, n int) trial {
		s.fill(p, n)
		return trial{run: func() int { s.list(p, hasContents); return n }}
	})
}

func init() {
	httpRow("Get, N at once", clientCounts, func(s *system, p string, n int) trial {
		s.put(p, text(256))
		return repeat(n, 10*n, func(_, _ int) { s.get(p) })
	})
	httpRow("Put, N at once", clientCounts, func(s *system, p string, n int) trial {
		return repeat(n, 10*n, func(w, _ int) { s.put(child(p, w), text(256)) })
	})
	contentRows("text", text)
	contentRows("binary", noise)
	listRow("List N names, per entry", false)
	listRow("List N contents, per entry", true)
	httpRow("New files, 100 per transaction, per file", oneSize, func(s *system, p string, _ int) trial {
		return trial{run: func() int { return s.fill(p+unique(), 2000) }}
	})
}
