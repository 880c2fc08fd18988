//! The stages after the last install: `settle`, the storage modes and `sstables`.
use crate::{
    options::{STORAGE_MODE, STORAGE_MODES, UpgradeOptions},
    permissions::UpgradeHost,
    server,
    yaml::{self, parse, refused},
};
use quorate_confedit::Yaml;
use quorate_drift::Change;
use quorate_lifecycle::{Paths, Process, Release, Started, try_start};
use quorate_sdk::{
    Condition, Failure, Node, NodeFacts, NodeFactsExt, OnLost, Outcome, Remedy, WriteOptions,
};

/// How long the nodes get to agree on a schema.
const SCHEMA_TIMEOUT_MS: u64 = 600_000;

/// Waits for one schema. A node that is down or has another release holds up the final stages.
pub(crate) fn settle(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
) -> Result<Outcome, Failure> {
    node.wait(Condition::SchemaAgreed {}, Some(SCHEMA_TIMEOUT_MS))?;
    let (to, nodes) = (&options.to, node.host().topology()?.nodes);
    if let Some(absent) = nodes.iter().find(|one| options.is_irreversible() && one.state.0 != "UN")
    {
        let (address, state) = (&absent.address, &absent.state.0);
        let what = format!(
            "{address} is {state}, but irreversible stages need every node up and normal (UN)"
        );
        return Err(Failure::new("not-ready", what));
    }
    let mut others = nodes.iter().filter(|one| Release::of(one).as_ref() != Ok(to));
    let Some(first) = others.next() else {
        return Ok(Outcome::done(format!("every node runs {to}, and the schema agrees")));
    };
    let (count, all) = (others.count() + 1, nodes.len());
    let what = format!("{count} of {all} nodes do not run {to}, for example {}", first.address);
    if options.is_irreversible() {
        return Err(Failure::new("mixed", what));
    }
    node.warn("the cluster still has mixed versions: run a new job for the other nodes");
    node.note(quorate_sdk::ResultNote::Partial { text: what.clone() });
    Ok(Outcome::done(what))
}

/// Restarts a node in the mode at this index of [`STORAGE_MODES`].
pub(crate) fn set_storage_mode(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
    index: usize,
) -> Result<Outcome, Failure> {
    require_every_target(node)?;
    require_release(node, options)?;
    let (mode, paths) = (STORAGE_MODES[index], Paths::find(node, options.args)?);
    let (text, file) = paths.read_yaml(node)?;
    let mut yaml = parse(&text, &paths)?;
    let now = yaml::storage_mode(&yaml, &paths)?;
    let verify = |written: &Yaml| {
        let mut change = Change::new(&paths.conf_dir);
        change.add_keys(&paths.yaml, written.clone(), vec![STORAGE_MODE.into()]);
        change.verify(node, Some(&options.to))
    };
    // A tool such as Puppet may have written the mode without a restart.
    let runs_with_file = || -> Result<bool, Failure> {
        Ok(Process::find(node)?.is_some_and(|it| it.serves && !it.is_surely_older_than(&file))
            && verify(&yaml)?.conflict().is_none())
    };
    match STORAGE_MODES.iter().position(|known| *known == now) {
        Some(at) if at >= index && node.facts().is_up() && runs_with_file()? => {
            return Ok(Outcome::skipped(format!("already in mode {now}")));
        }
        Some(at) if at > index => {
            let why = format!(
                "the file has mode {now}, but Cassandra may not have loaded it: \
                 if it runs in mode {now}, restart it; \
                 otherwise set {mode} in the file"
            );
            return Err(refused(&paths, why));
        }
        Some(at) if at + 1 >= index => {}
        _ => return Err(refused(&paths, format!("cannot change the mode from {now} to {mode}"))),
    }
    yaml.set(STORAGE_MODE, mode).map_err(|why| refused(&paths, why))?;
    if !file.replaceable {
        return Err(refused(&paths, "this account can't replace the file; use --sudo"));
    }
    // The file changes while the node is stopped, so that it never tells more than what runs.
    options.service.take_down(node, true)?;
    let write = WriteOptions { replaces: file.sha256, ..WriteOptions::default() };
    if let Err(error) = node.host().write_atomic(&paths.yaml, yaml.text().as_bytes(), &write) {
        let failure = Failure::from(error);
        options.service.bring_up(node).map_err(|start| start.because(&failure))?;
        return Err(failure
            .because("cannot write the new mode; Cassandra was started again in the old one"));
    }
    match try_start(node, &options.service, &paths, options.limit_ms)? {
        Started::Healthy(_) => {
            verify(&yaml)?.require_applied(node)?;
            Ok(Outcome::done(format!("restarted in mode {mode}")))
        }
        Started::Not(failure) => Err(failure.because(format!("the node stays in mode {mode}"))),
    }
}

/// Rewrites the SSTables that have an older format.
pub(crate) fn upgrade_sstables(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
) -> Result<Outcome, Failure> {
    require_every_target(node)?;
    require_release(node, options)?;
    node.progress("rewriting SSTables");
    let mut words = vec!["upgradesstables".to_owned()];
    if let Some(jobs) = options.args.integer("sstable-jobs")? {
        words.extend(["-j".into(), jobs.to_string()]);
    }
    let output = node.nodetool(words).on_lost(OnLost::Again).check()?.stdout.text()?;
    // Some releases say so and exit with 0.
    if let Some(line) = output.lines().find(|line| line.starts_with("Aborted")) {
        return Err(Failure::new("exit", line));
    }
    Ok(Outcome::done("all SSTables are in the current format"))
}

/// A node that was skipped may have the old release, or the mode before the last.
fn require_every_target(node: &Node<impl UpgradeHost>) -> Result<(), Failure> {
    let what = "this stage needs every node, but the job has skipped some: start a new job";
    if node.context().left_out == 0 {
        Ok(())
    } else {
        Err(Failure::new("not-ready", what).with_remedy(Remedy::NewJob))
    }
}

/// Days may have passed since `settle`, in which somebody has taken this node back, or another.
fn require_release(node: &Node<impl UpgradeHost>, options: &UpgradeOptions) -> Result<(), Failure> {
    let differs = |one: &NodeFacts| Release::of(one).is_ok_and(|release| release != options.to);
    let nodes = node.host().topology()?.nodes;
    if let Some(other) = nodes.iter().find(|one| one.key != node.facts().key && differs(one)) {
        let what =
            format!("{} doesn't run {} any more: start a new job", other.address, options.to);
        return Err(Failure::new("mixed", what).with_remedy(Remedy::NewJob));
    }
    if differs(node.facts()) { server::require_release(node, &options.to) } else { Ok(()) }
}
