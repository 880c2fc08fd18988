//! The arguments and the stages of `change-compaction`.
use quorate_lifecycle::TableChoice;
use quorate_sdk::{
    Args, Argument, ArgumentKind, ArgumentRole, CommandHelp, Failure, HelpGroup, Impact, Manifest,
    PlanContext, PlanDocument, Stage, WritableAttribute, argument,
};
use std::collections::BTreeMap;

pub(crate) const TABLE_BEANS: &str = "org.apache.cassandra.db:type=Tables,*";
pub(crate) const ATTRIBUTE: &str = "CompactionParametersJson";
pub(crate) const PREVIEW: &str = "preview";
pub(crate) const OPTIONS_FLAG: &str = "compaction-parameters-json";
pub(crate) const JAR_FLAG: &str = "jmxterm-jar-location";

/// A table's compaction options, with its `class`.
pub(crate) type CompactionOptions = BTreeMap<String, String>;

/// The checked arguments.
pub(crate) struct Request {
    /// Each as `KEYSPACE.TABLE`.
    pub(crate) tables: Vec<String>,
    pub(crate) options: CompactionOptions,
    pub(crate) options_json: String,
    pub(crate) jmxterm_jar: Option<String>,
    pub(crate) compact_flags: String,
    pub(crate) stops_compactions: bool,
}

/// Returns the manifest of `change-compaction`.
pub fn manifest() -> Manifest {
    let text = |name, help| argument(name, ArgumentKind::Text, help);
    let names = |name, help| {
        text(name, help).with_role(ArgumentRole::Identifier).with_role(ArgumentRole::Keyspaces)
    };
    let options = r#"Options, such as {"class":"LeveledCompactionStrategy"}"#;
    let examples = [
        r#"-c prod --table shop.orders --compaction-parameters-json '{"class": "LeveledCompactionStrategy"}'"#,
        r#"-c prod --table shop.orders --canary --compaction-parameters-json "$(cat twcs.json)""#,
    ];
    Manifest {
        arguments: vec![
            Argument { required: true, repeated: true, ..names("table", "Table to change") }
                .with_value_name("KS.TABLE"),
            names("keyspace-name", "Only this keyspace").hidden(),
            Argument { required: true, ..text(OPTIONS_FLAG, options) }
                .with_role(ArgumentRole::AttributeValue)
                .with_value_name("JSON"),
            text(JAR_FLAG, "Use this jmxterm jar on the nodes, where quorate cannot reach JMX")
                .with_value_name("PATH"),
            text("major-compaction-flags", "Flags for nodetool compact, such as -s")
                .with_value_name("FLAGS"),
            Argument {
                default: Some("yes".into()),
                ..text("stop-compactions", "First stop the compactions of all tables")
            },
        ],
        strategy: Some("topology".into()),
        dc_parallel: true,
        dry_run_stages: vec![PREVIEW.into()],
        beans: vec![TABLE_BEANS.into()],
        writable_attributes: vec![WritableAttribute::new(TABLE_BEANS, ATTRIBUTE)],
        help: CommandHelp::new(HelpGroup::Sstables, 40, &examples),
        roles: Some(Vec::new()),
        ..quorate_sdk::manifest(
            "change-compaction",
            env!("CARGO_PKG_VERSION"),
            "Change a table's compaction strategy until the next restart",
            Impact::Load,
        )
    }
}

/// Plans one pass over the nodes, or the checks of a dry run.
///
/// # Errors
/// The arguments are invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    Request::read(&Args::new(context.arguments.clone()))?;
    let preview = || Stage::at_once(PREVIEW, "Run the command's own checks");
    Ok(PlanDocument { stages: Vec::from_iter(context.dry_run.then(preview)) })
}

impl Request {
    pub(crate) fn read(args: &Args) -> Result<Self, Failure> {
        let tables = TableChoice::read(args)?.names();
        if let Some(name) = tables.iter().find(|name| !name.contains('.')) {
            let why = format!("--table {name} names a whole keyspace: name each table as KS.TABLE");
            return Err(Failure::usage(why).for_argument("table"));
        }
        let stop = args.text("stop-compactions")?.unwrap_or("yes");
        if !["yes", "no"].contains(&stop) {
            let why = format!("--stop-compactions takes yes or no, not '{stop}'");
            return Err(Failure::usage(why).for_argument("stop-compactions"));
        }
        // An editor may begin a file with a byte order mark, which Cassandra's parser refuses.
        let options_json =
            args.text(OPTIONS_FLAG)?.unwrap_or_default().trim_start_matches('\u{feff}');
        Ok(Self {
            tables,
            options: parse_options(options_json)?,
            options_json: options_json.into(),
            jmxterm_jar: args.text(JAR_FLAG)?.filter(|path| !path.is_empty()).map(Into::into),
            compact_flags: args.text("major-compaction-flags")?.unwrap_or_default().into(),
            stops_compactions: stop == "yes",
        })
    }
}

/// The texts go into a command of jmxterm and into CQL, where other characters have a meaning.
fn parse_options(json: &str) -> Result<CompactionOptions, Failure> {
    let is_plain = |text: &String| {
        text.chars().all(|sign| sign.is_ascii_alphanumeric() || "_.,+- ".contains(sign))
    };
    let is_valid = |options: &CompactionOptions| {
        options.get("class").is_some_and(|class| !class.is_empty())
            && options.keys().chain(options.values()).all(is_plain)
    };
    serde_json::from_str(json).ok().filter(is_valid).ok_or_else(|| {
        let why = format!(
            "--{OPTIONS_FLAG} takes a JSON object with a \"class\". Put every value in double \
             quotes, and use only letters, digits, spaces and _.,+-"
        );
        Failure::usage(why).for_argument(OPTIONS_FLAG)
    })
}
