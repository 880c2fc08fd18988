//! The server keeps the routes, keys and metrics of released versions.
use super::samples::{of_all_releases, text};
use crate::{server::ServerEnv, test_env::TestEnv};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// Returns every value of an OpenAPI document with its path, except for the text for people.
/// The order of a list does not count.
fn statements(path: &str, value: &Value) -> BTreeSet<String> {
    match value {
        Value::Object(members) if !members.is_empty() => {
            let below = |(name, member)| statements(&format!("{path}/{name}"), member);
            members.iter().flat_map(below).collect()
        }
        Value::Array(items) => {
            let name = |item: &Value| item["name"].as_str().unwrap_or_default().to_owned();
            items
                .iter()
                .flat_map(|item| statements(&format!("{path}[{}]", name(item)), item))
                .collect()
        }
        Value::String(_) if path.ends_with("/description") || path.ends_with("/summary") => {
            [path.to_owned()].into()
        }
        _ => [format!("{path} = {value}")].into(),
    }
}

/// Returns the statements of `old` that `new` no longer makes.
fn withdrawn(old: &Value, new: &Value) -> Vec<String> {
    statements("", old).difference(&statements("", new)).cloned().collect()
}

#[test]
fn comparison_allows_only_additions_and_rewording() {
    let old = json!({"summary": "a", "enum": ["x", "y"], "type": "string"});
    let new = json!({"summary": "b", "enum": ["z", "y"], "type": "string", "default": "y"});
    assert_eq!(withdrawn(&old, &new), [r#"/enum[] = "x""#]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn released_routes_and_metrics_still_exist() {
    let server = ServerEnv::without_cluster(TestEnv::new(1, 1, 1).await, &[]).await;
    let token = text(&server.home.path().join(".quorate/server/admin-token"));
    let agent = ureq::Agent::config_builder().proxy(None).build().new_agent();
    let get = |path: &str| {
        let request = agent.get(format!("{}{path}", server.url));
        let request = request.header("Authorization", format!("Bearer {}", token.trim()));
        request.call().unwrap().body_mut().read_to_string().unwrap()
    };
    let document = serde_json::from_str(&get("/api/v1/openapi.json")).unwrap();
    for sample in of_all_releases("openapi.json") {
        let released = serde_json::from_str(&text(&sample)).unwrap();
        assert_eq!(withdrawn(&released, &document), [""; 0], "{}", sample.display());
    }
    let metrics = get("/metrics");
    for sample in of_all_releases("metrics.txt") {
        for metric in text(&sample).lines() {
            assert!(metrics.contains(&format!("# TYPE {metric}\n")), "{metric} is gone");
        }
    }
    server.shutdown().await;
}
