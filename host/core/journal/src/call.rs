//! What a component asks of the host, and what it is answered: the calls of a run that are written
//! down, so that the run can be repeated.
use crate::Exit;
use core::fmt;
use quorate_contract::{Claim, Condition, NodeFacts, OnLost, Topology, WaitResult};
use serde::{Deserialize, Serialize};

/// A call of a component's.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Request {
    /// An action on the node.
    Act(Work),
    /// Waits for a condition of the node.
    Wait {
        /// The condition.
        condition: Condition,
        /// Its limit in milliseconds.
        timeout_ms: Option<u64>,
    },
    /// Reads the facts of the node with this key anew.
    Refresh(String),
    /// The nodes as the job knows them.
    Topology,
    /// So many milliseconds pass.
    Sleep(u64),
    /// The time.
    Now,
    /// Something that the job itself answers.
    Job(JobCall),
    /// A call of this name, such as `shell.run`, that the host refused before anything came of it.
    Refused(String),
}

/// A call of `replicas` or `tunables`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum JobCall {
    /// The keyspaces that the ring places.
    Keyspaces,
    /// The node's primary ranges of this keyspace.
    Ranges(String),
    /// A claim on replicas.
    Claim(Claim),
    /// The claim's end, and how many milliseconds its replicas rest.
    Release(u64),
    /// The arguments that people have changed.
    Tunables,
}

/// What a component was answered, as it got it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Answer {
    /// To [`Request::Act`].
    Act(Result<ActionOutcome, CallError>),
    /// To [`Request::Wait`].
    Wait(Result<WaitResult, CallError>),
    /// To [`Request::Refresh`].
    Refresh(Result<NodeFacts, CallError>),
    /// To [`Request::Topology`].
    Topology(Result<Topology, CallError>),
    /// To [`Request::Sleep`]: written down before it sleeps. When that ends, in milliseconds since
    /// 1970.
    Sleep(u64),
    /// To [`Request::Now`]: milliseconds since 1970.
    Now(u64),
    /// To [`Request::Job`]: the contract's document.
    Job(Result<serde_json::Value, CallError>),
    /// To [`Request::Refused`].
    Refused(CallError),
}

impl Answer {
    /// Whether it can be the answer to this request.
    pub(crate) fn is_to(&self, request: &Request) -> bool {
        matches!(
            (request, self),
            (Request::Act(_), Self::Act(_))
                | (Request::Wait { .. }, Self::Wait(_))
                | (Request::Refresh(_), Self::Refresh(_))
                | (Request::Topology, Self::Topology(_))
                | (Request::Sleep(_), Self::Sleep(_))
                | (Request::Now, Self::Now(_))
                | (Request::Job(_), Self::Job(_))
                | (Request::Refused(_), Self::Refused(_))
        )
    }
}

/// An action that a component asks for on the current node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Work {
    /// Which permission it uses.
    pub kind: WorkKind,
    /// Standard input.
    #[serde(default, with = "octets", skip_serializing_if = "Vec::is_empty")]
    pub stdin: Vec<u8>,
    /// Variables added to its environment.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub env: Vec<(String, String)>,
    /// Its own time limit in milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout_ms: Option<u64>,
    /// What to do when it is lost.
    #[serde(default)]
    pub on_lost: OnLost,
    /// What it prints is for the component alone.
    #[serde(default, skip_serializing_if = "is_false")]
    pub internal: bool,
}

fn is_false(value: &bool) -> bool {
    !value
}

/// The kinds of action.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WorkKind {
    /// `shell`: a program and its arguments.
    Shell(Vec<String>),
    /// `nodetool`: its arguments; the host adds path, host, port and credentials.
    Nodetool(Vec<String>),
    /// `files`: a verb, a path and options. Content is named by its digest.
    Files(Vec<String>),
    /// `script`.
    Script {
        /// The whole text.
        #[serde(with = "text")]
        text: Vec<u8>,
        /// The interpreter; empty: the text's own shebang, else `sh`.
        interpreter: String,
        /// The script's arguments.
        args: Vec<String>,
    },
}

/// What is kept of a stream for the component. The whole is on disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Captured {
    /// The first bytes.
    #[serde(default, with = "octets", skip_serializing_if = "Vec::is_empty")]
    pub head: Vec<u8>,
    /// The last bytes, where the stream was longer than the head.
    #[serde(default, with = "octets", skip_serializing_if = "Vec::is_empty")]
    pub tail: Vec<u8>,
    /// Bytes of the whole stream.
    pub total_bytes: u64,
}

