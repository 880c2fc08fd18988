import com.google.common.collect.*;
import java.io.*;
import java.net.InetAddress;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import javax.management.*;
import javax.management.openmbean.*;

/**
 * Prints a reply to getAttributes that has a value of each class that quorate reads. The name of an
 * attribute is its expected value. The files in seeds/jmx_reply are the output on Java 8, 17 and 25,
 * with Guava 18, 27 and 32 on the class path.
 */
public class JavaForms {
    private static final AttributeList ATTRIBUTES = new AttributeList();

    static class OwnList extends ArrayList<String> {}

    public static void main(String[] arguments) throws Exception {
        addLists();
        addMaps();
        addOthers();
        System.out.write(0x51);
        try (ObjectOutputStream out = new ObjectOutputStream(System.out)) {
            out.writeByte(1);
            out.write(new byte[14]);
            out.writeObject(ATTRIBUTES);
        }
    }

    private static void add(String expected, Object... values) {
        for (Object value : values) {
            ATTRIBUTES.add(new Attribute(expected, value));
        }
    }

    private static void addLists() {
        List<String> list = Arrays.asList("a", "b");
        Map<String, String> map = ImmutableMap.of("a", "x", "b", "y");
        Set<String> fromMap = Collections.newSetFromMap(new ConcurrentHashMap<>());
        fromMap.addAll(list);
        Vector<String> vector = new Vector<>(10);
        vector.addAll(list);
        add("[a b]", list, list.toArray(), fromMap, vector, new ArrayList<>(list), new LinkedList<>(list),
            new ArrayDeque<>(list), new PriorityQueue<>(list), new HashSet<>(list), new LinkedHashSet<>(list),
            new TreeSet<>(list), new CopyOnWriteArrayList<>(list), new CopyOnWriteArraySet<>(list),
            new ConcurrentLinkedQueue<>(list), new ConcurrentLinkedDeque<>(list), new LinkedBlockingQueue<>(list),
            new ConcurrentSkipListSet<>(list), new ConcurrentHashMap<>(map).keySet(), map.keySet(),
            Collections.unmodifiableList(list), Collections.unmodifiableSet(fromMap),
            Collections.synchronizedList(list), ImmutableList.copyOf(list), ImmutableSet.copyOf(list),
            ImmutableSet.copyOf(list).asList(), ImmutableSortedSet.copyOf(list));
        add("[x y]", map.values(), new ConcurrentHashMap<>(map).values());
        add("[a]", Collections.singleton("a"), Collections.singletonList("a"), ImmutableList.of("a"));
        add("[]", Collections.emptyList(), Collections.emptySet(), ImmutableSet.of(), new TreeSet<>(), new long[0]);
        EnumSet<TimeUnit> units = EnumSet.of(TimeUnit.HOURS, TimeUnit.DAYS);
        add("[HOURS DAYS]", units, Sets.immutableEnumSet(units));
        add("[-1 2]", new byte[] {-1, 2}, new short[] {-1, 2}, new int[] {-1, 2}, new long[] {-1, 2});
    }

    private static void addMaps() throws Exception {
        Map<String, String> map = Collections.singletonMap("a", "x");
        Properties properties = new Properties();
        properties.putAll(map);
        String[] keys = {"a"};
        CompositeType type = new CompositeType("row", "row", keys, keys, new OpenType<?>[] {SimpleType.STRING});
        CompositeData row = new CompositeDataSupport(type, map);
        add("{a=x}", map, properties, row, new HashMap<>(map), new LinkedHashMap<>(map), new TreeMap<>(map),
            new Hashtable<>(map), new IdentityHashMap<>(map), new ConcurrentHashMap<>(map),
            new ConcurrentSkipListMap<>(map), Collections.unmodifiableMap(map), Collections.synchronizedMap(map),
            ImmutableMap.copyOf(map), ImmutableSortedMap.copyOf(map), HashBiMap.create(map));
        add("{}", Collections.emptyMap(), ImmutableMap.of(), new ConcurrentHashMap<>());
        Map<TimeUnit, Integer> units = ImmutableMap.of(TimeUnit.HOURS, 1, TimeUnit.DAYS, 2);
        add("{HOURS=1 DAYS=2}", units, new EnumMap<>(units), Maps.immutableEnumMap(units));
        TabularData table = new TabularDataSupport(new TabularType("table", "table", type, keys));
        table.put(row);
        add("[{a=x}]", table);
        if (!System.getProperty("java.version").startsWith("1.8")) {
            add("{a=x}", Map.class.getMethod("copyOf", Map.class).invoke(null, map));
            add("[a]", List.class.getMethod("of", Object.class).invoke(null, "a"),
                Set.class.getMethod("of", Object.class).invoke(null, "a"),
                java.util.stream.Stream.class.getMethod("toList").invoke(Arrays.stream(keys)));
        }
    }

    private static void addOthers() throws Exception {
        add("-7", (byte) -7, (short) -7, -7, -7L, new AtomicInteger(-7), new AtomicLong(-7), new Date(-7));
        add("0.5", 0.5f, 0.5);
        add("[NaN -inf]", new double[] {Double.NaN, Double.NEGATIVE_INFINITY});
        add("[true null]", Arrays.asList(true, null));
        add("c", 'c', new File("c"));
        add("a:b=c", new ObjectName("a:b=c"));
        add("200.0.0.1", InetAddress.getByName("200.0.0.1"));
        add("2001:db8::1", InetAddress.getByName("2001:db8::1"));
        String id = "f0693dbd-2caa-4f89-0be9-e357369db5e7";
        add(id, UUID.fromString(id));
        String unknown = "quorate cannot read values of the Java class ";
        add(unknown + "JavaForms$OwnList", new OwnList(), Arrays.asList("a", new OwnList()));
        add(unknown + "java.time.Ser", java.time.Duration.ZERO);
        List<Object> cycle = new ArrayList<>();
        cycle.add(cycle);
        add("the value contains itself or is nested too deeply", cycle);
        add("DAYS", TimeUnit.DAYS);
    }
}
