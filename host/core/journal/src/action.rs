//! Identifiers of actions, jobs and boots, and the exit of a program.
use core::fmt;
use quorate_schedule::{JobId, NodeKey};
use serde::{Deserialize, Deserializer, Serialize, de};

/// 64 random bits that identify a job. Job ids are chosen by operators or derived from the time, so
/// two jobs may share one, and the files of actions on nodes outlive their journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(into = "String")]
pub struct Nonce(pub u64);

/// 16 hexadecimal digits.
impl fmt::Display for Nonce {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl From<Nonce> for String {
    fn from(nonce: Nonce) -> Self {
        nonce.to_string()
    }
}

impl TryFrom<String> for Nonce {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        parse_nonce(&text)
    }
}

fn parse_nonce(text: &str) -> Result<Nonce, String> {
    let append = |bits: u64, byte| Some(bits << 4 | u64::from(char::from(byte).to_digit(16)?));
    let bits = text.bytes().try_fold(0, append).filter(|_| text.len() == 16);
    bits.map(Nonce).ok_or_else(|| format!("invalid nonce {text:?}: expected 16 hexadecimal digits"))
}

/// Reads the digits without copying them, since most records have a nonce.
impl<'de> Deserialize<'de> for Nonce {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_str(NonceVisitor)
    }
}

struct NonceVisitor;

impl de::Visitor<'_> for NonceVisitor {
    type Value = Nonce;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Nonce, E> {
        parse_nonce(text).map_err(E::custom)
    }
}

/// `JOB/NODE/STAGE/ATTEMPT/SEQ`: one thing done at most once on one node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ActionId {
    /// The job.
    pub job: JobId,
    /// The node.
    pub node: NodeKey,
    /// The stage's name.
    pub stage: String,
    /// 1 for the first attempt on this node.
    pub attempt: u32,
    /// Counts the actions of one run from 1.
    pub seq: u32,
    /// The job's nonce; `None` for jobs created before nonces existed. Not displayed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nonce: Option<Nonce>,
}

impl fmt::Display for ActionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { job, node, stage, attempt, seq, nonce: _ } = self;
        write!(f, "{job}/{node}/{stage}/{attempt}/{seq}")
    }
}

/// Identifies one boot of a node's machine, and of the container that actions run in, if any. The
/// text is opaque and only compared. It is empty if the machine reports none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct BootId(pub String);

/// How a program on a node ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Exit {
    /// Its exit status.
    Code(i32),
    /// The signal that ended it.
    Signal(i32),
}

impl fmt::Display for Exit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Code(code) => write!(f, "exit status {code}"),
            Self::Signal(signal) => write!(f, "signal {signal}"),
        }
    }
}
