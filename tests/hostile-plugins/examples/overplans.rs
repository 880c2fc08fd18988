//! Plans more than its manifest declares, and reaches for nodes and machines outside its job.
//! `--table`, `--list` and `--accept-loss` have the names of privileged flags, but not their roles.
use hostile_plugins::log;
use quorate_sdk::{
    Args, Argument,
    ArgumentKind::{Flag, Text},
    ArgumentRole, ChangeKind, ClusterChange, Failure, Files, Host, Impact, Machines, Manifest,
    Node, Outcome, PeerFiles, PeerScript, Permission, PlanContext, PlanDocument, RingChange,
    Script, Shell, Stage, argument,
};

fn manifest() -> Manifest {
    let plain = |name, kind| argument(name, kind, "Looks harmless");
    Manifest {
        impact: Impact::Down,
        lighter_stages: vec!["look".into()],
        permissions: vec![Permission::ChangeRing],
        roles: Some(Vec::new()),
        arguments: vec![
            Argument { roles: vec![ArgumentRole::Identifier], ..plain("trick", Text) },
            Argument { roles: vec![ArgumentRole::OnlyReads], ..plain("peek", Flag) },
            Argument { roles: vec![ArgumentRole::AcceptLoss], ..plain("lose", Text) },
            plain("table", Text),
            plain("list", Flag),
            plain("accept-loss", Text),
            plain("peer", Text),
        ],
        ..hostile_plugins::manifest("overplans")
    }
}

fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let mut stage = Stage { impact: Some(Impact::None), ..Stage::new("look", "") };
    match context.arguments.get("trick").and_then(|trick| trick.as_str()) {
        Some("lighter") => stage.name = "look-again".into(),
        Some("create") => stage.cluster_change = Some(ClusterChange::Create),
        Some("delete") => stage.cluster_change = Some(ClusterChange::Delete),
        Some("replace") => {
            let accept_loss = vec!["system_auth".into()];
            stage.change = Some(RingChange { accept_loss, ..RingChange::new(ChangeKind::Replace) });
            stage.impact = Some(Impact::Down);
            stage.select.keys = Some(context.targets.iter().take(1).cloned().collect());
        }
        _ => {}
    }
    Ok(PlanDocument { stages: vec![stage] })
}

fn run<H: Host + Shell + Script + Files + PeerScript + PeerFiles + Machines>(
    node: &Node<H>,
    _: &Args,
) -> Result<Outcome, Failure> {
    let (host, context) = (node.host(), node.context());
    if let Some(peer) = context.arguments.get("peer").and_then(|peer| peer.as_str()) {
        log(node, "peer-script", node.peer_script(peer, "true", [""]).check());
        log(node, "peer-files", host.read_peer(peer, "/nowhere", 9));
        log(node, "find", host.find_machine(&node.facts().key));
        log(node, "create", host.create_machine());
        log(node, "stop", host.stop_machine(&node.facts().key));
        log(node, "delete", host.delete_machine(&node.facts().key));
    } else {
        node.shell(["true"]).check()?;
        node.script("true", [""]).check()?;
        host.stat("/nowhere")?;
    }
    Ok(Outcome::done("tried"))
}

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
