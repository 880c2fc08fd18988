//! `plan`: what a command would do. Reads the ring and starts nothing.
use crate::{
    args::{Output, ShowArgs},
    clock::clock,
    printing::{complain, say},
    terminal::{Passwords, session},
};
use quorate_engine::{Error, Planned};
use quorate_ports::{Clock as _, LogLevel};
use quorate_spec::Spec;
use quorate_views::PlanView;

/// Prints the plan. Gives the exit code.
pub(crate) async fn plan(spec: Spec, passwords: Passwords, show: ShowArgs) -> Result<u8, Error> {
    let whole = show.verbose > 0;
    let mut is_first = true;
    let each = |plan: Planned| {
        if !std::mem::take(&mut is_first) && show.output == Output::Text {
            say("");
        }
        let Planned { created, waves, warnings, strategy_lines } = &plan;
        for (level, text) in strategy_lines {
            if *level != LogLevel::Debug || whole {
                complain(&format!("the strategy: {text}"));
            }
        }
        let view = PlanView { created, waves, warnings, whole, wall: clock().wall() };
        match show.output {
            Output::Text => say(view.text().trim_end()),
            Output::Json => say(&view.json().to_string()),
        }
    };
    session(show.clone(), passwords)?.plan(spec, each).await?;
    Ok(0)
}
