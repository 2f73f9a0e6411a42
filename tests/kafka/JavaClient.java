// Java's Kafka client for java_client.py. Usage: JavaClient PROPERTIES_FILE ACTION ARGUMENT...
// Records are lines of KEY:VALUE on standard input and output. A failure ends the program with an exception.
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.FileReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class JavaClient {
  private static final Properties settings = new Properties();
  private static final PrintStream out = new PrintStream(System.out, true, UTF_8);

  public static void main(String[] args) throws Exception {
    settings.load(new FileReader(args[0], UTF_8));
    switch (args[1]) {
      case "create" -> create(args[2], Integer.parseInt(args[3]));
      case "write" -> write(args[2]);
      case "rounds" -> rounds(args[2], Integer.parseInt(args[3]), Integer.parseInt(args[4]));
      case "read" -> read(args[2], args[3], Integer.parseInt(args[4]));
      case "transact" -> transact(args[2], args[3], args[4]);
      case "manage" -> manage(args[2], args[3]);
      default -> throw new IllegalArgumentException(args[1]);
    }
  }

  private static KafkaProducer<String, String> producer() {
    return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
  }

  private static void create(String topic, int partitions) throws Exception {
    try (var admin = Admin.create(settings)) {
      admin.createTopics(List.of(new NewTopic(topic, partitions, (short) 3))).all().get();
    }
  }

  private static void write(String topic) throws Exception {
    try (var producer = producer()) {
      var sent = new ArrayList<Future<?>>();
      for (var line : new BufferedReader(new InputStreamReader(System.in, UTF_8)).lines().toList()) {
        var pair = line.split(":", 2);
        sent.add(producer.send(new ProducerRecord<>(topic, pair[0], pair[1])));
      }
      var failures = new ArrayList<String>();
      for (var each : sent) {
        try {
          each.get();
        } catch (ExecutionException e) {
          failures.add("record " + sent.indexOf(each) + " failed: " + e.getCause());
        }
      }
      if (!failures.isEmpty()) throw new IllegalStateException(String.join("\n", failures));
    }
  }

  // For each line, each producer sends its number and the line to each partition. Prints the partition, offset and
  // value of each record that is acknowledged, and the error of any other.
  private static void rounds(String topic, int producerCount, int partitions) throws Exception {
    var producers = new ArrayList<KafkaProducer<String, String>>();
    while (producers.size() < producerCount) producers.add(producer());
    var in = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (var line = in.readLine(); line != null; line = in.readLine()) {
      for (int i = 0; i < producerCount * partitions; i++) {
        var value = i / partitions + " " + line;
        var record = new ProducerRecord<String, String>(topic, i % partitions, null, value);
        producers.get(i / partitions).send(record, (stored, error) ->
            out.println(error == null ? stored.partition() + " " + stored.offset() + " " + value : "failed: " + error));
      }
    }
    producers.forEach(KafkaProducer::close);
  }

  private static void read(String topic, String group, int count) {
    settings.put("group.id", group);
    settings.put("auto.offset.reset", "earliest");
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(topic));
      while (count > 0) {
        var records = consumer.poll(Duration.ofSeconds(1));
        records.forEach(each -> out.println(each.key() + ":" + each.value()));
        count -= records.count();
      }
    }
  }

  private static void transact(String topic, String aborted, String committed) {
    settings.put("transactional.id", topic);
    try (var producer = producer()) {
      producer.initTransactions();
      stage(producer, topic, aborted);
      producer.abortTransaction();
      stage(producer, topic, committed);
      producer.commitTransaction();
    }
  }

  private static void stage(KafkaProducer<String, String> producer, String topic, String lines) {
    producer.beginTransaction();
    for (var line : lines.split("\n")) {
      var pair = line.split(":", 2);
      producer.send(new ProducerRecord<>(topic, pair[0], pair[1]));
    }
    producer.flush();
  }

  // Changes and deletes a topic of one partition and a group that has read it, and prints what it sees on the way.
  private static void manage(String topic, String group) throws Exception {
    var first = new TopicPartition(topic, 0);
    var resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
    try (var admin = Admin.create(settings)) {
      var controller = admin.describeCluster().controller().get().id();
      var directory = admin.describeLogDirs(List.of(controller)).allDescriptions().get().get(controller);
      out.println("has bytes:" + (directory.values().iterator().next().replicaInfos().get(first).size() > 0));
      var change = new AlterConfigOp(new ConfigEntry("retention.ms", "3600000"), AlterConfigOp.OpType.SET);
      admin.incrementalAlterConfigs(Map.of(resource, List.of(change))).all().get();
      var configs = admin.describeConfigs(List.of(resource)).all().get().get(resource);
      out.println("retention.ms:" + configs.get("retention.ms").value());
      admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(4))).all().get();
      var described = admin.describeTopics(List.of(topic)).allTopicNames().get();
      out.println("partitions:" + described.get(topic).partitions().size());
      admin.deleteRecords(Map.of(first, RecordsToDelete.beforeOffset(4))).all().get();
      var earliest = admin.listOffsets(Map.of(first, OffsetSpec.earliest())).all().get();
      out.println("earliest:" + earliest.get(first).offset());
      try {
        var newest = admin.listOffsets(Map.of(first, OffsetSpec.maxTimestamp())).all().get().get(first);
        var sought = admin.listOffsets(Map.of(first, OffsetSpec.forTimestamp(newest.timestamp()))).all().get();
        out.println("finds the newest:" + (newest.offset() >= 4 && sought.get(first).offset() == newest.offset()));
      } catch (java.util.concurrent.ExecutionException failure) {
        // The test with tshark offers only older versions. The others compare this line.
        out.println("finds the newest:" + failure.getCause().getClass().getSimpleName());
      }
      out.println("state:" + admin.describeConsumerGroups(List.of(group)).all().get().get(group).state());
      var committed = admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get();
      out.println("committed:" + committed.get(first).offset());
      admin.deleteConsumerGroupOffsets(group, Set.of(first)).all().get();
      out.println("offsets left:" + admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().size());
      out.println("listed:" + isListed(admin, topic, group));
      admin.deleteConsumerGroups(List.of(group)).all().get();
      admin.deleteTopics(List.of(topic)).all().get();
      out.println("listed at the end:" + isListed(admin, topic, group));
    }
  }

  private static List<Boolean> isListed(Admin admin, String topic, String group) throws Exception {
    var groups = admin.listConsumerGroups().all().get().stream().map(each -> each.groupId()).toList();
    return List.of(admin.listTopics().names().get().contains(topic), groups.contains(group));
  }
}
