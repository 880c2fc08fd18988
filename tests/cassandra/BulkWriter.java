import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.SplittableRandom;
import java.util.stream.LongStream;

import org.apache.cassandra.config.DatabaseDescriptor;
import org.apache.cassandra.dht.Murmur3Partitioner;
import org.apache.cassandra.io.sstable.CQLSSTableWriter;
import org.apache.cassandra.utils.ByteBufferUtil;

/** Writes random rows for bulk_data.py: `BulkWriter.java DIRECTORY SSTABLES ROWS_EACH BYTES_A_ROW`. */
public class BulkWriter {
    public static void main(String[] args) throws Exception {
        // Without a node's settings, 5.0 writes the format `oa`, which a node with default settings ignores.
        DatabaseDescriptor.toolInitialization();
        int sstables = Integer.parseInt(args[1]);
        long rows = Long.parseLong(args[2]);
        var random = new SplittableRandom(1);
        var byToken = Comparator.comparing((Long id) -> Murmur3Partitioner.instance.getToken(ByteBufferUtil.bytes(id)));
        for (int sstable = 0; sstable < sstables; sstable++) {
            var builder = CQLSSTableWriter.builder()
                .inDirectory(args[0])
                .forTable("CREATE TABLE bulk.bulk (id bigint PRIMARY KEY, value blob)")
                .using("INSERT INTO bulk.bulk (id, value) VALUES (?, ?)")
                .sorted();
            try (var writer = builder.build()) {
                for (Long id : LongStream.range(sstable * rows, (sstable + 1) * rows).boxed().sorted(byToken).toList()) {
                    var value = new byte[Integer.parseInt(args[3])];
                    random.nextBytes(value);
                    writer.rawAddRow(ByteBufferUtil.bytes(id), ByteBuffer.wrap(value));
                }
            }
        }
        // Cassandra's own threads would keep the JVM alive.
        System.exit(0);
    }
}
