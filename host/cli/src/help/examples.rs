//! The examples in help and man pages.
use clap::Command;

/// The examples of the verbs and bundled commands, without the program's name. Each belongs to the
/// verb or subcommand with which it begins.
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
    "doctor -c prod",
    "doctor --seed-host 10.0.0.1 --sudo",
    "health -c prod",
    "health -c prod --watch",
    "topology -c prod",
    "topology -c prod --ranges shop",
    "cql -c prod 'SELECT * FROM shop.orders' --limit 20",
    "cql -c prod -k shop -f schema.cql",
    "cql -c prod --host 10.0.0.1 'SELECT * FROM system.local' --output json",
    "stress -c prod",
    "stress -c prod --rate 200 --duration 2h",
    "stress -c prod --remove",
    "plan restart -c prod",
    "plan upgrade -c prod --to 5.0.5 --install apt",
    "status -c prod",
    "status -c prod --keyspace-name shop",
    "restart -c prod --dry-run",
    "restart -c prod --canary",
    "restart -c prod --service 'systemctl {verb} cassandra'",
    "reboot -c prod --canary",
    "reboot -c prod --dc-filter dc1 -j 2",
    "configure -c prod --set concurrent_reads=64 --dry-run",
    "configure -c prod --set concurrent_reads=64 --canary",
    "configure -c prod --jvm -Xmx8G",
    "upgrade -c prod --to 5.0.5 --install apt",
    "upgrade -c prod --to 5.0.5 --install-script ./install.sh",
    "run -c prod --impact none -- uptime",
    "run -c prod --script ./patch.sh --canary",
    "par -c prod --impact none 'ping -c 1 {}'",
    "par -c prod --gate new-process './reboot-vm {}'",
    "flatten -c prod --into /data/one --dry-run",
    "flatten -c prod --into /data/one --canary",
    "grow -c prod --new-host '10.0.0.4 rack=rack1' --dry-run",
    "grow -c prod --new-hosts hosts.txt --install apt",
    "shrink -c prod --node 10.0.0.4 --dry-run",
    "shrink -c prod --node 10.0.0.4 --yes-through leave",
    "replace -c prod --node 10.0.0.3 --new-host 10.0.0.9",
    "replace -c prod --node 10.0.0.3 --yes-through join",
    "remove-node -c prod --node 10.0.0.4 --dry-run",
    "remove-node -c prod --node 10.0.0.4 --yes-through remove",
    "assassinate -c prod --node 10.0.0.9",
    "assassinate -c prod --node 10.0.0.9 --yes-through assassinate",
    "seeds -c prod --dry-run",
    "seeds -c prod --seed 10.0.0.1 --seed 10.0.0.2",
    "repair -c prod",
    "repair -c prod --keyspace-name shop --intensity 0.5 --detach",
    "backup -c prod --upload 'rclone copy \"$LOCAL_DIR\" \"s3:b/$REMOTE_DIR\"'",
    "backup -c prod --list",
    "restore -c prod --tag backup-2rwq63lq --keyspace-name shop \\\n    \
     --download 'rclone copy \"s3:b/$REMOTE_DIR\" \"$LOCAL_DIR\"'",
    "restore -c prod --tag backup-2rwq63lq --keyspace-name shop --dry-run \\\n    \
     --download 'cp -R \"/nfs/$REMOTE_DIR/.\" \"$LOCAL_DIR\"'",
    "snapshot -c prod --tag before-change",
    "snapshot -c prod --tag daily --keyspace-name shop --ttl 7d",
    "clear-snapshots -c prod --days 30 --dry-run",
    "clear-snapshots -c prod --days 30",
    "scrub -c prod --keyspace-name shop --table orders",
    "scrub -c prod --keyspace-name shop --table orders --mode offline",
    "cleanup -c prod",
    "cleanup -c prod --keyspace-name shop --dc-filter dc1",
    "compact -c prod --keyspace-name shop --table orders",
    "compact -c prod --keyspace-name shop --split-output",
    "flush -c prod",
    "flush -c prod --keyspace-name shop",
    "upgradesstables -c prod",
    "upgradesstables -c prod --keyspace-name shop --include-all",
    "change-compaction -c prod --keyspace-name shop --table orders \\\n    \
     --compaction-parameters-json '{\"class\": \"LeveledCompactionStrategy\"}' \\\n    \
     --jmxterm-jar-location /opt/jmxterm.jar",
    "change-compaction -c prod --keyspace-name shop --table orders --canary \\\n    \
     --compaction-parameters-json \"$(cat twcs.json)\" \\\n    \
     --jmxterm-jar-location /opt/jmxterm.jar",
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
    "token create ops --role operator --label env=prod > ops.token",
    "token list",
    "token revoke ops",
    "token create prometheus --role viewer --expires-in 365d",
    "audit --limit 200",
    "audit verify",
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
    "plugin why last",
];

/// The examples of the top-level help.
const FIRST_STEPS: [&str; 3] =
    ["demo", "cluster add prod --seed-host 10.0.0.1 --sudo", "restart -c prod --dry-run"];

/// Returns up to three examples of `command`, which is typed as `verb`.
pub(crate) fn examples(verb: &str, command: &Command) -> Vec<String> {
    let is_of_verb = |line: &&&str| format!("{line} ").starts_with(&format!("{verb} "));
    let mut lines: Vec<String> = match verb {
        "" => FIRST_STEPS.map(str::to_owned).into(),
        _ => EXAMPLES.iter().filter(is_of_verb).take(3).map(|line| (*line).to_owned()).collect(),
    };
    // A script with a bundled command's name has other arguments.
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
            format!("{verb} --seed-host 10.0.0.1{required} --dc-filter dc1 -j 1"),
        ];
    }
    lines.iter().map(|line| format!("quorate {line}")).collect()
}
