import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.apache.cassandra.cql3.QueryProcessor;
import org.apache.cassandra.cql3.UntypedResultSet;
import org.apache.cassandra.db.ColumnFamilyStore;
import org.apache.cassandra.db.compaction.CompactionManager;
import org.apache.cassandra.io.sstable.CorruptSSTableException;
import org.apache.cassandra.io.sstable.format.SSTableReader;
import org.apache.cassandra.service.CassandraDaemon;
import org.apache.cassandra.service.StorageService;

/**
 * Starts Cassandra on restored files, and reads them from inside its JVM. Such reads need no port
 * and no login, and ignore replication. drill.sh compiles this file against the host's Cassandra,
 * so it may use only Java 8, and methods that all supported releases have.
 */
public final class QuorateDrill {
    // Exit codes that neither Cassandra nor the JVM uses.
    private static final int DAMAGED = 65;
    private static final int FAILED = 66;
    private static final int PAGE_ROWS = 200;
    /** The pager returns plain rows, so it cannot run these statements. */
    private static final Pattern UNPAGED =
            Pattern.compile("(?i)\\b(count|sum|avg|min|max)\\s*\\(|\\b(group|order)\\s+by\\b");

    private final List<String> problems = new ArrayList<>();
    private final PrintStream results;
    private final PrintStream progress;
    private boolean isDamaged;

    /** Keeps standard output and error, and sends whatever Cassandra prints to a file. */
    private QuorateDrill() throws Exception {
        results = System.out;
        progress = System.err;
        System.setOut(new PrintStream("console.log"));
        System.setErr(System.out);
    }

    /** The arguments are the id of the script's process, and the number of queries. */
    public static void main(String[] arguments) throws Exception {
        Executors.newSingleThreadScheduledExecutor()
                .scheduleWithFixedDelay(() -> endIfOrphaned(arguments[0]), 0, 1, TimeUnit.SECONDS);
        QuorateDrill drill = new QuorateDrill();
        try {
            drill.run(Integer.parseInt(arguments[1]));
        } catch (Throwable error) {
            drill.addProblem("Cassandra failed", error);
        }
        // The data is thrown away, so a drain would only take time.
        Runtime.getRuntime().halt(drill.finish());
    }

    private static void endIfOrphaned(String script) {
        if (!Files.exists(Paths.get("/proc", script))) {
            Runtime.getRuntime().halt(FAILED);
        }
    }

    private void run(int queries) throws Exception {
        new CassandraDaemon(true).activate();
        stopCompactions();
        checkAllOpen();
        readTables();
        for (int number = 1; number <= queries; number++) {
            runQuery(number);
        }
    }

    private int finish() {
        if (problems.isEmpty()) {
            return 0;
        }
        int more = problems.size() - 1;
        progress.println(problems.get(0) + (more > 0 ? "; more problems: " + more : ""));
        return isDamaged ? DAMAGED : FAILED;
    }

    /** Before 4.0, no setting keeps compactions from starting. */
    private static void stopCompactions() {
        for (ColumnFamilyStore table : ColumnFamilyStore.all()) {
            for (ColumnFamilyStore store : table.concatWithIndexes()) {
                store.disableAutoCompaction();
            }
        }
        CompactionManager.instance.stopCompaction("COMPACTION");
    }

    /** Cassandra starts without the SSTables that it cannot open, and only logs that. */
    private void checkAllOpen() throws Exception {
        Set<String> skipped = new TreeSet<>(Files.readAllLines(Paths.get("sstables")));
        for (ColumnFamilyStore table : ColumnFamilyStore.all()) {
            for (ColumnFamilyStore store : table.concatWithIndexes()) {
                for (SSTableReader sstable : store.getLiveSSTables()) {
                    skipped.remove(sstable.getFilename());
                }
            }
        }
        if (!skipped.isEmpty()) {
            // An early compaction has read its inputs, and deletes them a moment later.
            TimeUnit.SECONDS.sleep(5);
        }
        for (String file : skipped) {
            Path path = Paths.get(file);
            if (Files.exists(path)) {
                isDamaged = true;
                int depth = path.getNameCount();
                addProblem("Cassandra did not open " + path.subpath(depth - 3, depth));
            }
        }
    }

