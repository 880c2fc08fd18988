//! The arguments that say which tables travel, and on how many nodes at a time.
use quorate_lifecycle::{Paths, check_keyspace, check_table};
use quorate_sdk::{Args, Argument, ArgumentKind, ArgumentRole, Failure, argument};

const NODES: i64 = 2;

/// `--keyspace-name`, `--table` and `--transfers`.
#[derive(Clone, Debug)]
pub struct Transfer {
    /// The keyspaces, sorted, each once.
    pub keyspaces: Vec<String>,
    /// Tables of the one keyspace as `KEYSPACE.TABLE`; empty for all tables.
    pub tables: Vec<String>,
    /// Most nodes that transfer at a time.
    pub nodes: u32,
}

impl Transfer {
    /// What `--help` says of these arguments, and of `--conf-dir`.
    pub fn arguments(keyspace_help: &str) -> Vec<Argument> {
        let list =
            |name, help| Argument { repeated: true, ..argument(name, ArgumentKind::Text, help) };
        vec![
            list("keyspace-name", keyspace_help)
                .with_role(ArgumentRole::Identifier)
                .with_role(ArgumentRole::Keyspaces),
            list("table", "Only this table (needs exactly one --keyspace-name)")
                .with_value_name("NAME")
                .with_role(ArgumentRole::Identifier)
                .with_role(ArgumentRole::NarrowsScope),
            Argument {
                default: Some(NODES.to_string()),
                ..argument(
                    "transfers",
                    ArgumentKind::Integer,
                    "Maximum number of nodes that transfer at the same time",
                )
            },
            Paths::argument(),
        ]
    }

    /// Checks the operator's command in the argument `name`. Between double quotes, the operator's
    /// shell turns `$LOCAL_DIR/` into `/`, from or to which root would then copy on every node.
    ///
    /// # Errors
    /// A command of several words doesn't name both variables (code `usage`).
    pub fn check_command(name: &str, command: &str) -> Result<(), Failure> {
        let lacking = ["LOCAL_DIR", "REMOTE_DIR"].into_iter().find(|it| !command.contains(it));
        match lacking.filter(|_| command.contains(char::is_whitespace)) {
            Some(variable) => Err(Failure::usage(format!(
                "--{name} does not contain ${variable}: put the command in single quotes, so that \
                 your shell does not expand the variable"
            ))
            .for_argument(name)),
            None => Ok(()),
        }
    }

    /// Reads the arguments.
    ///
    /// # Errors
    /// A name or a number makes no sense, or tables lack their one keyspace (code `usage`).
    pub fn read(args: &Args) -> Result<Self, Failure> {
        Paths::check(args)?;
        let keyspaces = names(args.texts("keyspace-name")?, check_keyspace)?;
        let tables = names(args.texts("table")?, check_table)?;
        if !tables.is_empty() && keyspaces.len() != 1 {
            return Err(
                Failure::usage("--table needs exactly one --keyspace-name").for_argument("table")
            );
        }
        let tables = tables.iter().map(|table| format!("{}.{table}", keyspaces[0])).collect();
        match u32::try_from(args.integer("transfers")?.unwrap_or(NODES)) {
            Ok(nodes @ 1..) => Ok(Self { keyspaces, tables, nodes }),
            _ => Err(Failure::usage("--transfers takes a number of nodes, 1 or more")
                .for_argument("transfers")),
        }
    }
}

fn names(
    mut names: Vec<String>,
    check: fn(&str) -> Result<(), Failure>,
) -> Result<Vec<String>, Failure> {
    names.iter().try_for_each(|name| check(name))?;
    names.sort();
    names.dedup();
    Ok(names)
}
