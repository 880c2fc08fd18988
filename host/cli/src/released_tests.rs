//! The verbs, flags and exit codes of released versions, as `tests/golden` lists them.
use crate::{
    args::Cli, command_catalog::CommandCatalog, error_output, exit_code::end_exit_code,
    invoked_name::ProgramName, with_commands,
};
use clap::{Arg, ArgAction, Command, CommandFactory};
use quorate_engine::{EngineError, bundled_manifests};
use quorate_schedule::JobEnd;
use std::{fs, path::Path};

/// Returns the lines of this sample for each release, without comments and empty lines.
fn golden_lines(name: &str) -> Vec<Vec<String>> {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/golden");
    let paths = fs::read_dir(golden).unwrap().map(|release| release.unwrap().path().join(name));
    let texts = paths.filter(|path| path.exists()).map(|path| fs::read_to_string(path).unwrap());
    let has_content = |line: &&str| !line.is_empty() && !line.starts_with('#');
    let releases: Vec<_> =
        texts.map(|text| text.lines().filter(has_content).map(str::to_owned).collect()).collect();
    assert!(!releases.is_empty(), "no release has {name}");
    releases
}

fn spellings(arg: &Arg) -> Vec<String> {
    let long = arg.get_long().into_iter().chain(arg.get_all_aliases().unwrap_or_default());
    let short = arg.get_short().into_iter().chain(arg.get_all_short_aliases().unwrap_or_default());
    long.map(|name| format!("--{name}")).chain(short.map(|name| format!("-{name}"))).collect()
}

/// Checks one line of `command-line.txt`: `NAME[,ALIAS…] ARITY [CHOICE,…]`.
fn check(verb: &Command, line: &str) -> Result<(), String> {
    let mut words = line.split(' ');
    let (names, arity, choices) = (words.next().unwrap(), words.next().unwrap(), words.next());
    let mut names = names.split(',');
    let first = names.next().unwrap();
    let arg = match first.parse::<usize>() {
        Ok(index) => verb.get_positionals().find(|arg| arg.get_index() == Some(index)),
        Err(_) => verb.get_arguments().find(|arg| spellings(arg).iter().any(|it| it == first)),
    };
    let arg = arg.ok_or("it is gone")?;
    if let Some(name) = names.find(|name| spellings(arg).iter().all(|it| it != name)) {
        return Err(format!("{name} is gone"));
    }
    let range = arg.get_num_args().unwrap();
    let (min, max) = (range.min_values(), range.max_values());
    let repeats = arg.is_positional() && matches!(arg.get_action(), ArgAction::Append);
    let fits = match arity.trim_end_matches('!') {
        "flag" => min == 0,
        "optional-value" => min == 0 && max >= 1,
        "value" => min <= 1 && max >= 1,
        "values" => min <= 1 && (max > 1 || repeats),
        other => panic!("unknown arity {other}"),
    };
    if !fits {
        return Err(format!("it takes {range} values now"));
    }
    let accepted = arg.get_possible_values();
    let is_gone = |choice: &&str| accepted.iter().all(|value| !value.matches(choice, false));
    match choices.into_iter().flat_map(|choices| choices.split(',')).find(is_gone) {
        Some(choice) if !accepted.is_empty() => Err(format!("the value {choice} is gone")),
        _ => Ok(()),
    }
}

#[test]
fn released_verbs_and_flags_still_exist() {
    let commands = CommandCatalog { manifests: bundled_manifests().unwrap(), unusable: Vec::new() };
    let programs =
        [ProgramName::Quorate, ProgramName::Cstar, ProgramName::Cstarpar].map(|program| {
            let mut tree = with_commands(Cli::command(), program, &commands);
            tree.build();
            tree
        });
    for lines in golden_lines("command-line.txt") {
        check_release(&programs, &lines);
    }
}

fn check_release(programs: &[Command], lines: &[String]) {
    let find = |path: &str| {
        let mut words = path.split(' ');
        let name = words.next().unwrap();
        let program = programs.iter().find(|program| program.get_name() == name);
        let verb = words.fold(program, |verb, word| verb?.find_subcommand(word));
        verb.unwrap_or_else(|| panic!("`{path}` is gone"))
    };
    let (mut verbs, mut broken) = (Vec::new(), Vec::new());
    // The number of required arguments that each verb had.
    let mut required = std::collections::BTreeMap::<&str, (&Command, usize)>::new();
    let mut in_heading = false;
    for line in lines {
        if let Some(paths) = line.strip_prefix("in ") {
            if !in_heading {
                verbs.clear();
            }
            verbs.extend(paths.split(", ").map(|path| (path, find(path))));
        } else {
            let is_required = line.split(' ').nth(1).unwrap().ends_with('!');
            for (path, verb) in &verbs {
                required.entry(path).or_insert((verb, 0)).1 += usize::from(is_required);
                broken.extend(check(verb, line).err().map(|why| format!("{path}: {line}: {why}")));
            }
        }
        in_heading = line.starts_with("in ");
    }
    for (path, (verb, before)) in required {
        if verb.get_arguments().filter(|arg| arg.is_required_set()).count() > before {
            broken.push(format!("{path}: it requires more arguments than before"));
        }
    }
    assert_eq!(broken, [""; 0]);
}

#[test]
fn released_exit_codes_keep_their_meaning() {
    let of_error = |error: EngineError| error_output::exit_status(&error) as u8;
    for line in golden_lines("exit-codes.txt").concat() {
        let (code, meaning) = line.split_once(' ').unwrap();
        let today = match meaning {
            "job completed" => end_exit_code(Some(&JobEnd::Completed)),
            "job failed" => end_exit_code(Some(&JobEnd::Failed { failed: 1, left: 0 })),
            "job stopped" => end_exit_code(Some(&JobEnd::Stopped { left: 1 })),
            "job left running" => end_exit_code(None),
            "usage error" => of_error(EngineError::usage("")),
            "could not start" => of_error(EngineError::not_started("")),
            "could not read" => of_error(EngineError::unreadable("")),
            "later cluster could not start" => {
                of_error(EngineError::not_started("").others_started())
            }
            "journal lost" => of_error(EngineError::lost("")),
            other => panic!("unknown meaning: {other}"),
        };
        assert_eq!(today.to_string(), code, "{meaning}");
    }
}
