//! An action that a node refuses, because another job or another copy of the job has been there.
use crate::remote;
use quorate_ports::FaultKind;
use quorate_ssh::Fault;

/// The fault where a node was refused because another job is at work there.
pub(crate) fn fenced(why: &str) -> Option<Fault> {
    let (_, entry) = why.split_once("fenced ")?;
    let by = remote::tenant(entry)?.holder;
    let message = format!(
        "{by} is at work there: that counts while its action runs, and for ten minutes from its beginning \
         (`quorate skip` leaves the node out)"
    );
    Some(Fault::new(FaultKind::Fenced, message))
}

/// Returns the fault for a node that has run an action of another copy of the job.
pub(crate) fn preceded(why: &str) -> Option<Fault> {
    let (_, name) = why.split_once(": preceded by ")?;
    let attempt = name.rsplit(',').nth(1)?;
    let message = format!("the command has run there in attempt {attempt} of that copy");
    Some(Fault::new(FaultKind::Foreign, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_where_another_job_works_names_it() {
        let entry = "lease,k3f9,00000000000000ab,c0ffee00,700,-,-,-,an%20na,b2,restart,1700";
        let why = format!("/x/actions/y: fenced /tmp/.quorate-1/{entry}");
        let fault = fenced(&why).unwrap();
        assert!(
            fault.message.contains("job k3f9 (restart) of an na@b2 is at work there"),
            "{fault:?}"
        );
        assert_eq!(fenced("/x: No space left on device"), None);
    }
}
