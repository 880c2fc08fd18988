//! One program for all targets: `QUORATE_FUZZ_TARGET` names the one to run.
#![cfg_attr(fuzzing, no_main)]

#[cfg(feature = "outside")]
mod outside;
mod targets;

/// A fuzz target, by the kind of input that it takes.
#[derive(Clone, Copy)]
enum FuzzTarget {
    /// The adapters reject bytes that are not text before a parser sees them.
    Text(fn(&str)),
    #[cfg(feature = "outside")]
    Bytes(fn(&[u8])),
}

fn all() -> Vec<(&'static str, FuzzTarget)> {
    let all = targets::ALL.into_iter().map(|(name, run)| (name, FuzzTarget::Text(run)));
    #[cfg(feature = "outside")]
    let all = all.chain(outside::ALL.into_iter().map(|(name, run)| (name, FuzzTarget::Bytes(run))));
    all.collect()
}

#[cfg(fuzzing)]
libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    static TARGET: std::sync::OnceLock<FuzzTarget> = std::sync::OnceLock::new();
    let target = TARGET.get_or_init(|| {
        let name =
            std::env::var("QUORATE_FUZZ_TARGET").expect("QUORATE_FUZZ_TARGET names a target");
        let found = all().into_iter().find(|(known, _)| *known == name);
        found.unwrap_or_else(|| panic!("there is no target {name}")).1
    });
    match target {
        FuzzTarget::Text(run) => {
            if let Ok(text) = core::str::from_utf8(data) {
                run(text);
            }
        }
        #[cfg(feature = "outside")]
        FuzzTarget::Bytes(run) => run(data),
    }
});

/// Without libFuzzer: names the targets.
#[cfg(not(fuzzing))]
fn main() {
    all().iter().for_each(|(name, _)| println!("{name}"));
}
