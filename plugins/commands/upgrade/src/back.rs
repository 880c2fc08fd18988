//! One node's way back to the old release, after a failure or for `--back`.
use crate::{
    data, java,
    options::Options,
    prepare::arrived,
    record::{Layout, Phase, Record},
    server::{self, Access},
};
use quorate_lifecycle::{Release, Started, full_repair_options, try_start};
use quorate_sdk::{Failure, Node, Outcome, STAYS_OUT};

/// The stage `check` of `--back`.
pub(crate) fn check(node: &Node<impl Access>, options: &Options) -> Result<Outcome, Failure> {
    let running = server::running(node)?;
    let Some(record) = way_back(node, options, running.as_ref())? else {
        return Ok(arrived(options));
    };
    if running.is_some() {
        options.service.check(node)?;
    }
    let changed = record.changed_since(node)?;
    if !changed.is_empty() {
        node.warn(&format!(
            "going back also undoes what has changed since the upgrade in {changed}"
        ));
    }
    Ok(Outcome::done(format!("{} can become {} again", record.to, record.from)))
}

/// The stage `back`.
pub(crate) fn run(node: &Node<impl Access>, options: &Options) -> Result<Outcome, Failure> {
    let running = server::running(node)?;
    let Some(mut record) = way_back(node, options, running.as_ref())? else {
        return Ok(arrived(options));
    };
    if record.phase.lacks_data() {
        mend(node, options, &mut record)?;
    } else {
        server::stop_in_any_state(node, &options.service, running.is_some())?;
        take_back(node, options, &mut record)?;
    }
    Ok(Outcome::done(format!("taken back from {} to {}", record.to, record.from)))
}

/// The record by which the node goes back, or none where it is back. Changes nothing.
fn way_back(
    node: &Node<impl Access>,
    options: &Options,
    running: Option<&Release>,
) -> Result<Option<Record>, Failure> {
    let fits = |record: &Record| {
        record.from == options.to
            && running.is_none_or(|runs| [&record.from, &record.to].contains(&runs))
    };
    let is_back = running == Some(&options.to);
    match Record::read(node)?.filter(fits) {
        None | Some(Record { phase: Phase::Old | Phase::New, .. }) if is_back => Ok(None),
        None | Some(Record { phase: Phase::Old, .. }) => Err(Failure::new(
            "record",
            format!("~/.quorate-upgrade tells of no upgrade from {} to take back", options.to),
        )),
        Some(record) => {
            options.installer.require()?;
            if record.phase == Phase::New {
                require_old_directories(node, &record)?;
            }
            require_way(node, options, &record)?;
            Ok(Some(record))
        }
    }
}

/// Fails if the old release couldn't start on the node's data, or would lack its Java.
pub(crate) fn require_way(
    node: &Node<impl Access>,
    options: &Options,
    record: &Record,
) -> Result<(), Failure> {
    needs_snapshot(node, options, record)?;
    java::require_old(node, options, record)
}

/// Fails where the node has writes in a directory that its old yaml doesn't name.
fn require_old_directories(node: &Node<impl Access>, record: &Record) -> Result<(), Failure> {
    let now = record.paths.directories(node)?;
    let Layout { data, others } = &record.layout;
    let old = [&data[..], others].concat();
    let used = now.data.into_iter().chain(now.local_system_data).chain([now.commitlog]);
    let renamed: Vec<_> = used.filter(|dir| !old.contains(dir)).collect();
    if renamed.is_empty() {
        return Ok(());
    }
    let old = data::identify(node, record, &old)?;
    let mut pairs = renamed.iter().zip(data::identify(node, record, &renamed)?);
    match pairs.find(|(_, identity)| !old.contains(identity)) {
        None => Ok(()),
        Some((dir, _)) => {
            let what =
                format!("the old yaml doesn't name {dir}: the node would lack what is there");
            Err(Failure::new("not-ready", what))
        }
    }
}

