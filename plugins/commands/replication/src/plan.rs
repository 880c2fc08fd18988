//! The stages of a job, and what the operator reads about them.
use crate::{
    change::{Action, Change, Step, describe},
    checks::{members, require_all_normal},
    options::Request,
    stage_names::{FIRST_REPAIR, KEYSPACE, NODES, PERMISSION},
};
use quorate_datacenter::replication::{AUTH, Replication};
use quorate_lifecycle::{Paths, check_repairable};
use quorate_membership::nodes;
use quorate_sdk::{Args, Failure, NodeFacts, PlanContext, PlanDocument, Stage};

/// Plans the checks, and then the steps from the keyspace's present replication.
///
/// # Errors
/// The arguments are invalid, or do not fit the cluster.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    let request = Request::read(&args)?;
    Paths::check(&args)?;
    quorate_repair::embedded::check_plan(context)?;
    if context.nodes.is_empty() {
        return Ok(PlanDocument::default());
    }
    let members = members(&context.nodes);
    nodes::require_all_targets(context)?;
    require_all_normal(&members)?;
    check_repairable(&context.nodes)?;
    let change = Change::new(find_keyspace(context, &request.keyspace)?, &request, &members)?;

    let check = |name, summary, once| Stage {
        once,
        if_stopped: Some("Nothing was changed.".into()),
        ..Stage::at_once(name, summary)
    };
    let mut stages = vec![
        check(NODES, "Check that no repair runs, and measure the data", false),
        check(KEYSPACE, "Check the replication, the tables and the free space", true),
    ];
    // Since 4.1, Cassandra refuses even an idle ALTER while system_auth lacks a data center.
    if change.has(Action::Alter) && !change.widens_auth {
        stages.push(check(PERMISSION, "Check the right to alter the keyspace", true));
    }
    stages.extend(change.steps.iter().map(|step| stage(step, &change, &members)));
    Ok(PlanDocument { stages })
}

fn find_keyspace(context: &PlanContext, name: &str) -> Result<Replication, Failure> {
    let map = context.replication.get(name).cloned();
    map.and_then(|map| Replication::from_map(name, map)).ok_or_else(|| {
        let similar = context.replication.keys().find(|other| other.eq_ignore_ascii_case(name));
        let hint = similar.map(|other| format!("; did you mean {other}?")).unwrap_or_default();
        Failure::usage(format!("the cluster has no replicated keyspace {name}{hint}"))
            .for_argument("factor")
    })
}

fn stage(step: &Step, change: &Change, members: &[&NodeFacts]) -> Stage {
    let (name, keyspace) = (step.name.as_str(), &change.start.keyspace);
    let replication = describe(&step.replication);
    let stage = match step.action {
        Action::Repair if step.replication.replicas(members) < 2 => {
            Stage { claims: true, ..Stage::at_once(name, "Nothing to repair with one replica") }
        }
        Action::Repair => {
            let summary = format!("Repair {keyspace} with {replication}");
            Stage { claims: true, ..Stage::at_once(name, &summary) }
        }
        Action::Cleanup => Stage {
            select: nodes::select(
                members.iter().copied().filter(|it| change.needs(step.action, it)),
            ),
            keeps_serving: true,
            needs_stable_ring: true,
            ..Stage::new(name, &format!("Remove the data of former ranges of {keyspace}"))
        },
        Action::Alter => Stage {
            once: true,
            ..Stage::at_once(name, &format!("Set {keyspace} to {replication}"))
        },
        Action::Verify => {
            Stage { once: true, ..Stage::at_once(name, "Check that no node has missed a step") }
        }
    };
    Stage {
        refresh: true,
        needs_all_nodes: true,
        no_way_back: consent(change).filter(|_| name == FIRST_REPAIR),
        if_stopped: Some(if_stopped(step, change)),
        ..stage
    }
}

/// Returns the question before the first step. A job that only repairs has none.
fn consent(change: &Change) -> Option<String> {
    let Change { start, end, .. } = change;
    let (keyspace, from, to) = (&start.keyspace, change.factor_of(start), change.factor_of(end));
    let (alters, cleans_up) = (change.has(Action::Alter), change.has(Action::Cleanup));
    let has_new_replicas = to > from || change.widens_auth;
    let has_two = |step: &Step| change.factor_of(&step.replication) == 2;
    let warnings = [
        (has_new_replicas, "Until the last repair ends, reads at ONE and LOCAL_ONE can miss rows"),
        (
            has_new_replicas && keyspace == AUTH,
            "Logins can fail meanwhile, and a node that starts can bring the default password back",
        ),
        (
            from == 0 && to > 0 && keyspace != AUTH,
            "The data center has no replica yet, so its LOCAL_QUORUM reads can miss rows too",
        ),
        (to < from, "A write at ONE is lost if only a replica that is given up has it"),
        (
            from != to && change.steps.iter().any(has_two),
            "While the factor is 2, a quorum needs both replicas",
        ),
        (
            cleans_up,
            "The nodes delete their data of ranges that they do not own. If you still need that \
             data, for example after a factor was lowered without a repair, start a job with \
             --no-cleanup",
        ),
    ];
    let head = match alters {
        true => format!("{keyspace} changes from {} to {}", describe(start), describe(end)),
        false => format!("{keyspace} has this factor already, and is repaired and cleaned up"),
    };
    let warnings = warnings.into_iter().filter_map(|(applies, text)| applies.then_some(text));
    let sentences = Vec::from_iter([head.as_str()].into_iter().chain(warnings));
    (alters || cleans_up).then(|| format!("{}. The job does not ask again", sentences.join(". ")))
}

fn if_stopped(step: &Step, change: &Change) -> String {
    const RESUME: &str = "Continue this job, or cancel it and run the same command again.";
    let (keyspace, replication) = (&change.start.keyspace, describe(&step.replication));
    if step.replication == change.start {
        return format!("The replication of {keyspace} is unchanged.");
    }
    let verb = match step.action {
        Action::Verify => return format!("{keyspace} has {replication}. {RESUME}"),
        Action::Cleanup => {
            return format!("{keyspace} has {replication}, and is not cleaned up. {RESUME}");
        }
        Action::Alter => "may have",
        Action::Repair => "has",
    };
    let logins = match keyspace == AUTH {
        true => " If quorate cannot log in, first run `quorate repair --table system_auth`.",
        false => "",
    };
    format!(
        "{keyspace} {verb} {replication}. Some replicas may lack rows, so do not alter it by hand. \
         {RESUME}{logins}"
    )
}
