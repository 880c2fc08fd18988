//! What policies leave of what plugins want.
use crate::plugins::{Asked, Grant, PluginError, Policies};
use std::{collections::BTreeSet, fs, path::Path};
use tempfile::TempDir;

static NONE: BTreeSet<String> = BTreeSet::new();

fn words(text: &str) -> BTreeSet<String> {
    text.split_whitespace().map(str::to_owned).collect()
}

/// Policies of these texts, in this order: the machine's first.
fn policies(texts: &[&str]) -> Result<Policies, PluginError> {
    let dir = TempDir::new().unwrap();
    let names: Vec<_> = (0..texts.len()).map(|n| dir.path().join(format!("{n}.toml"))).collect();
    names.iter().zip(texts).for_each(|(name, text)| fs::write(name, text).unwrap());
    Policies::of(&names.iter().map(|name| name.as_path()).collect::<Vec<&Path>>())
}

const PROD: &str = "[cluster.\"prod*\"]\ncapabilities = [\"nodetool\"]";
const STAGING: &str = "[plugin.clear]\nclusters = [\"staging\", \"test*\"]";

/// Policies; capabilities and programs of `clear`; cluster; the key that denies it.
type Case =
    (&'static [&'static str], &'static str, &'static str, Option<&'static str>, &'static str);

#[test]
fn each_policy_cuts_what_the_others_leave() {
    let cases: &[Case] = &[
        (&[], "nodetool shell script", "", Some("prod"), ""),
        (&["", ""], "nodetool shell script", "", Some("prod"), ""),
        (&["capabilities = [\"nodetool\"]"], "nodetool", "", None, ""),
        (&["capabilities = [\"nodetool\"]"], "nodetool shell", "", None, "capabilities in 0"),
        (&["capabilities = []"], "", "", None, ""),
        // Neither gives back what the other took.
        (
            &["capabilities = [\"shell\"]", "capabilities = [\"shell\", \"script\"]"],
            "script",
            "",
            None,
            "capabilities in 0",
        ),
        (
            &["capabilities = [\"shell\", \"script\"]", "capabilities = [\"shell\"]"],
            "script",
            "",
            None,
            "capabilities in 1",
        ),
        (&["programs = [\"rm\", \"ls\"]"], "shell", "rm", None, ""),
        (&["programs = [\"rm\", \"ls\"]"], "shell", "rm dd", None, "programs in 0"),
        // Who declares nothing may run anything.
        (&["programs = [\"rm\", \"ls\"]"], "shell", "", None, "programs in 0"),
        (&["programs = []"], "nodetool", "", None, ""),
        // A script runs what it likes.
        (&["programs = [\"rm\"]"], "script", "rm", None, "programs in 0"),
        (&["programs = [\"rm\"]"], "files", "", None, "programs in 0"),
        (&["programs = [\"rm\"]\ncapabilities = [\"script\"]"], "script", "", None, ""),
        (&["plugins = [\"clear\"]"], "shell", "", None, ""),
        (&["plugins = [\"other\"]"], "", "", None, "plugins in 0"),
        (&["require-signature = false"], "", "", None, ""),
        // Clusters, by name and pattern; nothing is known of them at first.
        (&[PROD], "shell", "", None, ""),
        (&[PROD], "shell", "", Some("preprod"), ""),
        (&[PROD], "shell", "", Some("prod eu"), "cluster.\"prod*\".capabilities in 0"),
        (&["", PROD], "nodetool", "", Some("prod"), ""),
        (&[STAGING], "shell", "", None, ""),
        (&[STAGING], "shell", "", Some("test 2"), ""),
        (&[STAGING], "shell", "", Some("prod"), "plugin.clear.clusters in 0"),
        (&["[plugin.clear]\nclusters = []"], "", "", None, "plugin.clear.clusters in 0"),
        (&["[plugin.other]\nclusters = []"], "", "", Some("prod"), ""),
    ];
    for (texts, capabilities, programs, cluster, denied) in cases {
        let policies = policies(texts).unwrap();
        let (capabilities, programs) = (words(capabilities), words(programs));
        let asked = Asked {
            name: "clear",
            own_name: "clear",
            capabilities: &capabilities,
            programs: &programs,
            variables: &NONE,
            program_arguments: &NONE,
            signature: None,
            at: 0,
        };
        let told = match policies.decide(&asked, *cluster) {
            Ok(()) => String::new(),
            Err(why) => {
                assert!(why.what.contains("clear"), "{why}");
                let name = Path::new(&why.file).file_stem().unwrap().to_str().unwrap();
                format!("{} in {name}", why.key)
            }
        };
        assert_eq!(told, *denied, "{texts:?} {asked:?} {cluster:?}");
    }
}

#[test]
fn another_name_here_escapes_no_policy() {
    for (name, own_name, text, denied) in [
        ("racks", "X", "plugins = [\"racks\"]", "plugins"),
        ("racks", "racks", "plugins = [\"racks\"]", ""),
        ("cs", "racks", "plugins = [\"racks\"]", ""),
        ("cs", "clear", STAGING, "plugin.clear.clusters"),
        ("clear", "other", STAGING, "plugin.clear.clusters"),
        ("cs", "other", STAGING, ""),
    ] {
        let none = BTreeSet::new();
        let (capabilities, programs) = (&none, &none);
        let asked = Asked {
            name,
            own_name,
            capabilities,
            programs,
            variables: &NONE,
            program_arguments: &NONE,
            signature: None,
            at: 0,
        };
        let told = policies(&[text]).unwrap().decide(&asked, Some("prod"));
        let key = told.err().map(|why| why.key).unwrap_or_default();
        assert_eq!(key, denied, "{asked:?} {text}");
    }
}

