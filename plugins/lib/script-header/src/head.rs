//! What a script's head says, as a manifest.
use crate::{
    Problem, Variable,
    argument::{self, one_line},
    help,
    lines::{Property, properties},
    variable,
};
use alloc::{
    format,
    string::{String, ToString},
    vec::Vec,
};
use quorate_contract::{CommandRole, Impact, Manifest, NODETOOL_CALL};

/// The keys of a header, except those that only shape the help.
pub const KEYS: &[&str] = &[
    "cluster-parallel",
    "dc-parallel",
    "strategy",
    "impact",
    "nodetool",
    "needs-stable-ring",
    "dry-run",
    "needs-one-of",
    "roles",
    "description",
    "argument",
];
/// The stage in which a dry run runs a script whose header allows that.
pub const DRY_RUN_STAGE: &str = "preview";
const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";
/// The shells that take the end of a line of Windows for a part of its last word.
const SHELLS: [&str; 6] = ["sh", "bash", "dash", "ash", "ksh", "zsh"];

/// What a script says of itself.
#[derive(Clone, Debug, PartialEq)]
pub struct Head {
    /// The command that the script is.
    pub manifest: Manifest,
    /// The variables in which the script finds the values of its arguments, in the order of its
    /// head.
    pub variables: Vec<Variable>,
    /// The script's one argument, where its head asks for the call of nodetool.
    pub nodetool: Option<&'static str>,
}

impl Head {
    /// Reads the head of a script whose command has this name. A script without one is a command
    /// without arguments.
    ///
    /// # Errors
    /// The line that is wrong.
    pub fn parse(name: &str, text: &[u8]) -> Result<Self, Problem> {
        is_script(text)?;
        let mut manifest = Manifest {
            name: name.into(),
            // A script has none: its digest tells it from others.
            version: "0.0.0".into(),
            summary: "Run a script (no description)".into(),
            arguments: Vec::new(),
            strategy: None,
            cluster_parallel: false,
            dc_parallel: false,
            impact: Impact::Down,
            gates: Vec::new(),
            programs: Vec::new(),
            variables: Vec::new(),
            minimum_host: None,
            cluster_change: None,
            optional_cql: false,
            optional_ring: false,
            settings: Vec::new(),
            help: Default::default(),
            no_canary: None,
            report: false,
            permissions: Vec::new(),
            roles: None,
            heal_through: None,
            dry_run_stages: Vec::new(),
            lighter_stages: Vec::new(),
            nodetool_commands: Vec::new(),
            tables: Vec::new(),
            writable_tables: Vec::new(),
            directories: Vec::new(),
            writable_directories: Vec::new(),
            beans: Vec::new(),
            jmx_operations: Vec::new(),
            writable_attributes: Vec::new(),
            saved_settings: Vec::new(),
        };
        let mut arguments = Vec::new();
        let (mut stated, mut nodetool) = (None, None);
        for property in properties(text) {
            if !property.is_utf8 && property.key != "description" {
                return Err(Problem::at(property.line, "it isn't UTF-8"));
            }
            match property.key.as_str() {
                "cluster-parallel" => manifest.cluster_parallel = truth(&property)?,
                "dc-parallel" => manifest.dc_parallel = truth(&property)?,
                "strategy" => manifest.strategy = Some(strategy(&property)?),
                "impact" => stated = Some(impact(&property)?),
                "nodetool" => nodetool = truth(&property)?.then_some(NODETOOL_CALL),
                "needs-stable-ring" => truth(&property).map(drop)?,
                "needs-one-of" => {}
                "dry-run" => {
                    let stage = truth(&property)?.then(|| DRY_RUN_STAGE.into());
                    manifest.dry_run_stages = Vec::from_iter(stage);
                }
                "roles" => manifest.roles = Some(roles(&property)?),
                "description" => manifest.summary = one_line(&property.value),
                "argument" => arguments.push(argument::parse(property.line, &property.value)?),
                "group" => manifest.help.group = Some(help::group(&property)?),
                "position" => manifest.help.position = Some(help::position(&property)?),
                "example" => help::add_example(&mut manifest.help, &property)?,
                "no-canary" => manifest.no_canary = Some(help::text(&property)?),
                other => {
                    let keys = [KEYS, help::KEYS].concat().join(", ");
                    let what = format!("unknown key `{other}`; expected {keys}");
                    return Err(Problem::at(property.line, what));
                }
            }
        }
        if let Some(impact) = stated {
            manifest.impact = impact;
        } else if manifest.strategy.as_deref() == Some("all") {
            // Its author says that it may run on all nodes at once: it takes none down.
            manifest.impact = Impact::None;
        }
        let variables = variable::of(&mut arguments)?;
        manifest.arguments = arguments.into_iter().map(|argument| argument.shown).collect();
        if manifest.arguments.iter().any(|argument| !argument.roles.is_empty()) {
            manifest.roles.get_or_insert_default();
        }
        let is_unknown = |name: &String| manifest.arguments.iter().all(|own| own.name != *name);
        if let Some(name) = needs_one_of(text).into_iter().find(is_unknown) {
            return Err(Problem::of_file(format!("needs-one-of: there is no option --{name}")));
        }
        Ok(Self { manifest, variables, nodetool })
    }
}

