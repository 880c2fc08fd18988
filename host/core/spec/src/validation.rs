//! Validation of a [`Spec`] that needs no cluster.
use crate::{ExecutionSite, SPEC_FORMAT, Spec, duration::YEAR_MS};
use quorate_ring::{Keyspace, Replication};
use quorate_schedule::{FailureBudget, MaxOut};
use std::collections::BTreeSet;

/// The only command that may run on the operator's machine instead of the nodes. It runs only what
/// it is given, and nothing that is meant for a node.
const LOCAL_COMMAND: &str = "run";

/// The upper limit of `--ssh-handshakes`.
const MAX_HANDSHAKES: usize = 10_000;

/// A setting that is invalid, alone or in combination with another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpecError {
    /// The problem, in terms of command-line flags.
    pub message: String,
    /// How to fix it. Empty if the message is enough.
    pub hint: String,
}

fn spec_error(message: impl Into<String>, hint: &str) -> SpecError {
    SpecError { message: message.into(), hint: hint.into() }
}

impl Spec {
    /// Validates the spec. Runs before any password prompt or ring read.
    ///
    /// # Errors
    /// The first problem found.
    pub fn validate(&self) -> Result<(), SpecError> {
        if self.format != SPEC_FORMAT {
            let message = format!(
                "the job specification has format {}, but this version of quorate reads format \
                 {SPEC_FORMAT}",
                self.format
            );
            return Err(spec_error(message, ""));
        }
        let targets = &self.targets;
        let files = [&targets.host_file, &targets.inventory];
        if targets.seeds.is_empty()
            && targets.hosts.is_empty()
            && files.iter().all(|f| f.is_none())
            && self.new_cluster.is_none()
        {
            return Err(spec_error(
                "no cluster or host given",
                "pass -c NAME, --seed-host, --node, --node-file or --inventory",
            ));
        }
        if targets.inventory_group.is_some() && targets.inventory.is_none() {
            return Err(spec_error("--inventory-group needs an inventory", "add --inventory FILE"));
        }
        for (flag, number) in
            [("-j", self.order.max_concurrency), ("--stop-after", self.order.stop_after)]
        {
            if number == Some(0) {
                return Err(spec_error(
                    format!("{flag} 0 would run on no node"),
                    "use 1 or more, or omit the flag",
                ));
            }
        }
        self.validate_numbers()?;
        self.notify.validate().map_err(|message| spec_error(message, ""))?;
        if let Some(path) = self.clone().paths_mut().find(|path| path.to_str().is_none()) {
            let message = format!(
                "cannot save the path {} with the job: it is not valid UTF-8",
                path.display()
            );
            return Err(spec_error(message, "rename the file, or use another path to it"));
        }
        let mut given = BTreeSet::new();
        if let Some(twice) =
            self.guarantee.replications.iter().find(|keyspace| !given.insert(&keyspace.name))
        {
            return Err(spec_error(
                format!("--rf: keyspace {} is given twice", twice.name),
                "list all its data centers in one flag: --rf KEYSPACE:DC=N,DC=N",
            ));
        }
        if let Some(id) = &self.job {
            check_job_id(id).map_err(|message| {
                spec_error(format!("--enforced-job-id {id:?}: {message}"), "")
            })?;
        }
        self.checks.validate().map_err(|why| spec_error(why, ""))?;
        if let Some(tag) = &self.provider.tag {
            check_job_id(tag).map_err(|why| spec_error(format!("--provider-tag: {why}"), ""))?;
        }
        // The other strategies are Cassandra's own, and mean that there is nothing to guard.
        let can_be_given = |keyspace: &&Keyspace| match &keyspace.replication {
            Replication::Simple(factor) => factor.total > 0,
            Replication::NetworkTopology(factors) => {
                factors.values().any(|factor| factor.total > 0)
            }
            Replication::Everywhere | Replication::Local | Replication::Meta(_) => false,
        };
        if let Some(bad) = self.guarantee.replications.iter().find(|given| !can_be_given(given)) {
            let message = format!("--rf: keyspace {} needs at least one replica", bad.name);
            return Err(spec_error(
                message,
                "use --rf KEYSPACE:DC=N,DC=N, or --rf KEYSPACE=N for SimpleStrategy",
            ));
        }
        let is_alone = self.words.is_empty() && self.arguments.is_empty();
        if self.local_command_line.is_some() && (self.site == ExecutionSite::Node || !is_alone) {
            return Err(spec_error(
                "a command line in one string is only for `par`, and takes no other arguments",
                "",
            ));
        }
        if self.site != ExecutionSite::Node && self.command != LOCAL_COMMAND {
            let message = format!("`{}` runs only on nodes, not on this machine", self.command);
            return Err(spec_error(message, ""));
        }
        Ok(())
    }

