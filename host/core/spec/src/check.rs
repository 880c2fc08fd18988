//! What a specification can't ask for, whatever the cluster is.
use crate::{FORMAT, Place, Spec, duration::YEAR_MS};
use quorate_ring::{Keyspace, Replication};
use quorate_schedule::{FailureBudget, MaxOut};
use std::collections::BTreeSet;

/// The command that may run on the operator's machine instead of the nodes: it runs what it is
/// given, and nothing that is meant for a node.
const MAY_RUN_HERE: &str = "run";

/// The most handshakes at a time that make sense.
const MOST_HANDSHAKES: usize = 10_000;

/// Something that makes no sense, by itself or beside something else.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contradiction {
    /// What it is, in the words of the command line.
    pub what: String,
    /// What to do about it; empty where that says it all.
    pub hint: String,
}

fn wrong(what: impl Into<String>, hint: &str) -> Contradiction {
    Contradiction { what: what.into(), hint: hint.into() }
}

impl Spec {
    /// Refuses what makes no sense, before anybody is asked for a password and a ring is read.
    ///
    /// # Errors
    /// The first thing that doesn't.
    pub fn check(&self) -> Result<(), Contradiction> {
        if self.format != FORMAT {
            let what = format!(
                "the specification has format {}, this version reads {FORMAT}",
                self.format
            );
            return Err(wrong(what, ""));
        }
        let targets = &self.targets;
        let files = [&targets.host_file, &targets.inventory];
        if targets.seeds.is_empty() && targets.hosts.is_empty() && files.iter().all(|f| f.is_none())
        {
            return Err(wrong(
                "no host is named",
                "name one with --seed-host, --host, --host-file or --inventory",
            ));
        }
        if targets.inventory_group.is_some() && targets.inventory.is_none() {
            return Err(wrong(
                "--inventory-group is of no inventory",
                "name its file with --inventory",
            ));
        }
        for (flag, number) in
            [("-j", self.order.max_concurrency), ("--stop-after", self.order.stop_after)]
        {
            if number == Some(0) {
                return Err(wrong(
                    format!("{flag} 0 starts no node"),
                    "leave it out, or allow one node at least",
                ));
            }
        }
        self.numbers_make_sense()?;
        self.notify.check().map_err(|what| wrong(what, ""))?;
        if let Some(path) = self.clone().paths().find(|path| path.to_str().is_none()) {
            let what = format!("{}: its name isn't UTF-8, and a job keeps it", path.display());
            return Err(wrong(what, "name the file by another path"));
        }
        let mut given = BTreeSet::new();
        if let Some(twice) =
            self.guarantee.replications.iter().find(|keyspace| !given.insert(&keyspace.name))
        {
            return Err(wrong(
                format!("--rf: keyspace {} is given twice", twice.name),
                "all its data centers go into one: --rf KEYSPACE:DC=N,DC=N",
            ));
        }
        if let Some(id) = &self.job {
            check_job_id(id)
                .map_err(|what| wrong(format!("--enforced-job-id {id:?}: {what}"), ""))?;
        }
        // The others are Cassandra's own, and say that there is nothing to guard.
        let can_be_given = |keyspace: &&Keyspace| match &keyspace.replication {
            Replication::Simple(factor) => factor.all > 0,
            Replication::NetworkTopology(factors) => factors.values().any(|factor| factor.all > 0),
            Replication::Everywhere | Replication::Local | Replication::Meta(_) => false,
        };
        if let Some(bad) = self.guarantee.replications.iter().find(|given| !can_be_given(given)) {
            let what = format!("--rf: {} would have no replica to guard", bad.name);
            return Err(wrong(what, "KEYSPACE:DC=N,DC=N, or KEYSPACE=N for SimpleStrategy"));
        }
        let is_alone = self.words.is_empty() && self.arguments.is_empty();
        if self.line.is_some() && (self.place == Place::Node || !is_alone) {
            return Err(wrong("a command line in one word is for `par`, and stands alone", ""));
        }
        if self.place != Place::Node && self.command != MAY_RUN_HERE {
            let what = format!("`{}` is for nodes, and can't run on this machine", self.command);
            return Err(wrong(what, ""));
        }
        Ok(())
    }

