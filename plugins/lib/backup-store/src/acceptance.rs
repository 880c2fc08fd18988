//! The flags with which an operator accepts a damaged or partial backup. They are tunable, because
//! damage may show only after hours of downloads, which a new job would repeat.
use crate::{
    judge::Loss,
    remains::{first_few, keyspace_of},
};
use quorate_membership::flags;
use quorate_sdk::{
    Argument, ArgumentKind, Failure, Host, Node, Remedy, ResultNote, Tunables, argument,
};
use std::collections::BTreeSet;

const RISK: &str = "writes that only the lost copy had are gone, and rows that only it had \
                    deleted come back";
const LOST_ROLES: &str = "create the lost roles again. Try to log in as the superuser cassandra \
                          with the password cassandra. If that works, change the password now";

/// The present values of `--accept-incomplete` and `--accept-loss`.
#[derive(Clone, Debug)]
pub struct Acceptance {
    accepts_incomplete: bool,
    lost_keyspaces: Vec<String>,
}

fn refusal(node: &Node<impl Host>, why: &str, settings: &str) -> Failure {
    // This stage is the dry run of a restore, which nobody continues.
    if node.context().stage == "preview" {
        return Failure::new("refused", why).with_remedy(Remedy::NewJob);
    }
    let job = &node.context().job;
    let way = format!("run `quorate set {job} {settings}` and retry; no download is repeated");
    Failure::new("refused", format!("{why}. To go on with this job, {way}"))
        .with_remedy(Remedy::Retry)
}

impl Acceptance {
    /// Describes the two flags.
    pub fn arguments() -> [Argument; 2] {
        let incomplete = "Go on without bad files or missing nodes of the backup";
        let loss = "Let this keyspace lose rows of which no whole copy is left";
        [
            argument("accept-incomplete", ArgumentKind::Flag, incomplete),
            Argument { help: loss.into(), ..flags::accept_loss() },
        ]
        .map(|flag| Argument { tunable: true, ..flag })
    }

    /// Reads the flags, with the changes of `quorate set`.
    ///
    /// # Errors
    /// The host cannot provide the values.
    pub fn read(node: &Node<impl Host + Tunables>) -> Result<Self, Failure> {
        let args = node.tuned()?;
        Ok(Self {
            accepts_incomplete: args.flag("accept-incomplete")?,
            lost_keyspaces: args.texts("accept-loss")?,
        })
    }

    /// Returns `true` with `--accept-incomplete`.
    pub fn accepts_incomplete(&self) -> bool {
        self.accepts_incomplete
    }

    /// Returns `true` if `--accept-loss` names this keyspace, or the keyspace of this table.
    pub fn accepts_loss(&self, name: &str) -> bool {
        self.lost_keyspaces.iter().any(|keyspace| keyspace == keyspace_of(name))
    }

    /// Warns of the risk of going on. `what` says what the backup lacks.
    ///
    /// # Errors
    /// `--accept-incomplete` is not given (code `refused`).
    pub fn require(&self, node: &Node<impl Host>, what: &str) -> Result<(), Failure> {
        if !self.accepts_incomplete {
            let why = format!("{what}. --accept-incomplete uses the other replicas, but {RISK}");
            return Err(refusal(node, &why, "accept-incomplete=true"));
        }
        node.warn(&format!("{what}: {RISK}"));
        node.note(ResultNote::partial(format!("the backup was incomplete, so {RISK}")));
        Ok(())
    }

    /// Warns of the losses, and notes them in the job's result.
    ///
    /// # Errors
    /// `--accept-loss` does not name the keyspace of one (code `refused`).
    pub fn check_losses(&self, node: &Node<impl Host>, losses: &[Loss]) -> Result<(), Failure> {
        let refused = Vec::from_iter(losses.iter().filter(|loss| !self.accepts_loss(&loss.name)));
        if refused.is_empty() {
            Self::report(node, losses);
            return Ok(());
        }
        let keyspaces = BTreeSet::from_iter(refused.iter().map(|loss| keyspace_of(&loss.name)));
        let mut why = first_few(&refused, "; ")
            + ". Choose another backup, or give up those rows with --accept-loss KEYSPACE";
        if keyspaces.contains("system_auth") {
            why += ". Lost roles cannot log in, and Cassandra may create its default superuser";
        }
        let settings = Vec::from_iter(keyspaces.iter().map(|name| format!("accept-loss={name}")));
        Err(refusal(node, &why, &settings.join(" ")))
    }

    /// Like [`Self::check_losses`], for losses that are accepted already.
    pub fn report(node: &Node<impl Host>, losses: &[Loss]) {
        if !losses.is_empty() {
            losses.iter().for_each(|loss| node.warn(&loss.to_string()));
            let names = first_few(losses.iter().map(|loss| &loss.name), ", ");
            node.note(ResultNote::partial(format!("rows may be missing in {names}")));
        }
        if losses.iter().any(Loss::is_of_roles) {
            node.note(ResultNote::next_step(LOST_ROLES));
        }
    }
}