#[test]
fn what_was_granted_covers_all_or_nothing() {
    for (capabilities, programs, granted, granted_programs, lacks) in [
        ("", "", "", "", ""),
        ("nodetool shell", "rm", "nodetool shell", "rm", ""),
        ("nodetool", "", "nodetool shell", "rm", ""),
        ("nodetool shell", "rm", "nodetool", "rm", "wants shell"),
        ("shell", "rm dd", "shell", "rm", "runs dd"),
        ("shell", "", "shell", "rm", "any program"),
        ("shell", "rm", "shell", "", ""),
    ] {
        let all = [capabilities, programs, granted, granted_programs].map(words);
        let [capabilities, programs, granted, granted_programs] = &all;
        let asked = Asked {
            name: "clear",
            own_name: "clear",
            capabilities,
            programs,
            variables: &NONE,
            program_arguments: &NONE,
            signature: None,
            at: 0,
        };
        let grant = Grant {
            capabilities: granted,
            programs: granted_programs,
            variables: &NONE,
            program_arguments: &NONE,
        };
        let told = grant.covers(&asked).err().map(|why| why.to_string()).unwrap_or_default();
        assert!(told.contains(lacks) && told.is_empty() == lacks.is_empty(), "{told} {lacks}");
    }
}

#[test]
fn a_policy_that_is_not_understood_allows_nothing() {
    for (text, line, what) in [
        ("capabilities = [\"nodetool\"]\nprogram = [\"rm\"]", ":2", "program"),
        ("capabilities = \"nodetool\"", ":1", "expected"),
        ("\n[cluster.prod]\nplugin = []", ":3", "plugin"),
        ("[plugin.clear]\nallowed = true", ":2", "allowed"),
        ("capabilities = [", ":1", ""),
        ("require-signature = true", "", "allowed-signers"),
        ("allowed-signers = \"missing\"", "", "isn't there"),
    ] {
        let error = policies(&["", text]).unwrap_err();
        assert!(error.what.contains(what), "{text}: {error}");
        let file = if what == "isn't there" { "missing" } else { "1.toml" };
        assert!(error.at.ends_with(&format!("{file}{line}")), "{text}: {}", error.at);
        assert!(error.hints.last().unwrap().contains("is used until this is mended"), "{error:?}");
    }
}

#[test]
fn where_signatures_are_wanted_there_has_to_be_one() {
    let dir = TempDir::new().unwrap();
    fs::write(dir.path().join("signers"), "# nobody\n").unwrap();
    let path = dir.path().join("policy.toml");
    let none = BTreeSet::new();
    let asked = Asked {
        name: "clear",
        own_name: "clear",
        capabilities: &none,
        programs: &none,
        variables: &NONE,
        program_arguments: &NONE,
        signature: None,
        at: 0,
    };
    let decide = |text: &str, cluster| {
        fs::write(&path, text).unwrap();
        Policies::of(&[&path]).unwrap().decide(&asked, cluster)
    };
    let why = decide("require-signature = true\nallowed-signers = \"signers\"", None).unwrap_err();
    assert!(why.key == "require-signature" && why.what.contains("isn't signed"), "{why}");
    // A cluster's section takes the signers of the whole file.
    let text = "allowed-signers = \"signers\"\n[cluster.prod]\nrequire-signature = true";
    assert_eq!(decide(text, None), Ok(()));
    assert_eq!(decide(text, Some("test")), Ok(()));
    let why = decide(text, Some("prod")).unwrap_err();
    assert_eq!(why.key, "cluster.\"prod\".require-signature");
}

#[test]
fn variables_and_program_arguments_need_permission() {
    let [capabilities, programs, variables, program_arguments] =
        &["shell", "rm", "PATH", "tool"].map(words);
    let (name, signature) = ("clear", None);
    let asked = Asked {
        name,
        own_name: name,
        capabilities,
        programs,
        variables,
        program_arguments,
        signature,
        at: 0,
    };
    let key = |decided: Result<(), crate::plugins::Denied>| {
        decided.err().map(|why| why.key).unwrap_or_default()
    };
    for (text, denied) in [
        ("", ""),
        ("programs = [\"rm\"]", "variables"),
        ("programs = [\"rm\"]\nvariables = [\"PATH\"]", ""),
        ("variables = [\"DAYS\"]", "variables"),
        ("[cluster.prod]\nvariables = []", "cluster.\"prod\".variables"),
    ] {
        assert_eq!(key(policies(&[text]).unwrap().decide(&asked, Some("prod"))), denied, "{text}");
    }
    let any = Asked { programs: &NONE, variables: &NONE, ..asked };
    assert_eq!(key(policies(&["variables = []"]).unwrap().decide(&any, None)), "variables");

    let all = Grant { capabilities, programs, variables, program_arguments };
    assert_eq!(key(all.covers(&asked)), "");
    assert_eq!(key(Grant { variables: &NONE, ..all }.covers(&asked)), "plugin.clear.variables");
    let lacking = Grant { program_arguments: &NONE, ..all };
    assert_eq!(key(lacking.covers(&asked)), "plugin.clear.program-arguments");
}
