//! Builds the faults of an action that a node refuses, or whose output cannot be stored.
use crate::{
    job_conflict_faults::{fence_fault, other_copy_fault},
    remote::ClaimRef,
    script_site::ScriptSite,
};
use quorate_ports::TransportErrorKind;
use quorate_ssh::TransportFault;

/// Returns the fault for an action that the node refuses to start.
pub(crate) fn refusal_fault(site: ScriptSite<'_>, why: &str) -> TransportFault {
    if let Some(fault) = fence_fault(why).or_else(|| other_copy_fault(why)) {
        return fault;
    }
    let (why, hint) = site.with_hint(why);
    TransportFault::new(
        TransportErrorKind::Node,
        format!("cannot run the command on {}: {why}", site.label()),
    )
    .hint(hint)
}

/// Returns the fault for a directory that belongs to an action with the digest `other`.
pub(crate) fn foreign_action_fault(
    site: ScriptSite<'_>,
    claim: ClaimRef<'_>,
    other: &str,
) -> TransportFault {
    let message = format!(
        "the directory of {} on {} belongs to another remote command: it has digest {other}, \
         expected {}",
        claim.id,
        site.label(),
        claim.digest
    );
    TransportFault::new(TransportErrorKind::Foreign, message)
        .hint("nothing was run; run a new job, which gets its own directories")
}

/// Returns the fault for output that cannot be stored locally. The action continues, and its output
/// waits on the node.
pub(crate) fn output_write_fault(message: &str) -> TransportFault {
    TransportFault::new(
        TransportErrorKind::Local,
        format!("cannot save the command's output on this machine: {message}"),
    )
}
