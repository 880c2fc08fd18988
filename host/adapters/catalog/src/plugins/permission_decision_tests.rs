//! Tests of policies and grants against plugins' requests.
use crate::CatalogError;
use crate::plugins::{GrantedPermissions, PermissionRequest, PluginPolicies};
use quorate_ports::Scopes;
use std::{collections::BTreeSet, fs, path::Path};
use tempfile::TempDir;

static NONE: BTreeSet<String> = BTreeSet::new();

fn words(text: &str) -> BTreeSet<String> {
    text.split_whitespace().map(str::to_owned).collect()
}

/// Reads policies from these texts, in this order: the machine's first.
fn policies(texts: &[&str]) -> Result<PluginPolicies, CatalogError> {
    let dir = TempDir::new().unwrap();
    let names: Vec<_> = (0..texts.len()).map(|n| dir.path().join(format!("{n}.toml"))).collect();
    names.iter().zip(texts).for_each(|(name, text)| fs::write(name, text).unwrap());
    PluginPolicies::from_paths(&names.iter().map(|name| name.as_path()).collect::<Vec<&Path>>())
}

const PROD: &str = "[cluster.\"prod*\"]\ncapabilities = [\"nodetool\"]";
const STAGING: &str = "[plugin.clear]\nclusters = [\"staging\", \"test*\"]";

/// Policies; capabilities and programs of `clear`; cluster; the key that denies it.
type Case =
    (&'static [&'static str], &'static str, &'static str, Option<&'static str>, &'static str);

#[test]
fn each_policy_narrows_the_others() {
    let cases: &[Case] = &[
        (&[], "nodetool shell script", "", Some("prod"), ""),
        (&["", ""], "nodetool shell script", "", Some("prod"), ""),
        (&["capabilities = [\"nodetool\"]"], "nodetool", "", None, ""),
        (&["capabilities = [\"nodetool\"]"], "nodetool shell", "", None, "capabilities in 0"),
        (&["capabilities = []"], "", "", None, ""),
        // Neither policy restores what the other forbids.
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
        // A plugin that declares no programs may run any.
        (&["programs = [\"rm\", \"ls\"]"], "shell", "", None, "programs in 0"),
        (&["programs = []"], "nodetool", "", None, ""),
        // A script runs what it likes.
        (&["programs = [\"rm\"]"], "script", "rm", None, "programs in 0"),
        (&["programs = [\"rm\"]"], "files", "", None, "programs in 0"),
        (&["programs = [\"rm\"]"], "peer-script", "", None, "programs in 0"),
        (&["programs = [\"rm\"]"], "peer-files", "", None, "programs in 0"),
        (&["programs = [\"rm\"]"], "cql", "", None, "programs in 0"),
        (&["programs = [\"rm\"]"], "cql-change", "", None, "programs in 0"),
        (&["programs = [\"rm\"]"], "machines", "", None, "programs in 0"),
        (&["capabilities = [\"cql\"]"], "cql-change", "", None, "capabilities in 0"),
        (&["capabilities = [\"script\"]"], "peer-script", "", None, "capabilities in 0"),
        (&["programs = []\ncapabilities = [\"peer-script\"]"], "peer-script", "", None, ""),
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
        let request = PermissionRequest {
            name: "clear",
            own_name: "clear",
            capabilities: &capabilities,
            programs: &programs,
            variables: &NONE,
            program_arguments: &NONE,
            scopes: Scopes::EMPTY,
            signature: None,
            installed_at: 0,
        };
        let result = match policies.authorize(&request, *cluster) {
            Ok(()) => String::new(),
            Err(why) => {
                assert!(why.message.contains("clear"), "{why}");
                let name = Path::new(&why.file).file_stem().unwrap().to_str().unwrap();
                format!("{} in {name}", why.key)
            }
        };
        assert_eq!(result, *denied, "{texts:?} {request:?} {cluster:?}");
    }
}

