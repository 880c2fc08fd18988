//! Shared steps of the tests that change the ring.
use quorate_sim::{ProcessPhase, Sim, SimRelease, SimSpec};

use crate::ssh::{LIMIT, fast, run};

/// Starts four nodes in one rack, and the spares 4 and 5.
pub(crate) async fn cluster(version: SimRelease) -> Sim {
    let spec =
        SimSpec { version, vnodes: 4, data_directories: 1, spares: 2, ..SimSpec::uniform(1, 1, 4) };
    Sim::start(fast(spec)).await.unwrap()
}

pub(crate) async fn until(sim: &Sim, condition: impl FnMut(&Sim) -> bool) {
    sim.wait_until(LIMIT, condition).await.unwrap();
}

/// Runs a command, and asserts its exit status and a part of its output.
pub(crate) async fn expect(sim: &Sim, node: usize, command: &str, code: u32, part: &str) {
    let ran = run(sim, node, command).await;
    let output = String::from_utf8_lossy(&ran.out).into_owned() + &ran.error_text();
    assert!(ran.code == Some(code) && output.contains(part), "{command}: {:?} {output}", ran.code);
}

/// Kills a node, and waits until node 0 has noticed.
pub(crate) async fn crash(sim: &Sim, node: usize) {
    sim.kill(node);
    until(sim, |sim| sim.observed_up(0, node) != Some(true)).await;
}

pub(crate) async fn start(sim: &Sim, node: usize) {
    sim.start_node(node);
    until(sim, |sim| sim.serves_clients(node)).await;
}

pub(crate) async fn assert_start_fails(sim: &Sim, node: usize, reason: &str) {
    sim.start_node(node);
    until(sim, |sim| sim.phase(node) == ProcessPhase::Down).await;
    let log = std::fs::read_to_string(sim.disk(node).log()).unwrap();
    assert!(log.lines().last().unwrap().contains(reason), "{log}");
}

pub(crate) fn assert_unharmed(sim: &Sim) {
    let found =
        [sim.missing_rows(), sim.lost_rows(), sim.quorum_losses(), sim.overlapping_changes()];
    assert_eq!(found.concat(), [""; 0]);
}
