//! Reads the operator's `ssh_config` and resolves how each host is reached. The format is that of
//! OpenSSH's ssh_config(5).

mod algorithm_names;
mod algorithms;
mod destination;
mod directives;
mod expand;
mod keywords;
mod parser;
mod pattern;
mod proxy;
mod resolve;
mod route;
mod values;

pub(crate) use algorithm_names::LEGACY_ALGORITHMS;
pub(crate) use algorithms::{Algorithms, host_keys};
pub(crate) use directives::MatchExecCache;
pub use keywords::matters;
pub(crate) use parser::ConfigFile;
pub(crate) use pattern::list_matches;
pub use pattern::{glob, list_matches_with_case};
pub(crate) use proxy::{Proxy, parse_jump_hosts};
pub(crate) use resolve::{
    AgentSetting, AuthMethod, ConfigResolver, HostConfig, HostKeyPolicy, IdentityFile,
};
pub(crate) use route::{SshRoute, host_label};

#[cfg(test)]
mod openssh_parity_tests;