impl Captured {
    /// Whether bytes between head and tail are missing.
    pub fn is_truncated(&self) -> bool {
        self.total_bytes > (self.head.len() + self.tail.len()) as u64
    }

    fn is_empty(&self) -> bool {
        self.total_bytes == 0
    }
}

/// How an action ended, for the component.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ActionOutcome {
    /// Status or signal.
    pub exit: Exit,
    /// Standard output.
    #[serde(default, skip_serializing_if = "Captured::is_empty")]
    pub stdout: Captured,
    /// Standard error.
    #[serde(default, skip_serializing_if = "Captured::is_empty")]
    pub stderr: Captured,
}

/// How far a command is on its node, in whatever unit: `done` of `total`, which isn't 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    /// What is done.
    pub done: u64,
    /// What there is to do.
    pub total: u64,
}

impl Part {
    /// In whole percents: 100 only at the end.
    pub fn percent(self) -> u8 {
        let Self { done, total } = self;
        (u128::from(done.min(total)) * 100 / u128::from(total.max(1))) as u8
    }
}

/// In percents.
impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} %", self.percent())
    }
}

/// A call that didn't come about. The cases are those of the contract's `error`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "kebab-case")]
pub enum CallError {
    /// Policy forbids it.
    #[error("denied: {0}")]
    Denied(String),
    /// The request makes no sense.
    #[error("invalid: {0}")]
    Invalid(String),
    /// The host gave up after this many milliseconds.
    #[error("timed out after {0} ms")]
    TimedOut(u64),
    /// The host gave up a wait for the node's health, or for another condition.
    #[error("timed out after {limit_ms} ms: {why}")]
    NotHealthy {
        /// After how many milliseconds.
        limit_ms: u64,
        /// The kind of the gate's failure.
        gate: String,
        /// The failure in words.
        why: String,
    },
    /// It can't be known whether it happened.
    #[error("lost: {0}")]
    Lost(String),
    /// Anything else.
    #[error("{message}")]
    Other {
        /// A short word.
        code: String,
        /// For people.
        message: String,
    },
    /// The same of an action that had printed something until then.
    #[error("{error}")]
    Printed {
        /// What it would be without that.
        error: Box<Self>,
        /// Standard output.
        #[serde(default, skip_serializing_if = "Captured::is_empty")]
        stdout: Captured,
        /// Standard error.
        #[serde(default, skip_serializing_if = "Captured::is_empty")]
        stderr: Captured,
    },
}

impl CallError {
    /// Whether it can't be known if the action happened.
    pub fn is_lost(&self) -> bool {
        match self {
            Self::Lost(_) => true,
            Self::Printed { error, .. } => error.is_lost(),
            Self::Denied(_)
            | Self::Invalid(_)
            | Self::TimedOut(_)
            | Self::NotHealthy { .. }
            | Self::Other { .. } => false,
        }
    }

    /// With what the action had printed until then, if anything.
    #[must_use]
    pub fn after(self, stdout: Captured, stderr: Captured) -> Self {
        match stdout.is_empty() && stderr.is_empty() {
            true => self,
            false => Self::Printed { error: Box::new(self), stdout, stderr },
        }
    }
}

/// One line for people: what is asked, without what it is given besides.
impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Act(work) => match &work.kind {
                WorkKind::Shell(argv) => f.write_str(&argv.join(" ")),
                WorkKind::Nodetool(args) => write!(f, "nodetool {}", args.join(" ")),
                WorkKind::Files(words) => write!(f, "files {}", words.join(" ")),
                WorkKind::Script { text, .. } => {
                    let text = String::from_utf8_lossy(text);
                    write!(f, "script {:?}", text.lines().next().unwrap_or_default())
                }
            },
            Self::Wait { condition, .. } => {
                write!(f, "wait {}", condition.to_string().escape_debug())
            }
            Self::Job(JobCall::Keyspaces) => f.write_str("keyspaces"),
            Self::Job(JobCall::Ranges(keyspace)) => write!(f, "ranges {}", keyspace.escape_debug()),
            Self::Job(JobCall::Claim(claim)) => {
                write!(f, "claim {}", claim.nodes.join(" ").escape_debug())
            }
            Self::Job(JobCall::Release(ms)) => write!(f, "release, with a rest of {ms} ms"),
            Self::Job(JobCall::Tunables) => f.write_str("tunables"),
            Self::Refresh(node) => write!(f, "refresh {node}"),
            Self::Topology => f.write_str("topology"),
            Self::Sleep(ms) => write!(f, "sleep {ms} ms"),
            Self::Now => f.write_str("time"),
            Self::Refused(call) => write!(f, "{call}, which was refused"),
        }
    }
}

