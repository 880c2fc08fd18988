//! `doctor`: looks at every node of a cluster, and says what would be in the way of a job.
use crate::{
    args::{DoctorArgs, Output},
    clock::now,
    error::Code,
    printing::say,
    spec,
    terminal::Looker,
    verbs::topology::only_for_jobs,
};
use quorate_engine::{Caller, Error, Examined, Survey};
use quorate_views::DoctorView;

/// Prints what was found. Gives the exit code.
pub(crate) async fn doctor(args: DoctorArgs) -> Result<u8, Error> {
    only_for_jobs(&args.look, "table")?;
    let (spec, passwords) = spec::survey(&args.look);
    let survey = Survey::read(&Caller::new(Looker::new(passwords)), &spec).await?;
    let mut fine = true;
    for (place, cluster) in survey.clusters().enumerate() {
        if place > 0 && args.output == Output::Text {
            say("");
        }
        let Examined { keys, look, troubles, unsettled, notes } =
            survey.examine(place, now(), args.service.as_deref()).await?;
        let view = DoctorView {
            topology: &cluster.topology,
            keys: &keys,
            look: &look,
            troubles: &troubles,
            unsettled: &unsettled,
            notes: &notes,
        };
        match args.output {
            Output::Text => say(view.text().trim_end()),
            Output::Json => say(&view.json().to_string()),
        }
        fine &= view.is_fine();
    }
    Ok(if fine { 0 } else { Code::NodeFailed as u8 })
}
