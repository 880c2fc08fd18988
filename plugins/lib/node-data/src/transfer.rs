//! The arguments that say which tables travel, and on how many nodes at a time.
use quorate_lifecycle::{Paths, TableChoice};
use quorate_sdk::{Args, Argument, ArgumentKind, Failure, argument};

const NODES: i64 = 2;

/// `--table` and `--transfers`.
#[derive(Clone, Debug)]
pub struct Transfer {
    /// The keyspaces, sorted, each once.
    pub keyspaces: Vec<String>,
    /// Empty for all tables of the keyspaces. Otherwise all that is chosen: `KEYSPACE.TABLE`, or
    /// `KEYSPACE` for a whole one.
    pub tables: Vec<String>,
    /// Most nodes that transfer at a time.
    pub nodes: u32,
}

impl Transfer {
    /// What `--help` says of these arguments, and of `--conf-dir`.
    pub fn arguments(table_help: &str) -> Vec<Argument> {
        let mut all = TableChoice::arguments(table_help);
        all.extend([
            Argument {
                default: Some(NODES.to_string()),
                ..argument(
                    "transfers",
                    ArgumentKind::Integer,
                    "Maximum number of nodes that transfer at the same time",
                )
            },
            Paths::argument(),
        ]);
        all
    }

    /// Returns the chosen `KEYSPACE`s and `KEYSPACE.TABLE`s; none for all data.
    pub fn names(&self) -> &[String] {
        if self.tables.is_empty() { &self.keyspaces } else { &self.tables }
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
    /// A name or a number makes no sense (code `usage`).
    pub fn read(args: &Args) -> Result<Self, Failure> {
        Paths::check(args)?;
        let choice = TableChoice::read(args)?;
        let (keyspaces, names) = (choice.keyspaces(), choice.names());
        let tables = if names == keyspaces { Vec::new() } else { names };
        match u32::try_from(args.integer("transfers")?.unwrap_or(NODES)) {
            Ok(nodes @ 1..) => Ok(Self { keyspaces, tables, nodes }),
            _ => Err(Failure::usage("--transfers takes a number of nodes, 1 or more")
                .for_argument("transfers")),
        }
    }
}
