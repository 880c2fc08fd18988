//! Reads a few parts of a backup, so that the host need not receive all of them from every node.
use crate::{Backup, FinishRecord, NodeRecord, Part, Store};
use quorate_lifecycle::check_tag;
use quorate_sdk::{Failure, Files, Host, Script};

const SCRIPT: &str = include_str!("chosen_parts.sh");

impl<H: Host + Script + Files> Store<'_, H> {
    /// Returns the finish record, unless the backup was unfinished when the job was created.
    pub(crate) fn earlier_finish<'b>(&self, backup: &'b Backup) -> Option<&'b FinishRecord> {
        let created_ms = self.node().context().created_ms;
        backup.finish.as_ref().filter(|finish| finish.finished_ms <= created_ms)
    }

    /// Returns the [part](Self::parts) with this name.
    ///
    /// # Errors
    /// Those of [`Self::parts`].
    pub fn part_named(&self, backup: &Backup, name: &str) -> Result<Option<Part>, Failure> {
        Ok(self.chosen_parts(backup, Some(name), [0, 1])?.into_iter().next())
    }

    /// Returns the run's [share](Self::share_of) of the parts; `None` if a node may lack its part.
    ///
    /// # Errors
    /// Those of [`Self::parts`].
    pub fn share_if_complete(&self, backup: &Backup) -> Result<Option<Vec<Part>>, Failure> {
        let (finish, members) = (self.earlier_finish(backup), backup.start.members.max(1));
        let is_complete = finish.is_some_and(|finish| finish.nodes >= members);
        is_complete.then(|| self.chosen_parts(backup, None, self.place())).transpose()
    }

    /// Returns one share of the [parts](Self::parts), or of those with this name.
    pub(crate) fn chosen_parts(
        &self,
        backup: &Backup,
        name: Option<&str>,
        [index, count]: [usize; 2],
    ) -> Result<Vec<Part>, Failure> {
        let Some(finish) = self.earlier_finish(backup).filter(|_| self.is_single()) else {
            let mut parts = self.parts(backup)?;
            parts.retain(|part| name.is_none_or(|name| part.name == name));
            return Ok(parts.into_iter().skip(index).step_by(count).collect());
        };
        let text = name.map_or_else(|| "\"part\":{".into(), |name| format!("\"name\":\"{name}\""));
        let words = [finish.nodes_sha256.clone(), text, index.to_string(), count.to_string()];
        let tag = &backup.start.tag;
        let parse = |line: &str| {
            let part = serde_json::from_str::<NodeRecord>(line).ok().and_then(|record| record.part);
            part.filter(|part| check_tag(&part.name).is_ok()).ok_or_else(|| {
                Failure::new("manifest", format!("nodes.json of {tag} has an invalid record"))
            })
        };
        let chosen =
            self.document(self.step(SCRIPT, "read_chosen_parts", &words).env("TAG", tag))?;
        chosen.lines().map(parse).collect()
    }
}
