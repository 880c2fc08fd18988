//! Encodes the ids of actions and jobs as directory names, and decodes them.
use quorate_ports::{ActionId, JobId, Nonce};
use sha2::{Digest, Sha256};

/// Longer names are cut and get a digest as a suffix, because file systems allow 255 bytes.
const MAX_NAME_BYTES: usize = 180;

/// `JOB,NONCE/NODE,STAGE,ATTEMPT,SEQ`: one directory per action, those of a job in one. Whatever
/// could mean something to a shell or a file system is written as `%XX`, so that different ids have
/// different names.
pub(crate) fn action_dir_name(id: &ActionId) -> String {
    let name = format!(
        "{},{},{},{}",
        percent_encode(&id.node.0),
        percent_encode(&id.stage),
        id.attempt,
        id.seq
    );
    format!("{}/{}", job_dir_name(&id.job, id.nonce), shorten(name))
}

/// Returns the directory of a job's actions. A job created before nonces existed uses its id alone.
pub(super) fn job_dir_name(job: &JobId, nonce: Option<Nonce>) -> String {
    let name = shorten(percent_encode(&job.0));
    match nonce {
        Some(nonce) => format!("{name},{nonce}"),
        None => name,
    }
}

/// Returns the id of the job whose directory has this name.
pub(crate) fn job_id_from_dir(directory: &str) -> String {
    decode_name(directory.split_once(',').map_or(directory, |(job, _)| job))
}

/// Encodes one text, such as a node's key, as a file name.
pub(super) fn encode_name(text: &str) -> String {
    shorten(percent_encode(text))
}

/// Decodes a name. For a shortened name, returns as much as is left.
pub(crate) fn decode_name(name: &str) -> String {
    let mut bytes = Vec::with_capacity(name.len());
    let mut rest = name.as_bytes();
    while let [first, tail @ ..] = rest {
        let code = match (first, tail) {
            (b'%', [high, low, ..]) => std::str::from_utf8(&[*high, *low])
                .ok()
                .and_then(|code| u8::from_str_radix(code, 16).ok()),
            _ => None,
        };
        bytes.push(code.unwrap_or(*first));
        rest = if code.is_some() { &tail[2..] } else { tail };
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Escapes every byte that could be special to a shell or a file system.
pub(super) fn percent_encode(text: &str) -> String {
    let mut name = String::with_capacity(text.len());
    for (at, byte) in text.bytes().enumerate() {
        match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'_' => name.push(byte.into()),
            // Not first: `.` and `..` are no names, `-x` could be an option.
            b'.' | b'-' if at > 0 => name.push(byte.into()),
            byte => name.push_str(&format!("%{byte:02X}")),
        }
    }
    // An empty component would be a different path.
    if name.is_empty() { "%".into() } else { name }
}

fn shorten(name: String) -> String {
    if name.len() <= MAX_NAME_BYTES {
        return name;
    }
    format!("{}+{}", &name[..MAX_NAME_BYTES - 33], hex_digest(&name, 16))
}

/// Returns 16 hexadecimal digits that stand for `text` in a name.
pub(super) fn short_digest(text: &str) -> String {
    hex_digest(text, 8)
}

fn hex_digest(text: &str, bytes: usize) -> String {
    Sha256::digest(text.as_bytes()).iter().take(bytes).map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_ports::NodeKey;
    use std::collections::BTreeSet;

    fn id(job: &str, node: &str, stage: &str) -> ActionId {
        ActionId {
            job: JobId(job.into()),
            node: NodeKey(node.into()),
            stage: stage.into(),
            attempt: 1,
            seq: 2,
            nonce: None,
        }
    }

    #[test]
    fn common_id_stays_readable() {
        assert_eq!(action_dir_name(&id("k3f9", "10.0.0.1", "main")), "k3f9/10.0.0.1,main,1,2");
        assert_eq!(action_dir_name(&id("k3f9", "fe80::1", "a b")), "k3f9/fe80%3A%3A1,a%20b,1,2");
        let own = ActionId { nonce: Some(Nonce(0xab)), ..id("k3f9", "10.0.0.1", "main") };
        assert_eq!(action_dir_name(&own), "k3f9,00000000000000ab/10.0.0.1,main,1,2");
    }

    #[test]
    fn nonce_separates_jobs_with_same_id() {
        let mut keys = BTreeSet::new();
        for job in ["weekly", "weekly,00000000000000ab", "a b", ""] {
            for nonce in [None, Some(Nonce(0xab)), Some(Nonce(u64::MAX))] {
                let key = job_dir_name(&JobId(job.into()), nonce);
                assert_eq!(job_id_from_dir(&key), if job.is_empty() { "%" } else { job });
                assert!(keys.insert(key));
            }
        }
    }

    #[test]
    fn directories_are_distinct_and_never_escape() {
        let odd =
            ["", ".", "..", "a", "a,b", "a/b", "../..", "a%2Fb", "%2F", "-rf", "é", "a\nb", "A"];
        let mut keys = BTreeSet::new();
        for job in odd {
            for node in odd {
                for stage in odd {
                    let key = action_dir_name(&id(job, node, stage));
                    assert_eq!(key.split('/').count(), 2, "{key}");
                    assert!(
                        key.split('/')
                            .all(|part| !part.is_empty() && !part.starts_with(['.', '-'])),
                        "{key}"
                    );
                    assert!(keys.insert(key));
                }
            }
        }
    }

    #[test]
    fn names_round_trip() {
        for text in ["10.0.0.1", "fe80::1", "a b", "é", "%2F", "-x"] {
            assert_eq!(decode_name(&encode_name(text)), text);
        }
        assert_eq!(decode_name("a%2"), "a%2");
    }

    #[test]
    fn long_names_are_bounded_and_distinct() {
        let long = |stage| ActionId {
            nonce: Some(Nonce(1)),
            ..id(&"j".repeat(400), &"n".repeat(300), stage)
        };
        let (one, other) = (action_dir_name(&long("a")), action_dir_name(&long("b")));
        assert!(one.split('/').all(|part| part.len() <= MAX_NAME_BYTES + 17));
        assert_ne!(one, other);
    }
}
