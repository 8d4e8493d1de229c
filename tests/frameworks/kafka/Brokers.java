import java.time.Duration;
import java.util.*;
import java.util.concurrent.ExecutionException;
import kafka.server.KafkaConfig;
import kafka.server.KafkaServer;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.Time;
import org.apache.zookeeper.ZooKeeper;

/** Brokers SERVERS runs the steps.  Broker 1 has a JVM of its own, so that it can be killed. */
public class Brokers extends Steps {
    static final String SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required";
    static String servers;
    static Admin admin;
    static ZooKeeper zk;
    static Process first;
    static KafkaServer second;
    static int sent;

    static KafkaServer startBroker(int id) {
        Properties p = new Properties();
        p.put("broker.id", "" + id);
        p.put("zookeeper.connect", servers + "/kafka");
        p.put("log.dirs", "broker" + id);
        p.put("listeners",
            "PLAINTEXT://127.0.0.1:909" + id + ",SASL_PLAINTEXT://127.0.0.1:919" + id);
        p.put("sasl.enabled.mechanisms", "SCRAM-SHA-256");
        p.put("listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config", SCRAM + ";");
        p.put("authorizer.class.name", "kafka.security.authorizer.AclAuthorizer");
        p.put("super.users", "User:ANONYMOUS");
        p.put("offsets.topic.replication.factor", "2");
        p.put("transaction.state.log.replication.factor", "2");
        KafkaServer server =
            new KafkaServer(KafkaConfig.fromProps(p), Time.SYSTEM, scala.Option.empty(), false);
        server.startup();
        return server;
    }

