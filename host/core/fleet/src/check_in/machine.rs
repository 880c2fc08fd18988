//! A join token, a machine, and its report. Times are milliseconds since 1970.
use crate::{refusal::Refusal, request::is_default};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

const MAX_ADDRESSES: usize = 32;
const MAX_HOST_KEYS: usize = 8;
const MAX_KEY_BYTES: usize = 4_096;
const MAX_NAME_BYTES: usize = 100;

const KEY_TYPES: [&str; 5] =
    ["ssh-ed25519", "ssh-rsa", "ecdsa-sha2-nistp256", "ecdsa-sha2-nistp384", "ecdsa-sha2-nistp521"];

/// A token with which machines check in for the first time, without its secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoinToken {
    /// Its name.
    pub name: String,
    /// The SHA-256 digest of its secret.
    pub digest: String,
    /// The cluster of its machines.
    pub cluster: String,
    /// The data center of its machines.
    pub data_center: String,
    /// The number of machines that may use it.
    pub max_uses: u32,
    /// The number of machines that have used it.
    pub uses: u32,
    /// The time of its creation.
    pub created_at: u64,
    /// The time from which it is refused.
    pub expires_at: u64,
}

/// A machine's report about itself. An empty text stands for a fact that it does not know.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MachineReport {
    /// Its addresses.
    #[schemars(with = "Vec<String>", length(min = 1, max = MAX_ADDRESSES))]
    pub addresses: Vec<IpAddr>,
    /// Its public SSH host keys, each as `TYPE BASE64`.
    #[schemars(length(min = 1, max = MAX_HOST_KEYS))]
    pub host_keys: Vec<String>,
    /// The id of its current boot.
    pub boot_id: String,
    /// The installed release of Cassandra.
    pub release: String,
    /// The data center in its configuration.
    pub data_center: String,
    /// Its rack.
    pub rack: String,
    /// It has SSTables, or cannot tell.
    pub has_data: bool,
}

/// Checks a text that a machine or a join token names.
pub(super) fn check_plain_name(key: &str, text: &str) -> Result<(), Refusal> {
    let is_plain = |c: char| c.is_alphanumeric() || " -_.:/+".contains(c);
    match text.len() <= MAX_NAME_BYTES && text.chars().all(is_plain) && text.trim() == text {
        true => Ok(()),
        false => Err(Refusal::invalid(key, "expected at most 100 letters, digits and -_.:/+")),
    }
}

fn is_host_key(text: &str) -> bool {
    let is_base64 = |c: char| c.is_ascii_alphanumeric() || "+/=".contains(c);
    text.len() <= MAX_KEY_BYTES
        && text.split_once(' ').is_some_and(|(kind, key)| {
            KEY_TYPES.contains(&kind) && key.starts_with("AAAA") && key.chars().all(is_base64)
        })
}

impl MachineReport {
    pub(super) fn validate(&self) -> Result<(), Refusal> {
        if !(1..=MAX_ADDRESSES).contains(&self.addresses.len()) {
            return Err(Refusal::invalid("addresses", "expected 1 to 32 addresses"));
        }
        let keys = &self.host_keys;
        if !(1..=MAX_HOST_KEYS).contains(&keys.len()) || !keys.iter().all(|it| is_host_key(it)) {
            let why = "expected 1 to 8 Ed25519, ECDSA or RSA public keys, each as TYPE BASE64";
            return Err(Refusal::invalid("host_keys", why));
        }
        check_plain_name("boot_id", &self.boot_id)?;
        check_plain_name("release", &self.release)?;
        check_plain_name("data_center", &self.data_center)?;
        check_plain_name("rack", &self.rack)
    }
}

/// The use of a machine's host keys for logins to its address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum KeyUse {
    /// They are not used, because the address is not this machine's.
    Unused,
    /// They are used unless the server has another key for the address.
    IfUnknown,
    /// An admin has approved them, so they replace any other key.
    Approved,
}

/// The answer to a check-in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MachineRole {
    /// It is a member of the ring.
    Known,
    /// It is a member, and no longer has the address that the ring shows.
    Moved,
    /// It came without data, and is no member yet.
    New,
    /// It has no data, and fits the place of a dead node.
    Replacement,
    /// It has data but is no member, or it claims an address that is another machine's.
    Stranger,
}

impl MachineRole {
    /// Returns the word.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Known => "known",
            Self::Moved => "moved",
            Self::New => "new",
            Self::Replacement => "replacement",
            Self::Stranger => "stranger",
        }
    }
}

/// A machine that has checked in.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Machine {
    /// Its id.
    pub id: String,
    /// The SHA-256 digest of its key.
    pub digest: String,
    /// The cluster of its join token.
    pub cluster: String,
    /// The data center of its join token.
    pub data_center: String,
    /// The name of its join token.
    pub join_token: String,
    /// The one of its addresses that the ring shows, or would show.
    pub address: String,
    /// The host id of the member that it is or was.
    #[serde(default, skip_serializing_if = "is_default")]
    pub host_id: Option<String>,
    /// Its last report. A member keeps the host keys with which it became one.
    pub report: MachineReport,
    /// The use of its host keys.
    pub key_use: KeyUse,
    /// The answer to its last report.
    pub answer: MachineRole,
    /// The time of its first check-in.
    pub since: u64,
    /// The time of the last check-in that changed its report or its answer.
    pub changed_at: u64,
}

impl Machine {
    /// Returns its rack. A configuration for another data center is the package's, and names none.
    pub fn rack(&self) -> Option<&str> {
        let MachineReport { data_center, rack, .. } = &self.report;
        let is_own = data_center.is_empty() || *data_center == self.data_center;
        (is_own && !rack.is_empty()).then_some(rack)
    }
}
