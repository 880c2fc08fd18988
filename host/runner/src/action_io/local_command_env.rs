//! Describes a node to a command that runs locally on its behalf: environment variables, and the
//! address placeholder.
use quorate_contract::NodeFacts;
use quorate_ports::{NodeHost, Program};

/// Stands for the node's address in a command's words, as in cstarpar.
const ADDRESS_PLACEHOLDER: &str = "{}";

/// The description of a node for a local command.
#[derive(Clone, Debug)]
pub(crate) struct NodeVariables {
    address: String,
    /// The command's environment variables.
    pub(crate) variables: Vec<(String, String)>,
}

impl NodeVariables {
    pub(crate) fn new(facts: &NodeFacts, target: &NodeHost, cluster: &str) -> Self {
        let known = |value: &Option<String>| value.clone().unwrap_or_default();
        let variables = [
            ("NODE_ADDRESS", facts.address.clone()),
            ("NODE_HOST", target.host.clone()),
            ("NODE_HOST_ID", known(&facts.host_id)),
            ("NODE_DC", facts.data_center.clone()),
            ("NODE_RACK", facts.rack.clone()),
            ("NODE_VERSION", known(&facts.version)),
            ("NODE_STATUS", facts.state.0.clone()),
            ("NODE_CLUSTER", cluster.to_owned()),
            ("FQDN", target.host.clone()),
        ];
        let variables = variables.map(|(name, value)| (name.to_owned(), value)).to_vec();
        Self { address: facts.address.clone(), variables }
    }

    /// Returns the program with the node's address in place of `{}`. The text of a script is
    /// unchanged, since `{}` may mean something else there. An address consists of hexadecimal
    /// digits, dots and colons, so it needs no quoting in any shell.
    pub(crate) fn substitute_address(&self, program: Program) -> Program {
        let with = |words: Vec<String>| -> Vec<String> {
            words.into_iter().map(|word| word.replace(ADDRESS_PLACEHOLDER, &self.address)).collect()
        };
        match program {
            Program::Argv(words) => Program::Argv(with(words)),
            Program::Script { text, interpreter, args } => {
                Program::Script { text, interpreter, args: with(args) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_contract::NodeState;
    use quorate_ports::NodeKey;

    fn node_variables(address: &str, rack: &str) -> NodeVariables {
        let facts = NodeFacts {
            live: None,
            key: "n1".into(),
            host_id: None,
            address: address.into(),
            data_center: "dc 1".into(),
            rack: rack.into(),
            state: NodeState("DN".into()),
            version: Some("5.0.4".into()),
        };
        let target = NodeHost { key: NodeKey("n1".into()), host: "ann@n1.example".into() };
        NodeVariables::new(&facts, &target, "Test 'Cluster'")
    }

    #[test]
    fn address_replaces_braces_in_every_word() {
        let variables = node_variables("2001:db8::1", "r1");
        let words = |words: &[&str]| words.iter().map(ToString::to_string).collect::<Vec<_>>();
        let program = Program::Argv(words(&["ssh", "ann@{}", "echo", "[{}]:{}", "{", "}"]));
        let expected =
            words(&["ssh", "ann@2001:db8::1", "echo", "[2001:db8::1]:2001:db8::1", "{", "}"]);
        assert_eq!(variables.substitute_address(program), Program::Argv(expected));
        let script = |arg: &str| Program::Script {
            text: "find . -exec ls {} +".into(),
            interpreter: String::new(),
            args: vec![arg.into()],
        };
        assert_eq!(variables.substitute_address(script("{}")), script("2001:db8::1"));
    }

    #[test]
    fn unknown_values_are_empty_and_odd_names_unchanged() {
        let variables = node_variables("10.0.0.1", "r'1\" $(id) {}\n");
        let value = |name: &str| {
            let found = variables.variables.iter().find(|(known, _)| known == name);
            found.map(|(_, value)| value.as_str())
        };
        assert_eq!(value("NODE_HOST_ID"), Some(""));
        assert_eq!(value("NODE_RACK"), Some("r'1\" $(id) {}\n"));
        assert_eq!((value("NODE_DC"), value("NODE_STATUS")), (Some("dc 1"), Some("DN")));
        assert_eq!((value("FQDN"), value("NODE_HOST")), (Some("ann@n1.example"), value("FQDN")));
        assert_eq!(value("NODE_CLUSTER"), Some("Test 'Cluster'"));
    }

    #[test]
    fn address_has_no_shell_metacharacters() {
        for text in ["10.0.0.1", "::1", "2001:db8::ffff:10.0.0.1", "fe80::1"] {
            let shown = quorate_ring::Address(text.parse().unwrap()).to_string();
            assert!(
                shown.chars().all(|c| c.is_ascii_hexdigit() || c == '.' || c == ':'),
                "{shown}"
            );
        }
    }
}
