//! The serial forms of the Java classes in replies.

/// A class as Java's serialization describes it.
pub(super) struct Class {
    pub(super) name: &'static str,
    pub(super) serial_version: u64,
    pub(super) has_write_method: bool,
    /// The type and the name of each field.
    pub(super) fields: &'static [(&'static str, &'static str)],
    pub(super) parent: Option<&'static Class>,
}

const fn class(name: &'static str, serial_version: u64) -> Class {
    Class { name, serial_version, has_write_method: false, fields: &[], parent: None }
}

impl Class {
    const fn extends(self, parent: &'static Self) -> Self {
        Self { parent: Some(parent), ..self }
    }

    const fn with_fields(self, fields: &'static [(&'static str, &'static str)]) -> Self {
        Self { fields, ..self }
    }

    const fn with_write_method(self) -> Self {
        Self { has_write_method: true, ..self }
    }
}

const NUMBER: Class = class("java.lang.Number", 0x86ac951d0b94e08b);
pub(super) const BOOLEAN: Class =
    class("java.lang.Boolean", 0xcd207280d59cfaee).with_fields(&[("Z", "value")]);
pub(super) const INTEGER: Class =
    class("java.lang.Integer", 0x12e2a0a4f7818738).extends(&NUMBER).with_fields(&[("I", "value")]);
pub(super) const LONG: Class =
    class("java.lang.Long", 0x3b8be490cc8f23df).extends(&NUMBER).with_fields(&[("J", "value")]);
pub(super) const DOUBLE: Class =
    class("java.lang.Double", 0x80b3c24a296bfb04).extends(&NUMBER).with_fields(&[("D", "value")]);

pub(super) const ARRAY_LIST: Class = class("java.util.ArrayList", 0x7881d21d99c7619d)
    .with_fields(&[("I", "size")])
    .with_write_method();
pub(super) const HASH_SET: Class =
    class("java.util.HashSet", 0xba44859596b8b734).with_write_method();
pub(super) const HASH_MAP: Class = class("java.util.HashMap", 0x0507dac1c31660d1)
    .with_fields(&[("F", "loadFactor"), ("I", "threshold")])
    .with_write_method();
pub(super) const TREE_MAP: Class = class("java.util.TreeMap", 0x0cc1f63e2d256ae6)
    .with_fields(&[("Ljava/util/Comparator;", "comparator")])
    .with_write_method();

pub(super) const OBJECT_NAME: Class =
    class("javax.management.ObjectName", 0x0f03a71beb6d15cf).with_write_method();
pub(super) const ATTRIBUTE_LIST: Class =
    class("javax.management.AttributeList", 0xc76b48181b48606c).extends(&ARRAY_LIST);
pub(super) const ATTRIBUTE: Class = class("javax.management.Attribute", 0x2279b907538b3b0e)
    .with_fields(&[("Ljava/lang/String;", "name"), ("Ljava/lang/Object;", "value")]);
pub(super) const COMPOSITE: Class =
    class("javax.management.openmbean.CompositeDataSupport", 0x6f12361ad2285a64).with_fields(&[
        ("Ljavax/management/openmbean/CompositeType;", "compositeType"),
        ("Ljava/util/SortedMap;", "contents"),
    ]);
pub(super) const COMPOSITE_ARRAY: Class =
    class("[Ljavax.management.openmbean.CompositeData;", 0xeac5607bf0c5f1e2);

const REMOTE_OBJECT: Class =
    class("java.rmi.server.RemoteObject", 0xd361b4910c61331e).with_write_method();
const REMOTE_STUB: Class =
    class("java.rmi.server.RemoteStub", 0xe9fedcc98be1651a).extends(&REMOTE_OBJECT);
pub(super) const SERVER_STUB: Class =
    class("javax.management.remote.rmi.RMIServerImpl_Stub", 0x2).extends(&REMOTE_STUB);
pub(super) const SESSION_STUB: Class =
    class("javax.management.remote.rmi.RMIConnectionImpl_Stub", 0x2).extends(&REMOTE_STUB);

const THROWABLE: Class = class("java.lang.Throwable", 0xd5c635273977b8cb)
    .with_fields(&[("Ljava/lang/Throwable;", "cause"), ("Ljava/lang/String;", "detailMessage")])
    .with_write_method();
const EXCEPTION: Class = class("java.lang.Exception", 0xd0fd1f3e1a3b1cc4).extends(&THROWABLE);
pub(super) const RUNTIME_EXCEPTION: Class =
    class("java.lang.RuntimeException", 0x9e5f06470a3483e5).extends(&EXCEPTION);
pub(super) const SECURITY: Class =
    class("java.lang.SecurityException", 0x5f74dc826f65d637).extends(&RUNTIME_EXCEPTION);
const IO_EXCEPTION: Class = class("java.io.IOException", 0x6c8073646525f0ab).extends(&EXCEPTION);
const REMOTE_EXCEPTION: Class = class("java.rmi.RemoteException", 0xb88c9d4edee47a22)
    .extends(&IO_EXCEPTION)
    .with_fields(&[("Ljava/lang/Throwable;", "detail")]);
pub(super) const NO_SUCH_OBJECT: Class =
    class("java.rmi.NoSuchObjectException", 0x5bdcd18c01045019).extends(&REMOTE_EXCEPTION);
const JM_EXCEPTION: Class =
    class("javax.management.JMException", 0x04dd4cec939d7e71).extends(&EXCEPTION);
const OPERATIONS: Class =
    class("javax.management.OperationsException", 0xbb0f8c4e68566a68).extends(&JM_EXCEPTION);
pub(super) const NO_SUCH_BEAN: Class =
    class("javax.management.InstanceNotFoundException", 0xf3c072ad486a71c7).extends(&OPERATIONS);
pub(super) const NO_SUCH_ATTRIBUTE: Class =
    class("javax.management.AttributeNotFoundException", 0x5a5dcb5e38fd7f6e).extends(&OPERATIONS);
pub(super) const REFLECTION: Class =
    class("javax.management.ReflectionException", 0x7f45427e1d6d9161)
        .extends(&JM_EXCEPTION)
        .with_fields(&[("Ljava/lang/Exception;", "exception")]);
const REFLECTIVE: Class =
    class("java.lang.ReflectiveOperationException", 0x75bcd15).extends(&EXCEPTION);
pub(super) const NO_SUCH_METHOD: Class =
    class("java.lang.NoSuchMethodException", 0x45ddbd9e5ec605db).extends(&REFLECTIVE);
const JM_RUNTIME: Class =
    class("javax.management.JMRuntimeException", 0x5b39361cca78b445).extends(&RUNTIME_EXCEPTION);
pub(super) const BEAN_FAILURE: Class =
    class("javax.management.RuntimeMBeanException", 0x49344133431bdbbb)
        .extends(&JM_RUNTIME)
        .with_fields(&[("Ljava/lang/RuntimeException;", "runtimeException")]);
