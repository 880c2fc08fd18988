//! The examples in help and man pages.
use crate::{manifest_flags, usage_errors::join_jvm_options};
use clap::Command;
use quorate_contract::Manifest;
use std::ffi::OsString;

/// The column after which an example continues on the next line.
const MAX_COLUMNS: usize = 90;

/// The examples of the verbs, without the program's name. Each belongs to the verb or subcommand
/// with which it begins. The examples of a command are in its manifest.
pub(super) const EXAMPLES: &[&str] = &[
    "demo",
    "demo --keep-running --dcs 1 --nodes 1",
    "cluster add prod --seed-host 10.0.0.1,10.0.0.2 --sudo",
    "cluster add prod --seed-host db1 -J bastion --ssh-username ops --sudo",
    "cluster list",
    "cluster list --output json",
    "cluster show prod",
    "cluster show prod --output json",
    "cluster set prod --jmx-username ops --jmx-password-from env:JMX_PW",
    "cluster set prod --unset ssh-jump --arg repair.intensity=0.5",
    "cluster remove prod",
    "cluster remove prod --team",
    "cluster waive cache backup --reason 'it is filled again from shop'",
    "cluster waive cache backup --end",
    "cluster template add small --provider ec2 --sudo --arg create.install=apt",
    "cluster template list",
    "cluster template show small",
    "cluster template set small --max-nodes 6",
    "cluster template remove small",
    "doctor -c prod",
    "doctor --seed-host 10.0.0.1 --sudo",
    "health -c prod",
    "health -c prod --watch",
    "node show 10.0.0.3 -c prod",
    "node stop 10.0.0.3 -c prod --reason 'disk swap' --for 2h",
    "node start 10.0.0.3 -c prod",
    "node show -c prod",
    "node log -c prod --warnings --since 1h",
    "node log 10.0.0.3 -c prod -n 200 --follow",
    "topology -c prod",
    "topology -c prod --ranges shop",
    "cql -c prod 'SELECT * FROM shop.orders' --limit 20",
    "cql -c prod -k shop -f schema.cql",
    "cql -c prod --node 10.0.0.1 'SELECT * FROM system.local' --output json",
    "stress -c prod",
    "stress -c prod --rate 200 --duration 2h",
    "stress -c prod --remove",
    "runbook start to-5.0.runbook -c staging -c env=prod --dry-run",
    "runbook start to-5.0.runbook -c staging -c env=prod",
    "runbook show",
    "runbook continue 2rx07kpd",
    "runbook continue 2rx07kpd --skip shop-eu",
    "runbook cancel 2rx07kpd",
    "plan restart -c prod",
    "plan upgrade -c prod --to 5.0.5 --install apt",
    "par -c prod --impact none 'ping -c 1 {}'",
    "par -c prod --gate new-process './reboot-vm {}'",
    "machines list -c prod",
    "machines list --job 2rwq --output json",
    "machines delete --job 2rwq",
    "plan node stop 10.0.0.3 -c prod",
    "plan node start 10.0.0.3 -c prod",
    "repairs status -c prod",
    "repairs status -c prod --table shop --output json",
    "jobs --since 7d --state failed",
    "jobs -c prod --command repair --limit 5",
    "jobs export last job.jsonl",
    "jobs export 2rwq --copy",
    "jobs import job.jsonl",
    "jobs import - < job.jsonl",
    "show last",
    "show 2rwq --timeline",
    "watch",
    "watch last --plain",
    "logs last",
    "logs 2rwq 10.0.0.1 --follow",
    "explain last 10.0.0.1",
    "explain 2rwq 10.0.0.1 --output json",
    "pause last",
    "pause 2rwq",
    "resume last",
    "resume 2rwq",
    "stop last",
    "stop 2rwq",
    "continue last",
    "continue 2rwq --retry-failed",
    "set last -j 2",
    "set last intensity=0.5",
    "skip last 10.0.0.1",
    "skip 2rwq 10.0.0.1",
    "cancel last",
    "cancel 2rwq --kill",
    "cleanup-jobs --dry-run",
    "cleanup-jobs --max-job-age 30d",
    "serve",
    "serve --demo",
    "serve --listen 0.0.0.0:8742 --tls-cert cert.pem --tls-key key.pem",
    "shell",
    "shell --server eu -c prod",
    "shell --confirm prod -e 'use prod' -e 'flush' -e 'jobs | grep flush'",
    "schedule add weekly-repair --cron '0 2 * * SUN' --zone Europe/Berlin \\\n    \
     --deadline 8d -- repair -c prod",
    "schedule list",
    "schedule run weekly-repair",
    "schedule add nightly --cron @daily --zone UTC -- backup -c env=prod",
    "schedule consent nightly@shop",
    "schedule add flush --cron '@every 6h' --zone UTC -- flush -c prod",
    "schedule list -c prod --output json",
    "schedule show weekly-repair",
    "schedule pause weekly-repair",
    "schedule resume weekly-repair",
    "schedule remove weekly-repair",
    "queue",
    "queue -c prod --output json",
    "queue front 2rwq",
    "queue approve 2rwq",
    "suspend -c prod --for 2d --reason 'holiday sale' --allow backup",
    "suspend -c prod --end",
    "findings",
    "findings show f12",
    "findings accept f12",
    "findings decline f12",
    "findings dismiss last",
    "findings reset",
    "findings reset -c prod",
    "check-in script --url https://quorate.example:8742 --ca ca.pem",
    "check-in token create spares -c prod --dc eu --uses 10 > join-token",
    "check-in list -c prod",
    "check-in token list",
    "check-in token revoke spares",
    "check-in forget 3fa9c2d41b07",
    "server list",
    "server alarms",
    "server drain ops1",
    "server drain ops1 --end",
    "server backup /var/backups/quorate --with-secrets",
    "server backup s3://backups/quorate --encrypt-key-from file:key",
    "server restore s3://backups/quorate --encrypt-key-from file:key",
    "server review",
    "server review --accept",
    "server migrate --database postgres://quorate@db.example.com/quorate",
    "token create ops --role operator --label env=prod > ops.token",
    "token list",
    "token people",
    "login",
    "logout",
    "token revoke ops",
    "token create prometheus --role viewer --expires-in 365d",
    "token pause ops --dry-run",
    "audit --by ops --since 7d",
    "audit verify",
    "audit archive audit-1.jsonl --until 365d",
    "audit verify --output json",
    "completions bash > ~/.local/share/bash-completion/completions/quorate",
    "completions fish > ~/.config/fish/completions/quorate.fish",
    "man | man -l -",
    "man ~/.local/share/man/man1",
    "plugin add ./drain_node.wasm",
    "plugin add ./drain_node.wasm --as drain",
    "plugin list",
    "plugin list --output json",
    "plugin info drain-node",
    "plugin info ./drain_node.wasm",
    "plugin grant drain-node report-repairs",
    "plugin remove drain-node",
    "plugin update",
    "plugin update drain-node",
    "plugin new drain-node --lang python",
    "plugin new drain-node --lang rust",
    "plugin build",
    "plugin build ./drain-node",
    "plugin update-sdk",
    "plugin update-sdk ./drain-node --check",
    "plugin wrap ./drain-node.sh",
    "plugin push ./drain_node.wasm oci:registry.example/ops/drain-node:1.0",
    "plugin test ./drain_node.wasm",
    "plugin test ./drain_node.wasm --topology nodes.toml",
    "plugin try",
    "plugin try ./drain-node --dcs 2 --keep-running",
    "plugin why last",
];

