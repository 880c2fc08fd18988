//! Turns a node's refusal into a fault if the cause is another job, or another copy of this job.
use crate::remote;
use quorate_ports::TransportErrorKind;
use quorate_ssh::TransportFault;

/// Returns the fault for a node that another job has fenced; `None` for any other refusal.
pub(crate) fn fence_fault(reason: &str) -> Option<TransportFault> {
    let (_, entry) = reason.split_once("fenced ")?;
    let by = remote::parse_entry(entry)?.holder;
    let message = format!(
        "{by} has locked the node; the lock lasts while its command runs, and for ten minutes \
         after it began (to skip the node, run `quorate skip JOB NODE`)"
    );
    Some(TransportFault::new(TransportErrorKind::Fenced, message))
}

/// Returns the fault for a node that has run an action of another copy of the job.
pub(crate) fn other_copy_fault(reason: &str) -> Option<TransportFault> {
    let (_, name) = reason.split_once(": preceded by ")?;
    let attempt = name.rsplit(',').nth(1)?;
    let message = format!("that copy ran the command there in attempt {attempt}");
    Some(TransportFault::new(TransportErrorKind::Foreign, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fence_fault_names_the_other_job() {
        let entry = "lease,k3f9,00000000000000ab,c0ffee00,700,-,-,-,an%20na,b2,restart,1700";
        let reason = format!("/x/actions/y: fenced /tmp/.quorate-1/{entry}");
        let fault = fence_fault(&reason).unwrap();
        assert!(
            fault.message.contains("job k3f9 (restart) of an na@b2 has locked the node"),
            "{fault:?}"
        );
        assert_eq!(fence_fault("/x: No space left on device"), None);
    }
}
