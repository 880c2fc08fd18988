//! `health`: how well every node is, once or again and again. Starts nothing.
use crate::{
    args::{HealthArgs, Output},
    clock::now,
    error::{self, Code},
    printing::{draw, has_reader, say},
    signals::Signals,
    spec,
    terminal::Looker,
    verbs::topology::only_for_jobs,
};
use crossterm::{
    cursor::MoveTo,
    terminal::{Clear, ClearType},
};
use quorate_engine::{Caller, Error, Survey};
use quorate_views::HealthView;
use std::{io::IsTerminal, time::Duration};

/// Prints what was found. Gives the exit code: under `--watch` that of the last whole look.
pub(crate) async fn health(args: HealthArgs) -> Result<u8, Error> {
    only_for_jobs(&args.look, "table")?;
    if args.interval < 1000 {
        return Err(Error::usage(
            "--interval: 1s at least, since each look runs nodetool on some nodes",
        ));
    }
    let (spec, passwords) = spec::survey(&args.look);
    let mut survey = Survey::read(&Caller::new(Looker::new(passwords)), &spec).await?;
    let (mut code, text) = look(&survey, &args).await?;
    if !args.watch {
        say(&text);
        return Ok(code);
    }
    let mut signals = Signals::new();
    show(&args, &text);
    while has_reader() {
        let again = async {
            tokio::time::sleep(Duration::from_millis(args.interval)).await;
            survey.read_anew().await?;
            look(&survey, &args).await
        };
        let found = tokio::select! {
            found = again => found,
            _ = signals.next() => break,
        };
        let text;
        // A cluster that can't be read now may be back at the next look.
        (code, text) = found.unwrap_or_else(|failed| match args.output {
            Output::Text => (error::code(&failed) as u8, error::text(&failed)),
            Output::Json => (error::code(&failed) as u8, error::json(&failed, now())),
        });
        show(&args, &text);
    }
    Ok(code)
}

/// On a terminal each table replaces the one before.
fn show(args: &HealthArgs, text: &str) {
    match args.output {
        Output::Text if std::io::stdout().is_terminal() => {
            draw(format!("{}{}", MoveTo(0, 0), Clear(ClearType::FromCursorDown)).into_bytes());
            say(text);
        }
        Output::Text => say(&format!("{text}\n")),
        Output::Json => say(text),
    }
}

/// The exit code and the text of one look at all clusters.
async fn look(survey: &Survey, args: &HealthArgs) -> Result<(u8, String), Error> {
    let (mut code, mut texts) = (0, Vec::new());
    for (place, cluster) in survey.clusters().enumerate() {
        let at = now();
        let found = survey.health(place, args.max_latency, args.quick || args.watch, at).await?;
        let (keys, health, notes) = (&found.keys, &found.health, &found.notes);
        let view = HealthView { topology: &cluster.topology, keys, health, notes, at };
        texts.push(match args.output {
            Output::Text => view.text(),
            Output::Json => view.json().to_string(),
        });
        if !health.is_fine() {
            code = Code::NodeFailed as u8;
        }
    }
    Ok((code, texts.join("\n").trim_end().to_owned()))
}
