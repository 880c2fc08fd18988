//! Fuzz targets of the adapters: files on the operator's machine, the output of a node's
//! attachment, and CQL and JMX responses.
use quorate_actions::fuzzing::frames as printed;
use quorate_cql::fuzzing::{frame, rows};
use quorate_jmx::fuzzing::reply;
use quorate_ssh::fuzzing;

/// A target and its name, which is that of its corpus' folder.
pub(crate) type NamedTarget = (&'static str, fn(&[u8]));

/// Every target.
pub(crate) const ALL: [NamedTarget; 6] = [
    ("ssh_config", ssh_config),
    ("known_hosts", known_hosts),
    ("frames", frames),
    ("cql_frame", frame),
    ("cql_rows", rows),
    ("jmx_reply", reply),
];

fn ssh_config(bytes: &[u8]) {
    if let Ok(text) = core::str::from_utf8(bytes) {
        fuzzing::ssh_config(text);
    }
}

fn known_hosts(bytes: &[u8]) {
    if let Ok(text) = core::str::from_utf8(bytes) {
        fuzzing::known_hosts(text);
    }
}

/// Checks that the output does not depend on how the input is chunked.
fn frames(bytes: &[u8]) {
    let [piece, rest @ ..] = bytes else { return };
    let whole = printed(rest, rest.len());
    assert!(whole <= rest.len());
    assert_eq!(printed(rest, usize::from(*piece)), whole);
}