/// The examples of the top-level help.
const FIRST_STEPS: [&str; 3] =
    ["demo", "cluster add prod --seed-host 10.0.0.1 --sudo", "restart -c prod --dry-run"];

/// Returns up to three examples of `command`, which is typed as `verb`.
pub(crate) fn examples(verb: &str, command: &Command, manifests: &[Manifest]) -> Vec<String> {
    let manifest = manifests.iter().find(|manifest| manifest.name == verb);
    if let Some(manifest) = manifest.filter(|manifest| !manifest.help.examples.is_empty()) {
        let lines = manifest.help.examples.iter();
        return lines.map(|arguments| wrap(&format!("quorate {verb} {arguments}"))).collect();
    }
    let is_of_verb = |line: &&&str| format!("{line} ").starts_with(&format!("{verb} "));
    let mut lines: Vec<String> = match verb {
        "" => FIRST_STEPS.map(str::to_owned).into(),
        _ if manifest.is_some() => Vec::new(),
        _ => EXAMPLES.iter().filter(is_of_verb).take(3).map(|line| (*line).to_owned()).collect(),
    };
    let planned = manifests.iter().find(|own| verb.strip_prefix("plan ") == Some(&own.name));
    if let Some(own) = planned.filter(|own| lines.is_empty() && !own.help.examples.is_empty()) {
        let line =
            |flags: &String| wrap(&format!("quorate {verb} {flags}").replace(" --dry-run", ""));
        lines.extend(own.help.examples.iter().map(line));
        lines.dedup();
        return lines;
    }
    // An example of `plan` may name a command that a script with other arguments overrides.
    let mut flags =
        lines.iter().flat_map(|line| line.split(' ')).filter_map(|it| it.strip_prefix("--"));
    let is_known = |flag: &str| {
        flag.is_empty() || command.get_arguments().any(|it| it.get_long() == Some(flag))
    };
    if command.get_arguments().any(|arg| arg.get_id() == "seed_host")
        && (lines.is_empty() || !flags.all(is_known))
    {
        let required = command.get_arguments().filter(|arg| arg.is_required_set());
        let required = required.filter_map(|arg| Some(format!(" --{} VALUE", arg.get_long()?)));
        let required: String = required.collect();
        lines = vec![
            format!("{verb} --seed-host 10.0.0.1{required}"),
            format!("{verb} --seed-host 10.0.0.1{required} -j 1"),
        ];
    }
    lines.iter().map(|line| format!("quorate {line}")).collect()
}

/// Breaks a long example before flags, but never within quotes.
fn wrap(example: &str) -> String {
    let mut pieces = example.split(" --");
    let mut text = format!("  {}", pieces.next().unwrap_or_default());
    for piece in pieces {
        let line = format!("{} --{piece}", text.lines().next_back().unwrap_or_default());
        let breaks = line.chars().count() > MAX_COLUMNS && shlex::split(&text).is_some();
        text.extend([if breaks { " \\\n    --" } else { " --" }, piece]);
    }
    text.trim_start().to_owned()
}

/// Returns why one of a command's examples cannot run; `None` if all can.
pub(crate) fn invalid_example(manifest: &Manifest) -> Option<String> {
    manifest.help.examples.iter().find_map(|example| {
        let Some(words) = shlex::split(example) else {
            return Some(format!("its example `{example}` lacks a closing quote"));
        };
        let words = words.iter().take_while(|word| !["|", "<", ">"].contains(&word.as_str()));
        // A saved cluster may supply the required arguments.
        let command =
            manifest_flags::without_required_arguments(manifest_flags::subcommand(manifest));
        let words = join_jvm_options(&command, &Vec::from_iter(words.map(OsString::from)));
        let error = command.no_binary_name(true).try_get_matches_from(words).err()?.to_string();
        let why = error.lines().next().unwrap_or_default().trim_start_matches("error: ");
        Some(format!("its example `{example}` is invalid: {why}"))
    })
}
