//! The ways to hosts: what the configuration says of each, and the jump hosts in between.
use crate::{
    config::{Commands, ConfigFile, Resolver, Route, jumps},
    fault::Fault,
    options::SshOptions,
};
use quorate_ports::FaultKind;
use std::{
    collections::HashSet,
    sync::{Mutex, PoisonError},
};

/// What is known of the ways to hosts.
pub(crate) struct Ways {
    /// What was set.
    pub(crate) options: SshOptions,
    files: Vec<ConfigFile>,
    commands: Commands,
    told: Mutex<HashSet<String>>,
}

impl Ways {
    /// Reads the configuration, and tells what was passed over in it.
    ///
    /// # Errors
    /// A file of the configuration, or the jump hosts that were set, can't be read.
    pub(crate) fn new(options: SshOptions) -> Result<Self, Fault> {
        let files = files(&options)?;
        files.iter().flat_map(|file| &file.notes).for_each(|note| (options.notice)(note));
        if let Some(jump) = &options.jump {
            check_jump(jump).map_err(|what| {
                Fault::new(FaultKind::Configuration, format!("--ssh-jump: {what}"))
            })?;
        }
        Ok(Self { options, files, commands: Commands::default(), told: Mutex::default() })
    }

    /// The whole way to a host.
    ///
    /// # Errors
    /// A directive that applies to the host or a jump host, and can't be honoured.
    pub(crate) fn route(&self, host: &str) -> Result<Route, Fault> {
        let resolver =
            Resolver { files: &self.files, options: &self.options, commands: &self.commands };
        let route = resolver.route(host)?;
        for text in route.hops.iter().chain([&route.end]).flat_map(|host| &host.ignored) {
            if self.told.lock().unwrap_or_else(PoisonError::into_inner).insert(text.clone()) {
                (self.options.notice)(text);
            }
        }
        Ok(route)
    }
}

/// Whether a text names jump hosts, as `-J` takes them.
///
/// # Errors
/// In words: what isn't one.
pub fn check_jump(text: &str) -> Result<(), String> {
    jumps(text).map(drop)
}

/// The operator's configuration and the system's; or the one that was named.
fn files(options: &SshOptions) -> Result<Vec<ConfigFile>, Fault> {
    let home = &options.home;
    match &options.config_file {
        Some(path) if path.as_os_str() == "none" => Ok(Vec::new()),
        Some(path) => Ok(vec![ConfigFile::read(path, home, true)?]),
        None => {
            let mut files = vec![ConfigFile::read(&home.join(".ssh/config"), home, false)?];
            if let Some(path) = &options.system_config {
                files.push(ConfigFile::read_system(path, home)?);
            }
            Ok(files)
        }
    }
}
