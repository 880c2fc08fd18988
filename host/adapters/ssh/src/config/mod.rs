//! Reads the operator's `ssh_config` and resolves how each host is reached. The format is that of
//! OpenSSH's ssh_config(5).

mod algorithm_names;
mod algorithm_selection;
mod destination;
mod file_parser;
mod glob_pattern;
mod host_config;
mod host_matching;
mod jump_route;
mod proxy_settings;
mod supported_keywords;
mod token_expansion;
mod value_parsers;

pub(crate) use algorithm_names::LEGACY_ALGORITHMS;
pub(crate) use algorithm_selection::{Algorithms, host_keys};
pub(crate) use file_parser::ConfigFile;
pub(crate) use glob_pattern::list_matches;
pub use glob_pattern::{glob, list_matches_with_case};
pub(crate) use host_config::{
    AgentSetting, AuthMethod, ConfigResolver, HostConfig, HostKeyPolicy, IdentityFile,
};
pub(crate) use host_matching::MatchExecCache;
pub(crate) use jump_route::{SshRoute, host_label};
pub(crate) use proxy_settings::{Proxy, parse_jump_hosts};
pub use supported_keywords::matters;

#[cfg(test)]
mod openssh_parity_tests;