/// One line for people.
impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Act(Ok(outcome)) => write!(f, "{}", outcome.exit),
            Self::Wait(Ok(result)) => write!(f, "so after {} ms", result.waited_ms),
            Self::Refresh(Ok(facts)) => {
                let version = facts.version.as_deref().unwrap_or("an unknown version");
                write!(f, "{}, {version}, at {}", facts.state.0, facts.address)
            }
            Self::Topology(Ok(topology)) => write!(f, "{} nodes", topology.nodes.len()),
            Self::Job(Ok(document)) => write!(f, "{document}"),
            Self::Act(Err(error))
            | Self::Job(Err(error))
            | Self::Wait(Err(error))
            | Self::Refresh(Err(error))
            | Self::Topology(Err(error))
            | Self::Refused(error) => write!(f, "{error}"),
            Self::Sleep(until) => write!(f, "until {until} ms"),
            Self::Now(now) => write!(f, "{now} ms"),
        }
    }
}

/// A text, whatever its encoding: as an object of octets where it isn't UTF-8.
mod text {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    #[derive(Serialize, Deserialize)]
    #[serde(untagged)]
    enum Text {
        Utf8(String),
        Other {
            #[serde(with = "super::octets")]
            octets: Vec<u8>,
        },
    }

    pub(super) fn serialize<S: Serializer>(bytes: &[u8], to: S) -> Result<S::Ok, S::Error> {
        match std::str::from_utf8(bytes) {
            Ok(text) => to.serialize_str(text),
            Err(_) => Text::Other { octets: bytes.to_vec() }.serialize(to),
        }
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<u8>, D::Error> {
        Ok(match Text::deserialize(from)? {
            Text::Utf8(text) => text.into_bytes(),
            Text::Other { octets } => octets,
        })
    }
}

/// Bytes as a text of the characters with their numbers, which is readable where they are ASCII;
/// what gets much longer by that is an object with its Base64.
mod octets {
    use data_encoding::BASE64;
    use serde::{
        Deserializer, Serializer,
        de::{Error, MapAccess, Visitor},
        ser::SerializeMap,
    };
    use std::fmt;

    const ENCODED: &str = "base64";

    /// How long it is in JSON as characters.
    fn length(bytes: &[u8]) -> usize {
        let one = |byte: &u8| match byte {
            b'\n' | b'\r' | b'\t' | b'"' | b'\\' | 0x80.. => 2,
            0..b' ' => 6,
            _ => 1,
        };
        bytes.iter().map(one).sum()
    }

    pub(super) fn serialize<S: Serializer>(bytes: &[u8], to: S) -> Result<S::Ok, S::Error> {
        if length(bytes) <= 2 * bytes.len() {
            return to.serialize_str(&bytes.iter().map(|b| char::from(*b)).collect::<String>());
        }
        let mut map = to.serialize_map(Some(1))?;
        map.serialize_entry(ENCODED, &BASE64.encode(bytes))?;
        map.end()
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<u8>, D::Error> {
        from.deserialize_any(Octets)
    }

    struct Octets;

    impl<'de> Visitor<'de> for Octets {
        type Value = Vec<u8>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("bytes as characters or Base64")
        }

        fn visit_str<E: Error>(self, text: &str) -> Result<Vec<u8>, E> {
            let byte = |c: char| u8::try_from(c).map_err(|_| E::custom("not a byte"));
            text.chars().map(byte).collect()
        }

        fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<Vec<u8>, M::Error> {
            match map.next_entry::<String, String>()? {
                Some((name, text)) if name == ENCODED => {
                    BASE64.decode(text.as_bytes()).map_err(M::Error::custom)
                }
                _ => Err(M::Error::custom("not bytes")),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_bytes_come_back_the_same_and_take_little_more_room() {
        let all: Vec<u8> = (0..=255).collect();
        for bytes in [b"plain\n".to_vec(), all, vec![0x1b; 9_000], "é".into(), Vec::new()] {
            let stream = Captured { total_bytes: 1, head: bytes.clone(), tail: Vec::new() };
            let text = serde_json::to_string(&stream).unwrap();
            assert_eq!(serde_json::from_str::<Captured>(&text).unwrap(), stream);
            assert!(text.len() <= 2 * bytes.len() + 60, "{} of {}", text.len(), bytes.len());
        }
        let old = r#"{"head": "a\u0000\u00ff", "total-bytes": 3}"#;
        assert_eq!(serde_json::from_str::<Captured>(old).unwrap().head, b"a\0\xff");
    }
}
