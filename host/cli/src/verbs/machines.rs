//! `machines`: lists a provider's machines, and deletes those that a job has left.
use crate::{
    args::{DisplayArgs, MachinesVerb, OutputFormat, cluster_of_variable},
    error_output::{self, ExitStatus},
    terminal_client::{Passwords, open_session},
    ui::{
        prompt,
        stdout_stderr::{eprint_line, print_line},
    },
};
use quorate_engine::{EngineError, ListedMachine, MachineInventory, Session};
use quorate_ports::ProvidedMachine;
use quorate_views::{counted, table};
use serde_json::{Value, json};

/// Runs a subcommand of `machines`. Returns the exit code.
pub(crate) async fn machines(verb: MachinesVerb) -> Result<u8, EngineError> {
    let session = open_session(DisplayArgs::default(), Passwords::default())?;
    match verb {
        MachinesVerb::List { job: Some(job), output, .. } => {
            Ok(list(&session.job_machines(&job).await?, output))
        }
        MachinesVerb::List { cluster, job: None, output } => {
            let name = cluster.or_else(cluster_of_variable).ok_or_else(|| {
                EngineError::usage("no cluster is selected").hint("add -c NAME or --job JOB")
            })?;
            Ok(list(&session.cluster_machines(&name).await?, output))
        }
        MachinesVerb::Delete { job, yes } => delete(&session, &job, yes).await.map(|()| 0),
    }
}

fn state(machine: &ProvidedMachine) -> &'static str {
    if machine.is_running { "running" } else { "stopped" }
}

fn to_json(ListedMachine { machine, is_in_ring }: &ListedMachine) -> Value {
    json!({
        "name": machine.name,
        "id": machine.id,
        "address": machine.address.map(|address| address.to_string()),
        "other_addresses": Vec::from_iter(machine.other_addresses.iter().map(ToString::to_string)),
        "zone": machine.zone,
        "state": state(machine),
        "in_ring": is_in_ring,
    })
}

fn to_row(ListedMachine { machine, is_in_ring }: &ListedMachine) -> [String; 6] {
    let addresses = Vec::from_iter(machine.addresses().map(|address| address.to_string()));
    let address = if addresses.is_empty() { "-".into() } else { addresses.join(",") };
    let in_ring = is_in_ring.map_or("unknown", |is_in| if is_in { "yes" } else { "no" });
    [&machine.name, &machine.id, &address, &machine.zone, state(machine), in_ring]
        .map(str::to_owned)
}

/// Prints the machines. Returns the exit code.
fn list(
    MachineInventory { tag, machines, ring_error }: &MachineInventory,
    output: OutputFormat,
) -> u8 {
    match output {
        OutputFormat::Json => {
            let machines: Vec<Value> = machines.iter().map(to_json).collect();
            print_line(&json!({"tag": tag, "machines": machines}).to_string());
        }
        OutputFormat::Text if machines.is_empty() => {
            print_line(&format!("no machine has the tag {tag}"))
        }
        OutputFormat::Text => {
            let heading = ["NAME", "ID", "ADDRESS", "ZONE", "STATE", "IN RING"].map(str::to_owned);
            let rows: Vec<_> = [heading].into_iter().chain(machines.iter().map(to_row)).collect();
            print_line(table(&rows).trim_end());
        }
    }
    let Some(error) = ring_error else { return 0 };
    eprint_line(&error_output::text(error));
    ExitStatus::NodeFailed as u8
}

fn describe(ProvidedMachine { name, id, address, .. }: &ProvidedMachine) -> String {
    format!("{name} ({id}){}", address.map(|it| format!(" at {it}")).unwrap_or_default())
}

async fn delete(session: &Session, job: &str, is_confirmed: bool) -> Result<(), EngineError> {
    let found = session.leftover_machines(job).await?;
    for (machine, reason) in &found.kept {
        print_line(&format!("keeping {}: {reason}", describe(machine)));
    }
    if found.unused.is_empty() {
        print_line(&format!("job {} has no machine to delete", found.job));
        return Ok(());
    }
    if !is_confirmed {
        found.unused.values().for_each(|it| eprint_line(&format!("to delete: {}", describe(it))));
        if found.may_hold_data {
            eprint_line(
                "All data on these machines will be lost, also the cluster's renamed data.",
            );
        }
        let question = format!(
            "Delete {}? This cannot be undone. [y/N] ",
            counted(found.unused.len(), "machine")
        );
        if !(prompt::is_interactive() && prompt::confirm(&question)) {
            return Err(EngineError::not_started("not confirmed; nothing was deleted")
                .hint("add --yes to delete without a question"));
        }
    }
    session.delete_leftovers(&found, |it| print_line(&format!("deleted {}", describe(it)))).await
}
