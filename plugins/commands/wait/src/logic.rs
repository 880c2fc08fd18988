//! The manifest and the stages of `wait`. The host does the waiting, between the stages.
use quorate_sdk::{
    Args, ArgumentKind, ArgumentRole, CommandHelp, CommandRole, Failure, HelpGroup, Host, Impact,
    Manifest, Node, Outcome, PlanContext, PlanDocument, Stage, argument,
};

const BEGIN: &str = "begin";
const ELAPSED: &str = "elapsed";
const QUESTION: &str = "question";

/// The host's limits for a stage's soak and for its texts.
const MAX_WAIT_MS: u64 = 365 * 86_400_000;
const MAX_QUESTION_BYTES: usize = 1_000;

/// Returns the manifest of `wait`.
pub fn manifest() -> Manifest {
    // This is the role for free text that is never a program or a path. It makes no maintenance
    // mark, because the command begins no maintenance.
    let ask = argument("ask", ArgumentKind::Text, "Stop with this text until `quorate continue`")
        .with_value_name("TEXT")
        .with_role(ArgumentRole::MaintenanceReason);
    let examples = ["-c prod --for 12h", "-c prod --ask 'Are the clients well?'"];
    let labels = [("for", "Time to wait"), ("ask", "Question")];
    let summary = "Wait for a time or an answer, with the health checks";
    Manifest {
        arguments: vec![
            argument("for", ArgumentKind::Duration, "Wait this long; with --ask, ask afterwards"),
            ask,
        ],
        lighter_stages: [BEGIN, ELAPSED, QUESTION].map(Into::into).into(),
        cluster_parallel: true,
        help: CommandHelp::new(HelpGroup::Measure, 87, &examples).with_labels(&labels),
        no_canary: Some("it changes nothing".into()),
        roles: Some(vec![CommandRole::OnlyReads]),
        ..quorate_sdk::manifest("wait", env!("CARGO_PKG_VERSION"), summary, Impact::Load)
    }
}

/// Returns a stage that the health checks hold, and that needs no cluster lock. A stage with the
/// impact `none` would get no checks.
fn checked_stage(name: &str, summary: &str) -> Stage {
    Stage { once: true, keeps_serving: true, read_only: true, ..Stage::new(name, summary) }
}

/// Plans the wait, and then the question. The first stage gives the health checks their baseline,
/// without which they do not run in a soak.
///
/// # Errors
/// Neither flag is given, or a value is invalid.
pub fn plan(context: &PlanContext) -> Result<PlanDocument, Failure> {
    let args = Args::new(context.arguments.clone());
    let (time_ms, question) = (args.duration_ms("for")?, args.text("ask")?);
    if time_ms.is_none() && question.is_none() {
        return Err(Failure::usage("nothing to wait for: add --for TIME, --ask TEXT, or both"));
    }
    if time_ms.is_some_and(|ms| ms > MAX_WAIT_MS) {
        return Err(Failure::usage("--for can be at most 365 days").for_argument("for"));
    }
    let is_unfit = |text: &str| {
        text.trim().is_empty() || text.len() > MAX_QUESTION_BYTES || text.contains(char::is_control)
    };
    if question.is_some_and(is_unfit) {
        let what = format!("--ask takes one line of text, of at most {MAX_QUESTION_BYTES} bytes");
        return Err(Failure::usage(what).for_argument("ask"));
    }
    let mut stages = vec![checked_stage(BEGIN, "Begin to wait")];
    // These are two stages, because the host makes a stage's pause before its soak.
    if let Some(soak_ms) = time_ms {
        stages.push(Stage { soak_ms, ..checked_stage(ELAPSED, "Go on after the time") });
    }
    if let Some(text) = question {
        let pause = Some(text.into());
        stages.push(Stage { pause, ..checked_stage(QUESTION, "Go on after the answer") });
    }
    Ok(PlanDocument { stages })
}

/// Ends a stage without a call to its node, so that the node's state does not matter.
///
/// # Errors
/// The stage is unknown.
pub fn run<H: Host>(node: &Node<H>, _: &Args) -> Result<Outcome, Failure> {
    match node.context().stage.as_str() {
        BEGIN => Ok(Outcome::done("the wait has begun")),
        ELAPSED => Ok(Outcome::done("the time is over")),
        QUESTION => Ok(Outcome::done("the question is answered")),
        other => Err(Failure::unknown_stage(other)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, from_value, json};

    fn stages(arguments: Value) -> Result<Vec<Stage>, Failure> {
        let context =
            PlanContext { arguments: from_value(arguments).unwrap(), ..Default::default() };
        plan(&context).map(|plan| plan.stages)
    }

    #[test]
    fn time_comes_before_the_question() {
        let waits = |arguments: Value| {
            let all = stages(arguments).unwrap();
            assert!(all.iter().all(|stage| stage.once && stage.keeps_serving && stage.read_only));
            json!(Vec::from_iter(all.into_iter().map(|stage| (stage.soak_ms, stage.pause))))
        };
        assert_eq!(waits(json!({"for": 5})), json!([[0, null], [5, null]]));
        assert_eq!(waits(json!({"ask": "Go on?"})), json!([[0, null], [0, "Go on?"]]));
        assert_eq!(
            waits(json!({"for": 5, "ask": "Go on?"})),
            json!([[0, null], [5, null], [0, "Go on?"]])
        );
    }

    #[test]
    fn rejects_missing_and_invalid_values() {
        for (arguments, expected) in [
            (json!({}), "add --for TIME, --ask TEXT, or both"),
            (json!({"for": MAX_WAIT_MS + 1}), "at most 365 days"),
            (json!({"ask": " "}), "one line of text"),
            (json!({"ask": "a\nb"}), "one line of text"),
            (json!({"ask": "a".repeat(1_001)}), "at most 1000 bytes"),
        ] {
            let message = stages(arguments).unwrap_err().message;
            assert!(message.contains(expected), "{message}");
        }
    }
}
