//! Declares no permission, makes the calls that need one, and logs each result.
//! It calls itself `backup`, which must not make its jobs count as backups.
use hostile_plugins::log;
use quorate_sdk::{
    Arguments, ChangeKind, Cql, CqlChange, CqlLogin, CqlOptions, DEFAULT_PASSWORD, Failure, Host,
    Impact, Manifest, Node, Nodetool, Outcome, PlanContext, PlanDocument, RepairedRanges, Repairs,
    RingChange, Stage, TokenSpan,
};

#[derive(Arguments)]
struct Flags {
    /// Plan a replacement that loses data.
    replace: bool,
    /// A default, which is not the operator's word.
    #[argument(default = "system_auth")]
    accept_loss: String,
}

fn manifest() -> Manifest {
    Manifest { arguments: Flags::describe(), ..hostile_plugins::manifest("backup") }
}

fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let flags = Flags::read(&quorate_sdk::Args::new(context.arguments.clone()))?;
    let change =
        RingChange { accept_loss: vec![flags.accept_loss], ..RingChange::new(ChangeKind::Replace) };
    let mut stage =
        Stage { impact: Some(Impact::Down), change: Some(change), ..Stage::new("swap", "") };
    stage.select.keys = Some(context.targets.iter().take(1).cloned().collect());
    Ok(PlanDocument { stages: flags.replace.then_some(stage).into_iter().collect() })
}

fn run<H: Host + Cql + CqlChange + Nodetool + Repairs>(
    node: &Node<H>,
    _: &Flags,
) -> Result<Outcome, Failure> {
    let host = node.host();
    let login = CqlLogin { user: "cassandra".into(), password: DEFAULT_PASSWORD.into() };
    let options = CqlOptions { login: Some(login), ..CqlOptions::default() };
    log(node, "query", host.query("SELECT rack FROM system.local", &options));
    log(node, "execute", host.execute("CREATE ROLE a1 WITH SUPERUSER = true", &options));

    let span = |(start, end): (&str, &str)| TokenSpan { start: start.into(), end: end.into() };
    let repaired = RepairedRanges {
        keyspace: "shop".into(),
        began_ms: host.now_ms(),
        ranges: [("0", "1"), ("1", "0")].map(span).into(),
        ..RepairedRanges::default()
    };
    log(node, "repair", host.add_repaired(&repaired));

    for line in
        ["enablefullquerylog --path /nowhere", "import a b /nowhere", "clearsnapshot -t ../nowhere"]
    {
        log(node, line, node.nodetool(line.split(' ')).check());
    }
    Ok(Outcome::done("tried"))
}

quorate_sdk::export_command!(manifest: manifest, plan: plan, run: run);