    static void startFirst() throws Exception {
        List<String> command = new ArrayList<>(List.of("java"));
        command.addAll(java.lang.management.ManagementFactory.getRuntimeMXBean().getInputArguments());
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), "Brokers", servers, "1"));
        first = new ProcessBuilder(command).redirectErrorStream(true)
            .redirectOutput(new java.io.File("broker1.log")).start();
    }

    static void signalFirst(String signal) throws Exception {
        same(new ProcessBuilder("kill", signal, "" + first.pid()).start().waitFor(), 0);
    }

    static Map<String, Object> client(Map<String, Object> settings) {
        Map<String, Object> all = new HashMap<>(settings);
        all.putIfAbsent("bootstrap.servers", "127.0.0.1:9091,127.0.0.1:9092");
        all.put("metadata.max.age.ms", "3000");
        return all;
    }

    static KafkaProducer<String, String> producer(Map<String, Object> settings) {
        return new KafkaProducer<>(client(settings), new StringSerializer(), new StringSerializer());
    }

    static void produce() throws Exception {
        try (var producer = producer(Map.of())) {
            for (int i = 0; i < 50; i++, sent++)
                producer.send(new ProducerRecord<>("orders", "" + sent, "x")).get();
        }
    }

    static void consumeAll() throws Exception {
        var config = client(Map.of("group.id", "g" + sent, "auto.offset.reset", "earliest"));
        var text = new StringDeserializer();
        try (var consumer = new KafkaConsumer<>(config, text, text)) {
            Set<String> keys = new HashSet<>();
            consumer.subscribe(List.of("orders"));
            until(() -> {
                consumer.poll(Duration.ofSeconds(1)).forEach(each -> keys.add(each.key()));
                return keys.size() == sent;
            });
            consumer.commitSync();
        }
    }

    static void inSync(String topic, int replicas) throws Exception {
        until(() -> admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic)
            .partitions().stream().allMatch(p -> p.leader() != null && p.isr().size() == replicas));
    }

    static void createTopic(String name, int partitions) throws Exception {
        admin.createTopics(List.of(new NewTopic(name, partitions, (short) 2))).all().get();
        inSync(name, 2);
    }

    static void configure(ConfigResource.Type type, String name, String key, String value)
            throws Exception {
        var change = new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(type, name), List.of(change)))
            .all().get();
    }

    static int controller() throws Exception {
        return admin.describeCluster().controller().get().id();
    }

    static long created(String path) throws Exception {
        return zk.exists("/kafka/" + path, false).getCzxid();
    }

    /** These change when a broker's session expires, or the controller changes. */
    static List<Long> epochs() throws Exception {
        return List.of(created("brokers/ids/1"), created("brokers/ids/2"), created("controller"));
    }

    static boolean aliceCanWrite() throws Exception {
        try (var producer = producer(Map.of("bootstrap.servers", "127.0.0.1:9191,127.0.0.1:9192",
                "security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "SCRAM-SHA-256",
                "sasl.jaas.config", SCRAM + " username=alice password=secret;"))) {
            for (int partition = 0; partition < 2; partition++)
                producer.send(new ProducerRecord<>("private", partition, "k", "v")).get();
            return true;
        } catch (ExecutionException e) {
            if (e.getCause() instanceof AuthorizationException)
                return false;
            throw e;
        }
    }

    static void administration() {
        step("two brokers start below a chroot that does not exist", () -> {
            startFirst();
            until(() -> created("controller") > 0);
            second = startBroker(2);
            admin = Admin.create(client(Map.of()));
            until(() -> admin.describeCluster().nodes().get().size() == 2);
        });
        step("create a topic, produce, and consume in a group", () -> {
            createTopic("orders", 6);
            produce();
            consumeAll();
        });
        step("commit a transaction", () -> {
            createTopic("private", 2);
            try (var producer = producer(Map.of("transactional.id", "t"))) {
                producer.initTransactions();
                producer.beginTransaction();
                producer.send(new ProducerRecord<>("private", "k", "v"));
                producer.commitTransaction();
            }
        });
        step("add partitions, and reassign one", () -> {
            admin.createPartitions(Map.of("orders", NewPartitions.increaseTo(8))).all().get();
            for (List<Integer> replicas : List.of(List.of(2), List.of(1, 2))) {
                admin.alterPartitionReassignments(Map.of(new TopicPartition("orders", 0),
                    Optional.of(new NewPartitionReassignment(replicas)))).all().get();
                until(() -> admin.listPartitionReassignments().reassignments().get().isEmpty());
            }
            inSync("orders", 2);
        });
        step("change topic, broker and quota settings", () -> {
            configure(ConfigResource.Type.TOPIC, "orders", "retention.ms", "99999999");
            configure(ConfigResource.Type.BROKER, "", "max.connections", "777");
            var user = new ClientQuotaEntity(Map.of("user", "CN=a b,O=c/d", "client-id", "100%"));
            admin.alterClientQuotas(List.of(new ClientQuotaAlteration(user,
                List.of(new ClientQuotaAlteration.Op("producer_byte_rate", 1e6))))).all().get();
            until(() -> second.config().maxConnections() == 777);
            until(() -> second.logManager().getLog(new TopicPartition("orders", 1), false).get()
                .config().retentionMs == 99999999);
            until(() -> admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get()
                .containsKey(user));
        });
        step("add a SCRAM user, and add and remove an ACL", () -> {
            admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion("alice",
                new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096), "secret"))).all().get();
            until(() -> !aliceCanWrite());
            AclBinding acl = new AclBinding(
                new ResourcePattern(ResourceType.TOPIC, "priv", PatternType.PREFIXED),
                new AccessControlEntry("User:alice", "*", AclOperation.WRITE,
                    AclPermissionType.ALLOW));
            admin.createAcls(List.of(acl)).all().get();
            until(Brokers::aliceCanWrite);
            admin.deleteAcls(List.of(acl.toFilter())).all().get();
            until(() -> !aliceCanWrite());
        });
    }

    static void failures() {
        step("kill the controller, with a topic of 200 partitions", () -> {
            createTopic("wide", 200);
            same(controller(), 1);
            first.destroyForcibly().waitFor();
            until(() -> controller() == 2);
            inSync("wide", 1);
            produce();
        });
        step("the killed broker returns, and the topic is deleted", () -> {
            startFirst();
            inSync("wide", 2);
            inSync("orders", 2);
            admin.deleteTopics(List.of("wide")).all().get();
            until(() -> zk.exists("/kafka/brokers/topics/wide", false) == null);
        });
        step("deleting /controller elects a controller", () -> {
            long before = created("controller");
            zk.delete("/kafka/controller", -1);
            until(() -> created("controller") > before);
            createTopic("after-election", 2);
        });
        for (String fault : FAULTS)
            step("the sessions and the controller survive " + fault, () -> {
                List<Long> before = epochs();
                fault(fault);
                createTopic(fault, 2);
                produce();
                until(() -> epochs() != null); // until this client has reconnected
                same(epochs(), before);
            });
        step("a broker that pauses for longer than its session registers again", () -> {
            long before = created("brokers/ids/1");
            signalFirst("-STOP");
            until(() -> zk.exists("/kafka/brokers/ids/1", false) == null);
            signalFirst("-CONT");
            until(() -> created("brokers/ids/1") > before);
            inSync("orders", 2);
            produce();
        });
        step("a broker shuts down and restarts", () -> {
            second.shutdown();
            produce();
            second = startBroker(2);
            inSync("orders", 2);
        });
        step("every message is there", Brokers::consumeAll);
    }

    public static void main(String[] arguments) throws Exception {
        servers = arguments[0];
        if (arguments.length > 1) {
            startBroker(1).awaitShutdown();
            return;
        }
        zk = new ZooKeeper(servers, 40000, event -> {});
        administration();
        failures();
        exit(0);
    }
}
