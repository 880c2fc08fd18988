//! Prints the lines of a job that come before and after its display.
use crate::{
    args::{DisplayArgs, OutputFormat},
    clock::now,
    exit_code::job_exit_code,
    invoked_name::with_invoked_name,
    ui::stdout_stderr::print_line,
};
use quorate_journal::{JobView, JournalEntry};
use quorate_schedule::JobEnd;
use quorate_views::{end_paragraph, ended_json, event_json, event_line, interrupted_lines};

/// Prints a record, if the verbosity calls for it.
pub(crate) fn print_record(show: &DisplayArgs, view: &JobView, record: &JournalEntry) {
    let rendered = match show.output {
        OutputFormat::Text => event_line(view, record, show.verbose),
        OutputFormat::Json => event_json(view, record, show.verbose).map(|event| event.to_string()),
    };
    if let Some(line) = rendered {
        print_line(&line);
    }
}

/// Prints how a run of a job ended; `None` if it was interrupted.
pub(crate) fn print_job_end(output: OutputFormat, view: &JobView, end: Option<&JobEnd>) {
    if output == OutputFormat::Json {
        let event = ended_json(view, now(), end, job_exit_code(end));
        return print_line(&with_invoked_name(&event.to_string()));
    }
    let job = &view.definition.job;
    print_line(&with_invoked_name(&format!("job {job}: {}", end_paragraph(view, end))));
    if end.is_none() {
        interrupted_lines(view).iter().for_each(|line| print_line(line));
    }
}
