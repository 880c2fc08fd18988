//! `plan`: prints what a command would do. Reads the ring and starts nothing.
use crate::{
    args::{DisplayArgs, OutputFormat},
    clock::clock,
    terminal_client::{Passwords, open_session},
    ui::stdout_stderr::{eprint_line, print_line},
};
use quorate_engine::{EngineError, JobPreview};
use quorate_ports::{Clock as _, LogLevel};
use quorate_spec::Spec;
use quorate_views::PlanView;

/// Prints the plan. Returns the exit code.
pub(crate) async fn plan(
    spec: Spec,
    passwords: Passwords,
    show: DisplayArgs,
) -> Result<u8, EngineError> {
    let verbose = show.verbose > 0;
    let mut is_first = true;
    let each = |plan: JobPreview| {
        if !std::mem::take(&mut is_first) && show.output == OutputFormat::Text {
            print_line("");
        }
        let JobPreview { created, waves, warnings, strategy_lines } = &plan;
        for (level, text) in strategy_lines {
            if *level != LogLevel::Debug || verbose {
                eprint_line(&format!("strategy: {text}"));
            }
        }
        let view =
            PlanView { created, waves, warnings, verbose, wall_clock_ms: clock().wall_now() };
        match show.output {
            OutputFormat::Text => print_line(view.text().trim_end()),
            OutputFormat::Json => print_line(&view.json().to_string()),
        }
    };
    open_session(show.clone(), passwords)?.plan(spec, each).await?;
    Ok(0)
}
