//! Seeded sequences of actions. Each seed allows only a few kinds, so that those meet often.
use super::advice::pick;
use super::commands::{BACKUP, COMMANDS, DEAD, GONE, prepare, verb};
use super::script::{Action, Actor, EVENTS, Event, Hold, on_node};
use super::trial::{Outcome, Trial};
use quorate_fixtures::TestRng;

const CONTROLS: [&str; 5] =
    ["pause JOB", "resume JOB", "cancel JOB", "cancel JOB --kill", "stop JOB"];

const RUNBOOK_CONTROLS: [&str; 3] =
    ["runbook continue RUNBOOK", "runbook show RUNBOOK", "runbook cancel RUNBOOK"];

const WAYS_DOWN: [&str; 3] = [DEAD, GONE, "A runs: quorate node stop @N"];

/// The kinds of action that one seed allows.
struct Mix {
    lines: Vec<&'static str>,
    events: Vec<Event>,
    actors: Vec<Actor>,
    /// The node that most actions are about.
    subject: usize,
    /// How often something happens by hand, for nine other actions.
    event_weight: u64,
    has_runbooks: bool,
}

/// Returns `true` for a seed whose sequence begins with a runbook.
pub fn has_runbooks(seed: u64) -> bool {
    seed % 10 >= 8
}

pub async fn run(seed: u64) -> Outcome {
    let random = &mut TestRng(seed);
    let mut trial = match !has_runbooks(seed) && random.one_in(4) {
        true => leave_a_node_down(random).await,
        false => mix_actions(random, has_runbooks(seed)).await,
    };
    trial.follow_advice(random).await;
    trial.finish().await
}

/// Takes a node down, and lets different things happen to it before an operator looks.
async fn leave_a_node_down(random: &mut TestRng) -> Trial {
    let (mut trial, node) = (Trial::start(&prepare(&[], &[], 0)).await, random.below(3) as usize);
    let first = pick(random, WAYS_DOWN.to_vec()).unwrap();
    trial.act(Action::parse(&on_node(first, node))).await;
    for _ in 0..2 + random.below(2) {
        let possible = EVENTS.iter().filter(|(event, _)| trial.is_possible(*event, node));
        let actions = possible.map(|(event, _)| Action::ByHand(*event, node));
        let new = actions.filter(|action| !trial.script.actions.contains(action)).collect();
        trial.act(pick(random, new).unwrap()).await;
    }
    trial
}

async fn mix_actions(random: &mut TestRng, has_runbooks: bool) -> Trial {
    let mut allowed = COMMANDS.to_vec();
    // `par` cannot be a step.
    allowed.retain(|(line, _)| !has_runbooks || verb(line) != "par");
    let commands = Vec::from_iter((0..3).map(|_| pick(random, allowed.clone()).unwrap()));
    let mix = Mix {
        lines: commands.iter().map(|(line, _)| *line).collect(),
        events: EVENTS.iter().map(|(event, _)| *event).filter(|_| random.below(5) < 3).collect(),
        actors: [Actor::A, Actor::B]
            .into_iter()
            .chain((has_runbooks || random.one_in(6)).then_some(Actor::Server))
            .collect(),
        subject: random.below(3) as usize,
        event_weight: pick(random, vec![3, 7, 20]).unwrap(),
        has_runbooks,
    };
    let needs_backup = commands.iter().any(|(_, needs)| needs.contains(&BACKUP));
    let needs = if needs_backup { &[BACKUP][..] } else { &[] };
    let mut trial = Trial::start(&prepare(&mix.lines, needs, mix.subject)).await;
    // An event costs much less than a job.
    let length = (4 + random.below(5) + mix.event_weight / 10) as usize;
    while trial.script.actions.len() < length && trial.judge.finding.is_none() {
        if let Some(action) = mix.next_action(&mut trial, random) {
            trial.act(action).await;
        }
    }
    trial
}

impl Mix {
    fn next_action(&self, trial: &mut Trial, random: &mut TestRng) -> Option<Action> {
        let node = if random.one_in(4) { random.below(3) as usize } else { self.subject };
        let (actor, line) = (pick(random, self.actors.clone())?, pick(random, self.lines.clone())?);
        if self.has_runbooks && (trial.runbooks.is_empty() || random.one_in(3)) {
            return self.runbook_action(trial, random, actor, node);
        }
        let running = pick(random, trial.running().map(|it| it.actor).collect());
        Some(match random.below(9 + self.event_weight) {
            0 if actor == Actor::Server => match random.one_in(2) {
                true => Action::Heal,
                false => Action::Schedule(on_node(line, node)),
            },
            0 | 1 => Action::Run(actor, on_node(line, node), Hold::Never),
            2 | 3 => Action::Run(actor, on_node(line, node), Hold::After(random.below(8) as usize)),
            4 => Action::Run(running?, pick(random, CONTROLS.to_vec())?.into(), Hold::Never),
            5 | 6 => Action::Crash(running?),
            7 => trial.new_hint(random)?,
            8 => Action::Release,
            _ => {
                let possible = self.events.iter().filter(|event| trial.is_possible(**event, node));
                Action::ByHand(*pick(random, possible.collect())?, node)
            }
        })
    }

    fn runbook_action(
        &self,
        trial: &mut Trial,
        random: &mut TestRng,
        actor: Actor,
        node: usize,
    ) -> Option<Action> {
        if let Some(book) = trial.runbooks.last().filter(|book| trial.current_step(book).is_some())
        {
            let (owner, control) = (book.actor, pick(random, RUNBOOK_CONTROLS.to_vec())?);
            return match random.one_in(2) {
                true => trial.new_hint(random),
                false => Some(Action::Run(owner, control.into(), Hold::Never)),
            };
        }
        let steps = self.lines[random.below(2) as usize..].join("; ");
        let hold =
            if random.one_in(3) { Hold::Never } else { Hold::After(random.below(16) as usize) };
        Some(Action::Run(actor, on_node(&format!("runbook start {steps}"), node), hold))
    }
}
