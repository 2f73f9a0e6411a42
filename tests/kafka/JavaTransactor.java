// transactor.py with Java's client. Usage: JavaTransactor SERVERS NAME TIMEOUT_MS
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;

public class JavaTransactor {
  public static void main(String[] args) {
    Map<String, Object> settings =
        Map.of("bootstrap.servers", args[0], "transactional.id", args[1], "transaction.timeout.ms", args[2]);
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    for (var commands = new Scanner(System.in); commands.hasNextLine(); ) {
      try {
        System.out.println("ok" + run(producer, args[1], List.of(commands.nextLine().split(" "))));
      } catch (Exception error) {
        System.out.println("failed " + error + ", caused by " + error.getCause());
      }
    }
  }

  private static String run(KafkaProducer<String, String> producer, String name, List<String> words) throws Exception {
    var offsets = new StringBuilder();
    switch (words.get(0)) {
      case "init" -> producer.initTransactions();
      case "begin" -> producer.beginTransaction();
      case "commit" -> producer.commitTransaction();
      case "abort" -> producer.abortTransaction();
      case "offset" -> producer.sendOffsetsToTransaction(
          Map.of(new TopicPartition(name, 0), new OffsetAndMetadata(Long.parseLong(words.get(1)))),
          new ConsumerGroupMetadata(name));
      default -> {
        var sent = new ArrayList<Future<RecordMetadata>>();
        for (var value : words.subList(1, words.size())) sent.add(producer.send(new ProducerRecord<>(name, value)));
        if (words.get(0).equals("send")) {
          for (var each : sent) offsets.append(' ').append(each.get().offset());
        }
      }
    }
    return offsets.toString();
  }
}
