//! `--tag latest`: a first stage chooses the backup, and hands its tag to all later runs as its
//! value. So neither a purge nor a new damage mark can give two runs different backups.
use crate::{Backup, BackupState, DrillDamage, Inventory, StartRecord, Store};
use quorate_membership::text::utc;
use quorate_sdk::{
    Args, Backups, Failure, Files, Host, Node, Outcome, Results, Script, Select, Stage,
};

/// The value of `--tag` that means the newest complete backup. Every real tag has a dash.
pub const LATEST_TAG: &str = "latest";
/// The name of the stage that chooses the backup.
pub const LATEST_STAGE: &str = "latest";

/// Returns the stage that chooses the backup, on one of these nodes.
pub fn latest_stage(select: Select) -> Stage {
    Stage { select, once: true, ..Stage::at_once(LATEST_STAGE, "Choose the newest backup") }
}

/// Puts [`latest_stage`] first if the argument `tag` is `latest`.
///
/// # Errors
/// The command has no such argument.
pub fn plan_latest(args: &Args, stages: &mut Vec<Stage>) -> Result<(), Failure> {
    if args.text("tag")? == Some(LATEST_TAG) {
        let select = stages.first().map(|stage| stage.select.clone()).unwrap_or_default();
        stages.insert(0, latest_stage(select));
    }
    Ok(())
}

/// Returns `tag`, or for `latest` the tag that the job has chosen.
///
/// # Errors
/// The stage that chooses it was skipped.
pub fn chosen_tag<H: Host + Results>(node: &Node<H>, tag: &str) -> Result<String, Failure> {
    if tag != LATEST_TAG {
        return Ok(tag.into());
    }
    let chosen = node.values::<String>(LATEST_STAGE)?.into_iter().find_map(|run| run.value);
    chosen.ok_or_else(|| Failure::new("absent", "the job has chosen no backup: start a new job"))
}

/// Returns the run's arguments, with the [`chosen_tag`] as `tag`.
///
/// # Errors
/// Those of [`chosen_tag`].
pub fn with_chosen_tag<H: Host + Results>(node: &Node<H>, args: &Args) -> Result<Args, Failure> {
    if args.text("tag")? != Some(LATEST_TAG) {
        return Ok(args.clone());
    }
    let mut values = node.context().arguments.clone();
    values.insert("tag".into(), chosen_tag(node, LATEST_TAG)?.into());
    Ok(Args::new(values))
}

impl<H: Host + Script + Files + Backups + Results> Store<'_, H> {
    /// Runs [`LATEST_STAGE`]: chooses the ring's newest complete backup that had finished when the
    /// job was created. It must have these `KEYSPACE`s and `KEYSPACE.TABLE`s; none means all data.
    ///
    /// # Errors
    /// The store cannot be read, or has no such backup (code `absent`).
    pub fn choose_latest(&self, tables: &[String]) -> Result<Outcome, Failure> {
        let needed = StartRecord { tables: tables.into(), ..Default::default() };
        let content = if tables.is_empty() { "all keyspaces".into() } else { tables.join(", ") };
        self.choose_latest_that(&format!(" of {content}"), &|backup, _| {
            backup.start.has_tables_of(&needed)
        })
    }

    /// Like [`Self::choose_latest`], for a backup of any tables with the label, if one is given.
    ///
    /// # Errors
    /// Those of [`Self::choose_latest`].
    pub fn choose_latest_of_label(&self, label: Option<&str>) -> Result<Outcome, Failure> {
        let condition = label.map(|label| format!(" with the label {label}")).unwrap_or_default();
        self.choose_latest_that(&condition, &|_, own| label.is_none_or(|label| label == own))
    }

    fn choose_latest_that(
        &self,
        condition: &str,
        fits: &dyn Fn(&Backup, &str) -> bool,
    ) -> Result<Outcome, Failure> {
        let (node, mut inventory) = (self.node(), self.inventory()?);
        let drilled = DrillDamage::read(node, &inventory)?;
        inventory.add_damaged(drilled.tags());
        let chosen = self.newest_complete(&mut inventory, condition, fits)?;
        let tag = &chosen.start.tag;
        node.set_value(tag)?;
        let mut text = format!("the latest backup is {tag}, of {}", utc(chosen.start.started_ms));
        node.info(&text);
        if let Some(found) = inventory.ring_of(&chosen).and_then(|ring| drilled.describe(ring)) {
            let warning = format!("{found}, which {tag} may share");
            node.warn(&format!("{warning}: check it with `quorate backups drill --tag {tag}`"));
            text = format!("{text}; {warning}");
        }
        Ok(Outcome::done(text))
    }
}

impl<H: Host + Script + Files + Backups> Store<'_, H> {
    /// Returns the ring's newest complete backup that had finished when the job was created. `fits`
    /// gets a backup and its label, and `condition` describes it, such as ` of all keyspaces`.
    ///
    /// # Errors
    /// The store cannot be read, or has no such backup (code `absent`).
    pub fn newest_complete(
        &self,
        inventory: &mut Inventory,
        condition: &str,
        fits: &dyn Fn(&Backup, &str) -> bool,
    ) -> Result<Backup, Failure> {
        let node = self.node();
        if inventory.backups.is_empty() {
            return Err(Failure::new("absent", self.describe_empty()?));
        }
        self.spread_damage(inventory, true)?;
        let advice = "choose a tag from `quorate backups list` with the same store";
        let ring = self.intended_ring(inventory, advice)?;
        let finished = Vec::from_iter(inventory.backups.iter().rev().filter(|backup| {
            inventory.ring_of(backup) == Some(ring)
                && fits(backup, inventory.label_of(backup))
                && self.earlier_finish(backup).is_some()
        }));
        let is_complete =
            |backup: &&&Backup| backup.state() == BackupState::Complete && !backup.is_damaged;
        let Some(chosen) = finished.iter().find(is_complete) else {
            let newest = finished.first().map_or_else(String::new, |newest| {
                format!(" ({} is {})", newest.start.tag, newest.state_word())
            });
            let why = format!("this ring has no complete backup{condition}{newest}: {advice}");
            return Err(Failure::new("absent", why));
        };
        let tag = &chosen.start.tag;
        if let Some(newer) = finished.first().filter(|newest| *newest != chosen) {
            node.warn(&format!(
                "{} is newer than {tag}, but {}",
                newer.start.tag,
                newer.state_word()
            ));
        }
        Ok(Backup::clone(chosen))
    }
}
