//! One node's way to the new release: drain, stop, install, configure, start.
use crate::{
    back, java,
    options::Options,
    prepare::{Standing, arrived, ensure_snapshot},
    record::{Phase, Record},
    server::{self, Access},
    yaml,
};
use quorate_lifecycle::{Started, try_start};
use quorate_sdk::{Failure, Node, Outcome};

/// The gates whose failure says that the node didn't come up. With any other the node serves, or
/// can't be observed, and the old release would mend nothing.
const NOT_UP: [&str; 5] = ["not-up", "no-answer", "not-serving", "same-process", "other-node"];
/// The codes of an install that has ended badly. After any other the install may still run.
const BAD_INSTALL: [&str; 3] = ["exit", "yaml", "absent"];

/// Upgrades a node from wherever an earlier attempt has left it.
pub(crate) fn upgrade(node: &Node<impl Access>, options: &Options) -> Result<Outcome, Failure> {
    let running = server::running(node)?;
    let answers = running.is_some();
    let mut record = match Standing::of(node, options, running)? {
        Standing::Arrived => return Ok(arrived(options)),
        Standing::Before(mut record) => {
            options.service.check(node)?;
            ensure_snapshot(node, &record)?;
            record.keep_configuration(node)?;
            java::keep(node, &record)?;
            record.enter(node, Phase::Changing)?;
            server::stop(node, &options.service)?;
            record
        }
        Standing::Between(mut record) if record.phase.lacks_data() => {
            back::mend(node, options, &mut record)?;
            return upgrade(node, options);
        }
        Standing::Between(record) => {
            options.installer.require()?;
            server::stop_in_any_state(node, &options.service, answers)?;
            if record.phase == Phase::Changing {
                record.restore_configuration(node)?;
            }
            record
        }
    };
    match install_and_start(node, options, &mut record)? {
        Started::Healthy(healthy) => {
            let (Record { from, to, .. }, seconds) = (&record, healthy.waited_ms.div_ceil(1000));
            let mut text = format!("upgraded from {from} to {to}, healthy after {seconds} s");
            match java::changed_heap(node, &record) {
                Ok(None) => {}
                Ok(Some(change)) => {
                    node.warn(&change);
                    text = format!("{text}; {change}");
                }
                Err(failure) => node.warn(&format!("the heap wasn't compared: {failure}")),
            }
            Ok(Outcome::done(text))
        }
        Started::Not(cause) => Err(roll_back(node, options, &mut record, &cause)),
    }
}

/// [`Started::Not`] is a reason to take the node back; an error is none.
fn install_and_start(
    node: &Node<impl Access>,
    options: &Options,
    record: &mut Record,
) -> Result<Started, Failure> {
    if record.phase == Phase::Changing {
        match install(node, options, record) {
            Ok(()) => record.enter(node, Phase::New)?,
            Err(bad) if BAD_INSTALL.contains(&bad.code.as_str()) => return Ok(Started::Not(bad)),
            Err(failure) => return Err(failure.because("the node is left between the releases")),
        }
    }
    match try_start(node, &options.service, &record.paths, options.limit_ms)? {
        Started::Not(failure) => match failure.extra.gate.as_deref() {
            Some(gate) if !NOT_UP.contains(&gate) => {
                Err(failure.because(format!("the node is left on {}", record.to)))
            }
            _ => Ok(Started::Not(failure)),
        },
        healthy => match server::expect(node, &record.to) {
            Err(failure) if failure.code == "other-release" => Ok(Started::Not(failure)),
            end => end.map(|()| healthy),
        },
    }
}

fn install(node: &Node<impl Access>, options: &Options, record: &Record) -> Result<(), Failure> {
    options.installer.install(node, record, &record.to)?;
    // An install may have started the service, before its configuration was ready.
    options.service.halt(node)?;
    java::advance(node, record)?;
    options.installer.adapt(node, record)?;

    // Cassandra refuses a wrong key before it writes anything. With these faults it would start.
    let new = yaml::read(node, record, &record.paths.yaml)?;
    let mut fault = yaml::harm(node, record, &new)?;
    if fault.is_none() && record.leaves_3() && !options.ignores_startup_check {
        let old = yaml::read(node, record, &record.old_yaml(node)?)?;
        fault = yaml::closed_ssl_port(node, record, &old, &new)?;
    }
    fault.map_or(Ok(()), |why| Err(yaml::refused(&record.paths, why)))
}

/// Takes the node back, and tells how that ended and why it was needed.
fn roll_back(
    node: &Node<impl Access>,
    options: &Options,
    record: &mut Record,
    cause: &Failure,
) -> Failure {
    let end = stop_for_roll_back(node, options, record, cause)
        .and_then(|()| back::take_back(node, options, record));
    let mut failure = end.err().unwrap_or_else(|| {
        Failure::new("rolled-back", format!("rolled back to {}, healthy", record.from))
    });
    failure.message += &format!("; the upgrade had failed: {cause}");
    failure
}

/// Stops the node, unless the new release was started and has closed the way back: a start that is
/// only slow is then the node's best chance.
fn stop_for_roll_back(
    node: &Node<impl Access>,
    options: &Options,
    record: &Record,
    cause: &Failure,
) -> Result<(), Failure> {
    let (was_started, to) = (record.phase == Phase::New, &record.to);
    let may_be_slow = was_started && cause.code == "timed-out";
    if was_started {
        let state = match may_be_slow {
            true => format!("the node is left on {to} and wasn't stopped, so it may still come up"),
            false => "the node wasn't taken back".into(),
        };
        back::require_way(node, options, record).map_err(|failure| failure.because(state))?;
    }
    node.warn(&format!("taking the node back to {}: {cause}", record.from));
    server::stop_anyhow(node, &options.service)?;
    // The process may have written its first files since the look above, or in its drain.
    if may_be_slow && let Err(failure) = back::require_way(node, options, record) {
        options.service.bring_up(node).map_err(|start| start.because(&failure))?;
        return Err(failure.because(format!("the node is left on {to} and was started again")));
    }
    Ok(())
}
