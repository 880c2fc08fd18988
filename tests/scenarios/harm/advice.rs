//! The end of each trial: the actors follow the printed advice, until the cluster is whole again.
use super::commands::verb;
use super::invocation::Invocation;
use super::script::{Action, Actor, Event, Hold};
use super::trial::Trial;
use quorate_fixtures::TestRng;

const MAX_ACTIONS: usize = 8;

/// The verbs that print no advice of their own, or never end.
const IGNORED: [&str; 9] =
    ["backups list", "doctor", "health", "help", "jobs", "logs", "node log", "schedule", "watch"];

pub fn pick<T>(random: &mut TestRng, mut items: Vec<T>) -> Option<T> {
    (!items.is_empty()).then(|| items.swap_remove(random.below(items.len() as u64) as usize))
}

impl Trial {
    pub async fn follow_advice(&mut self, random: &mut TestRng) {
        // Some advice is followed while the step is still held.
        if random.one_in(2)
            && let Some(action) = self.new_hint(random)
        {
            self.act(action).await;
        }
        self.act(Action::Release).await;
        for _ in 0..MAX_ACTIONS {
            let next = self.real_run().or_else(|| self.new_hint(random));
            let next = next.or_else(|| self.step_from_the_manual());
            let Some(action) = next else { return };
            self.act(action).await;
        }
    }

    /// Returns one of the hints of the newest output that has new ones. The others are dropped.
    pub fn new_hint(&mut self, random: &mut TestRng) -> Option<Action> {
        for index in (0..self.invocations.len()).rev() {
            let output = &mut self.invocations[index];
            let (actor, mut hints) = (output.actor, output.hints());
            let old = std::mem::replace(&mut output.old_hints, hints.len());
            hints.drain(..old);
            let is_outdated = output.is_refused()
                && !output.runs_a_runbook()
                && index + 1 < self.invocations.len();
            hints.retain(|hint| !is_outdated && is_complete(hint) && !self.was_tried(hint));
            hints.retain(|hint| {
                !self.invocations[index].line.starts_with(hint.trim_end_matches(" -c prod"))
            });
            if let Some(hint) = pick(random, hints) {
                return Some(Action::Follow(actor, self.abbreviate(&hint)));
            }
        }
        None
    }

    /// Returns `true` if a hint has had its chance.
    fn was_tried(&self, hint: &str) -> bool {
        let runs = self.invocations.iter().filter(|run| run.is_hint && run.line == hint);
        runs.map(|run| if run.had_no_effect() { 1 } else { 2 }).sum::<u32>() >= 2
    }

    /// Returns what the manual says for a state in which nothing was printed.
    fn step_from_the_manual(&self) -> Option<Action> {
        let run = |actor, line: String| Action::Run(actor, line, Hold::Never);
        let is_new = |action: &Action| !self.script.actions.contains(action);
        let crashed =
            self.invocations.iter().filter(|it| it.code == Some(-1) && it.job().is_some());
        let down = self.sim().ring().into_iter().filter(|node| !self.sim().serves_clients(*node));
        let show = |node| self.abbreviate(&format!("node show {}", self.sim().address(node)));
        let off = self.off.iter().filter(|node| self.sim().ring().contains(node));
        let unfinished = self.runbooks.iter().filter(|book| self.current_step(book).is_some());
        let mut first_steps = (crashed.map(|it| run(it.actor, "continue JOB".into())))
            .chain(off.map(|node| Action::ByHand(Event::SwitchOn, *node)))
            .chain(down.map(|node| run(Actor::B, show(node))))
            .chain(unfinished.map(|book| run(book.actor, "runbook continue RUNBOOK".into())));
        first_steps.find(is_new).or_else(|| self.second_try())
    }

    /// Runs the job whose plan was just shown.
    fn real_run(&self) -> Option<Action> {
        let Invocation { actor, line, .. } = self.invocations.last()?;
        let host = if verb(line) == "replace" { " --new-host @spare" } else { "" };
        let line = self.abbreviate(line.strip_suffix(" --dry-run")?) + host;
        Some(Action::Run(*actor, line, Hold::Never))
    }

    /// Runs the first job again that has not succeeded, or else a hint that was refused.
    fn second_try(&self) -> Option<Action> {
        let mut jobs = self.invocations.iter().zip(&self.judge.jobs);
        let failed = jobs.find(|(run, job)| run.code.is_some() && job.id.is_some() && !job.is_done);
        let refused = || self.invocations.iter().rfind(|run| run.is_hint && run.is_refused());
        let Invocation { actor, line, .. } = failed.map(|(run, _)| run).or_else(refused)?;
        let is_repeated = self.invocations.iter().filter(|other| other.line == *line).count() > 1;
        (!is_repeated).then(|| Action::Run(*actor, self.abbreviate(line), Hold::Never))
    }
}

/// Returns `false` for a hint that the operator must complete, or that only names a command.
fn is_complete(hint: &str) -> bool {
    let is_placeholder =
        |word: &str| word.len() > 1 && word.chars().all(|it| it.is_ascii_uppercase() || it == '…');
    !hint.split([' ', '=']).any(is_placeholder)
        && !["--help", "--timeline"].iter().any(|flag| hint.contains(flag))
        && verb(hint) != hint.trim_end_matches(" -c prod")
        && !IGNORED.iter().any(|verb| hint.starts_with(verb))
}
