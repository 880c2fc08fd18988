//! A strategy that misbehaves as its argument `how` says.
#![cfg(target_family = "wasm")]
use quorate_sdk::{
    ArgumentKind, StrategyFact, argument,
    guest::{
        bindings::quorate::plugin::{log, types::Error},
        strategy_bindings::{self, exports::quorate::plugin::strategy_plugin::Guest},
    },
    latest::{StrategyManifest, StrategyView},
};
use std::sync::atomic::{AtomicU32, Ordering};

struct Component;

impl Guest for Component {
    fn describe() -> String {
        let mut manifest: StrategyManifest =
            quorate_sdk::strategy_manifest("misbehaves", "0.1.0", "A strategy for tests").into();
        manifest.arguments = vec![argument("how", ArgumentKind::Text, "How it misbehaves")];
        manifest.needs = vec![StrategyFact::Seeds, StrategyFact::Load];
        quorate_sdk::guest::describe(&manifest)
    }

    fn propose(view: String) -> Result<String, Error> {
        let view: StrategyView = serde_json::from_str(&view).unwrap();
        let how = view.arguments["how"].as_str().unwrap();
        match how {
            "loop" => loop {
                std::hint::black_box(how);
            },
            "allocate" => {
                let mut all = Vec::new();
                loop {
                    all.push(std::hint::black_box(vec![1u8; 1 << 20]));
                }
            }
            "log" => loop {
                log::line(log::Level::Info, "more");
            },
            "print" => loop {
                println!("more");
            },
            "trap" => Ok(divide_the_ring(view.nodes.len() as u32)),
            "exit" => std::process::exit(0),
            "sleep" => {
                std::thread::sleep(std::time::Duration::from_millis(1));
                Ok(String::new())
            }
            "nodes" => Err(refused(serde_json::to_string(&view.nodes).unwrap())),
            "peek" => Err(refused(peek())),
            "large" => Ok(" ".repeat(9 << 20)),
            "large-refusal" => Err(refused(" ".repeat(9 << 20))),
            "refuse" => Err(refused("\u{1b}[2Jnot today".into())),
            answer => Ok(answer.into()),
        }
    }
}

fn refused(message: String) -> Error {
    Error { code: "refused".into(), message, extra: String::new() }
}

#[inline(never)]
fn divide_the_ring(nodes: u32) -> String {
    let racks: u32 = std::hint::black_box(0);
    (nodes / racks).to_string()
}

/// Everything by which two calls could differ, and what shows of this machine.
fn peek() -> String {
    static CALLS: AtomicU32 = AtomicU32::new(0);
    let set: std::collections::HashSet<u32> = (0..50).collect();
    [
        format!("{:?}", set.iter().collect::<Vec<_>>()),
        format!("{:?}", std::time::SystemTime::now()),
        format!("{:?}", std::time::Instant::now()),
        format!("args {:?}", std::env::args().collect::<Vec<_>>()),
        format!("env {:?}", std::env::vars().collect::<Vec<_>>()),
        format!("root {}", std::fs::read_dir("/").is_ok()),
        format!("calls {}", CALLS.fetch_add(1, Ordering::Relaxed)),
    ]
    .join("\t")
}

strategy_bindings::export!(Component with_types_in strategy_bindings);
