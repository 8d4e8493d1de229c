import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.etcd.jetcd.*;
import io.etcd.jetcd.lease.LeaseKeepAliveResponse;
import io.etcd.jetcd.op.*;
import io.etcd.jetcd.options.*;
import io.etcd.jetcd.watch.WatchEvent;
import io.grpc.stub.StreamObserver;
import java.util.*;
import java.util.concurrent.*;

/** Calls ENDPOINTS: each step has a client and a key prefix of its own. */
public class Calls extends Steps {
    static final int PATIENCE = 120; // seconds
    static final int STREAMS = 4300; // above the gateway's limit for ordinary calls, 4,096
    static Client client;
    static String prefix;

    static ByteSequence bytes(String text) { return ByteSequence.from(text, UTF_8); }
    static ByteSequence key(String name) { return bytes(prefix + name); }
    static <T> T get(Future<T> future) throws Exception { return future.get(PATIENCE, SECONDS); }

    static long put(String name, String value) throws Exception {
        return get(client.getKVClient().put(key(name), bytes(value))).getHeader().getRevision();
    }

    static long lease(int ttl) throws Exception {
        return get(client.getLeaseClient().grant(ttl)).getID();
    }

    /** Of the errors, only compaction ends a watch.  After the others, jetcd reconnects. */
    static BlockingQueue<String> watch(String name, long revision) {
        BlockingQueue<String> events = new LinkedBlockingQueue<>();
        WatchOption option = WatchOption.builder().isPrefix(true).withRevision(revision).build();
        client.getWatchClient().watch(key(name), option, Watch.listener(response -> {
            for (WatchEvent e : response.getEvents())
                events.add(e.getEventType() + " " + e.getKeyValue().getValue().toString(UTF_8));
        }, error -> {
            if (error instanceof io.etcd.jetcd.common.exception.CompactedException)
                events.add("compacted");
            else if (name.isEmpty()) // not each of the many watches
                System.err.println("watch of " + prefix + ": " + error + ", " + error.getCause());
        }));
        return events;
    }

    static void keys() throws Exception {
        KV kv = client.getKVClient();
        long revision = put("a", "1");
        put("a/b", "2");
        same(get(kv.txn().If(new Cmp(key("a"), Cmp.Op.EQUAL, CmpTarget.modRevision(revision)))
            .Then(Op.put(key("a"), bytes("3"), PutOption.DEFAULT)).commit()).isSucceeded(), true);
        GetOption newest = GetOption.builder().isPrefix(true).withLimit(1)
            .withSortField(GetOption.SortTarget.MOD).withSortOrder(GetOption.SortOrder.DESCEND)
            .build();
        same(get(kv.get(key(""), newest)).getKvs().get(0).getValue(), bytes("3"));
        same(get(kv.delete(key(""), DeleteOption.builder().isPrefix(true).build())).getDeleted(), 2L);
    }

    static void compaction() throws Exception {
        long first = put("", "1");
        BlockingQueue<String> events = watch("", first);
        same(events.poll(PATIENCE, SECONDS), "PUT 1");
        long last = put("", "2");
        same(events.poll(PATIENCE, SECONDS), "PUT 2");
        get(client.getKVClient().compact(last));
        same(watch("", first).poll(PATIENCE, SECONDS), "compacted");
    }

    static void lock() throws Exception {
        ByteSequence owner = get(client.getLockClient().lock(key(""), lease(600))).getKey();
        Future<?> second = client.getLockClient().lock(key(""), lease(600));
        GetOption all = GetOption.builder().isPrefix(true).build();
        until(() -> get(client.getKVClient().get(key(""), all)).getCount() == 2);
        same(second.isDone(), false);
        get(client.getLockClient().unlock(owner));
        get(second);
    }

    /** jetcd 0.7.6 never closes the stream of a renewal, and sometimes misses a reply. */
    static void heartbeats() throws Exception {
        long id = lease(600);
        for (int i = 0, missed = 0; i < STREAMS; i++) {
            try {
                same(client.getLeaseClient().keepAliveOnce(id).get(1, SECONDS).getTTL(), 600L);
                missed = 0;
            } catch (TimeoutException e) {
                if (++missed == 30)
                    throw new AssertionError("no reply after renewal " + (i - missed));
            }
        }
    }

    /** jetcd opens one stream for each watch. */
    static void manyWatches() throws Exception {
        long revision = put("", "");
        for (int i = 1; i < STREAMS; i++)
            watch(i + "/", revision);
        BlockingQueue<String> events = watch("last", revision);
        put("last", "x");
        same(events.poll(PATIENCE, SECONDS), "PUT x");
    }

    static void faults() throws Exception {
        int ttl = 20;
        long id = lease(ttl);
        PutOption leased = PutOption.builder().withLeaseId(id).build();
        BlockingQueue<String> events = watch("", get(client.getKVClient()
            .put(key("leased"), bytes("up"), leased)).getHeader().getRevision());
        var renewals = client.getLeaseClient().keepAlive(id, new StreamObserver<>() {
            public void onNext(LeaseKeepAliveResponse response) {}
            public void onError(Throwable error) { error.printStackTrace(); }
            public void onCompleted() {}
        });
        same(events.poll(PATIENCE, SECONDS), "PUT up");
        for (String fault : FAULTS) {
            fault(fault);
            // The condition makes it safe to repeat a write whose outcome is unknown.
            until(() -> get(client.getKVClient().txn()
                .If(new Cmp(key(fault), Cmp.Op.EQUAL, CmpTarget.version(0)))
                .Then(Op.put(key(fault), bytes(fault), PutOption.DEFAULT)).commit()) != null);
            same(events.poll(PATIENCE, SECONDS), "PUT " + fault);
        }
        same(events.poll(ttl + 5, SECONDS), null);
        renewals.close();
        same(events.poll(PATIENCE, SECONDS), "DELETE ");
    }

    static void test(String endpoints, String name, Step step) {
        client = Client.builder().endpoints(endpoints.split(",")).build();
        prefix = "/" + UUID.randomUUID() + "/";
        step(name, step);
        client.close();
    }

    public static void main(String[] arguments) {
        String all = arguments[0], one = all.split(",")[0];
        test(all, "keys and transactions", Calls::keys);
        test(one, "a watch, and one of a compacted revision", Calls::compaction);
        test(all, "a lock", Calls::lock);
        test(one, STREAMS + " heartbeats on one connection", Calls::heartbeats);
        test(one, STREAMS + " watches on one connection", Calls::manyWatches);
        test(all, "a watch and a lease survive " + String.join(" and ", FAULTS), Calls::faults);
        exit(0);
    }
}
