//! Flags that several commands share. The host's messages name some of them.
use crate::nodes;
use quorate_lifecycle::check_keyspace;
use quorate_sdk::{
    Args, Argument, ArgumentKind, ArgumentRole, ChangeKind, Failure, PlanContext, RingChange,
    argument,
};

/// Describes `--also-dead`.
pub fn also_dead() -> Argument {
    let help = "Proceed although this other node is down too";
    Argument {
        repeated: true,
        ..argument("also-dead", ArgumentKind::Text, help)
            .with_value_name("NODE")
            .with_role(ArgumentRole::Identifier)
            .with_role(ArgumentRole::AlsoDead)
    }
}

/// Describes `--accept-loss`.
pub fn accept_loss() -> Argument {
    let help = "Let this keyspace lose ranges that have no live replica";
    Argument {
        repeated: true,
        ..argument("accept-loss", ArgumentKind::Text, help)
            .with_value_name("KEYSPACE")
            .with_role(ArgumentRole::Identifier)
            .with_role(ArgumentRole::AcceptLoss)
    }
}

/// Describes `--accept-fewer-replicas` of a command that removes a dead node.
pub fn accept_fewer_replicas() -> Argument {
    let help = "Let this keyspace have fewer nodes than replicas";
    Argument {
        repeated: true,
        ..argument("accept-fewer-replicas", ArgumentKind::Text, help)
            .with_value_name("KEYSPACE")
            .with_role(ArgumentRole::Identifier)
            .with_role(ArgumentRole::AcceptFewerReplicas)
    }
}

/// Returns the keyspaces of `--accept-fewer-replicas`.
///
/// # Errors
/// Code `usage`: a name is invalid.
pub fn fewer_replicas(args: &Args) -> Result<Vec<String>, Failure> {
    let names = args.texts("accept-fewer-replicas")?;
    names.iter().try_for_each(|name| check_keyspace(name))?;
    Ok(names)
}

/// Describes `--allow-rack-change`.
pub fn allow_rack_change() -> Argument {
    argument("allow-rack-change", ArgumentKind::Flag, "Allow the number of racks to change")
        .with_role(ArgumentRole::AllowRackChange)
}

/// Describes `--stall-after`.
pub fn stall_after() -> Argument {
    let help = "Report a stall if nothing streams for this long (default: 30m)";
    argument("stall-after", ArgumentKind::Duration, help)
}

/// Reads `--stall-after`. `None` stands for the host's default.
///
/// # Errors
/// Code `usage`: the value is invalid.
pub fn stall_ms(args: &Args) -> Result<Option<u64>, Failure> {
    match args.duration_ms("stall-after")? {
        Some(0) => {
            Err(Failure::usage("--stall-after must be longer than 0").for_argument("stall-after"))
        }
        stall_ms => Ok(stall_ms),
    }
}

/// Describes `--keep-seeds`.
pub fn keep_seeds() -> Argument {
    argument("keep-seeds", ArgumentKind::Flag, "Do not edit seed lists: another tool manages them")
}

/// Describes `--assume-stopped`.
pub fn assume_stopped() -> Argument {
    let help = "Proceed if the dead node's machine answers but cannot be checked";
    Argument { needs_approval: true, ..argument("assume-stopped", ArgumentKind::Flag, help) }
}

/// Creates a change with the exceptions that the flags allow. The caller sets `dead`.
///
/// # Errors
/// Code `usage`: a value is invalid.
pub fn ring_change(kind: ChangeKind, context: &PlanContext) -> Result<RingChange, Failure> {
    let args = Args::new(context.arguments.clone());
    let accept_loss = args.texts("accept-loss")?;
    accept_loss.iter().try_for_each(|name| check_keyspace(name))?;
    let stall_ms = stall_ms(&args)?;
    let names = if context.nodes.is_empty() { Vec::new() } else { args.texts("also-dead")? };
    let also_dead = nodes::resolve_all(&context.nodes, "also-dead", &names)?;
    Ok(RingChange {
        also_dead: also_dead.iter().map(|node| node.key.clone()).collect(),
        accept_loss,
        allow_rack_change: args.flag("allow-rack-change")?,
        stall_ms,
        ..RingChange::new(kind)
    })
}
