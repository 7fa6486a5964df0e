import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Sends consecutive numbers to the topic events until it gets input, for at most 25 minutes, and prints their count. */
public class Produce {
    public static void main(String[] arguments) throws Exception {
        int count = 0;
        try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", arguments[0]), new StringSerializer(), new StringSerializer())) {
            for (; count < 15_000 && System.in.available() == 0; count++) {
                producer.send(new ProducerRecord<>("events", "" + count, "" + count)).get();
                Thread.sleep(100);
            }
        }
        System.out.println(count);
    }
}
