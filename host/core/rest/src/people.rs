//! The people who use single sign-on, and the logins of the command line.
use quorate_views::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The beginning of the secret that `quorate login` makes. 64 random hexadecimal digits follow.
pub const LOGIN_PREFIX: &str = "qrt_login_";

/// A person who has logged in by single sign-on.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Person {
    pub name: String,
    pub issuer: String,
    pub subject: String,
    /// The number of valid logins.
    pub logins: usize,
}

/// A request to turn a secret into a token. Repeat it until a person has confirmed its code.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewLogin {
    #[schemars(pattern("^qrt_login_[0-9a-f]{64}$"))]
    pub secret: String,
}

/// The state of a login of the command line.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(!default)]
pub struct Login {
    /// The page on which a person enters the code.
    pub url: String,
    pub code: String,
    /// Null until the code is confirmed.
    pub person: Option<String>,
    pub expires: Option<Timestamp>,
}
