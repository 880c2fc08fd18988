//! API tokens, with their roles and scopes.
use crate::{cluster::Cluster, refusal::Refusal};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// What a token may do. Each role includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Reads.
    Viewer,
    /// Runs, controls and schedules tasks.
    Operator,
    /// Needs no approval. Without a scope, also manages clusters and tokens.
    Admin,
}

impl Role {
    /// Returns the role's name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Viewer => "viewer",
            Self::Operator => "operator",
            Self::Admin => "admin",
        }
    }
}

/// The rights that one group of the identity provider gives. The keys are those of a [`Token`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[expect(missing_docs, reason = "`Token` describes them")]
pub struct Group {
    pub name: String,
    pub role: Role,
    #[serde(default)]
    pub labels: BTreeMap<String, String>,
    #[serde(default)]
    pub commands: BTreeSet<String>,
    #[serde(default)]
    pub allow_shell: bool,
    #[serde(default)]
    pub allow_cql: bool,
    #[serde(default)]
    pub allow_stress: bool,
}

/// The people behind a token.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Owner {
    /// The person to whom it belongs.
    pub person: Option<String>,
    /// The people who have created it, or the tokens that led to it. They could know its secret.
    /// A maker without a person has its token's name instead.
    pub makers: BTreeSet<String>,
    /// The root token that has named its person, or its first maker. A root token has neither a
    /// person nor a maker. Unlike a shared maker, a shared issuer does not make two people one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issuer: Option<String>,
    /// The groups of a login that has several, strongest first.
    #[serde(skip)]
    pub groups: Vec<Group>,
}

impl Owner {
    fn is_unknown(&self) -> bool {
        self.person.is_none() && self.makers.is_empty()
    }
}

/// A token, without its secret. Times are milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Token {
    /// Its name. That of a [caller](Self::to_caller) appears in jobs and in the audit log.
    pub name: String,
    /// The SHA-256 digest of its secret.
    pub digest: String,
    /// The SHA-256 digest of a client certificate that stands in for the secret.
    pub certificate: Option<String>,
    /// Its role.
    pub role: Role,
    /// It applies only to clusters that have all these labels.
    pub labels: BTreeMap<String, String>,
    /// It may run and control only these commands; all if there are none.
    pub commands: BTreeSet<String>,
    /// It may give free text and files, which amount to a shell on the nodes.
    pub allow_shell: bool,
    /// It may run CQL statements; as a viewer's, only those that read.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_cql: bool,
    /// It may run `stress`, unless it is a viewer's.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_stress: bool,
    /// The time of its creation.
    pub created_at: u64,
    /// The time from which it is refused; `None` for never.
    pub expires_at: Option<u64>,
    /// Its person.
    #[serde(default, skip_serializing_if = "Owner::is_unknown")]
    pub owner: Owner,
}

/// Returns the person in a caller's name, which is `PERSON`, `PERSON/TOKEN` or `TOKEN`.
pub fn person_of(caller: &str) -> &str {
    caller.split_once('/').map_or(caller, |(person, _)| person)
}

/// Checks the name of a token or a schedule.
///
/// # Errors
/// The name is invalid.
pub fn check_name(name: &str) -> Result<(), Refusal> {
    quorate_spec::check_job_id(name).map_err(|why| Refusal::invalid("name", why))
}

impl Token {
    /// Returns a stored token as it acts: under the name `PERSON/TOKEN`, if it has a person.
    pub fn to_caller(&self) -> Self {
        let prefix = self.owner.person.as_ref().map(|person| format!("{person}/"));
        Self { name: prefix.unwrap_or_default() + &self.name, ..self.clone() }
    }

    /// Returns the names of all who could use this caller's secret.
    pub(crate) fn holders(&self) -> BTreeSet<String> {
        self.owner.makers.iter().cloned().chain([person_of(&self.name).to_owned()]).collect()
    }

    /// Returns the owner of a token that this caller creates; by default, the caller's person.
    pub fn owner_of_new_token(&self, person: Option<String>) -> Owner {
        let own = &self.owner;
        // Every token descends from a root token, so that one must be able to name two people.
        let (makers, issuer) = match own.is_unknown() && person.is_some() {
            true => (BTreeSet::new(), Some(self.name.clone())),
            false => (self.holders(), own.issuer.clone()),
        };
        Owner { person: person.or_else(|| own.person.clone()), makers, issuer, groups: Vec::new() }
    }

