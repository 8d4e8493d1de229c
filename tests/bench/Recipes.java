// Recipes.java ENDPOINTS: Curator's recipes, each used as its manual says; prints what comes
// of them.  tests/bench/alike compares that between ZooKeeper and govfs-doors.
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.atomic.*;
import org.apache.curator.framework.recipes.barriers.*;
import org.apache.curator.framework.recipes.cache.*;
import org.apache.curator.framework.recipes.leader.*;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.framework.recipes.nodes.*;
import org.apache.curator.framework.recipes.queue.*;
import org.apache.curator.framework.recipes.shared.*;
import org.apache.curator.framework.state.*;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;

public class Recipes {
    static final TimeUnit S = TimeUnit.SECONDS;
    static final RetryNTimes RETRY = new RetryNTimes(1000, 5);
    static final ExecutorService pool = Executors.newCachedThreadPool();
    static String endpoints;
    static CuratorFramework a, b, c;

    interface Work { void run(CuratorFramework client) throws Exception; }

    static CuratorFramework connect() throws Exception {
        var client = CuratorFrameworkFactory.builder().connectString(endpoints)
            .namespace("recipes").retryPolicy(RETRY).sessionTimeoutMs(20000).build();
        client.start();
        client.blockUntilConnected();
        return client;
    }

    static void together(Work work) throws Exception {
        var all = new ArrayList<Future<?>>();
        for (var client : List.of(a, b, c))
            all.add(pool.submit(() -> { work.run(client); return null; }));
        for (var one : all)
            one.get(60, S);
    }

    static boolean until(Callable<Boolean> condition) throws Exception {
        for (int i = 0; i < 3000 && !condition.call(); i++)
            Thread.sleep(10);
        return condition.call();
    }

    static void say(String what, Object result) { System.out.println(what + ": " + result); }

    static void exclusion(String what, int most,
        java.util.function.Function<CuratorFramework, InterProcessLock> make) throws Exception {
        var inside = new AtomicInteger();
        var seen = new AtomicInteger();
        together(client -> {
            var lock = make.apply(client);
            for (int i = 0; i < 20; i++) {
                lock.acquire();
                seen.accumulateAndGet(inside.incrementAndGet(), Math::max);
                Thread.sleep(1);
                inside.decrementAndGet();
                lock.release();
            }
        });
        say(what + " excludes", seen.get() == most);
    }

    static void locks() throws Exception {
        exclusion("InterProcessMutex", 1, x -> new InterProcessMutex(x, "/mutex"));
        exclusion("InterProcessSemaphoreMutex", 1, x -> new InterProcessSemaphoreMutex(x, "/sm"));
        exclusion("InterProcessMultiLock", 1,
            x -> new InterProcessMultiLock(x, List.of("/m1", "/m2")));
        new InterProcessReadWriteLock(a, "/rw").readLock().acquire();
        say("a second reader", new InterProcessReadWriteLock(b, "/rw").readLock().acquire(9, S));
        say("a writer beside them", new InterProcessReadWriteLock(c, "/rw").writeLock()
            .acquire(200, TimeUnit.MILLISECONDS));
        var leases = new InterProcessSemaphoreV2(a, "/semaphore", 2).acquire(2);
        var other = new InterProcessSemaphoreV2(b, "/semaphore", 2);
        say("a third lease", other.acquire(200, TimeUnit.MILLISECONDS));
        leases.iterator().next().close();
        say("when one is back", other.acquire(9, S) != null);
    }

    static void leaders() throws Exception {
        var first = connect();
        var latch = new LeaderLatch(first, "/latch", "first");
        var next = new LeaderLatch(b, "/latch", "next");
        latch.start();
        latch.await();
        next.start();
        say("LeaderLatch", until(() -> next.getParticipants().size() == 2) + " " + next.getLeader());
        first.close();
        say("when its session is closed", next.await(9, S));
        var terms = new CountDownLatch(3);
        together(x -> new LeaderSelector(x, "/selector", new LeaderSelectorListenerAdapter() {
            public void takeLeadership(CuratorFramework client) { terms.countDown(); }
        }).start());
        say("LeaderSelector gives each a turn", terms.await(20, S));
    }

