//! A command that restarts its node, some of them by a reboot, and asks for all that a command can
//! ask for: what, and in which order, follows from the node's key, so that it is known what must
//! have run.
use crate::fake;
use quorate_contract::{Claim, Condition, Range};
use quorate_fixtures::Chance;
use quorate_ports::{
    CallError, CommandHost, HostCalls, JobCall, OnLost, Outcome, RunInput, Work, WorkKind,
};
use std::sync::Arc;

#[derive(Clone, Copy)]
pub struct Program {
    pub seed: u64,
    /// Every second node works for long before its drain, while rounds confirm the others.
    pub prepares: bool,
}

/// What a command asks for next.
#[derive(Clone, Copy)]
enum Step {
    Act(&'static str),
    /// An action that is told the time.
    At(&'static str),
    Sleep(u64),
    Topology,
    Refresh,
    Healthy,
    /// An action under a claim on the replicas of this one of the node's ranges.
    Segment(usize),
}

impl Program {
    fn steps(self, stage: &str, key: &str) -> Vec<Step> {
        if stage.starts_with("look") {
            return vec![Step::Act("look"), Step::Topology];
        }
        if stage.starts_with("repair") {
            return vec![Step::Segment(0), Step::Segment(1)];
        }
        let number = key.bytes().fold(self.seed, |sum, byte| sum * 31 + u64::from(byte));
        let mut chance = Chance(number);
        let mut steps = Vec::new();
        if self.prepares && key.bytes().next_back().is_some_and(|digit| digit % 2 == 0) {
            steps.extend([Step::Act("look"), Step::Sleep(150_000)]);
        }
        let mut between = |steps: &mut Vec<Step>| {
            while chance.one_in(3) {
                steps.push(match chance.below(5) {
                    0 => Step::At("touch"),
                    1 => Step::Sleep(500 + chance.below(5_000)),
                    2 => Step::Topology,
                    3 => Step::Refresh,
                    _ => Step::Act("look"),
                });
            }
        };
        let reboots = number % 3 != 0;
        for word in ["drain", "stop", "reboot", "start"] {
            if word != "reboot" || reboots {
                between(&mut steps);
                steps.push(Step::Act(word));
            }
        }
        steps.push(Step::Healthy);
        between(&mut steps);
        steps
    }

    /// The programs that run on this node, in order.
    pub fn words(self, stage: &str, key: &str) -> Vec<String> {
        let word = |step: Step| match step {
            Step::Act(word) | Step::At(word) => Some(word.to_owned()),
            Step::Segment(_) => Some("repair".into()),
            _ => None,
        };
        self.steps(stage, key).into_iter().filter_map(word).collect()
    }
}

fn work(words: Vec<String>) -> Work {
    let on_lost = match words[0].as_str() {
        "drain" | "stop" | "start" => OnLost::Again,
        "reboot" => OnLost::Expected,
        _ => OnLost::Fail,
    };
    Work { kind: WorkKind::Shell(words), on_lost, ..fake::shell(&[]) }
}

async fn run(
    program: Program,
    input: RunInput,
    calls: Arc<dyn HostCalls>,
) -> Result<(), CallError> {
    for step in program.steps(&input.context.stage, &input.node.key) {
        match step {
            Step::Act(word) => drop(calls.act(work(vec![word.into()])).await?),
            Step::At(word) => {
                let now = calls.now().await;
                calls.act(work(vec![word.into(), now.to_string()])).await?;
            }
            Step::Segment(place) => {
                let ranges = calls.ask_job(JobCall::Ranges("shop".into())).await?;
                let Range { replicas, .. } = serde_json::from_value(ranges[place].clone()).unwrap();
                calls
                    .ask_job(JobCall::Claim(Claim { nodes: replicas.clone(), ..Claim::default() }))
                    .await?;
                calls.act(work([vec!["repair".into()], replicas].concat())).await?;
                calls.ask_job(JobCall::Release(0)).await?;
            }
            Step::Sleep(ms) => calls.sleep(ms).await,
            Step::Topology => drop(calls.topology().await?),
            // A node that is down tells nothing.
            Step::Refresh => drop(calls.refresh(input.node.key.clone()).await),
            Step::Healthy => drop(calls.wait(Condition::Healthy {}, None).await?),
        }
    }
    Ok(())
}

pub fn command(program: Program) -> Arc<dyn CommandHost> {
    fake::command(move |input, calls| {
        Box::pin(async move {
            match run(program, input, calls).await {
                Ok(()) => Outcome::Done(String::new()),
                Err(error) => Outcome::Failed { code: "act".into(), message: error.to_string() },
            }
        })
    })
}
