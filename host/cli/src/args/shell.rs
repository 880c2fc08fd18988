//! Arguments of `shell`.
use clap::Args;
use std::path::PathBuf;

#[derive(Clone, Debug, Args)]
pub(crate) struct ShellArgs {
    /// Begin on this server: a URL, a name in ~/.quorate/servers.toml, or none
    /// [default: $QUORATE_SERVER]
    #[arg(long, value_name = "SERVER")]
    pub(crate) server: Option<String>,
    /// Begin with this cluster selected [default: $QUORATE_CLUSTER]
    #[arg(short, long, value_name = "NAME")]
    pub(crate) cluster: Option<String>,
    /// Run this line and exit; may be repeated
    #[arg(short, long, value_name = "LINE", conflicts_with = "file")]
    pub(crate) execute: Vec<String>,
    /// Run the lines of this file and exit (`-`: standard input)
    #[arg(short, long, value_name = "FILE")]
    pub(crate) file: Option<PathBuf>,
    /// Let a script change this production cluster; may be repeated
    #[arg(long, value_name = "CLUSTER", value_delimiter = ',')]
    pub(crate) confirm: Vec<String>,
}
