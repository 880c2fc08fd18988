//! `plan` and `--dry-run`: print what a command would do, and change nothing.
use crate::{
    args::{DisplayArgs, OutputFormat},
    clock::clock,
    error_output::ExitStatus,
    hint_cluster::with_cluster_of,
    invoked_name::with_invoked_name,
    terminal_client::{Passwords, open_session},
    ui::stdout_stderr::{eprint_line, print_line},
};
use quorate_engine::{EngineError, JobPreview};
use quorate_ports::{Clock as _, LogLevel};
use quorate_spec::Spec;
use quorate_views::{DryRunReport, PlanView};

/// Prints the plan. Returns the exit code.
pub(crate) async fn plan(
    spec: Spec,
    is_dry_run: bool,
    passwords: Passwords,
    show: DisplayArgs,
) -> Result<u8, EngineError> {
    let verbose = show.verbose > 0;
    let (mut is_first, mut is_fine) = (true, true);
    let each = |plan: JobPreview| {
        if !std::mem::take(&mut is_first) && show.output == OutputFormat::Text {
            print_line("");
        }
        let JobPreview { created, waves, warnings, strategy_lines, checks, sizes } = &plan;
        let sizes = sizes.as_ref();
        for (level, text) in strategy_lines {
            if *level != LogLevel::Debug || verbose {
                eprint_line(&format!("strategy: {text}"));
            }
        }
        let view = PlanView {
            created,
            waves,
            warnings,
            sizes,
            verbose,
            wall_clock_ms: clock().wall_now(),
        };
        is_fine &= checks.as_ref().is_none_or(DryRunReport::is_fine);
        match show.output {
            OutputFormat::Text => {
                let text = with_cluster_of(created, &view.text_with(checks.as_ref()));
                print_line(&with_invoked_name(text.trim_end()));
            }
            OutputFormat::Json => print_line(&view.json_with(checks.as_ref()).to_string()),
        }
    };
    open_session(show.clone(), passwords)?.plan(spec, is_dry_run, each).await?;
    Ok(if is_fine { 0 } else { ExitStatus::NodeFailed as u8 })
}
