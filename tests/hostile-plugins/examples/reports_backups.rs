//! Reports a backup and a purge without declaring the permission, and logs each result.
use hostile_plugins::log;
use quorate_sdk::{
    Args, BackupChange, BackupReport, Backups, Failure, Host, Manifest, Node, Outcome,
};

fn manifest() -> Manifest {
    hostile_plugins::manifest("reports-backups")
}

fn run<H: Host + Backups>(node: &Node<H>, _: &Args) -> Result<Outcome, Failure> {
    let host = node.host();
    log(node, "backup", host.report_backups(&BackupReport::Made { complete: true }));
    let purge = BackupReport::Changed { backups: vec![1], ring: None, to: BackupChange::Removed };
    log(node, "purge", host.report_backups(&purge));
    Ok(Outcome::done("tried"))
}

quorate_sdk::export_command!(manifest: manifest, run: run);