    pub(crate) fn with_rights_of(&self, group: &Group) -> Self {
        let Group { name: _, role, labels, commands, allow_shell, allow_cql, allow_stress } =
            group.clone();
        let owner = Owner { groups: Vec::new(), ..self.owner.clone() };
        Self { role, labels, commands, allow_shell, allow_cql, allow_stress, owner, ..self.clone() }
    }

    /// Returns the caller with the rights of each group in turn. One must allow a whole request.
    pub fn by_group(&self) -> Vec<Self> {
        match &self.owner.groups[..] {
            [] => vec![self.clone()],
            groups => groups.iter().map(|group| self.with_rights_of(group)).collect(),
        }
    }

    /// Returns the highest role that the caller has anywhere.
    pub fn highest_role(&self) -> Role {
        self.owner.groups.iter().map(|group| group.role).fold(self.role, Role::max)
    }

    /// Returns the rights that decide which buttons a page about this cluster has.
    pub fn on(&self, cluster: &Cluster) -> Self {
        let mut groups = self.owner.groups.clone();
        groups.retain(|group| cluster.has_labels(&group.labels));
        let Some(strongest) = groups.first() else { return self.clone() };
        let mut rights = self.with_rights_of(strongest);
        rights.owner.groups = groups;
        rights
    }

    /// Returns `true` if the token has not expired.
    pub fn is_valid(&self, now: u64) -> bool {
        self.expires_at.is_none_or(|end| now < end)
    }

    /// Returns `true` for an admin without a scope. Only such a token may change clusters and
    /// tokens, because either would let it leave a scope.
    pub fn is_full_admin(&self) -> bool {
        self.role == Role::Admin && self.labels.is_empty() && self.commands.is_empty()
    }

    /// Returns `true` if the cluster is in the token's scope.
    pub fn may_see(&self, cluster: &Cluster) -> bool {
        cluster.has_labels(&self.labels)
            || self.owner.groups.iter().any(|group| cluster.has_labels(&group.labels))
    }

    /// Checks that the token may run and control a command.
    ///
    /// # Errors
    /// It is a viewer's, or the command is outside its scope.
    pub fn check_command(&self, command: &str) -> Result<(), Refusal> {
        if self.role < Role::Operator {
            let message = format!("token {} has the role viewer, which may only read", self.name);
            let hint = "ask an admin for a token with the role operator";
            return Err(Refusal::forbidden("operator-needed", message, hint));
        }
        if self.commands.is_empty() || self.commands.contains(command) {
            return Ok(());
        }
        let allowed = Vec::from_iter(self.commands.iter().map(String::as_str)).join(", ");
        let message = format!("token {} may use only these commands: {allowed}", self.name);
        Err(Refusal::forbidden("command-not-allowed", message, "ask an admin for another token"))
    }

    /// Checks that the token may run CQL statements that read, or that change something.
    ///
    /// # Errors
    /// It lacks the permission, or it is a viewer's and `is_change` is set.
    pub fn check_cql(&self, is_change: bool) -> Result<(), Refusal> {
        if !self.allow_cql && !self.is_full_admin() {
            let message = format!("token {} may not run CQL statements", self.name);
            let hint = "ask an admin for a token with --allow-cql";
            return Err(Refusal::forbidden("cql-not-allowed", message, hint));
        }
        if is_change && self.role < Role::Operator {
            let message = format!(
                "token {} has the role viewer, which may run only SELECT, LIST, DESCRIBE and USE",
                self.name
            );
            let hint = "ask an admin for a token with the role operator and --allow-cql";
            return Err(Refusal::forbidden("operator-needed", message, hint));
        }
        Ok(())
    }

    /// Checks that the token may run and stop `stress`.
    ///
    /// # Errors
    /// It may not.
    pub fn check_stress(&self) -> Result<(), Refusal> {
        if self.allow_stress && self.role >= Role::Operator || self.is_full_admin() {
            return Ok(());
        }
        let message = format!("token {} may not run a stress", self.name);
        let hint = "ask an admin for a token with the role operator and --allow-stress";
        Err(Refusal::forbidden("stress-not-allowed", message, hint))
    }

    /// Checks that the token may give free text or a file for an argument.
    ///
    /// # Errors
    /// It may not.
    pub fn check_shell(&self, argument: &str) -> Result<(), Refusal> {
        if self.allow_shell || self.is_full_admin() {
            return Ok(());
        }
        let message = format!(
            "token {} may not set --{argument} to this value: free text and files can run any \
             program on the nodes",
            self.name
        );
        let hint = "ask an admin to save the value with the cluster, or for a token with \
                    --allow-shell";
        Err(Refusal::forbidden("shell-not-allowed", message, hint))
    }
}
