//! Compares the node's cassandra.yaml with the backup. A host that was installed anew may have the
//! stock values.
use quorate_lifecycle::Paths;
use quorate_membership::nodes;
use quorate_sdk::{Args, Failure, Host, Node, NodeFacts, PeerScript};

/// Takes a yaml, a key and its default class. Prints `default` if the file has that class or lacks
/// the key.
const HAS_DEFAULT: &str = r#"text=$(sed 's/#.*//' "$1") || exit
if printf '%s\n' "$text" | grep -qw "$3" || ! printf '%s\n' "$text" | grep -qw "$2"; then
    echo default
fi
"#;

/// Refuses a `num_tokens` with which Cassandra would not join from the backup.
pub(crate) fn check_token_count(
    setting: Option<&str>,
    count: usize,
    path: &str,
) -> Result<(), Failure> {
    if setting.unwrap_or("1").parse() == Ok(count) {
        return Ok(());
    }
    Err(Failure::new("not-ready", format!("{path} must have num_tokens: {count}")))
}

/// The check that the node does not open protected data to everybody.
pub(crate) struct LoginCheck<'a, H> {
    pub(crate) node: &'a Node<H>,
    pub(crate) args: &'a Args,
    pub(crate) members: &'a [NodeFacts],
    /// The path of the node's cassandra.yaml.
    pub(crate) path: &'a str,
}

impl<H: Host + PeerScript> LoginCheck<'_, H> {
    /// Refuses a `present` class that allows everything, unless the backup or another node has it.
    pub(crate) fn check(
        &self,
        key: &str,
        saved: Option<&str>,
        present: &str,
    ) -> Result<(), Failure> {
        let is_open = ["AllowAllAuthenticator", "AllowAllAuthorizer"].contains(&present);
        let Some(saved) = saved.filter(|saved| is_open && *saved != present) else {
            return Ok(());
        };
        if let Some(peer) = nodes::observers(self.members, self.node.facts()).first() {
            let yaml = Paths::find_on_peer(self.node, &peer.key, self.args)?.yaml;
            let call = self.node.peer_script(&peer.key, HAS_DEFAULT, [yaml.as_str(), key, present]);
            let output = call.titled(format!("reading the {key} of {}", peer.key)).check()?;
            if output.stdout.text()?.lines().any(|line| line == "default") {
                return Ok(());
            }
        }
        let why = format!(
            "with {present}, the node would open its data to everybody: set {key} in {} to \
             {saved}, as in the backup",
            self.path
        );
        Err(Failure::new("not-ready", why))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_membership::testing::ring;
    use quorate_sdk::testing::{Scripted, args, printed};

    #[test]
    fn token_count_must_match_the_backup() {
        assert_eq!(
            check_token_count(None, 1, "y").and(check_token_count(Some("4"), 4, "y")),
            Ok(())
        );
        let failure = check_token_count(Some("16"), 4, "y").err();
        assert!(failure.is_some_and(|failure| failure.message == "y must have num_tokens: 4"));
    }

    #[test]
    fn lost_logins_are_refused_unless_a_peer_agrees() {
        let (open, closed) = ("AllowAllAuthenticator", "PasswordAuthenticator");
        for (answer, passes) in [("", false), ("default\n", true)] {
            let host = Scripted::new([
                ("peer-script n2 [] paths", printed("conf /c\nyaml /c/y\n")),
                ("peer-script n2 [] /c/y authenticator AllowAllAuthenticator", printed(answer)),
            ]);
            let (node, args, members) = (host.node("DN"), args([]), ring(&["DN", "UN"]));
            let logins = LoginCheck { node: &node, args: &args, members: &members, path: "y" };
            for (saved, present) in [(None, open), (Some(open), open), (Some(open), closed)] {
                assert_eq!(logins.check("authenticator", saved, present), Ok(()));
            }
            assert_eq!(logins.check("authenticator", Some(closed), open).is_ok(), passes);
            host.assert_finished();
        }
    }
}
