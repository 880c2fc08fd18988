//! The progress of backups that lack nodes, and the next step for each.
use quorate_backup_store::{Backup, BackupState, Store, job_of_tag};
use quorate_sdk::{Backups, Failure, Files, Host, JobState, Script};

/// Counts the nodes that have uploaded their part.
pub(crate) fn uploaded_nodes<H: Host + Script + Files>(
    store: &Store<'_, H>,
    backup: &Backup,
) -> Result<usize, Failure> {
    Ok(store.node_records(backup)?.iter().filter(|record| record.part.is_some()).count())
}

/// Returns a line with the next step; `None` if the backup needs none.
pub(crate) fn note(host: &impl Backups, backup: &Backup) -> Option<String> {
    let tag = &backup.start.tag;
    let purge = format!("make a new backup, then run `quorate backups purge --tag {tag}`");
    let advice = match backup.state() {
        _ if backup.is_damaged => {
            format!("make a new backup, then run `quorate backups verify --tag {tag}`")
        }
        BackupState::Complete | BackupState::Unreadable => return None,
        BackupState::Partial => {
            format!("to see the missing nodes, run `quorate backups show --tag {tag}`")
        }
        BackupState::Incomplete => match job_of_tag(host, tag) {
            Ok(Some((_, JobState::Closed))) => purge,
            Ok(Some((job, _))) => format!(
                "if its job no longer runs, finish it with `quorate continue {job} --retry-failed`"
            ),
            Ok(None) => format!("if its job no longer runs, {purge}"),
            Err(failure) => format!("cannot read its job: {failure}"),
        },
    };
    Some(format!("{tag} is {}: {advice}", backup.state_word()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_backup_store::StartRecord;
    use quorate_node_data::testing::Machine;

    #[test]
    fn next_step_follows_the_state_of_the_job() {
        let machine = Machine::default();
        machine.sh(r#"echo '"open"' >job-1; echo '"closed"' >job-2"#);
        for (tag, expected) in [
            ("b-1", "`quorate continue 1 --retry-failed`"),
            ("b-2", "incomplete: make a new backup, then run `quorate backups purge --tag b-2`"),
            ("b-3", "if its job no longer runs, make a new backup"),
        ] {
            let start = StartRecord { format: 2, tag: tag.into(), ..Default::default() };
            let text = note(&&machine, &Backup { start, finish: None, is_damaged: false }).unwrap();
            assert!(text.contains(expected), "{text}");
        }
    }
}
