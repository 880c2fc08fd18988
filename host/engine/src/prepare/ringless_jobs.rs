//! Jobs that run on listed hosts alone, for a cluster whose nodes may all be gone.
use crate::EngineError;
use quorate_contract::{CommandRole, Manifest};
use quorate_schedule::Policy;
use quorate_spec::{ArgumentValue, CommandRoles, Spec};

/// Returns `true` for a drill. It needs the ring, to refuse a member and to find the history.
pub(super) fn is_drill(spec: &Spec, manifest: &Manifest) -> bool {
    CommandRoles::of(manifest).has_with(CommandRole::Drill, |name, value| {
        matches!(spec.arguments.get(name), Some(ArgumentValue::Texts(texts)) if *texts == [value])
    })
}

/// Makes the listed hosts the seeds of a request that has none, so that it is valid. No ring is
/// read from them.
pub(super) fn name_hosts(spec: &mut Spec, manifest: &Manifest) {
    if !manifest.optional_ring || !spec.targets.seeds.is_empty() || is_drill(spec, manifest) {
        return;
    }
    for argument in manifest.arguments.iter().filter(|it| it.new_hosts) {
        if let Some(ArgumentValue::Texts(lines)) = spec.arguments.get(&argument.name) {
            let addresses = lines.iter().filter_map(|line| line.split_whitespace().next());
            spec.targets.seeds.extend(addresses.map(str::to_owned));
        }
    }
}

/// Refuses stages that need the quorum check or the cluster lock.
pub(super) fn check_policy(policy: &Policy) -> Result<(), EngineError> {
    match policy.affects_clients() || policy.needs_lease() {
        true => Err(EngineError::usage("a job without a ring needs the impact none")),
        false => Ok(()),
    }
}