/// Whether the old release needs the snapshot's data; fails where it can't or mayn't have them.
fn needs_snapshot(
    node: &Node<impl Access>,
    options: &Options,
    record: &Record,
) -> Result<bool, Failure> {
    if record.phase != Phase::Restoring {
        let Some(why) = data::unreadable(node, record, &record.from)? else {
            data::require_old_names(node, record)?;
            return data::require_old_mode(node, record).map(|()| false);
        };
        if !options.from_snapshot {
            let way = "--back --from-snapshot goes back without the writes since the snapshot";
            return Err(Failure::new("no-way-back", format!("{why}; {way}")));
        }
    }
    data::require_snapshot(node, record).map(|()| true)
}

/// Takes a stopped node back. Where its data comes from the snapshot, that ends in [`STAYS_OUT`].
pub(crate) fn take_back(
    node: &Node<impl Access>,
    options: &Options,
    record: &mut Record,
) -> Result<(), Failure> {
    let end = reinstall(node, options, record)
        .map_err(|failure| failure.because("the node is stopped and wasn't taken back"))
        .and_then(|()| start(node, options, record));
    if !record.phase.lacks_data() {
        return end.and_then(|()| record.enter(node, Phase::Old));
    }
    let next = format!("it runs {}, and `continue --retry-failed` repairs it", record.from);
    Err(stays_out(record, &end.map_or_else(|failure| failure.message, |()| next)))
}

/// The data comes first, since an install may start the old release by itself.
fn reinstall(
    node: &Node<impl Access>,
    options: &Options,
    record: &mut Record,
) -> Result<(), Failure> {
    let restores = needs_snapshot(node, options, record)?;
    record.enter(node, if restores { Phase::Restoring } else { Phase::Changing })?;
    if restores {
        data::restore(node, record)?;
    }
    // Before the install for one that starts the service, and after it for one that writes files.
    record.restore_configuration(node)?;
    let installed = options.installer.install(node, record, &record.from);
    options.service.halt(node)?;
    installed?;
    record.restore_configuration(node)?;
    record.restore_service(node)?;
    java::restore(node, options, record)?;
    if restores { record.enter(node, Phase::Unrepaired) } else { Ok(()) }
}

fn start(node: &Node<impl Access>, options: &Options, record: &Record) -> Result<(), Failure> {
    match try_start(node, &options.service, &record.paths, options.limit_ms)? {
        Started::Healthy(_) => server::expect(node, &record.from),
        Started::Not(failure) => {
            Err(failure
                .because(format!("the node isn't healthy on the old release {}", record.from)))
        }
    }
}

/// Goes on with a node that lacks data: ends its restore, or else repairs it.
pub(crate) fn mend(
    node: &Node<impl Access>,
    options: &Options,
    record: &mut Record,
) -> Result<(), Failure> {
    if record.phase == Phase::Restoring {
        options.service.halt(node).map_err(|failure| stays_out(record, &failure.message))?;
        return take_back(node, options, record);
    }
    repair(node, options, record).map_err(|failure| stays_out(record, &failure.message))?;
    record.enter(node, Phase::Old)
}

fn repair(node: &Node<impl Access>, options: &Options, record: &Record) -> Result<(), Failure> {
    let line = record.from.line();
    for other in node.host().topology()?.nodes {
        if other.key != node.facts().key && Release::of(&other)?.line() != line {
            let what = format!("no repair works until {} runs {line} too", other.address);
            return Err(Failure::new("mixed", what));
        }
    }
    // The restart ends the repair of an earlier attempt, and the stage's gates ask for one.
    options.service.check(node)?;
    server::stop_anyhow(node, &options.service)?;
    start(node, options, record)?;
    node.progress("repairing");
    quorate_lifecycle::repair(node, &full_repair_options(node, Some(&record.from))?, None)
}

fn stays_out(record: &Record, what: &str) -> Failure {
    let tag = &record.tag;
    Failure::new(STAYS_OUT, format!("the node lacks the writes since the snapshot {tag}: {what}"))
}
