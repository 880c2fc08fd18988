//! `cleanup-jobs`: removes the data of old finished jobs, locally and on the nodes.
use crate::{
    args::{CleanupArgs, DisplayArgs, NodetoolCallArgs},
    flags_to_spec,
    terminal_client::open_session,
    ui::stdout_stderr::{eprint_line, print_line},
};
use quorate_engine::{CleanupRequest, EngineError, RemovedJob};
use quorate_views::{counted, duration};

/// Removes old jobs. Returns the exit code.
pub(crate) async fn cleanup(args: CleanupArgs) -> Result<u8, EngineError> {
    args.remembered.notes().iter().for_each(|note| eprint_line(&format!("quorate: {note}")));
    let passwords = flags_to_spec::passwords(&args.password, &NodetoolCallArgs::default());
    let options = CleanupRequest {
        max_age_ms: args.max_job_age,
        dry_run: args.dry_run,
        local: args.local,
        password: flags_to_spec::password_source(&args.password),
    };
    let each = |removed: &RemovedJob| report_removed(removed, args.dry_run, args.verbose > 0);
    let removed = open_session(DisplayArgs::default(), passwords)?.cleanup(&options, each).await?;
    if removed == 0 {
        let age = match (args.max_job_age / 3_600_000) as usize {
            _ if !args.max_job_age.is_multiple_of(3_600_000) => {
                quorate_views::duration(args.max_job_age)
            }
            hours if hours.is_multiple_of(24) => counted(hours / 24, "day"),
            hours => counted(hours, "hour"),
        };
        print_line(&format!("no finished job is older than {age}"));
    }
    Ok(0)
}

fn report_removed(
    RemovedJob { job, age_ms, unstarted, leftovers }: &RemovedJob,
    dry_run: bool,
    each: bool,
) {
    let done = if dry_run { "would be removed" } else { "removed" };
    print_line(&match age_ms {
        Some(age) => {
            let never = match unstarted {
                0 => String::new(),
                nodes => format!(", and never ran on {}", counted(*nodes as usize, "node")),
            };
            format!("job {job} {done}: it ended {} ago{never}", duration(*age))
        }
        None => format!("job {job} {done}: an earlier removal was interrupted"),
    });
    report_leftovers(leftovers, each);
}

fn report_leftovers(left: &[(String, String)], each: bool) {
    let Some((node, why)) = left.first() else { return };
    if each {
        for (node, why) in left {
            eprint_line(&format!("quorate: cannot remove the job's files on {node}: {why}"));
        }
        return;
    }
    let others = match left.len() - 1 {
        0 => String::new(),
        more => format!("; also on {more} more (-v lists them)"),
    };
    eprint_line(&format!("quorate: cannot remove the job's files on {node}: {why}{others}"));
}
