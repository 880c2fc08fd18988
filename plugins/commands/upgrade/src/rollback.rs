//! Returns one node to the old release, after a failure or for `--back`.
use crate::{
    data, java,
    options::UpgradeOptions,
    permissions::UpgradeHost,
    prepare::already_on_release,
    record::{DirectoryLayout, UpgradePhase, UpgradeRecord},
    server, yaml,
};
use quorate_lifecycle::{Release, StartLimit, StartLimits, Started, start_limit_ms, try_start};
use quorate_repair::embedded::{NodeRepair, forget_segments};
use quorate_sdk::{Condition, Failure, Node, Outcome, STAYS_OUT};

/// The stage `check` of `--back`.
pub(crate) fn check(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
) -> Result<Outcome, Failure> {
    let running = server::running_release(node)?;
    let Some(record) = rollback_record(node, options, running.as_ref())? else {
        return Ok(already_on_release(options));
    };
    if running.is_some() {
        options.service.check(node)?;
    }
    let changed = record.changed_since(node)?;
    if !changed.is_empty() {
        node.warn(&format!("the rollback also undoes later changes to {changed}"));
    }
    Ok(Outcome::done(format!("ready to roll back from {} to {}", record.to, record.from)))
}

/// The stage `back`.
pub(crate) fn run(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
) -> Result<Outcome, Failure> {
    let running = server::running_release(node)?;
    let Some(mut record) = rollback_record(node, options, running.as_ref())? else {
        return Ok(already_on_release(options));
    };
    if record.phase.lacks_data() {
        recover_data(node, options, &mut record)?;
    } else {
        server::stop_in_any_state(node, &options.service, &record, running.is_some())?;
        revert(node, options, &mut record)?;
    }
    Ok(Outcome::done(format!("rolled back from {} to {}", record.to, record.from)))
}

/// Returns the record from which the node is rolled back, or `None` if it is back already. Changes
/// nothing.
fn rollback_record(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
    running: Option<&Release>,
) -> Result<Option<UpgradeRecord>, Failure> {
    let fits = |record: &UpgradeRecord| {
        record.from == options.to
            && running.is_none_or(|runs| [&record.from, &record.to].contains(&runs))
    };
    let is_back = running == Some(&options.to);
    match UpgradeRecord::read(node)?.filter(fits) {
        None | Some(UpgradeRecord { phase: UpgradePhase::Old | UpgradePhase::New, .. })
            if is_back =>
        {
            Ok(None)
        }
        None | Some(UpgradeRecord { phase: UpgradePhase::Old, .. }) => Err(Failure::new(
            "record",
            format!(
                "cannot roll back: ~/.quorate-upgrade has no record of an upgrade from {}",
                options.to
            ),
        )),
        Some(record) => {
            options.installer.require()?;
            if record.phase == UpgradePhase::New {
                require_old_directories(node, &record)?;
            }
            require_possible(node, options, &record)?;
            Ok(Some(record))
        }
    }
}

/// Fails if the old release couldn't start on the node's data, or would lack its Java.
pub(crate) fn require_possible(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
    record: &UpgradeRecord,
) -> Result<(), Failure> {
    needs_snapshot(node, options, record)?;
    java::require_old(node, options, record)
}

/// Fails where the node has writes in a directory that its old yaml doesn't name.
fn require_old_directories(
    node: &Node<impl UpgradeHost>,
    record: &UpgradeRecord,
) -> Result<(), Failure> {
    let now = record.paths.directories(node)?;
    let DirectoryLayout { data, others } = &record.layout;
    let old = [&data[..], others].concat();
    let used = now.data.into_iter().chain(now.local_system_data).chain([now.commitlog]);
    let renamed: Vec<_> = used.filter(|dir| !old.contains(dir)).collect();
    if renamed.is_empty() {
        return Ok(());
    }
    let old = data::directory_identities(node, record, &old)?;
    let mut pairs = renamed.iter().zip(data::directory_identities(node, record, &renamed)?);
    match pairs.find(|(_, identity)| !old.contains(identity)) {
        None => Ok(()),
        Some((dir, _)) => {
            let what = format!(
                "the old cassandra.yaml does not list {dir}: the node would lose the data in it"
            );
            Err(Failure::new("not-ready", what))
        }
    }
}

/// Whether the old release needs the snapshot's data; fails where it can't or mayn't have them.
fn needs_snapshot(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
    record: &UpgradeRecord,
) -> Result<bool, Failure> {
    if record.phase != UpgradePhase::Restoring {
        let Some(why) = data::describe_unreadable(node, record, &record.from)? else {
            data::require_old_names(node, record)?;
            return yaml::require_old_mode(node, record).map(|()| false);
        };
        if !options.from_snapshot {
            let way =
                "use --back --from-snapshot to roll back without the writes since the snapshot";
            return Err(Failure::new("no-way-back", format!("{why}; {way}")));
        }
    }
    data::require_snapshot(node, record)?;
    StartLimits::new(node, &record.paths).check().map(|()| true)
}

