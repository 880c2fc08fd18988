//! The arguments that say which tables travel, and on how many nodes at a time.
use quorate_lifecycle::{Paths, TableChoice};
use quorate_sdk::{
    Args, Argument, ArgumentKind, DataTransfer, Failure, Host, Node, PlanContext, Stage, argument,
};

const NODES: i64 = 2;

/// `--table` and `--transfers`.
#[derive(Clone, Debug)]
pub struct Transfer {
    /// The keyspaces, sorted, each once.
    pub keyspaces: Vec<String>,
    /// Empty for all tables of the keyspaces. Otherwise all that is chosen: `KEYSPACE.TABLE`, or
    /// `KEYSPACE` for a whole one.
    pub tables: Vec<String>,
    /// The value of `--transfers`, or 2. [`Self::stage`] has a default that fits the ring.
    pub nodes: u32,
}

impl Transfer {
    /// What `--help` says of these arguments, and of `--conf-dir`.
    pub fn arguments(table_help: &str) -> Vec<Argument> {
        let mut all = TableChoice::arguments(table_help);
        all.extend([
            argument(
                "transfers",
                ArgumentKind::Integer,
                "Nodes at a time (default: all with a bandwidth limit, else a quarter)",
            ),
            Paths::argument(),
        ]);
        all
    }

    /// Makes `base` a stage of transfers that `--transfers` limits. `is_store` says that
    /// `--bandwidth` applies. The manifest should have the strategy `all` and `dc_parallel`.
    ///
    /// # Errors
    /// Those of [`Self::read`].
    pub fn stage(context: &PlanContext, is_store: bool, base: Stage) -> Result<Stage, Failure> {
        let args = Args::new(context.arguments.clone());
        let limit = if is_store { Self::bytes_per_second(&args)? } else { None };
        let max_concurrency = match (args.integer("transfers")?, limit) {
            (Some(_), _) => Some(Self::read(&args)?.nodes),
            (None, Some(_)) => None,
            // Full speed can slow a node down. With a quarter, most ranges keep a fast quorum.
            (None, None) => Some(context.nodes.len().div_ceil(4).max(1) as u32),
        };
        Ok(Stage { max_concurrency, transfer: Some(DataTransfer::new(limit)), ..base })
    }

    /// Makes `base` a stage of transfers that only `--bandwidth` limits.
    ///
    /// # Errors
    /// That argument is invalid.
    pub fn unlimited_stage(context: &PlanContext, base: Stage) -> Result<Stage, Failure> {
        let limit = Self::bytes_per_second(&Args::new(context.arguments.clone()))?;
        Ok(Stage { transfer: Some(DataTransfer::new(limit)), ..base })
    }

    /// Tells the plan of a dry run how many bytes the node would transfer.
    pub fn announce(node: &Node<impl Host>, bytes: u64) {
        // A total of 0 would mean that there is no count.
        node.progress_of("measured the data to transfer", 0, bytes.max(1));
    }

    /// Announces the sum of the lines `size NAME BYTES`.
    pub fn announce_sizes(node: &Node<impl Host>, output: &str) {
        let sizes = output.lines().filter_map(|line| line.strip_prefix("size ")?.split_once(' '));
        Self::announce(node, sizes.filter_map(|(_, bytes)| bytes.parse::<u64>().ok()).sum());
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

    /// Returns the limit of `--bandwidth`; `None` if it is `off` or absent.
    ///
    /// # Errors
    /// The value is no rate (code `usage`).
    pub fn bytes_per_second(args: &Args) -> Result<Option<u64>, Failure> {
        let Some(text) = args.text("bandwidth")?.filter(|text| *text != "off") else {
            return Ok(None);
        };
        let rate = [('K', 10), ('M', 20), ('G', 30)].into_iter().find_map(|(unit, shift)| {
            Some(u64::from(text.strip_suffix(unit)?.parse::<u32>().ok()?) << shift)
        });
        rate.filter(|rate| *rate > 0 && !text.starts_with('+')).map(Some).ok_or_else(|| {
            let why = "--bandwidth takes a whole number with K, M or G, such as 50M, or off";
            Failure::usage(why).for_argument("bandwidth")
        })
    }
}
