//! A command that restarts its node, on some nodes by a reboot, and uses many kinds of host call.
//! The calls and their order follow from the seed and the node's key, so the test knows what must
//! have run.
use crate::fake;
use quorate_contract::{Claim, Condition, Range};
use quorate_fixtures::TestRng;
use quorate_ports::{
    ActionKind, ActionRequest, CallError, CommandHost, HostCalls, JobCall, OnLost, Outcome,
    RunInput,
};
use std::sync::Arc;

#[derive(Clone, Copy)]
pub struct TestProgram {
    pub seed: u64,
    /// Every second node works for long before its drain, while rounds confirm the others.
    pub prepares: bool,
}

/// One step of the command.
#[derive(Clone, Copy)]
enum ProgramStep {
    Act(&'static str),
    /// An action that gets the current time as its argument.
    At(&'static str),
    Sleep(u64),
    Topology,
    Refresh,
    Healthy,
    /// An action under a claim on the replicas of the node's range with this index.
    Segment(usize),
}

impl TestProgram {
    fn steps(self, stage: &str, key: &str) -> Vec<ProgramStep> {
        if stage.starts_with("look") {
            return vec![ProgramStep::Act("look"), ProgramStep::Topology];
        }
        if stage.starts_with("repair") {
            return vec![ProgramStep::Segment(0), ProgramStep::Segment(1)];
        }
        let number = key.bytes().fold(self.seed, |sum, byte| sum * 31 + u64::from(byte));
        let mut chance = TestRng(number);
        let mut steps = Vec::new();
        if self.prepares && key.bytes().next_back().is_some_and(|digit| digit % 2 == 0) {
            steps.extend([ProgramStep::Act("look"), ProgramStep::Sleep(150_000)]);
        }
        let mut between = |steps: &mut Vec<ProgramStep>| {
            while chance.one_in(3) {
                steps.push(match chance.below(5) {
                    0 => ProgramStep::At("touch"),
                    1 => ProgramStep::Sleep(500 + chance.below(5_000)),
                    2 => ProgramStep::Topology,
                    3 => ProgramStep::Refresh,
                    _ => ProgramStep::Act("look"),
                });
            }
        };
        let reboots = number % 3 != 0;
        for word in ["drain", "stop", "reboot", "start"] {
            if word != "reboot" || reboots {
                between(&mut steps);
                steps.push(ProgramStep::Act(word));
            }
        }
        steps.push(ProgramStep::Healthy);
        between(&mut steps);
        steps
    }

    /// Returns the programs that run on this node, in order.
    pub fn words(self, stage: &str, key: &str) -> Vec<String> {
        let word = |step: ProgramStep| match step {
            ProgramStep::Act(word) | ProgramStep::At(word) => Some(word.to_owned()),
            ProgramStep::Segment(_) => Some("repair".into()),
            _ => None,
        };
        self.steps(stage, key).into_iter().filter_map(word).collect()
    }
}

fn work(words: Vec<String>) -> ActionRequest {
    let on_lost = match words[0].as_str() {
        "drain" | "stop" | "start" => OnLost::Again,
        "reboot" => OnLost::Expected,
        _ => OnLost::Fail,
    };
    ActionRequest { kind: ActionKind::Shell(words), on_lost, ..fake::shell(&[]) }
}

async fn run(
    program: TestProgram,
    input: RunInput,
    calls: Arc<dyn HostCalls>,
) -> Result<(), CallError> {
    for step in program.steps(&input.context.stage, &input.node.key) {
        match step {
            ProgramStep::Act(word) => drop(calls.run_action(work(vec![word.into()])).await?),
            ProgramStep::At(word) => {
                let now = calls.now().await;
                calls.run_action(work(vec![word.into(), now.to_string()])).await?;
            }
            ProgramStep::Segment(place) => {
                let ranges = calls.job_call(JobCall::Ranges("shop".into())).await?;
                let Range { replicas, .. } = serde_json::from_value(ranges[place].clone()).unwrap();
                calls
                    .job_call(JobCall::Claim(Claim { nodes: replicas.clone(), ..Claim::default() }))
                    .await?;
                calls.run_action(work([vec!["repair".into()], replicas].concat())).await?;
                calls.job_call(JobCall::Release(0)).await?;
            }
            ProgramStep::Sleep(ms) => calls.sleep(ms).await,
            ProgramStep::Topology => drop(calls.topology().await?),
            // Ignore the error: a node that is down does not answer.
            ProgramStep::Refresh => drop(calls.refresh(input.node.key.clone()).await),
            ProgramStep::Healthy => drop(calls.wait(Condition::Healthy {}, None).await?),
        }
    }
    Ok(())
}

pub fn command(program: TestProgram) -> Arc<dyn CommandHost> {
    fake::command(move |input, calls| {
        Box::pin(async move {
            match run(program, input, calls).await {
                Ok(()) => Outcome::Done(String::new()),
                Err(error) => Outcome::failed("act", error.to_string()),
            }
        })
    })
}