    static void counters() throws Exception {
        together(x -> {
            var n = new DistributedAtomicLong(x, "/long", RETRY);
            for (int i = 0; i < 30; i++)
                n.increment();
        });
        var n = new DistributedAtomicLong(a, "/long", RETRY);
        say("DistributedAtomicLong", until(() -> n.get().postValue() == 90));
        var mine = new SharedCount(a, "/count", 0);
        var theirs = new SharedCount(b, "/count", 0);
        mine.start();
        theirs.start();
        mine.setCount(7);
        say("SharedCount", until(() -> theirs.getCount() == 7));
        together(x -> {
            var barrier = new DistributedDoubleBarrier(x, "/double", 3);
            barrier.enter();
            barrier.leave();
        });
        new DistributedBarrier(a, "/barrier").setBarrier();
        say("DistributedBarrier holds",
            new DistributedBarrier(a, "/barrier").waitOnBarrier(100, TimeUnit.MILLISECONDS));
    }

    static void queues() throws Exception {
        var got = new LinkedBlockingQueue<String>();
        var text = new QueueSerializer<String>() {
            public byte[] serialize(String s) { return s.getBytes(); }
            public String deserialize(byte[] bytes) { return new String(bytes); }
        };
        var in = QueueBuilder.builder(a, null, text, "/queue").buildQueue();
        var out = QueueBuilder.builder(b, new QueueConsumer<String>() {
            public void consumeMessage(String s) { got.add(s); }
            public void stateChanged(CuratorFramework client, ConnectionState state) { }
        }, text, "/queue").lockPath("/queue-locks").buildQueue();
        in.start();
        out.start();
        for (int i = 0; i < 30; i++)
            in.put("" + i);
        say("DistributedQueue", until(() -> got.size() == 30) + " " + got);
        new SimpleDistributedQueue(a, "/simple").offer("one".getBytes());
        say("SimpleDistributedQueue", new String(new SimpleDistributedQueue(b, "/simple").take()));
    }

    @SuppressWarnings("deprecation")
    static void caches() throws Exception {
        var told = new LinkedBlockingQueue<String>();
        var ready = new CountDownLatch(1);
        b.create().forPath("/cached");
        var cache = CuratorCache.build(b, "/cached");
        var tree = new TreeCache(c, "/cached").start();
        var children = new PathChildrenCache(c, "/cached", true);
        children.start();
        cache.listenable().addListener(CuratorCacheListener.builder()
            .forInitialized(ready::countDown).build());
        cache.start();
        ready.await();
        cache.listenable().addListener((type, old, now) ->
            told.add(type + " " + (now != null ? now : old).getPath()));
        for (Work step : List.<Work>of(x -> x.create().forPath("/cached/a", "1".getBytes()),
            x -> x.create().forPath("/cached/a/b"), x -> x.setData().forPath("/cached/a"),
            x -> x.delete().forPath("/cached/a/b"), x -> x.transaction().forOperations(
                x.transactionOp().check().withVersion(1).forPath("/cached/a"),
                x.transactionOp().create().forPath("/cached/z")))) {
            step.run(a);
            say("CuratorCache", told.poll(9, S));
        }
        say("TreeCache", until(() -> tree.getCurrentData("/cached/z") != null));
        say("PathChildrenCache", until(() -> children.getCurrentData().size() == 2));
    }

    static void nodes() throws Exception {
        var node = new PersistentNode(a, CreateMode.EPHEMERAL, true, "/kept/node", new byte[1]);
        node.start();
        node.waitForInitialCreate(9, S);
        a.delete().forPath(node.getActualPath());
        say("PersistentNode comes back", until(() -> a.getChildren().forPath("/kept").size() == 1));
        var member = new GroupMember(b, "/group", "b");
        member.start();
        new GroupMember(c, "/group", "c").start();
        say("GroupMember", until(() -> member.getCurrentMembers().size() == 2));
    }

    public static void main(String[] args) {
        try {
            endpoints = args[0];
            a = connect();
            b = connect();
            c = connect();
            locks();
            leaders();
            counters();
            queues();
            caches();
            nodes();
            System.out.println("the end");
        } catch (Exception e) {
            e.printStackTrace(System.out);
        }
        System.exit(0);
    }
}
