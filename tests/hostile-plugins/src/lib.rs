//! What the components here share.
use quorate_sdk::{Failure, Host, Impact, Manifest, Node, Outcome, Shell};
use std::collections::HashMap;

/// A manifest that says nothing wrong.
pub fn manifest(name: &str) -> Manifest {
    quorate_sdk::manifest(name, "0.1.0", "A component for tests", Impact::None)
}

/// Asks for programs whose arguments hold everything by which two runs could differ; in the other
/// order where that is wished.
///
/// # Errors
/// Of the first program that fails.
pub fn draw<H: Host + Shell>(node: &Node<H>, backwards: bool) -> Result<Outcome, Failure> {
    let host = node.host();
    let set: HashMap<u32, ()> = (0..50).map(|n| (n, ())).collect();
    let told = host.now_ms();
    let mut drawn = [
        format!("order {:?}", set.keys().collect::<Vec<_>>()),
        format!("random {} {}", host.random(), host.random()),
        format!("clock {:?} {told}", std::time::SystemTime::now()),
        format!("instant {:?}", std::time::Instant::now()),
        format!("args {:?}", std::env::args().collect::<Vec<_>>()),
        format!(
            "env {:?} {:?}",
            std::env::vars().collect::<Vec<_>>(),
            std::env::current_dir().ok()
        ),
        format!("root {}", std::fs::read_dir("/").is_ok()),
    ];
    if backwards {
        drawn.reverse();
    }
    for words in drawn {
        node.shell(["echo", &words]).check()?;
        node.sleep_ms(1_500);
    }
    Ok(Outcome::done("drawn"))
}

/// Logs the result of a call.
pub fn log<H: Host, T>(node: &Node<H>, call: &str, result: Result<T, impl Into<Failure>>) {
    node.warn(&match result.map_err(Into::into) {
        Ok(_) => format!("{call}: ok"),
        Err(failure) => format!("{call}: {}: {}", failure.code, failure.message),
    });
}
