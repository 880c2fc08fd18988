//! The serialized forms of the classes that quorate can read: those of Java 8 and later, and of
//! Guava 18 and later. Each form is part of its class's published interface.
use super::graph::Graph;

/// The place where a class keeps its value. A text is the name of a field.
#[derive(Clone, Copy)]
pub(super) enum Form {
    /// The value of a field.
    Wrapper(&'static str),
    /// The one item: the name of an enum constant or a bean.
    Name,
    /// A list of the items, without so many at each end.
    List {
        leading: usize,
        trailing: usize,
    },
    /// A map of alternating keys and values, which so many nulls follow.
    Map {
        trailing: usize,
    },
    /// An array of the type with this code.
    Array(u8),
    KeysOf(&'static str),
    ValuesOf(&'static str),
    Singleton,
    SingletonMap,
    /// A result of `List.of`, `Set.of` or `Map.of`.
    Immutable,
    GuavaMap,
    Vector,
    Uuid,
    Date,
    Ipv4,
    Ipv6,
}

pub(super) const PLAIN_LIST: Form = Form::List { leading: 0, trailing: 0 };
const GUAVA: &str = "com.google.common.collect.";

/// Returns the form of a class, or `None` if it is unknown.
///
/// Only classes of Java and Guava inherit a form. Any other subclass may keep its elements
/// elsewhere, and would then read as empty.
pub(super) fn form_of(graph: &Graph, class: usize) -> Option<Form> {
    let names = || graph.lineage(class).map(|class| class.name.as_str());
    if let [b'[', code, ..] = names().next()?.as_bytes() {
        return Some(Form::Array(*code));
    }
    if names().any(|name| name == "java.lang.Enum") {
        return Some(Form::Name);
    }
    let is_library =
        |name: &&str| ["java.", "javax.", GUAVA].iter().any(|package| name.starts_with(package));
    names().take_while(is_library).find_map(|name| {
        let util = name.strip_prefix("java.util.").and_then(util_form);
        util.or_else(|| guava_form(name.strip_prefix(GUAVA)?)).or_else(|| other_form(name))
    })
}

fn util_form(name: &str) -> Option<Form> {
    Some(match name {
        "ArrayList"
        | "LinkedList"
        | "ArrayDeque"
        | "PriorityQueue"
        | "HashSet"
        | "Collections$EmptyList"
        | "Collections$EmptySet"
        | "concurrent.CopyOnWriteArrayList" => PLAIN_LIST,
        // The comparator comes first.
        "TreeSet" => Form::List { leading: 1, trailing: 0 },
        "concurrent.ConcurrentLinkedQueue"
        | "concurrent.ConcurrentLinkedDeque"
        | "concurrent.LinkedBlockingQueue" => Form::List { leading: 0, trailing: 1 },
        "HashMap"
        | "TreeMap"
        | "Hashtable"
        | "IdentityHashMap"
        | "EnumMap"
        | "Collections$EmptyMap" => Form::Map { trailing: 0 },
        "concurrent.ConcurrentSkipListMap" => Form::Map { trailing: 1 },
        "concurrent.ConcurrentHashMap" => Form::Map { trailing: 2 },
        "concurrent.ConcurrentHashMap$KeySetView" => Form::KeysOf("map"),
        "concurrent.ConcurrentHashMap$ValuesView" => Form::ValuesOf("map"),
        "concurrent.ConcurrentSkipListSet" | "Collections$SetFromMap" => Form::KeysOf("m"),
        "concurrent.CopyOnWriteArraySet" => Form::Wrapper("al"),
        "concurrent.atomic.AtomicInteger" | "concurrent.atomic.AtomicLong" => {
            Form::Wrapper("value")
        }
        "Arrays$ArrayList" => Form::Wrapper("a"),
        "EnumSet$SerializationProxy" => Form::Wrapper("elements"),
        "Collections$UnmodifiableCollection" | "Collections$SynchronizedCollection" => {
            Form::Wrapper("c")
        }
        "Collections$UnmodifiableMap" | "Collections$SynchronizedMap" => Form::Wrapper("m"),
        "Collections$SingletonList" | "Collections$SingletonSet" => Form::Singleton,
        "Collections$SingletonMap" => Form::SingletonMap,
        "CollSer" => Form::Immutable,
        "Vector" => Form::Vector,
        "UUID" => Form::Uuid,
        "Date" => Form::Date,
        _ => return None,
    })
}

fn guava_form(name: &str) -> Option<Form> {
    Some(match name {
        "ImmutableList$SerializedForm"
        | "ImmutableSet$SerializedForm"
        | "ImmutableSortedSet$SerializedForm" => Form::Wrapper("elements"),
        "ImmutableAsList$SerializedForm" => Form::Wrapper("collection"),
        "ImmutableEnumSet$EnumSerializedForm" | "ImmutableEnumMap$EnumSerializedForm" => {
            Form::Wrapper("delegate")
        }
        "ImmutableMapKeySet$KeySetSerializedForm" | "RegularImmutableMap$KeySet$SerializedForm" => {
            Form::KeysOf("map")
        }
        "ImmutableMapValues$SerializedForm" | "RegularImmutableMap$Values$SerializedForm" => {
            Form::ValuesOf("map")
        }
        "ImmutableMap$SerializedForm" => Form::GuavaMap,
        "HashBiMap" => Form::Map { trailing: 0 },
        _ => return None,
    })
}

fn other_form(name: &str) -> Option<Form> {
    Some(match name {
        "java.lang.Boolean"
        | "java.lang.Character"
        | "java.lang.Byte"
        | "java.lang.Short"
        | "java.lang.Integer"
        | "java.lang.Long"
        | "java.lang.Float"
        | "java.lang.Double" => Form::Wrapper("value"),
        "java.io.File" => Form::Wrapper("path"),
        "java.net.InetAddress" => Form::Ipv4,
        "java.net.Inet6Address" => Form::Ipv6,
        "javax.management.ObjectName" => Form::Name,
        "javax.management.openmbean.CompositeDataSupport" => Form::Wrapper("contents"),
        "javax.management.openmbean.TabularDataSupport" => Form::ValuesOf("dataMap"),
        _ => return None,
    })
}
