//! `topology`: reads and prints the ring. Starts nothing.
use crate::{
    args::{SurveyArgs, TopologyArgs, TopologyFormat},
    flags_to_spec,
    invoked_name::with_invoked_name,
    terminal_client::{SurveyClient, home},
    ui::stdout_stderr::{eprint_line, print_line},
};
use quorate_engine::{Caller, ClusterSurvey, EngineError};
use quorate_ring::Topology;
use quorate_schedule::Guard;
use quorate_views::{TopologyView, keyspace_with_ranges, ranges_json, ranges_text};

/// Refuses flags that apply only to jobs. `shown` names this verb's output in the error.
pub(crate) fn reject_job_only_flags(args: &SurveyArgs, shown: &str) -> Result<(), EngineError> {
    match args.reach.resolve_hostnames {
        false => Ok(()),
        true => Err(EngineError::usage(format!(
            "--resolve-hostnames only applies to jobs: the {shown} shows addresses, as nodetool does"
        ))
        .hint("remove the flag")),
    }
}

/// Refuses flags that `topology` cannot follow.
pub(crate) fn check_flags(args: &TopologyArgs) -> Result<(), EngineError> {
    if args.ranges.is_some() && args.output == TopologyFormat::Svg {
        return Err(EngineError::usage("--ranges cannot be used with --output svg"));
    }
    reject_job_only_flags(&args.look, "topology")
}

/// Prints the clusters. Returns the exit code.
pub(crate) async fn topology(args: TopologyArgs) -> Result<u8, EngineError> {
    check_flags(&args)?;
    let (spec, passwords) = flags_to_spec::for_survey(&args.look);
    let survey =
        ClusterSurvey::read(&Caller::new(SurveyClient::new(passwords)), spec, home).await?;
    if survey.clusters().len() > 1 && args.output == TopologyFormat::Svg {
        return Err(EngineError::usage(
            "--output svg shows one cluster, but the hosts belong to several",
        ));
    }
    for (index, cluster) in survey.clusters().enumerate() {
        for why in &cluster.skipped_seeds {
            eprint_line(&format!("quorate: skipped a seed host: {why}"));
        }
        for note in &cluster.notes {
            eprint_line(&format!("quorate: {note}"));
        }
        if index > 0 && args.output == TopologyFormat::Text {
            print_line("");
        }
        let others = survey.second_view(index).await?;
        if args.ranges.is_some() || args.output == TopologyFormat::Svg {
            others.iter().for_each(|finding| eprint_line(&format!("quorate: {finding}")));
        }
        print_cluster(&args, &survey, &cluster.topology, &others)?;
    }
    Ok(0)
}

/// Prints one cluster.
fn print_cluster(
    args: &TopologyArgs,
    survey: &ClusterSurvey,
    topology: &Topology,
    view_findings: &[String],
) -> Result<(), EngineError> {
    if let Some(name) = &args.ranges {
        return print_ranges(topology, name, args.output);
    }
    let policy = survey.policy(topology)?;
    let guard = Guard::new(topology, &policy);
    let view = TopologyView { topology, guard: &guard, policy: &policy, view_findings };
    match args.output {
        TopologyFormat::Text => print_line(&with_invoked_name(view.text().trim_end())),
        TopologyFormat::Json => print_line(&view.json().to_string()),
        TopologyFormat::Svg => print_line(view.svg().trim_end()),
    }
    Ok(())
}

fn print_ranges(
    topology: &Topology,
    name: &str,
    output: TopologyFormat,
) -> Result<(), EngineError> {
    let keyspace = keyspace_with_ranges(topology, name)
        .map_err(|(what, hint)| EngineError::usage(what).hint(hint))?;
    match output {
        TopologyFormat::Text => match ranges_text(topology, keyspace).trim_end() {
            "" => eprint_line(&format!("quorate: no node holds a range of {name}")),
            text => print_line(text),
        },
        // SVG was refused earlier.
        TopologyFormat::Json | TopologyFormat::Svg => print_line(&ranges_json(topology, keyspace)),
    }
    Ok(())
}