/// Returns `true` if a script's header has `needs-stable-ring: true`.
pub fn needs_stable_ring(text: &[u8]) -> bool {
    let lines = properties(text).filter(|property| property.key == "needs-stable-ring");
    lines.last().is_some_and(|property| matches!(truth(&property), Ok(true)))
}

/// Returns the options of the header's `needs-one-of`, without dashes.
pub fn needs_one_of(text: &[u8]) -> Vec<String> {
    let line = properties(text).filter(|property| property.key == "needs-one-of").last();
    let options = line.iter().flat_map(|property| property.value.split(','));
    options.map(|option| option.trim().trim_start_matches('-').into()).collect()
}

/// Refuses what no interpreter would read as it is meant.
fn is_script(text: &[u8]) -> Result<(), Problem> {
    if text.iter().all(u8::is_ascii_whitespace) {
        return Err(Problem::of_file("the file is empty"));
    }
    if text.starts_with(BYTE_ORDER_MARK) {
        let what = "the file starts with a byte order mark; remove it with: sed -i \
                    '1s/^\\xef\\xbb\\xbf//' FILE";
        return Err(Problem::at(1, what));
    }
    let first = text.split(|byte| *byte == b'\n').next().unwrap_or_default();
    if first.contains(&0) {
        return Err(Problem::of_file("the file is a binary, not a script"));
    }
    if let Some(place) = text.iter().position(|byte| *byte == 0) {
        let line = text[..place].iter().filter(|byte| **byte == b'\n').count() + 1;
        let what = "found a NUL byte; scripts with embedded binary data are not supported";
        return Err(Problem::at(line, what));
    }
    if first.ends_with(b"\r") && is_for_shell(first) {
        let what =
            "the file has Windows line endings (CRLF); fix them with: sed -i 's/\\r$//' FILE";
        return Err(Problem::at(1, what));
    }
    Ok(())
}

/// Whether a shell reads a script with this first line.
fn is_for_shell(first: &[u8]) -> bool {
    let line = String::from_utf8_lossy(first);
    let Some(line) = line.strip_prefix("#!") else { return true };
    let mut words = line.split_whitespace().map(|word| word.rsplit('/').next().unwrap_or(word));
    words.any(|word| SHELLS.contains(&word))
}

fn truth(property: &Property) -> Result<bool, Problem> {
    match property.value.to_lowercase().as_str() {
        "true" => Ok(true),
        "false" => Ok(false),
        _ => {
            let what = format!("{} must be true or false, not `{}`", property.key, property.value);
            Err(Problem::at(property.line, what))
        }
    }
}

/// Parses `none`, or roles with commas between them.
fn roles(property: &Property) -> Result<Vec<CommandRole>, Problem> {
    let names = property.value.split(',').map(str::trim).filter(|name| *name != "none");
    serde_json::from_value(names.collect())
        .map_err(|error| Problem::at(property.line, format!("invalid roles: {error}")))
}

fn impact(property: &Property) -> Result<Impact, Problem> {
    serde_json::from_value(property.value.as_str().into()).map_err(|_| {
        let what = format!("impact must be none, load or down, not `{}`", property.value);
        Problem::at(property.line, what)
    })
}

/// A strategy's name. Which there are is known to the host alone.
fn strategy(property: &Property) -> Result<String, Problem> {
    let name = &property.value;
    let is_name = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    if !name.is_empty() && name.chars().all(is_name) {
        return Ok(name.clone());
    }
    let what = format!("invalid strategy `{name}`: use a name such as one, topology or all");
    Err(Problem::at(property.line, what.to_string()))
}