#[test]
fn alias_does_not_escape_policy() {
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
        let request = PermissionRequest {
            name,
            own_name,
            capabilities,
            programs,
            variables: &NONE,
            program_arguments: &NONE,
            scopes: Scopes::EMPTY,
            signature: None,
            installed_at: 0,
        };
        let result = policies(&[text]).unwrap().authorize(&request, Some("prod"));
        let key = result.err().map(|why| why.key).unwrap_or_default();
        assert_eq!(key, denied, "{request:?} {text}");
    }
}

#[test]
fn grant_must_cover_whole_request() {
    for (capabilities, programs, granted, granted_programs, missing) in [
        ("", "", "", "", ""),
        ("nodetool shell", "rm", "nodetool shell", "rm", ""),
        ("nodetool", "", "nodetool shell", "rm", ""),
        ("nodetool shell", "rm", "nodetool", "rm", "needs the capability shell"),
        ("shell", "rm dd", "shell", "rm", "runs dd"),
        ("shell", "", "shell", "rm", "any program"),
        ("shell", "rm", "shell", "", ""),
    ] {
        let all = [capabilities, programs, granted, granted_programs].map(words);
        let [capabilities, programs, granted, granted_programs] = &all;
        let request = PermissionRequest {
            name: "clear",
            own_name: "clear",
            capabilities,
            programs,
            variables: &NONE,
            program_arguments: &NONE,
            scopes: Scopes::EMPTY,
            signature: None,
            installed_at: 0,
        };
        let grant = GrantedPermissions {
            capabilities: granted,
            programs: granted_programs,
            variables: &NONE,
            program_arguments: &NONE,
            scopes: Scopes::EMPTY,
        };
        let result =
            grant.check_covers(&request).err().map(|why| why.to_string()).unwrap_or_default();
        assert!(
            result.contains(missing) && result.is_empty() == missing.is_empty(),
            "{result} {missing}"
        );
    }
}

#[test]
fn invalid_policy_allows_nothing() {
    for (text, line, what) in [
        ("capabilities = [\"nodetool\"]\nprogram = [\"rm\"]", ":2", "program"),
        ("capabilities = \"nodetool\"", ":1", "expected"),
        ("\n[cluster.prod]\nplugin = []", ":3", "plugin"),
        ("[plugin.clear]\nallowed = true", ":2", "allowed"),
        ("capabilities = [", ":1", ""),
        ("require-signature = true", "", "allowed-signers"),
        ("allowed-signers = \"missing\"", "", "does not exist"),
    ] {
        let error = policies(&["", text]).unwrap_err();
        assert!(error.message.contains(what), "{text}: {error}");
        let file = if what == "does not exist" { "missing" } else { "1.toml" };
        assert!(error.at.ends_with(&format!("{file}{line}")), "{text}: {}", error.at);
        assert!(error.hints.last().unwrap().contains("until you fix this"), "{error:?}");
    }
}

#[test]
fn require_signature_rejects_unsigned_plugin() {
    let dir = TempDir::new().unwrap();
    fs::write(dir.path().join("signers"), "# nobody\n").unwrap();
    let path = dir.path().join("policy.toml");
    let none = BTreeSet::new();
    let request = PermissionRequest {
        name: "clear",
        own_name: "clear",
        capabilities: &none,
        programs: &none,
        variables: &NONE,
        program_arguments: &NONE,
        scopes: Scopes::EMPTY,
        signature: None,
        installed_at: 0,
    };
    let decide = |text: &str, cluster| {
        fs::write(&path, text).unwrap();
        PluginPolicies::from_paths(&[&path]).unwrap().authorize(&request, cluster)
    };
    let why = decide("require-signature = true\nallowed-signers = \"signers\"", None).unwrap_err();
    assert!(why.key == "require-signature" && why.message.contains("is not signed"), "{why}");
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
    let request = PermissionRequest {
        name,
        own_name: name,
        capabilities,
        programs,
        variables,
        program_arguments,
        scopes: Scopes::EMPTY,
        signature,
        installed_at: 0,
    };
    let key = |decided: Result<(), crate::plugins::PermissionDenial>| {
        decided.err().map(|why| why.key).unwrap_or_default()
    };
    for (text, denied) in [
        ("", ""),
        ("programs = [\"rm\"]", "variables"),
        ("programs = [\"rm\"]\nvariables = [\"PATH\"]", ""),
        ("variables = [\"DAYS\"]", "variables"),
        ("[cluster.prod]\nvariables = []", "cluster.\"prod\".variables"),
    ] {
        assert_eq!(
            key(policies(&[text]).unwrap().authorize(&request, Some("prod"))),
            denied,
            "{text}"
        );
    }
    let any = PermissionRequest { programs: &NONE, variables: &NONE, ..request };
    assert_eq!(key(policies(&["variables = []"]).unwrap().authorize(&any, None)), "variables");

    let all = GrantedPermissions {
        capabilities,
        programs,
        variables,
        program_arguments,
        scopes: Scopes::EMPTY,
    };
    assert_eq!(key(all.check_covers(&request)), "");
    assert_eq!(
        key(GrantedPermissions { variables: &NONE, ..all }.check_covers(&request)),
        "plugin.clear.variables"
    );
    let lacking = GrantedPermissions { program_arguments: &NONE, ..all };
    assert_eq!(key(lacking.check_covers(&request)), "plugin.clear.program-arguments");
}

