//! `continue`: takes a job up again.
use crate::{
    args::{ContinueArgs, ShowArgs},
    exit_code::code_of_all,
    printing::complain,
    spec,
    terminal::session,
};
use quorate_engine::{Continue, Error};

/// Runs what wasn't started. Gives the exit code.
pub(crate) async fn continue_(args: ContinueArgs) -> Result<u8, Error> {
    args.remembered.notes().iter().for_each(|note| complain(&format!("quorate: {note}")));
    let passwords = spec::passwords(&args.password, &args.call);
    let how = Continue {
        password: spec::password(&args.password),
        nodetool: spec::call(&args.call),
        cql: args.cql.into(),
        job: args.job,
        lease: args.lease.into(),
        stop_after: args.stop_after,
        yes_through: args.yes_through,
        retry_failed: args.retry_failed,
        retry_lost: args.retry_lost,
        retry: args.retry,
        sudo: spec::sudo(args.sudo, args.sudo_args.as_deref()),
        service: args.service,
        allow_long_down: args.allow_long_down,
        reopen: args.reopen,
        take_over: args.take_over,
        same_run: false,
        max_age_ms: args.max_job_age,
        host_map: args.host_map,
        hosts_variables: args.variables.hosts_variables,
        notify: args.notify.into(),
    };
    let show = ShowArgs { detach: args.detach.detach, ..args.show };
    Ok(code_of_all(&session(show, passwords)?.go_on(&how).await?))
}
