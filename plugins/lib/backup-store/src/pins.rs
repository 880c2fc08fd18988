//! Pins, which keep every purge away from a backup.
use crate::{Backup, PinState, Store, index::IndexEntry};
use quorate_lifecycle::check_tag;
use quorate_node_data::answer;
use quorate_sdk::{BackupChange, Backups, Call, Failure, Files, Host, Script};

const SCRIPT: &str = include_str!("pins.sh");

impl<'a, H: Host + Script + Files + Backups> Store<'a, H> {
    /// Pins a finished backup. Returns `false` if it was pinned already.
    ///
    /// # Errors
    /// The backup is absent or unfinished, a purge came first, or the store cannot be written.
    pub fn pin(&self, tag: &str) -> Result<bool, Failure> {
        if !self.is_single() {
            let backup = self.find(tag)?;
            self.check_no_piece_is_lost(&backup)?;
            let mut pieces = self.pieces(&backup)?;
            // An unfinished piece is refused before any other is pinned.
            pieces.sort_by_key(|(_, piece)| piece.finish.is_some());
            return pieces
                .iter()
                .try_fold(false, |is_new, (store, _)| Ok(store.pin(tag)? || is_new));
        }
        let inventory = self.inventory()?;
        let entry = self.find_entry(tag)?;
        let backup = Backup::readable(&entry)?;
        if entry.pin_state() == PinState::Pinned {
            return Ok(false);
        }
        if backup.finish.is_none() {
            let why = format!("{tag} is incomplete: only a finished backup can be pinned");
            return Err(Failure::new("refused", why));
        }
        let output = answer(self.pin_step("begin_pin", &entry, ""))?;
        let pin = output.lines().last().unwrap_or_default();
        let Err(mut failure) = self.copy_to_pin(&entry, &backup, pin) else { return Ok(true) };
        let abandoned = answer(self.pin_step("abandon_pin", &entry, pin));
        if !abandoned.is_ok_and(|output| output.lines().last() == Some("purged")) {
            failure.message = format!("the pin of {tag} is unfinished: {}", failure.message);
            return Err(failure);
        }
        // A purge that has seen the unfinished pin has not reported the removal.
        if self.read_entry(tag)?.is_none() {
            inventory.report(self.node().host(), [&backup], BackupChange::Removed)?;
        }
        Err(Failure::new("absent", format!("a purge has removed {tag} before it was pinned")))
    }

    /// Lets purges remove a backup again. Returns `false` if it was not pinned.
    ///
    /// # Errors
    /// The backup is absent, or the store cannot be written.
    pub fn unpin(&self, tag: &str) -> Result<bool, Failure> {
        let mut names = self.find_entry(tag)?.names;
        if !self.is_single() {
            let pieces = self.read_pieces(tag)?;
            return pieces
                .iter()
                .try_fold(false, |had_pin, (store, _)| Ok(store.unpin(tag)? || had_pin));
        }
        names.retain(|_, state| *state != PinState::Unpinned);
        let pins = Vec::from_iter(names.into_keys());
        if !pins.is_empty() {
            self.step(SCRIPT, "release_pins", &pins).check()?;
        }
        Ok(!pins.is_empty())
    }

    fn pin_step(&self, name: &str, entry: &IndexEntry, pin: &str) -> Call<'a> {
        let call = self.step(SCRIPT, name, &[]).env("TAG", &entry.start.tag).env("PIN", pin);
        call.env("SOURCE", &entry.source).env("JOB_MS", entry.start.job_ms.to_string())
    }

    fn copy_to_pin(&self, entry: &IndexEntry, backup: &Backup, pin: &str) -> Result<(), Failure> {
        let records = self.node_records(backup)?;
        self.pin_step("pin_documents", entry, pin).check()?;
        for (done, part) in (0..).zip(records.iter().flat_map(|record| &record.part)) {
            check_tag(&part.name)?;
            self.node().progress_of("copying the file lists", done, records.len() as u64);
            let is_damaged = if entry.damaged_parts.contains(&part.name) { "yes" } else { "" };
            let call = self.part_step(SCRIPT, "pin_part", &[], &entry.start.tag, part);
            call.env("PIN", pin).env("IS_DAMAGED", is_damaged).check()?;
        }
        self.pin_step("finish_pin", entry, pin).check().map(drop)
    }
}