#[test]
fn policies_and_grants_limit_lists() {
    let (limit, named) = ("scopes.tables = ['k']", "capabilities = ['cql', 'script']");
    for (capabilities, listed, policy, denied) in [
        ("cql", "tables = ['k.t']", limit, ""),
        ("cql", "tables = ['k2']", limit, "scopes.tables"),
        ("cql-change", "", limit, "scopes.tables"),
        ("machines", "", limit, ""),
        ("jmx", "beans = ['d:b=2,a=1']", "scopes.beans = ['d:a=1,*']", ""),
        ("jmx", "beans = ['d:*']", "scopes.beans = ['d:a=1,*']", "scopes.beans"),
        ("jmx", "", "scopes.beans = ['java*:*']", "scopes.beans"),
        ("jmx", "", "scopes.beans = ['java*:*', '*.metrics:*']", ""),
        ("service", "", "scopes.nodetool-commands = ['info']", "scopes.nodetool-commands"),
        ("service", "", "capabilities = ['service']\nscopes.nodetool-commands = ['info']", ""),
        (
            "service",
            "",
            "scopes.nodetool-commands = ['disablebinary', 'drain', 'enablebinary']",
            "",
        ),
        ("peer-files", "directories = ['/var']", limit, "scopes.tables"),
        (
            "peer-files",
            "directories = ['/a']",
            &format!("{limit}\nscopes.directories = ['/a']"),
            "",
        ),
        ("cql script", "tables = ['k']", limit, "scopes.tables"),
        ("cql script", "tables = ['k']", &format!("{named}\n{limit}"), ""),
        ("cql", "", &format!("[cluster.prod]\n{limit}"), "cluster.\"prod\".scopes.tables"),
    ] {
        let (capabilities, scopes) = (&words(capabilities), &toml::from_str(listed).unwrap());
        let (programs, variables, program_arguments) = (&NONE, &NONE, &NONE);
        let request = PermissionRequest {
            name: "a",
            own_name: "a",
            capabilities,
            programs,
            variables,
            program_arguments,
            scopes,
            signature: None,
            installed_at: 0,
        };
        let result = policies(&[policy]).unwrap().authorize(&request, Some("prod"));
        assert_eq!(result.err().map(|why| why.key).unwrap_or_default(), denied, "{request:?}");

        let grant =
            GrantedPermissions { capabilities, programs, variables, program_arguments, scopes };
        assert_eq!(grant.check_covers(&request), Ok(()));
        let unlisted = PermissionRequest { scopes: Scopes::EMPTY, ..request };
        assert_eq!(grant.check_covers(&unlisted).is_ok(), listed.is_empty());
    }
    for invalid in ["scopes.tabels = []", "scopes.directories = ['']"] {
        assert!(policies(&[invalid]).is_err(), "{invalid}");
    }
}
