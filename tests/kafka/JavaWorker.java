// transaction_faults_worker.py with Java's client, for java_transactions.py.
// Usage: JavaWorker SERVERS NAME TRANSACTION_TIMEOUT_MS SESSION_TIMEOUT_MS INPUT OUTPUT...
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.UUID;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class JavaWorker implements ConsumerRebalanceListener {
  private final Scanner orders = new Scanner(System.in);
  private final KafkaProducer<String, String> producer;
  private final KafkaConsumer<String, String> consumer;
  private final List<String> targets;

  public static void main(String[] args) {
    try {
      var worker = new JavaWorker(args);
      while (true) {
        var records = worker.consumer.poll(Duration.ofSeconds(1));
        if (!records.isEmpty()) worker.transact(records, UUID.randomUUID());
      }
    } catch (KafkaException error) {
      System.out.println("failed " + error + ", caused by " + error.getCause());
      System.exit(1);
    }
  }

  private JavaWorker(String[] args) {
    targets = List.of(args).subList(5, args.length);
    var settings = new HashMap<String, Object>();
    settings.putAll(Map.of("bootstrap.servers", args[0], "reconnect.backoff.ms", 20, "reconnect.backoff.max.ms", 200));
    settings.putAll(Map.of("transactional.id", args[1], "transaction.timeout.ms", args[2]));
    producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    producer.initTransactions();
    settings.putAll(Map.of("group.id", "workers", "group.instance.id", args[1], "session.timeout.ms", args[3]));
    settings.putAll(Map.of("heartbeat.interval.ms", 200, "enable.auto.commit", false, "auto.offset.reset", "earliest"));
    settings.put("isolation.level", "read_committed");
    consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(args[4]), this);
  }

  @Override
  public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
    System.out.println("assigned " + partitions.size());
  }

  @Override
  public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}

  private boolean mayContinue(String step, UUID transaction) {
    System.out.println(step + " " + transaction);
    return orders.nextLine().equals("continue");
  }

  // Returns false if the test wants an abort.
  private boolean commit(ConsumerRecords<String, String> records, UUID transaction) {
    var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
    for (var record : records) {
      var value = record.value() + " " + transaction;
      targets.forEach(target -> producer.send(new ProducerRecord<>(target, record.key(), value)));
      offsets.put(new TopicPartition(record.topic(), record.partition()), new OffsetAndMetadata(record.offset() + 1));
    }
    producer.flush();
    if (!mayContinue("produced", transaction)) return false;
    producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
    if (!mayContinue("offsets", transaction)) return false;
    producer.commitTransaction();
    return true;
  }

  private void transact(ConsumerRecords<String, String> records, UUID transaction) {
    producer.beginTransaction();
    var reason = "ordered";
    try {
      if (commit(records, transaction)) {
        System.out.println("committed " + transaction);
        return;
      }
    } catch (CommitFailedException error) {
      reason = error.getClass().getSimpleName();
    }
    producer.abortTransaction();
    System.out.println("aborted " + transaction + " " + reason);
    records.partitions().forEach(each -> consumer.seek(each, records.records(each).get(0).offset()));
  }
}
