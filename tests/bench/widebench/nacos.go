// The groups "nacos" and "apollo".  Apollo's EXTRA is the mount of the gateway's host.

package main

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"
)

func (s *system) publish(id string, content []byte) {
	form := url.Values{"dataId": {id}, "group": {"G"}, "content": {string(content)}}
	s.call("POST", "/nacos/v1/cs/configs", []byte(form.Encode()),
		"Content-Type", "application/x-www-form-urlencoded")
}

func instanceQuery(service string, i int) string {
	return fmt.Sprintf("?serviceName=%s&ip=127.0.0.1&port=%d&metadata=%s", service, 1+i,
		url.QueryEscape("zone=a,preserved.heart.beat.timeout=6000000"))
}

func (s *system) register(service string, n int) int {
	return spread(16, n, func(_, i int) {
		s.call("POST", "/nacos/v1/ns/instance"+instanceQuery(service, i), nil)
	})
}

func field(number protowire.Number, content []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), content)
}

// payload has Nacos's fields as unknown ones, which needs no generated code.
func payload(kind string, body object) *emptypb.Empty {
	message := new(emptypb.Empty)
	message.ProtoReflect().SetUnknown(append(field(2, field(3, []byte(kind+"Request"))),
		field(3, field(2, value(json.Marshal(body))))...))
	return message
}

func contains(message *emptypb.Empty, text string) bool {
	return strings.Contains(string(message.ProtoReflect().GetUnknown()), text)
}

type nacosClient struct {
	connection *grpc.ClientConn
	pushes     grpc.ClientStream
}

func dialNacos(s *system) nacosClient {
	at := netip.MustParseAddrPort(s.at[0])
	c := nacosClient{connection: value(grpc.NewClient(fmt.Sprint(at.Addr(), ":", at.Port()+1000),
		grpc.WithTransportCredentials(insecure.NewCredentials())))}
	s.cleanups = append(s.cleanups, func() { c.connection.Close() })
	c.call("ServerCheck", object{})
	c.pushes = value(c.connection.NewStream(ctx,
		&grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, "/BiRequestStream/requestBiStream"))
	must(c.pushes.SendMsg(payload("ConnectionSetup", object{"labels": object{"source": "sdk"}})))
	return c
}

func (c nacosClient) call(kind string, body object) {
	var response emptypb.Empty
	must(c.connection.Invoke(ctx, "/Request/request", payload(kind, body), &response))
	if !contains(&response, `"resultCode":200`) {
		panic(string(response.ProtoReflect().GetUnknown()))
	}
}

func (c nacosClient) awaitPush(kind string) {
	var push emptypb.Empty
	for !contains(&push, kind) {
		must(c.pushes.RecvMsg(&push))
	}
}

func nacosHTTP() {
	for _, route := range []string{"v1/cs/configs", "v2/cs/config"} {
		webRow("nacos", "`"+route+"` of N bytes", []int{1000, 100000},
			func(s *system, p string, n int) trial {
				s.publish(p, text(n))
				return repeat(8, 80, func(_, _ int) {
					s.call("GET", "/nacos/"+route+"?group=G&dataId="+p, nil)
				})
			})
	}
	webRow("nacos", "Publish N bytes", []int{1000, 100000}, func(s *system, p string, n int) trial {
		return repeat(1, 5, func(_, _ int) { s.publish(p, text(n)) })
	})
	webRow("nacos", "Register an instance", oneSize, func(s *system, _ string, _ int) trial {
		return trial{run: func() int { return s.register(unique(), 200) }}
	})
	webRow("nacos", "Heartbeat", oneSize, func(s *system, p string, _ int) trial {
		return repeat(16, s.register(p, 200), func(_, i int) {
			s.call("PUT", "/nacos/v1/ns/instance/beat"+instanceQuery(p, i), nil)
		})
	})
	for _, route := range []string{"v1/ns", "v2/ns", "v3/client/ns"} {
		webRow("nacos", "`"+route+"` list of N instances", []int{100, 1000},
			func(s *system, p string, n int) trial {
				s.register(p, n)
				return repeat(8, 16, func(_, _ int) {
					s.call("GET", "/nacos/"+route+"/instance/list?serviceName="+p, nil)
				})
			})
	}
}

// pushRow times one change, and the pushes to n subscribers.
func pushRow(name, kind string, subscribe func(c nacosClient, p string),
	change func(s *system, p string)) {
	webRow("nacos", name, []int{20, 500}, func(s *system, p string, n int) trial {
		var clients []nacosClient
		for i := range n {
			clients = append(clients, dialNacos(s))
			subscribe(clients[i], p)
		}
		return trial{run: func() int {
			change(s, p)
			return spread(1, n, func(_, i int) { clients[i].awaitPush(kind) })
		}}
	})
}

func nacosGRPC() {
	webRow("nacos", "gRPC read of N bytes", []int{1000, 100000}, func(s *system, p string, n int) trial {
		s.publish(p, text(n))
		c := dialNacos(s)
		return repeat(8, 80, func(_, _ int) { c.call("ConfigQuery", object{"dataId": p, "group": "G"}) })
	})
	webRow("nacos", "gRPC registration", oneSize, func(s *system, _ string, _ int) trial {
		c := dialNacos(s)
		return repeat(16, 160, func(_, _ int) {
			c.call("Instance", object{"serviceName": unique(), "type": "registerInstance",
				"instance": object{"ip": "127.0.0.1", "port": 80, "ephemeral": true}})
		})
	})
	pushRow("Push a configuration to N clients, per push", "ConfigChangeNotifyRequest",
		func(c nacosClient, p string) {
			c.call("ConfigBatchListen", object{"listen": true,
				"configListenContexts": []object{{"dataId": p, "group": "G"}}})
		}, func(s *system, p string) { s.publish(p, text(256)) })
	pushRow("Push instances to N clients, per push", "NotifySubscriberRequest",
		func(c nacosClient, p string) {
			c.call("SubscribeService", object{"serviceName": p, "subscribe": true})
			c.awaitPush("NotifySubscriberRequest")
		}, func(s *system, p string) {
			query := instanceQuery(p, 0) + fmt.Sprint("&weight=", 1+serial.Add(1)%9999)
			s.call("POST", "/nacos/v1/ns/instance"+query, nil)
		})
}

func apolloRow(route string) {
	webRow("apollo", "`"+route+"` with N keys", []int{100, 1000}, func(s *system, p string, n int) trial {
		file := filepath.Join(s.extra, "apollo", p, "default/application.properties")
		must(os.MkdirAll(filepath.Dir(file), 0o755))
		must(os.WriteFile(file, text(42*n), 0o644))
		return repeat(8, 80, func(_, _ int) { s.call("GET", "/"+route+"/"+p+"/default/application", nil) })
	})
}

func init() {
	nacosHTTP()
	nacosGRPC()
	apolloRow("configs")
	apolloRow("configfiles/json")
	apolloRow("configfiles")
}
