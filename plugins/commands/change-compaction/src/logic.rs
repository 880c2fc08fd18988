//! The work on one node: set the options, read them back, and compact.
use crate::request::{
    ATTRIBUTE, CompactionOptions, JAR_FLAG, OPTIONS_FLAG, PREVIEW, Request, TABLE_BEANS,
};
use quorate_lifecycle::TableChoice;
use quorate_sdk::{
    Args, CallError, Failure, Finished, Host, JMX_UNAVAILABLE, Jmx, JmxOptions, JmxWrite,
    NODETOOL_CALL, Node, Nodetool, OnLost, Outcome, Remedy, ResultNote, Script, bean_property,
};

/// The script's parts. A line that includes one of them in another is left out.
const SCRIPT_PARTS: [&str; 6] = [
    include_str!("../../../scripts/shared/common.sh"),
    include_str!("../../../lib/lifecycle/src/near_names.sh"),
    include_str!("../../../lib/lifecycle/src/nodetool.sh"),
    include_str!("../../../scripts/shared/tables.sh"),
    include_str!("../../../scripts/shared/dry_run.sh"),
    include_str!("compact.sh"),
];

/// The host cuts a longer note.
const MAX_NOTE_CHARS: usize = 1_000;

/// Changes the tables on one node.
///
/// # Errors
/// A table is missing, JMX cannot be used, Cassandra refuses the options, or the compaction fails.
pub fn run<H: Host + Jmx + JmxWrite + Nodetool + Script>(
    node: &Node<H>,
    args: &Args,
) -> Result<Outcome, Failure> {
    let request = Request::read(args)?;
    let uses_own_client = request.jmxterm_jar.is_none();
    if uses_own_client {
        check_tables(node, &request)?;
    }
    if node.context().stage == PREVIEW {
        let sizes = run_script(node, &request)?.stdout.text()?;
        return Ok(Outcome::done(sizes.lines().last().unwrap_or("found no problem")));
    }
    if uses_own_client {
        if request.stops_compactions {
            node.nodetool(["stop", "COMPACTION"]).on_lost(OnLost::Again).check()?;
        }
        request.tables.iter().try_for_each(|table| set_options(node, &request, table))?;
    }
    run_script(node, &request).map_err(|failure| match uses_own_client {
        true => failure.because("the options are changed, but the compaction has failed"),
        false => failure,
    })?;
    note_alter_statements(node, &request);
    Ok(Outcome::done("changed and compacted"))
}

fn check_tables<H: Host + Jmx>(node: &Node<H>, request: &Request) -> Result<(), Failure> {
    let beans =
        node.host().bean_names(TABLE_BEANS, &JmxOptions::default()).map_err(with_jar_hint)?;
    let name_of = |bean: &String| {
        Some(format!("{}.{}", bean_property(bean, "keyspace")?, bean_property(bean, "table")?))
    };
    let known = Vec::from_iter(beans.iter().filter_map(name_of));
    request.tables.iter().try_for_each(|table| TableChoice::check_exists(table, &known))
}

fn with_jar_hint(error: CallError) -> Failure {
    let mut failure = Failure::from(error);
    if failure.code == JMX_UNAVAILABLE {
        failure.message +=
            &format!("; to use jmxterm instead, start a new job with --{JAR_FLAG} PATH");
    }
    failure
}

fn set_options<H: Host + JmxWrite>(
    node: &Node<H>,
    request: &Request,
    table: &str,
) -> Result<(), Failure> {
    let keys = format!("keyspace={}", table.replace('.', ",table="));
    let bean = TABLE_BEANS.replace('*', &keys);
    let set = || node.host().set_attribute(&bean, ATTRIBUTE, &request.options_json);
    // Cassandra does no harm if it gets the same options twice.
    let change = set().or_else(|error| if error.code == "lost" { set() } else { Err(error) });
    let change = change.map_err(|error| {
        // Cassandra begins its refusal of any option with these words.
        match error.message.split_once("Could not set new local compaction strategy: ") {
            Some((_, why)) => {
                Failure::new("refused", format!("{table} does not take the options: {why}"))
                    .with_remedy(Remedy::CorrectArgument)
                    .for_argument(OPTIONS_FLAG)
            }
            None => with_jar_hint(error),
        }
    })?;
    node.info(&format!("{table} had {}, and has {}", change.before, change.after));
    let shown = serde_json::from_str(&change.after.to_string()).unwrap_or_default();
    if has_options(&shown, &request.options) {
        return Ok(());
    }
    let why = format!("{table} did not accept the new options; it has {}", change.after);
    Err(Failure::new("not-applied", why))
}

/// Cassandra adds the package of its own classes, and some defaults.
fn has_options(shown: &CompactionOptions, wanted: &CompactionOptions) -> bool {
    wanted.iter().all(|(key, value)| {
        shown.get(key).is_some_and(|own| {
            own == value || key == "class" && own.rsplit('.').next() == Some(value)
        })
    })
}

fn run_script<H: Host + Script>(node: &Node<H>, request: &Request) -> Result<Finished, Failure> {
    let lines = SCRIPT_PARTS.iter().flat_map(|part| part.split_inclusive('\n'));
    let body = String::from_iter(lines.filter(|line| !line.starts_with(". ./")));
    let word = |is_on: bool| if is_on { "yes" } else { "no" };
    let finished = node
        .script(format!("# C* impact: load\n{body}"), [NODETOOL_CALL])
        .titled("change-compaction")
        .timeout_ms(node.context().timeout_ms)
        .env("TABLE", request.tables.join("\n"))
        .env("KEYSPACE", "")
        .env("PARAMETERS", &request.options_json)
        .env("JMXTERM_JAR", request.jmxterm_jar.as_deref().unwrap_or_default())
        .env("FLAGS", &request.compact_flags)
        .env("STOP", word(request.stops_compactions))
        .env("QUORATE_DRY_RUN", word(node.context().stage == PREVIEW))
        .finish()?;
    if finished.succeeded() { Ok(finished) } else { Err(Failure::new("exit", finished.describe())) }
}

/// Tells how to keep the options. If the statements do not fit into one note, the run prints them.
fn note_alter_statements<H: Host>(node: &Node<H>, request: &Request) {
    let options = request.options.iter().map(|(key, value)| format!("'{key}': '{value}'"));
    let options = Vec::from_iter(options).join(", ");
    // CQL reads a name without quotes in lower case.
    let statements = Vec::from_iter(request.tables.iter().map(|table| {
        format!(r#"ALTER TABLE "{}" WITH compaction = {{{options}}}"#, table.replace('.', "\".\""))
    }));
    let start = "a restart undoes the change; to keep it, run";
    let mut hint =
        format!("{start} `quorate cql \"{}\"`", statements.join("; ").replace('"', "\\\""));
    if hint.len() > MAX_NOTE_CHARS {
        for statement in &statements {
            node.info(&format!("{statement};"));
        }
        hint = format!("{start} the ALTER TABLE statements that the job has printed");
    }
    node.note(ResultNote::next_step(hint));
}
