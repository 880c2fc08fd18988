//! The command `repair`. Its logic is a library, because other commands repair too.

pub use quorate_repair::run;

use quorate_lifecycle::beans;
use quorate_sdk::{
    Args, Argument, ArgumentKind, ArgumentRole, Failure, Manifest, PlanContext, PlanDocument,
    argument,
};

/// The usual flags for nodes that would mislead here, with the reasons. As filters of the targets,
/// they would leave a part of every node's data unrepaired.
const REFUSED_FLAGS: [(&str, &str); 2] = [
    ("rack", "a rack shares its ranges with the other racks"),
    ("except", "a node takes part in the repair of every range that it holds"),
];

/// Returns the manifest of `repair`.
pub fn manifest() -> Manifest {
    let mut manifest = quorate_repair::full_manifest();
    manifest.arguments.extend(REFUSED_FLAGS.map(|(name, why)| {
        let flag =
            argument(name, ArgumentKind::Text, &format!("Refused: {why}")).with_value_name("NAME");
        Argument { repeated: true, ..flag.hidden().with_role(ArgumentRole::Identifier) }
    }));
    manifest
}

/// Plans the stages.
///
/// # Errors
/// The arguments are invalid, or do not fit the ring.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    for (name, why) in REFUSED_FLAGS {
        if !args.texts(name)?.is_empty() {
            let advice = "use --node for all ranges of one node, or --dc for a data center";
            let message = format!("--{name} cannot limit a repair, because {why}: {advice}");
            return Err(Failure::usage(message).for_argument(name));
        }
    }
    quorate_repair::plan(context)
}

quorate_sdk::export_command!(
    manifest: manifest,
    plan: plan,
    run: run,
    optional_jmx: [
        beans::AUTO_REPAIR,
        beans::KEYSPACE_SIZES,
        beans::THREAD_POOLS,
    ],
    optional_jmx_change: beans::REPAIR_OPERATIONS,
);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rack_and_except_are_refused_with_the_right_flags() {
        for (name, _) in REFUSED_FLAGS {
            let arguments = [(name.to_owned(), vec!["x"].into())].into();
            let planned = plan(&PlanContext { arguments, ..PlanContext::default() });
            assert!(planned.is_err_and(|failure| failure.message.contains("use --node")));
        }
    }
}
