//! Names the keyspaces that no repair can bring up to date.
use quorate_sdk::{Failure, Replicas};

const MAX_NAMED: usize = 10;

/// Describes the loss in the keyspaces of which the run's node is the only replica, if it has any.
/// `system_auth` has one replica by default, and matters only with logins.
pub(crate) fn describe_loss(
    host: &impl Replicas,
    authenticator: Option<&str>,
) -> Result<Option<String>, Failure> {
    let single = host.keyspaces()?.into_iter().filter(|keyspace| keyspace.replicas == 1);
    let mut names = Vec::from_iter(single.map(|keyspace| keyspace.name));
    names.retain(|name| match name.as_str() {
        "system_traces" | "system_distributed" => false,
        "system_auth" if authenticator == Some("AllowAllAuthenticator") => false,
        // A keyspace may live in another data center. Unknown ranges count as the node's.
        _ => !host.ranges(name).is_ok_and(|ranges| ranges.is_empty()),
    });
    if names.len() > MAX_NAMED {
        let more = names.split_off(MAX_NAMED).len();
        names.push(format!("and {more} more keyspaces"));
    }
    Ok((!names.is_empty()).then(|| {
        format!(
            "the node is the only replica of its rows in {}, so their writes since the backup are \
             lost, and deleted rows come back",
            names.join(", ")
        )
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_sdk::testing::{Reply, Scripted};
    use serde_json::json;

    #[test]
    fn names_only_keyspaces_that_the_node_holds_alone() {
        let all = [("shop", 3), ("single", 1), ("remote", 1), ("system_auth", 1)];
        let all = all.map(|(name, replicas)| json!({"name": name, "replicas": replicas}));
        let host = Scripted::new([
            ("keyspaces", Reply::Json(json!(all))),
            ("ranges single", Reply::Json(json!([{"start": "0", "end": "9", "replicas": ["n1"]}]))),
            ("ranges remote", Reply::Json(json!([]))),
        ]);
        let loss = describe_loss(&host, Some("AllowAllAuthenticator")).ok().flatten();
        assert!(loss.is_some_and(|text| text.contains("its rows in single, so")));
        host.assert_finished();
    }
}
