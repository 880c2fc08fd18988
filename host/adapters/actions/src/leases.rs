//! The port `Leases` for nodes that are reached over SSH: which jobs see each other there.
use crate::{place::Nodes, probe::ask, remote, remote::Script, ssh::Ssh};
use quorate_ports::{
    BoxFuture, FaultKind, Fence, Lease, LeaseAnswer, Leases, NodeHost, RunningAction, SharedPlace,
    Tenant, TransportError,
};
use quorate_ssh::{Fault, one_line};
use std::time::Duration;

/// A few names in a directory are read by then.
const BRIEF: Duration = Duration::from_secs(10);

impl Leases for Ssh {
    fn hold<'a>(
        &'a self,
        node: &'a NodeHost,
        lease: &'a Lease,
    ) -> BoxFuture<'a, Result<LeaseAnswer, TransportError>> {
        let told = told(&self.nodes, node, remote::hold(lease));
        Box::pin(async move { told.await.and_then(|told| answer(&told)).map_err(at(node)) })
    }

    fn release<'a>(
        &'a self,
        node: &'a NodeHost,
        lease: &'a Lease,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        let told = told(&self.nodes, node, remote::release(lease));
        Box::pin(async move { told.await.map(drop).map_err(at(node)) })
    }

    fn holders<'a>(
        &'a self,
        node: &'a NodeHost,
        place: &'a SharedPlace,
    ) -> BoxFuture<'a, Result<Vec<Tenant>, TransportError>> {
        let told = told(&self.nodes, node, remote::holders(place));
        Box::pin(async move { told.await.map(|told| holders(&told)).map_err(at(node)) })
    }

    fn running<'a>(
        &'a self,
        node: &'a NodeHost,
        place: &'a SharedPlace,
        id: &'a str,
        stays_connected: bool,
    ) -> BoxFuture<'a, Result<Vec<RunningAction>, TransportError>> {
        Box::pin(async move {
            let connection = self.nodes.connections.to(&node.host).await.map_err(at(node))?;
            let told = told(&self.nodes, node, remote::running(place, id)).await;
            if !stays_connected {
                self.nodes.connections.let_go(connection, &node.host).await;
            }
            told.map(|told| running(&told)).map_err(at(node))
        })
    }

    fn leave<'a>(
        &'a self,
        node: &'a NodeHost,
        fence: &'a Fence,
    ) -> BoxFuture<'a, Result<(), TransportError>> {
        let told = told(&self.nodes, node, remote::leave(fence));
        Box::pin(async move { told.await.map(drop).map_err(at(node)) })
    }
}

fn at(node: &NodeHost) -> impl FnOnce(Fault) -> TransportError + '_ {
    |fault| fault.at(&node.host)
}

/// Runs a script that tells something, up to its last line.
async fn told(
    nodes: &Nodes,
    node: &NodeHost,
    script: Result<Script, Fault>,
) -> Result<String, Fault> {
    let script = script?;
    let connection = nodes.connections.to(&node.host).await?;
    let told = ask(nodes, &connection, script, BRIEF).await?.text;
    let fault = told.lines().find_map(|line| line.strip_prefix("fault "));
    match fault {
        Some(why) => Err(Fault::new(FaultKind::Node, one_line(why))),
        None if told.lines().last() == Some("looked") => Ok(told),
        None => Err(Fault::new(FaultKind::Disconnected, "the look for other jobs broke off")),
    }
}

/// What a node says to who asks for the lease.
fn answer(told: &str) -> Result<LeaseAnswer, Fault> {
    let line = told.lines().next().unwrap_or_default();
    let (word, rest) = line.split_once(' ').unwrap_or((line, ""));
    let holder = || remote::tenant(rest).map(|tenant| tenant.holder);
    let answer = match word {
        "mine" => rest.parse::<u64>().ok().map(|seconds| LeaseAnswer::Mine(seconds * 1000)),
        "held" => holder().map(LeaseAnswer::Held),
        "stolen" => holder().map(LeaseAnswer::Stolen),
        _ => None,
    };
    answer.ok_or_else(|| {
        let what = format!("asked for the lease, it printed {:?}", one_line(line));
        Fault::new(FaultKind::Node, what)
    })
}

fn holders(told: &str) -> Vec<Tenant> {
    let entries = told.lines().filter_map(|line| line.strip_prefix("lease "));
    entries.filter_map(remote::tenant).collect()
}

fn running(told: &str) -> Vec<RunningAction> {
    let action = |entry: &str| {
        let pid = entry.split(',').nth(5)?.parse().ok()?;
        Some(RunningAction { tenant: remote::tenant(entry)?, pid })
    };
    told.lines().filter_map(|line| line.strip_prefix("running ")).filter_map(action).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_ports::{Nonce, Victim};

    const ENTRY: &str = "lease,k3f9,00000000000000ab,c0ffee00,700,-,-,-,an%20na,b2,restart,1700";

    #[test]
    fn answers_name_the_job_that_is_there() {
        assert_eq!(answer("mine 540\nlooked\n").unwrap(), LeaseAnswer::Mine(540_000));
        let LeaseAnswer::Held(holder) = answer(&format!("held {ENTRY}\nlooked\n")).unwrap() else {
            panic!("it isn't held");
        };
        assert_eq!(holder.to_string(), "job k3f9 (restart) of an na@b2");
        assert!(answer("looked\n").is_err() && answer("held by nobody\n").is_err());
    }

    #[test]
    fn an_entry_tells_the_run_and_whom_it_robbed() {
        let entry = ENTRY.replace("700,-,-,-", "700,0,3,00000000000000cd.2");
        let told = holders(&format!("lease {entry}\nlooked\n"));
        let robbed = Victim { nonce: Nonce(0xcd), run: 2, is_gone: false };
        assert_eq!((told[0].run, told[0].robbed), (3, Some(robbed)));
        // Somebody else's mistake is no reason to see nobody there.
        let odd = ENTRY.replace("1700", "x");
        assert_eq!(holders(&format!("lease {odd}\nlooked\n")).len(), 1);
    }
}