    /// Checks the ranges of numbers. The command line checks each flag itself, but values from JSON
    /// arrive unchecked.
    fn validate_numbers(&self) -> Result<(), SpecError> {
        let (order, limits) = (&self.order, &self.limits);
        for (flag, ms) in [
            ("--node-done-pause", Some(order.node_done_pause_ms)),
            ("--timeout", limits.timeout_ms),
            ("--stable", Some(limits.stable_ms)),
            ("--round-pause", Some(limits.round_pause_ms)),
            ("--nodetool-timeout", Some(self.nodetool.timeout_ms)),
        ] {
            if ms.is_some_and(|ms| ms > YEAR_MS) {
                return Err(spec_error(format!("{flag}: the maximum is one year"), ""));
            }
        }
        if matches!(self.guarantee.max_out, MaxOut::Nodes(0) | MaxOut::Percent(0 | 101..)) {
            return Err(spec_error("--max-out: expected at least 1 node, or 1% to 100%", ""));
        }
        if matches!(order.max_failures, FailureBudget::Percent(101..)) {
            return Err(spec_error("--max-failures: the maximum is 100%", ""));
        }
        if !(1..=MAX_HANDSHAKES).contains(&self.login.max_handshakes) {
            return Err(spec_error(
                format!("--ssh-handshakes: expected 1 to {MAX_HANDSHAKES}"),
                "",
            ));
        }
        Ok(())
    }
}

/// Checks that `text` can be a job id, which must be a safe file name.
///
/// # Errors
/// A description of valid ids.
pub fn check_job_id(text: &str) -> Result<(), String> {
    let usable = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    let begins = text.starts_with(|c: char| c.is_ascii_alphanumeric());
    match begins && text.len() <= 64 && text.chars().all(usable) {
        true => Ok(()),
        false => Err(
            "expected 1 to 64 letters, digits, `-`, `_` or `.`, beginning with a letter or digit"
                .into(),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Targets, WebAddress};
    use quorate_ring::KeyspaceName;

    #[test]
    fn job_id_must_be_a_safe_file_name() {
        for good in ["90642c11-4714-44c4-a13a-94b86f09e3bb", "OPS-1234.1", "7"] {
            assert!(check_job_id(good).is_ok(), "{good}");
        }
        for bad in ["", ".", "..", "-x", "a/b", "a b", "ä", "a\n", &"x".repeat(65)] {
            assert!(check_job_id(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn validate_rejects_only_invalid_specs() {
        let good =
            || Spec::new("restart", Targets { seeds: vec!["n1".into()], ..Targets::default() });
        assert_eq!(good().validate(), Ok(()));
        let with = |change: fn(&mut Spec)| {
            let mut spec = good();
            change(&mut spec);
            spec.validate().unwrap_err().message
        };
        for (message, text) in [
            (with(|spec| spec.format = 9), "format 9"),
            (with(|spec| spec.targets.seeds.clear()), "no cluster or host"),
            (with(|spec| spec.targets.inventory_group = Some("db".into())), "needs an inventory"),
            (with(|spec| spec.order.max_concurrency = Some(0)), "-j 0"),
            (with(|spec| spec.order.stop_after = Some(0)), "--stop-after 0"),
            (with(|spec| spec.order.node_done_pause_ms = u64::MAX), "--node-done-pause"),
            (with(|spec| spec.limits.timeout_ms = Some(YEAR_MS + 1)), "--timeout"),
            (with(|spec| spec.guarantee.max_out = MaxOut::Nodes(0)), "--max-out"),
            (with(|spec| spec.guarantee.max_out = MaxOut::Percent(120)), "--max-out"),
            (with(|spec| spec.order.max_failures = FailureBudget::Percent(101)), "--max-failures"),
            (with(|spec| spec.login.max_handshakes = 0), "--ssh-handshakes"),
            (
                with(|spec| {
                    let replication = Replication::Local;
                    spec.guarantee.replications =
                        vec![Keyspace { name: KeyspaceName::new("shop"), replication }];
                }),
                "needs at least one replica",
            ),
            (
                with(|spec| {
                    spec.site = ExecutionSite::Local { directory: "/".into(), nodetool: true }
                }),
                "`restart` runs only on nodes",
            ),
            (with(|spec| spec.job = Some("..".into())), "--enforced-job-id"),
            (with(|spec| spec.notify.commands.push(" ".into())), "--notify:"),
            (
                with(|spec| spec.notify.urls.push(WebAddress::new_unchecked("hooks"))),
                "--notify-url:",
            ),
            (with(|spec| spec.notify.after_ms = u64::MAX), "--notify-after"),
            (with(|spec| spec.local_command_line = Some("ssh {}".into())), "for `par`"),
        ] {
            assert!(message.contains(text), "{message}");
        }
    }
}
