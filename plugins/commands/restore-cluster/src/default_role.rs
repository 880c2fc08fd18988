//! Keeps Cassandra from creating its default superuser (CASSANDRA-12525).
//!
//! A node does that if it finds no role soon after its start. The roles may then still be on hosts
//! that have not started, or arrive only with the repair.
use quorate_bootstrap::{BootstrapHost, ENV_FILE, Installation, edit_file};
use quorate_confedit::env;
use quorate_lifecycle::{Line, Release};
use quorate_sdk::{Args, Failure, Node, NodeFacts, Remedy};
use quorate_service::Service;

/// Puts the search for roles off by 23 days. No option switches it off.
const DELAY_OPTION: &str = "-Dcassandra.superuser_setup_delay_ms=2000000000";
const MAX_EXIT_SECONDS: u32 = 120;

/// Runs `start` with the option in cassandra-env.sh. The line is removed after a failure too,
/// because a later `create` on this host needs the default superuser.
pub(crate) fn start_without(
    node: &Node<impl BootstrapHost>,
    conf_dir: &str,
    start: impl FnOnce() -> Result<(), Failure>,
) -> Result<(), Failure> {
    let (path, mark) = (format!("{conf_dir}/{ENV_FILE}"), format!("{}-roles", node.context().job));
    edit_file(node, &path, &|text| env::mark(text, &mark, DELAY_OPTION))
        .map_err(|failure| failure.because("cannot prevent the default superuser"))?;
    let started = start();
    let removed = edit_file(node, &path, &|text| Ok(env::unmark(text, &mark)));
    started.and(removed)
}

/// Refuses to restore with lost roles, until the operator is ready for the default login.
///
/// Cassandra creates that login if no role is left. It also returns if only the SSTable that
/// changed its password is lost. The job cannot try it while the nodes are closed to clients.
pub(crate) fn require_acceptance(args: &Args, job: &str) -> Result<(), Failure> {
    if args.flag("no-auth")? || args.flag("accept-default-login")? {
        return Ok(());
    }
    let why = format!(
        "roles may be lost, so anyone might log in as the superuser cassandra with the password \
         cassandra. No node was started. Choose another backup, or block the hosts' CQL port for \
         all machines but yours and quorate's, run `quorate set {job} accept-default-login=true` \
         and retry. After the job, change that password, and then unblock the port"
    );
    Err(Failure::new("refused", why).with_remedy(Remedy::Retry))
}

/// Before 4.1, a node refuses to list or change roles until it has made the search.
pub(crate) fn works_with_delay(facts: &NodeFacts) -> bool {
    Release::of(facts).is_ok_and(|release| release.line() >= Line(4, 1))
}

/// Stops Cassandra, and waits for the end of its process. A failed drain would open CQL.
pub(crate) fn stop(
    node: &Node<impl BootstrapHost>,
    args: &Args,
    own: &Installation,
) -> Result<(), Failure> {
    Service::read(args)?.halt(node)?;
    for _ in 0..MAX_EXIT_SECONDS {
        if !own.is_running(node)? {
            return Ok(());
        }
        node.sleep_ms(1000);
    }
    Err(Failure::new("not-ready", "Cassandra still runs after the stop of its service"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::{args, facts};

    #[test]
    fn default_login_needs_its_own_flag() {
        let with = |flag: &str| require_acceptance(&args([(flag, true.into())]), "j1");
        let message = with("accept-incomplete").unwrap_err().message;
        assert!(message.contains("`quorate set j1 accept-default-login=true`"), "{message}");
        assert_eq!(["accept-default-login", "no-auth"].map(with), [Ok(()), Ok(())]);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn option_is_set_only_during_the_start() {
        let machine = quorate_node_data::testing::Machine::default();
        machine.sh("echo JVM_OPTS=-ea >cassandra-env.sh");
        let options = || machine.sh(". ./cassandra-env.sh; printf %s \"$JVM_OPTS\"");
        for end in [Ok(()), Err(Failure::new("exit", "no start"))] {
            let start = || {
                assert_eq!(options(), format!("-ea {DELAY_OPTION}"));
                end.clone()
            };
            assert_eq!(start_without(&machine.node("first"), &machine.root, start), end);
            assert_eq!(options(), "-ea");
        }
    }

    #[test]
    fn old_or_unknown_release_needs_a_restart() {
        let works = |version: Option<&str>| {
            works_with_delay(&NodeFacts { version: version.map(String::from), ..facts("UN") })
        };
        assert_eq!([None, Some("4.0.17"), Some("4.1.9")].map(works), [false, false, true]);
    }
}