    private void readTables() throws InterruptedException {
        ExecutorService pool =
                Executors.newFixedThreadPool(Runtime.getRuntime().availableProcessors());
        Map<String, Future<Long>> counts = new TreeMap<>();
        for (ColumnFamilyStore table : ColumnFamilyStore.all()) {
            String keyspace = table.keyspace.getName();
            if (!keyspace.equals("system")) {
                Future<Long> count = pool.submit(() -> readTable(keyspace, table.name));
                counts.put(keyspace + "." + table.name, count);
            }
        }
        for (Map.Entry<String, Future<Long>> count : counts.entrySet()) {
            String name = count.getKey();
            try {
                long rows = count.getValue().get();
                if (!name.matches("system_(auth|distributed|schema|traces)\\..*")) {
                    print("\"table\":\"" + name + "\"", name, rows);
                }
            } catch (ExecutionException error) {
                addProblem("cannot read " + name, error);
            }
        }
    }

    @SuppressWarnings("deprecation")
    private static long readTable(String keyspace, String table) throws Exception {
        if (StorageService.instance.verify(true, keyspace, table) != 0) {
            throw new IllegalStateException("the verification was aborted");
        }
        return countRows("SELECT * FROM \"" + keyspace + "\".\"" + table + "\"");
    }

    /** Returns the number of rows that a statement returns, or that its COUNT(*) finds. */
    private static long countRows(String select) {
        boolean isUnpaged = UNPAGED.matcher(select).find();
        UntypedResultSet result = isUnpaged
                ? QueryProcessor.executeOnceInternal(select)
                : QueryProcessor.executeInternalWithPaging(select, PAGE_ROWS);
        boolean isCount = select.matches("(?is)\\s*select\\s+count\\s*\\(.*");
        long rows = 0;
        for (UntypedResultSet.Row row : result) {
            rows += isCount ? row.getLong(row.getColumns().get(0).name.toString()) : 1;
        }
        return rows;
    }

    private void runQuery(int number) throws Exception {
        byte[] select = Files.readAllBytes(Paths.get("query-" + number));
        try {
            // Cassandra builds the indexes that the backup lacks, and refuses them until then.
            while (CompactionManager.instance.getActiveCompactions() > 0) {
                TimeUnit.SECONDS.sleep(1);
            }
            long rows = countRows(new String(select, StandardCharsets.UTF_8));
            print("\"query\":" + number, "query " + number, rows);
            if (rows == 0 && Boolean.getBoolean("drill.require-rows")) {
                addProblem("query " + number + " found no rows");
            }
        } catch (RuntimeException error) {
            addProblem("query " + number + " failed", error);
        }
    }

    /** Prints only a count, since the journal must not get the cluster's data. */
    private void print(String jsonMember, String title, long rows) {
        results.println(Boolean.getBoolean("drill.json")
                ? "{" + jsonMember + ",\"rows\":" + rows + "}"
                : title + ": " + rows + (rows == 1 ? " row" : " rows"));
    }

    private void addProblem(String what, Throwable error) {
        boolean isCorrupt = false;
        Throwable root = error;
        for (Throwable cause = error; cause != null; cause = cause.getCause()) {
            isCorrupt |= cause instanceof CorruptSSTableException
                    || String.valueOf(cause.getMessage()).startsWith("Invalid SSTable");
            root = cause;
        }
        // The verifier blames the file for any error, even a lack of memory or of a library.
        isDamaged |= isCorrupt && !(root instanceof VirtualMachineError)
                && !(root instanceof LinkageError);
        addProblem(what + ": " + (root.getMessage() == null ? root : root.getMessage()));
    }

    private void addProblem(String problem) {
        String line = problem.replaceAll("\\S*/\\.quorate-drill/backups/data/", "");
        problems.add(line.replaceAll("\\s+", " "));
        progress.println("problem: " + line);
    }
}