    /// A command line refuses these one by one; from JSON they come as they are.
    fn numbers_make_sense(&self) -> Result<(), Contradiction> {
        let (order, limits) = (&self.order, &self.limits);
        for (flag, ms) in [
            ("--node-done-pause", Some(order.node_done_pause_ms)),
            ("--timeout", limits.timeout_ms),
            ("--stable", Some(limits.stable_ms)),
            ("--round-pause", Some(limits.round_pause_ms)),
            ("--nodetool-timeout", Some(self.nodetool.timeout_ms)),
        ] {
            if ms.is_some_and(|ms| ms > YEAR_MS) {
                return Err(wrong(format!("{flag}: a year is the most"), ""));
            }
        }
        if matches!(self.guarantee.max_out, MaxOut::Nodes(0) | MaxOut::Percent(0 | 101..)) {
            return Err(wrong("--max-out: one node at least, or 1 to 100%", ""));
        }
        if matches!(order.max_failures, FailureBudget::Percent(101..)) {
            return Err(wrong("--max-failures: 100% is the most", ""));
        }
        if !(1..=MOST_HANDSHAKES).contains(&self.login.handshakes) {
            return Err(wrong(format!("--ssh-handshakes: 1 to {MOST_HANDSHAKES}"), ""));
        }
        Ok(())
    }
}

/// Whether a text can be a job's id: a name that no file system minds.
///
/// # Errors
/// In words: what an id is.
pub fn check_job_id(text: &str) -> Result<(), String> {
    let usable = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    let begins = text.starts_with(|c: char| c.is_ascii_alphanumeric());
    match begins && text.len() <= 64 && text.chars().all(usable) {
        true => Ok(()),
        false => Err("1 to 64 letters, digits, `-`, `_` and `.`, a letter or digit first".into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Targets, WebAddress};
    use quorate_ring::KeyspaceName;

    #[test]
    fn an_id_is_a_name_that_no_file_system_minds() {
        for good in ["90642c11-4714-44c4-a13a-94b86f09e3bb", "OPS-1234.1", "7"] {
            assert!(check_job_id(good).is_ok(), "{good}");
        }
        for bad in ["", ".", "..", "-x", "a/b", "a b", "ä", "a\n", &"x".repeat(65)] {
            assert!(check_job_id(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn what_makes_no_sense_is_told_and_nothing_else_is() {
        let good =
            || Spec::new("restart", Targets { seeds: vec!["n1".into()], ..Targets::default() });
        assert_eq!(good().check(), Ok(()));
        let with = |change: fn(&mut Spec)| {
            let mut spec = good();
            change(&mut spec);
            spec.check().unwrap_err().what
        };
        for (what, text) in [
            (with(|spec| spec.format = 9), "format 9"),
            (with(|spec| spec.targets.seeds.clear()), "no host"),
            (with(|spec| spec.targets.inventory_group = Some("db".into())), "no inventory"),
            (with(|spec| spec.order.max_concurrency = Some(0)), "-j 0"),
            (with(|spec| spec.order.stop_after = Some(0)), "--stop-after 0"),
            (with(|spec| spec.order.node_done_pause_ms = u64::MAX), "--node-done-pause"),
            (with(|spec| spec.limits.timeout_ms = Some(YEAR_MS + 1)), "--timeout"),
            (with(|spec| spec.guarantee.max_out = MaxOut::Nodes(0)), "--max-out"),
            (with(|spec| spec.guarantee.max_out = MaxOut::Percent(120)), "--max-out"),
            (with(|spec| spec.order.max_failures = FailureBudget::Percent(101)), "--max-failures"),
            (with(|spec| spec.login.handshakes = 0), "--ssh-handshakes"),
            (
                with(|spec| {
                    let replication = Replication::Local;
                    spec.guarantee.replications =
                        vec![Keyspace { name: KeyspaceName::new("shop"), replication }];
                }),
                "no replica to guard",
            ),
            (
                with(|spec| spec.place = Place::Here { directory: "/".into(), nodetool: true }),
                "`restart` is for nodes",
            ),
            (with(|spec| spec.job = Some("..".into())), "--enforced-job-id"),
            (with(|spec| spec.notify.commands.push(" ".into())), "--notify:"),
            (with(|spec| spec.notify.urls.push(WebAddress::given("hooks"))), "--notify-url:"),
            (with(|spec| spec.notify.after_ms = u64::MAX), "--notify-after"),
            (with(|spec| spec.line = Some("ssh {}".into())), "for `par`"),
        ] {
            assert!(what.contains(text), "{what}");
        }
    }
}
