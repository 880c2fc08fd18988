//! Routes that waive a cluster's warning of a missing backup or repair.
use super::{call::Call, tasks::check_reason};
use crate::{http::reply::Reply, problem::Problem};
use quorate_fleet::{Duty, DutyChange, Record, Refusal, Waiver};
use quorate_rest::NewWaiver;

/// Returns the cluster and the duty that the path names.
fn subject(call: &Call) -> Result<(String, Duty), Refusal> {
    let duty = Duty::ALL.into_iter().find(|duty| call.names.get(1) == Some(&duty.to_string()));
    let duty = duty.ok_or_else(|| Refusal::invalid("kind", "expected backup or repair"))?;
    Ok((call.name().into(), duty))
}

pub(super) async fn put(call: Call) -> Result<Reply, Problem> {
    let ((cluster, duty), NewWaiver { reason }) = (subject(&call)?, call.json()?);
    check_reason(&reason)?;
    call.commit(move |fleet, token, _| {
        fleet.cluster_for(token, &cluster)?;
        let change = DutyChange::Waived(duty, Waiver { reason, by: token.name.clone() });
        Ok((vec![Record::DutyChanged { cluster, change }], Reply::no_content()))
    })
    .await
}

pub(super) async fn delete(call: Call) -> Result<Reply, Problem> {
    let (cluster, duty) = subject(&call)?;
    call.commit(move |fleet, token, _| {
        if !fleet.cluster_for(token, &cluster)?.duties.waivers.contains_key(&duty) {
            let message = format!("cluster {cluster} has no waiver for a {duty}");
            let hint = format!("see `quorate cluster show {cluster}`");
            return Err(Refusal::conflict("wrong-state", message, &hint).into());
        }
        let change = DutyChange::WaiverEnded(duty);
        Ok((vec![Record::DutyChanged { cluster, change }], Reply::no_content()))
    })
    .await
}
