//! Whether the plugins that a job began with may still be used.
use super::usable::{Usable, decide, script_is_allowed, with_additions};
use crate::{Components, Error, Session, bundled};
use quorate_catalog::plugins::{Asked, Entry, Installed, Signature};
use quorate_catalog::scripts::is_script;
use quorate_journal::{Granted, JobView};
use quorate_ports::{CommandHost, ComponentKind};
use quorate_runner::TakeUp;
use quorate_wasm::Permissions;
use serde_json::Value;
use std::collections::BTreeMap;

/// A plugin that may not be used any more begins on no node. One in the middle of its command,
/// which may be stopped, goes on all the same.
///
/// # Errors
/// Why none may begin, where there is nothing else to do.
pub(crate) fn look_at_plugins(
    session: &Session,
    take_up: &mut TakeUp,
    view: &JobView,
) -> Result<(), Error> {
    match session.components.may_go_on(view) {
        Err(error) if !take_up.cut_off.is_empty() => {
            take_up.only_go_on();
            let why = error.to_string().replace('\n', "; ");
            session.caller.tell(&format!("no other node is started: {why}"));
            Ok(())
        }
        decided => decided,
    }
}

impl Components {
    /// Whether a job may go on to other nodes with the plugins that it began with: policies and
    /// signers are those of now. What it was granted is kept with the job, so that an update or a
    /// removal changes nothing; where the very component is installed, what that is granted counts.
    ///
    /// # Errors
    /// Why not, and which file says so.
    pub(crate) fn may_go_on(&self, view: &JobView) -> Result<(), Error> {
        let (created, cluster) = (&view.created, view.job.topology().cluster.as_str());
        let command = (&created.command.name, &created.command.digest, ComponentKind::Command);
        let strategy = created.strategy.as_ref();
        let strategy = strategy.map(|s| (&s.name, &s.digest, ComponentKind::Strategy));
        for (name, digest, kind) in [command].into_iter().chain(strategy) {
            // What comes with quorate was granted nothing, and no script was.
            match view.granted.iter().find(|granted| granted.digest == *digest) {
                Some(granted) => {
                    let arguments = &created.command.arguments;
                    self.is_still_allowed((name, kind), granted, cluster, arguments)?;
                }
                None if self.came_with_quorate(name, kind, digest) => {}
                // Also where it isn't kept any more, and will be made of the script again.
                None => script_is_allowed(&self.home, name, Some(cluster))?,
            }
        }
        Ok(())
    }

    /// Checks the programs that a new job's arguments name, if its command is a plugin.
    ///
    /// # Errors
    /// A policy or the plugin's grant doesn't allow one of them.
    pub(crate) fn check_named_programs(
        &self,
        command: &dyn CommandHost,
        arguments: &BTreeMap<String, Value>,
        cluster: &str,
    ) -> Result<(), Error> {
        let (name, kind) = (&command.manifest().name, ComponentKind::Command);
        if bundled::is_reserved(name, kind) {
            return Ok(());
        }
        let plugin = Usable::find(&self.home, name, kind)?;
        plugin.map_or(Ok(()), |plugin| plugin.is_allowed_with(Some(cluster), arguments))
    }

    /// Returns what the actions of a job's command may do when the job continues.
    ///
    /// # Errors
    /// `plugins.lock` can't be read.
    pub(crate) fn permissions_of(&self, view: &JobView) -> Result<Permissions, Error> {
        let (name, digest) = (&view.created.command.name, &view.created.command.digest);
        let Some(granted) = view.granted.iter().find(|granted| granted.digest == *digest) else {
            return Ok(match self.came_with_quorate(name, ComponentKind::Command, digest) {
                true => Permissions::Bundled,
                false => Permissions::default(),
            });
        };
        // Interrupted runs go on even if the plugin is forbidden now, but gain nothing new.
        let entry = match self.may_go_on(view) {
            Ok(()) => self.entry_of(name, granted)?,
            Err(_) => None,
        };
        let (programs, variables) =
            with_additions(&granted.programs, &granted.variables, entry.as_ref());
        Ok(Permissions::Plugin { programs, variables })
    }

    /// Whether a job's component that was granted nothing came with quorate, and isn't a user's
    /// script. A script that came with another release of quorate counts as a user's.
    pub fn came_with_quorate(&self, name: &str, kind: ComponentKind, digest: &str) -> bool {
        if bundled::by_digest(name, kind, digest).is_some() {
            return true;
        }
        match self.pinned.read(digest) {
            Ok(Some(bytes)) => {
                !is_script(&bytes) && matches!(bundled::component(name, kind), Ok(Some(_)))
            }
            _ => bundled::is_reserved(name, kind),
        }
    }

    fn is_still_allowed(
        &self,
        (name, kind): (&str, ComponentKind),
        granted: &Granted,
        cluster: &str,
        arguments: &BTreeMap<String, Value>,
    ) -> Result<(), Error> {
        let Ok(Some(bytes)) = self.pinned.read(&granted.digest) else {
            // The installed one takes its place, where it is the same.
            let plugin = Usable::find(&self.home, name, kind)?;
            return plugin
                .map_or(Ok(()), |plugin| plugin.is_allowed_with(Some(cluster), arguments));
        };
        let signature = granted.signature.as_ref().map(|text| Signature::read(text, &bytes));
        let signature = signature.transpose().map_err(|why| {
            Error::not_started(format!("the signature of {name} can't be used: {why}"))
        })?;
        let asked = Asked {
            name,
            own_name: &granted.own_name,
            capabilities: &granted.capabilities,
            programs: &granted.programs,
            variables: &granted.variables,
            program_arguments: &granted.program_arguments,
            signature: signature.as_ref(),
            at: granted.at,
        };
        let entry = self.entry_of(name, granted)?;
        decide(&self.home, &asked, entry.as_ref(), Some(cluster), arguments)
    }

    /// Returns the entry in `plugins.lock` if the job's very component is installed.
    fn entry_of(&self, name: &str, granted: &Granted) -> Result<Option<Entry>, Error> {
        let is_it = |entry: &Entry| entry.sha256.to_string() == granted.digest;
        let installed = Installed::new(&self.home).entries()?.into_iter();
        Ok(installed.filter(|(known, _)| **known == *name).map(|(_, entry)| entry).find(is_it))
    }
}
