//! Misbehaves in the way that its argument `how` names. Each further component would take seconds
//! to build and compile.
#![cfg(target_family = "wasm")]
use quorate_sdk::{
    Args, Failure, Host, Manifest, Node, Outcome, Shell,
    guest::bindings::quorate::plugin::{cluster, nodetool, shell},
};
use std::{collections::HashMap, hint::black_box, net::TcpStream, time::Duration};

fn manifest() -> Manifest {
    hostile_plugins::manifest("misbehaves")
}

fn run<H: Host + Shell>(node: &Node<H>, _: &Args) -> Result<Outcome, Failure> {
    let how = node.context().arguments["how"].as_str().unwrap();
    match how {
        "acts" => loop {
            node.shell(["true"]).check()?;
        },
        "aliases" => send_aliases()?,
        // The memory is not written to: on a slow machine the time would be over first.
        "allocates" => loop {
            std::mem::forget(black_box(Vec::<u8>::with_capacity(1 << 20)));
        },
        "asks_wrongly" => {
            ask_wrongly(node);
            return Ok(Outcome::skipped("asked"));
        }
        "computes" => {
            while node.host().now_ms() < 1_000 {
                compute();
            }
        }
        "exits" => std::process::exit(3),
        "logs" => loop {
            node.info("another line");
        },
        "loops" => loop {
            compute();
        },
        "many_arguments" => {
            let argv: Vec<String> = (0..100_000).map(|n| format!("{n:020}")).collect();
            node.shell(argv.iter().map(String::as_str)).check()?;
        }
        "overflows" => node.info(&deeper(black_box(2)).to_string()),
        "peeks" => peek(node),
        "prints" => loop {
            print!("more and more and more");
        },
        "progresses" => (1_u64..).for_each(|step| node.progress(&format!("step {step}"))),
        "random" => loop {
            black_box(node.host().random());
        },
        "requests" => drop(node.shell(["cat"]).stdin(vec![0; 9 << 20]).check()?),
        "sleeps_by_wasi" => std::thread::sleep(Duration::from_secs(3600)),
        "traps" => node.info(&divide_the_ring(black_box(0))),
        _ => return Err(Failure::new("unknown", how)),
    }
    Ok(Outcome::done(how))
}

quorate_sdk::export_command!(manifest: manifest, run: run);

fn compute() {
    for step in 0..2_000_000 {
        black_box(step);
    }
}

/// Sends 480 arguments of 256 KiB that are all the same text. That takes little memory of the
/// guest, and 120 MiB of a host that reads them all.
fn send_aliases() -> Result<(), Failure> {
    let text = String::leak("x".repeat(256 << 10));
    let value = || {
        // SAFETY: the text is never freed, changed or moved: the list that holds these is
        // forgotten below.
        unsafe { String::from_raw_parts(text.as_ptr().cast_mut(), text.len(), text.len()) }
    };
    let argv: Vec<String> =
        std::iter::once("true".into()).chain((1..480).map(|_| value())).collect();
    let argv = std::mem::ManuallyDrop::new(argv);
    shell::run(&argv, &[], "")
        .map(drop)
        .map_err(|error| Failure::new("asked", format!("{error:?}")))
}

/// Makes invalid requests, and logs the answers.
fn ask_wrongly<H: Host>(node: &Node<H>) {
    let answers = [
        cluster::wait("{\"condition\": \"full-moon\"}", None).err(),
        shell::run(&[], &[], "").err(),
        shell::run(&["true\0".to_owned()], &[], "").err(),
        shell::run(&["true".to_owned()], &[], "{\"nice\": 1}").err(),
        nodetool::run(&[], "").err(),
    ];
    for answer in answers {
        node.info(&format!("{answer:?}"));
    }
}

/// Logs everything by which two runs could differ, and what the guest sees of this machine. The
/// test listens at the argument `address`.
fn peek<H: Host>(node: &Node<H>) {
    let address = node.context().arguments["address"].as_str().unwrap();
    let set: HashMap<u32, ()> = (0..50).map(|n| (n, ())).collect();
    node.info(&format!("order {:?}", set.keys().collect::<Vec<_>>()));
    node.info(&format!("random {} {}", node.host().random(), node.host().random()));
    node.info(&format!("clock {:?}", std::time::SystemTime::now()));
    node.info(&format!("instant {:?}", std::time::Instant::now()));
    node.info(&format!("args {:?}", std::env::args().collect::<Vec<_>>()));
    node.info(&format!("env {:?}", std::env::vars().collect::<Vec<_>>()));
    node.info(&format!("root {}", std::fs::read_dir("/").is_ok()));
    node.info(&format!("net {}", TcpStream::connect(address).is_ok()));
    node.info(&format!("nan {:x}", black_box(-f32::NAN + 1.0).to_bits()));
}

#[inline(never)]
#[allow(unconditional_recursion)]
fn deeper(n: u64) -> u64 {
    let here = black_box([n; 64]);
    deeper(here[3] + 1) + here[5]
}

#[inline(never)]
fn divide_the_ring(by: usize) -> String {
    assert!(by != 0, "there is nothing to divide by");
    format!("{}", 256 / by)
}
