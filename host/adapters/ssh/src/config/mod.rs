//! The operator's `ssh_config`: what of it decides how a host is reached. The format is that of
//! OpenSSH's ssh_config(5).

mod algorithms;
mod destination;
mod directives;
mod expand;
mod keywords;
mod lines;
mod names;
mod pattern;
mod proxy;
mod resolve;
mod route;
mod values;

pub(crate) use algorithms::{Algorithms, host_keys};
pub(crate) use directives::Commands;
pub use keywords::matters;
pub(crate) use lines::ConfigFile;
pub(crate) use names::OLD;
pub(crate) use pattern::list_matches;
pub use pattern::{glob, list_matches_with_case};
pub(crate) use proxy::{Proxy, jumps};
pub(crate) use resolve::{Agent, HostConfig, HostKeyPolicy, Identity, Method, Resolver};
pub(crate) use route::{Route, name_of};

#[cfg(test)]
mod ssh_tests;
