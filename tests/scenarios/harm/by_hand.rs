//! The things that happen without quorate. The harm that they do by themselves is excused.
use super::commands::verb;
use super::rows::live_nodes;
use super::script::Event;
use super::trial::Trial;
use quorate_sim::{NOTICE_TIME, ProcessPhase, Sim};
use std::{fs, process::Command, time::Duration};
use tokio::time::sleep;

/// The files that a configuration manager owns.
pub const MANAGED_FILES: [&str; 2] = ["cassandra.yaml", "cassandra-env.sh"];

impl Trial {
    pub fn is_possible(&self, event: Event, node: usize) -> bool {
        let sim = self.sim();
        let (is_down, is_off) = (sim.phase(node) == ProcessPhase::Down, self.off.contains(&node));
        let has_saved_rows = self.judge.jobs.iter().any(|job| job.verb() == "backup");
        // No check can precede a start that was ordered already, or that a script will order.
        let will_start = self.held.as_ref().is_some_and(|held| {
            let own = &self.invocations[held.index];
            let mut lines = self.running().filter(|it| it.shares_runbook_with(own)).chain([own]);
            let is_script = lines.any(|it| ["run", "par"].contains(&verb(&it.line)));
            held.node == node && (is_script || ["start", "reboot"].contains(&held.step.as_str()))
        });
        let is_in_a_step =
            self.held.is_some() || self.running().any(|it| it.text.contains("reconnecting"));
        // The start at the end of a boot that takes days would be nobody's order.
        let steps = sim.steps();
        let is_rebooting = |node: usize| {
            let last = steps.iter().rfind(|(on, _)| *on == node);
            sim.phase(node) == ProcessPhase::Down && last.is_some_and(|(_, step)| step == "reboot")
        };
        match event {
            Event::Kill => !is_down,
            Event::Boot => is_down && sim.is_service_enabled(node),
            Event::SwitchOff => !is_off,
            Event::SwitchOn => is_off,
            Event::SwapDisk => !will_start,
            Event::CopyFiles => is_down,
            Event::RewriteConfiguration => {
                let now = MANAGED_FILES.map(|name| self.cluster.env.conf_text(node, name));
                !is_off && self.first_files.get(node).is_some_and(|first| *first != now)
            }
            Event::Truncate => live_nodes(sim) == sim.ring(),
            // The clock of a running job, and the times in a store, cannot be moved.
            Event::HoursPass => !is_in_a_step,
            Event::DaysPass => {
                !is_in_a_step && !has_saved_rows && !sim.ring().into_iter().any(is_rebooting)
            }
        }
    }

    pub async fn happen(&mut self, event: Event, node: usize) {
        let (sim, machines) = (&self.cluster.env.sim, self.sim().machine_controls());
        let was_live = sim.is_live(node);
        match event {
            Event::Kill => sim.kill(node),
            Event::SwitchOff => {
                if self.held.take_if(|held| held.node == node && held.step != "streams").is_some() {
                    sim.abandon_held_calls();
                }
                machines.power_off(node).await;
                self.off.insert(node);
            }
            Event::SwitchOn | Event::Boot => {
                if self.off.remove(&node) {
                    machines.power_on(node).await.unwrap();
                }
                if event == Event::Boot {
                    sim.start_node(node);
                    wait(sim, |sim| sim.phase(node) != ProcessPhase::Starting).await;
                    if sim.phase(node) != ProcessPhase::Down {
                        self.judge.clients.excuse_start(sim, node);
                    }
                }
            }
            Event::SwapDisk => {
                sim.kill(node);
                if let Some(directory) = sim.disk(node).data_directories().first() {
                    let _ = fs::remove_dir_all(directory);
                    fs::create_dir_all(directory).unwrap();
                }
                self.judge.clients.excuse_wrong_rows(sim, "ALL", &sim.ring());
            }
            Event::CopyFiles => {
                let copy = "cp -r data new && rm -r data && mv new data";
                let mut shell = Command::new("sh");
                shell.current_dir(sim.disk(node).home()).args(["-c", copy]).status().unwrap();
            }
            Event::RewriteConfiguration => {
                for (name, text) in MANAGED_FILES.iter().zip(&self.first_files[node]) {
                    fs::write(sim.disk(node).conf().join(name), text).unwrap();
                }
            }
            Event::Truncate => self.judge.clients.truncate(sim),
            Event::HoursPass | Event::DaysPass => {
                let hours = if event == Event::HoursPass { 4 } else { 11 * 24 };
                sim.pass_time(Duration::from_hours(hours)).unwrap();
                self.judge.clients.excuse_wrong_rows(sim, "QUORUM", &live_nodes(sim));
                if !self.is_busy() {
                    expire_locks(sim);
                }
            }
        }
        self.judge.note_event(event);
        if was_live && !sim.is_live(node) {
            let peers = live_nodes(sim);
            let is_noticed =
                |sim: &Sim| peers.iter().all(|it| sim.observed_up(*it, node) != Some(true));
            // A job may start it again before any peer has noticed.
            wait(sim, |sim| is_noticed(sim) || sim.is_live(node)).await;
            if self.is_busy() {
                sleep(NOTICE_TIME).await;
            }
        }
    }
}

async fn wait(sim: &Sim, condition: impl FnMut(&Sim) -> bool) {
    sim.wait_until(Duration::from_secs(60), condition).await.unwrap();
}

/// Removes the locks of dead jobs, which count by the machine's uptime.
fn expire_locks(sim: &Sim) {
    let shared = (0..=sim.nodes().len()).map(|node| sim.home(node).with_file_name("shared"));
    let list = |directory| fs::read_dir(directory).into_iter().flatten().flatten();
    for entry in shared.flat_map(list).map(|entry| entry.path()).flat_map(list) {
        if !entry.file_name().to_string_lossy().starts_with("mark,") {
            fs::remove_file(entry.path()).unwrap();
        }
    }
}
