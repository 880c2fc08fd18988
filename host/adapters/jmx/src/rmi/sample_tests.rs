//! Decodes what real nodes and JVMs wrote.
use super::{
    reply::Outcome,
    stub::{SocketFactory, Stub},
};
use crate::{fuzzing::decode_in_pieces, serial::Converter, value::JavaValue};
use std::{fs, path::Path};

const RELEASES: [&str; 6] = ["3.0.31", "3.11.17", "4.0.17", "4.1.9", "5.0.4", "6.0-alpha2"];

/// Decodes a file byte by byte. The reply must end exactly with it, and be the same if read whole.
fn decode(path: &str) -> Outcome {
    let bytes =
        fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests").join(path)).unwrap();
    assert!(matches!(decode_in_pieces(&bytes[..bytes.len() - 1], usize::MAX), Ok(None)), "{path}");
    crate::fuzzing::reply(&bytes);
    decode_in_pieces(&bytes, 1).unwrap().unwrap()
}

fn sample(release: &str, name: &str) -> Outcome {
    decode(&format!("cassandra/samples/jmx/{release}/{name}.bin"))
}

fn render(value: &JavaValue) -> String {
    match value {
        JavaValue::Null => "null".into(),
        JavaValue::Bool(flag) => flag.to_string(),
        JavaValue::Int(number) => number.to_string(),
        JavaValue::Float(number) => number.to_string(),
        JavaValue::Text(text) => text.to_string(),
        JavaValue::List(items) => {
            format!("[{}]", Vec::from_iter(items.iter().map(render)).join(" "))
        }
        JavaValue::Map(entries) => {
            let entries = entries.iter().map(|(key, value)| [key, value].map(render).join("="));
            format!("{{{}}}", Vec::from_iter(entries).join(" "))
        }
    }
}

/// `tests/fuzz/JavaForms.java` wrote the files. Each attribute is named after its value.
#[test]
fn reads_every_known_class_of_three_java_versions() {
    for version in [8, 17, 25] {
        let outcome = decode(&format!("fuzz/seeds/jmx_reply/java{version}.bin"));
        let Outcome::Returned { graph, root, .. } = outcome else { panic!("{outcome:?}") };
        let (attributes, mut converter) =
            (&graph.object(root).unwrap().items, Converter::new(&graph));
        assert!(attributes.len() > 80);
        for attribute in attributes {
            let field = |name| graph.field(graph.object(*attribute).unwrap(), name).unwrap();
            let found = converter.convert(field("value"));
            let found = found.map_or_else(|error| error.to_string(), |value| render(&value));
            let class = graph.object(field("value")).map(|value| graph.class_name(value));
            assert_eq!(found, graph.text(field("name")).unwrap(), "Java {version}: {class:?}");
        }
    }
}

#[test]
fn reads_values_of_every_release() {
    for release in RELEASES {
        let value = |name| sample(release, name).value().unwrap();
        let ring = sample(release, "ring").attributes(&["LiveNodes", "NoSuch", "MovingNodes"]);
        let list = |items| Some(Ok(JavaValue::List(items)));
        assert_eq!(ring, [list(vec!["127.0.1.1".into()]), None, list(vec![])], "{release}");
        assert_eq!(value("data_center").as_text(), Some("dc1"));
        assert!(value("heap").get("used").and_then(JavaValue::as_int).unwrap() > 1 << 20);
        assert!(render(&value("schema")).ends_with("=[127.0.1.1]}"));
        assert!(render(&value("pool_names")).contains("scope=GossipStage"));
    }
    for release in ["3.11.17", "5.0.4"] {
        let streams = sample(release, "streams_sending").value().unwrap();
        assert_eq!(streams.as_list().unwrap()[0].get("description"), Some(&"Bootstrap".into()));
    }
}

#[test]
fn reads_stubs_of_every_release() {
    for release in RELEASES {
        let [server, connection] =
            ["lookup", "new_client"].map(|name| match sample(release, name) {
                Outcome::Returned { graph, root, .. } => Stub::read(&graph, root).unwrap(),
                other => panic!("{other:?}"),
            });
        assert_eq!((server.port, server.socket_factory), (connection.port, SocketFactory::Plain));
        assert_ne!(server.id, connection.id);
        assert!(release != "4.1.9" || server.port == 33_265);
    }
}

#[test]
fn classifies_exceptions_of_every_release() {
    for release in RELEASES {
        let error = sample(release, "no_bean").value().unwrap_err();
        assert!(error.is_missing_bean() && !error.is_missing_member() && !error.is_denied());
        assert!(error.to_string().ends_with("Exception: org.apache.cassandra.db:type=NoSuch"));
        assert!(sample(release, "closed_session").is_unknown_object());
    }
    for name in ["replication", "pending_hints"] {
        assert!(sample("3.0.31", name).value().unwrap_err().is_missing_member(), "{name}");
    }
    for release in ["3.11.17", "5.0.4"] {
        assert!(sample(release, "refused_login").value().unwrap_err().is_denied());
    }
}