/// Returns a stopped node to the old release. If its data comes from the snapshot, the result is
/// [`STAYS_OUT`].
pub(crate) fn revert(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
    record: &mut UpgradeRecord,
) -> Result<(), Failure> {
    let end = reinstall(node, options, record)
        .map_err(|failure| failure.because("the node is stopped and was not rolled back"))
        .and_then(|()| start(node, options, record));
    if !record.phase.lacks_data() {
        return end.and_then(|()| record.save_phase(node, UpgradePhase::Old));
    }
    let (from, job) = (&record.from, &node.context().job);
    let next = format!(
        "it runs {from} without clients; repair it with `quorate continue {job} --retry-failed`"
    );
    Err(stays_out(record, &end.map_or_else(|failure| failure.message, |()| next)))
}

/// The data comes first, since an install may start the old release by itself.
fn reinstall(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
    record: &mut UpgradeRecord,
) -> Result<(), Failure> {
    let restores = needs_snapshot(node, options, record)?;
    record.save_phase(
        node,
        if restores { UpgradePhase::Restoring } else { UpgradePhase::Changing },
    )?;
    let limits = StartLimits::new(node, &record.paths);
    let restore_configuration = || {
        record.restore_configuration(node)?;
        if restores { limits.reset_to_no_clients() } else { Ok(()) }
    };
    if restores {
        limits.add(&[StartLimit::NoStart { activity: "restored" }])?;
        data::restore(node, record)?;
    }
    // Before the install for one that starts the service, and after it for one that writes files.
    restore_configuration()?;
    let installed = record.install(node, &options.installer, &record.from);
    server::halt(node, &options.service, record)?;
    installed?;
    restore_configuration()?;
    record.restore_service(node)?;
    java::restore(node, options, record)?;
    if restores {
        forget_segments(node)?;
        record.save_phase(node, UpgradePhase::Unrepaired)?;
    }
    Ok(())
}

fn start(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
    record: &UpgradeRecord,
) -> Result<(), Failure> {
    if record.phase.lacks_data() {
        return start_closed(node, options, record);
    }
    match try_start(node, &options.service, &record.paths, options.limit_ms)? {
        Started::Healthy(_) => server::require_release(node, &record.from),
        Started::Not(failure) => {
            Err(failure
                .because(format!("the node isn't healthy on the old version {}", record.from)))
        }
    }
}

/// Starts a node that has the snapshot's data. Without clients, it cannot pass the health checks.
fn start_closed(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
    record: &UpgradeRecord,
) -> Result<(), Failure> {
    StartLimits::new(node, &record.paths).reset_to_no_clients()?;
    options.service.bring_up(node)?;
    let limit_ms = Some(start_limit_ms(node, options.limit_ms));
    node.wait(Condition::Mode { is: "NORMAL".into() }, limit_ms)?;
    node.wait(Condition::State { is: "UN".into() }, limit_ms)?;
    server::require_release(node, &record.from)
}

/// Continues with a node that lacks data: finishes its restore, or else repairs it.
pub(crate) fn recover_data(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
    record: &mut UpgradeRecord,
) -> Result<(), Failure> {
    if record.phase == UpgradePhase::Restoring {
        server::halt(node, &options.service, record)
            .map_err(|failure| stays_out(record, &failure.message))?;
        return revert(node, options, record);
    }
    repair(node, options, record).map_err(|failure| stays_out(record, &failure.message))?;
    record.save_phase(node, UpgradePhase::Old)
}

fn repair(
    node: &Node<impl UpgradeHost>,
    options: &UpgradeOptions,
    record: &UpgradeRecord,
) -> Result<(), Failure> {
    let line = record.from.line();
    for other in node.host().topology()?.nodes {
        if other.key != node.facts().key && Release::of(&other)?.line() != line {
            let what = format!("cannot repair until {} runs {line} too", other.address);
            return Err(Failure::new("mixed", what));
        }
    }
    // The restart ends the repair of an earlier attempt, and the stage's gates ask for one.
    options.service.check(node)?;
    server::stop_with_optional_drain(node, &options.service, record)?;
    start(node, options, record)?;
    node.wait(Condition::SchemaAgreed {}, Some(options.limit_ms))?;
    NodeRepair::new(node, "snapshot").all_keyspaces()?;
    StartLimits::new(node, &record.paths).open_to_clients(None)
}

fn stays_out(record: &UpgradeRecord, what: &str) -> Failure {
    let tag = &record.tag;
    Failure::new(
        STAYS_OUT,
        format!("the node is missing the writes since the snapshot {tag}: {what}"),
    )
}
