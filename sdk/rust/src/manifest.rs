//! Constructors for manifests and arguments. Set other fields with struct update syntax.
use quorate_contract::{Argument, ArgumentKind, Impact, Manifest, StrategyManifest};

/// Creates a command's manifest without arguments, gates or programs.
pub fn manifest(name: &str, version: &str, summary: &str, impact: Impact) -> Manifest {
    Manifest {
        name: name.into(),
        version: version.into(),
        summary: summary.into(),
        arguments: Vec::new(),
        strategy: None,
        cluster_parallel: false,
        dc_parallel: false,
        impact,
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
    }
}

/// Creates the manifest of a strategy that has no arguments, and is called again only when the
/// topology changes.
pub fn strategy_manifest(name: &str, version: &str, summary: &str) -> StrategyManifest {
    StrategyManifest {
        name: name.into(),
        version: version.into(),
        summary: summary.into(),
        arguments: Vec::new(),
        dynamic: false,
        minimum_host: None,
    }
}

/// Creates an optional argument without a default, given once as `--NAME`.
pub fn argument(name: &str, kind: ArgumentKind, help: &str) -> Argument {
    Argument {
        name: name.into(),
        kind,
        required: false,
        default: None,
        help: help.into(),
        repeated: false,
        trailing: false,
        secret: false,
        positional: false,
        tunable: false,
        program: false,
        new_hosts: false,
        needs_approval: false,
        heading: None,
        value_name: None,
        roles: Vec::new(),
        choices: Vec::new(),
        scheduled_default: None,
        reading_values: Vec::new(),
        irreversible_values: Vec::new(),
        drill_values: Vec::new(),
        shown_as: None,
        hidden: false,
        conflicts: Vec::new(),
    }
}
