//! A stand-in for the SDK, against which the source of a bundled command builds under other names.
//! The command and its flags get the prefix `x-`. Tunables keep their names, since the host hands
//! them to the command directly.
pub use sdk::{export_command as export_unchanged, *};
use std::collections::BTreeMap;

const PREFIX: &str = "x-";

pub fn renamed(mut manifest: Manifest) -> Manifest {
    let fixed = manifest.arguments.iter().filter(|argument| argument.tunable);
    let fixed = Vec::from_iter(fixed.map(|argument| argument.name.clone()));
    for argument in &mut manifest.arguments {
        let names = argument.conflicts.iter_mut().chain([&mut argument.name]);
        names.filter(|name| !fixed.contains(name)).for_each(|name| name.insert_str(0, PREFIX));
    }
    manifest.name.insert_str(0, PREFIX);
    // The examples have the old flags.
    Manifest { help: Default::default(), ..manifest }
}

pub fn with_old_names<T: Clone>(arguments: &BTreeMap<String, T>) -> BTreeMap<String, T> {
    let old = |name: &str| name.trim_start_matches(PREFIX).to_owned();
    arguments.iter().map(|(name, value)| (old(name), value.clone())).collect()
}

#[macro_export]
macro_rules! export_command {
    (
        manifest: $manifest:path, plan: $plan:path, run: $run:path
        $(, optional_jmx: $beans:expr)? $(, optional_jmx_change: $operations:expr)? $(,)?
    ) => {
        fn new_manifest() -> $crate::Manifest {
            $crate::renamed($manifest())
        }

        fn new_plan(given: &$crate::PlanContext) -> Result<$crate::PlanDocument, $crate::Failure> {
            let arguments = $crate::with_old_names(&given.arguments);
            $plan(&$crate::PlanContext { arguments, ..given.clone() })
        }

        fn new_run(
            given: &$crate::Node<$crate::guest::Real>,
            _: &$crate::Args,
        ) -> Result<$crate::Outcome, $crate::Failure> {
            let arguments = $crate::with_old_names(&given.context().arguments);
            let args = $crate::Args::new(arguments.clone());
            let context = $crate::RunContext { arguments, ..given.context().clone() };
            let node = $crate::Node::new(*given.host(), given.facts().clone(), context);
            $(
                let _ = $beans;
                let node = node.with_jmx();
            )?
            $(
                let _ = $operations;
                let node = node.with_jmx_change();
            )?
            let outcome = $run(&node, &args);
            node.notes().into_iter().for_each(|note| given.note(note));
            outcome
        }

        $crate::export_unchanged!(
            manifest: new_manifest, plan: new_plan, run: new_run $(, optional_jmx: $beans)?
            $(, optional_jmx_change: $operations)?
        );
    };
}
