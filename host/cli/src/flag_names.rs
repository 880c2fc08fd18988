//! The names of flags: those that a command cannot take, and the spellings of one flag.
use clap::Arg;

/// The names that released versions refuse for a command's argument. The list never grows: any
/// other flag of quorate gives way to a command's own.
const RESERVED: &str = "\
    V accept-missing-leases accept-outage addl-jmx-args all allow-long-down \
    allow-topology-change ask-ssh-password between cluster-parallel cluster-serial color cql-ca \
    cql-cert cql-direct cql-key cql-password-file cql-port cql-timeout cql-tls cql-username \
    cql-verify cqlshrc dc-filter dc-parallel dc-serial detach enforced-job-id force gate h help \
    host host-file host-map hosts-variables ignore-down-nodes impact inventory inventory-group \
    jmx-addlargs jmx-args jmx-password jmx-password-file jmx-passwordfile jmx-port jmx-username \
    keep keyspace lease-dir max-concurrency max-failures max-out no-gate node-done-pause \
    node-done-pause-time nodetool nodetool-timeout not-between notify notify-after notify-url \
    notify-url-file one one-per-dc output output-directory plain plugin-limit remote-dir \
    resolve-hostnames rf round-pause seed-host ssh-config ssh-handshakes ssh-identity-file \
    ssh-jump ssh-lib ssh-password ssh-password-file ssh-pause-time ssh-username stable \
    steal-lease stop-after strategy strategy-arg strict sudo sudo-args timeout topology \
    topology-per-dc use-sudo verbose version via yes-through \
    key-space";

/// Returns `true` if a new command cannot have a flag of this name.
pub(crate) fn is_reserved(name: &str) -> bool {
    RESERVED.split(' ').any(|reserved| reserved == name)
}

/// Returns `true` if `--NAME` is the flag's shown spelling, or a hidden one.
pub(crate) fn has_long(arg: &Arg, name: &str) -> bool {
    arg.get_long() == Some(name) || arg.get_all_aliases().unwrap_or_default().contains(&name)
}
