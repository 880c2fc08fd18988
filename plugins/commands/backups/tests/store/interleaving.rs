//! A backup and a purge that compete for one file.
use crate::{
    race::{Job, Race, Stepper},
    site::Site,
};
use serde_json::json;

/// A third backup wants to reuse the file that only the first has, while a purge removes the first.
fn race_for_a_file(order: fn(&mut Stepper<'_, '_>, u32, u32)) {
    let race = Race::run(Site::new(), |jobs| {
        for _ in 0..2 {
            jobs.toggle_sstable(0);
            let backup = jobs.start(Job::Backup);
            jobs.finish(backup);
        }
        jobs.toggle_sstable(0);
        let (backup, purge) =
            (jobs.start(Job::Backup), jobs.start(Job::Purge(json!({"tag": "backup-001"}))));
        jobs.run_until(backup, " copy ", "lists");
        order(jobs, backup, purge);
        jobs.finish(backup);
        jobs.finish(purge);
    });
    assert_eq!(race.restore_all(), ["backup-002", "backup-003"]);
}

#[test]
#[ignore = "needs rclone"]
fn backup_notices_a_deleted_file() {
    race_for_a_file(|jobs, _, purge| jobs.finish(purge));
}

#[test]
#[ignore = "needs rclone"]
fn backup_avoids_a_file_about_to_be_deleted() {
    race_for_a_file(|jobs, _, purge| jobs.run_until(purge, " delete ", "data"));
}

#[test]
#[ignore = "needs rclone"]
fn purge_spares_a_file_claimed_meanwhile() {
    race_for_a_file(|jobs, _, purge| jobs.run_until(purge, " copy ", "retired"));
}
