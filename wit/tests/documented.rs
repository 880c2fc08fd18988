//! Every document in docs/contract is what its heading says.
#![allow(clippy::unwrap_used)]

// tests/Cargo.toml turns the feature on for the whole workspace.
#[cfg(feature = "schema")]
mod schema;

use quorate_contract as contract;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;
use std::fs;

/// The document as the type writes it again.
fn again<T: Serialize + DeserializeOwned>(text: &str) -> serde_json::Result<Value> {
    serde_json::to_value(serde_json::from_str::<T>(text)?)
}

#[test]
fn every_document_is_read_as_its_type_and_nothing_of_it_is_lost() {
    let pages = fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/contract")).unwrap();
    let pages: String =
        pages.map(|page| fs::read_to_string(page.unwrap().path()).unwrap()).collect();
    let mut seen = 0;
    for part in pages.split("\n## ").skip(1) {
        let Some((_, rest)) = part.split_once("```json\n") else { continue };
        let (name, text) = (part.lines().next().unwrap(), rest.split("```").next().unwrap());
        let written = match name {
            "Manifest" => again::<contract::Manifest>(text),
            "CommandHelp" => again::<contract::CommandHelp>(text),
            "PlanContext" => again::<contract::PlanContext>(text),
            "PlanDocument" => again::<contract::PlanDocument>(text),
            "RingChange" => again::<contract::RingChange>(text),
            "NodeFacts" => again::<contract::NodeFacts>(text),
            "HealthCheckContext" => again::<contract::HealthCheckContext>(text),
            "RunContext" => again::<contract::RunContext>(text),
            "Topology" => again::<contract::Topology>(text),
            "Keyspace" => again::<contract::Keyspace>(text),
            "Range" => again::<contract::Range>(text),
            "RepairedRanges" => again::<contract::RepairedRanges>(text),
            "RepairQuery" => again::<contract::RepairQuery>(text),
            "RemainingRanges" => again::<contract::RemainingRanges>(text),
            "RingState" => again::<contract::RingState>(text),
            "Claim" => again::<contract::Claim>(text),
            "Claimed" => again::<contract::Claimed>(text),
            "Condition" => again::<contract::Condition>(text),
            "WaitResult" => again::<contract::WaitResult>(text),
            "ActionOptions" => again::<contract::latest::ActionOptions>(text),
            "FileFacts" => again::<contract::FileFacts>(text),
            "WriteOptions" => again::<contract::WriteOptions>(text),
            "Upload" => again::<contract::Upload>(text),
            "CqlOptions" => again::<contract::CqlOptions>(text),
            "CqlRows" => again::<contract::CqlRows>(text),
            "JmxOperation" => again::<contract::JmxOperation>(text),
            "JmxOptions" => again::<contract::JmxOptions>(text),
            "Setting an attribute" => again::<contract::WritableAttribute>(text),
            "Machine" => again::<contract::Machine>(text),
            "ErrorExtra" => again::<contract::latest::ErrorExtra>(text),
            "Outcome" => again::<contract::Outcome>(text),
            "ResultNote" => again::<contract::ResultNote>(text),
            "StrategyManifest" => again::<contract::latest::StrategyManifest>(text),
            "StrategyView" => again::<contract::latest::StrategyView>(text),
            "Proposal" => again::<contract::Proposal>(text),
            other => panic!("{other} is no document of the contract"),
        };
        let written = written.unwrap_or_else(|error| panic!("{name}: {error}"));
        let given: Value = serde_json::from_str(text).unwrap();
        assert!(holds(&written, &given), "{name}: {given} is written as {written}");
        seen += 1;
    }
    assert_eq!(seen, 36);
}

/// Whether all that is given is in what is written, which may hold defaults besides. An empty text
/// may be left out.
fn holds(written: &Value, given: &Value) -> bool {
    match (written, given) {
        (Value::Object(written), Value::Object(given)) => {
            given.iter().all(|(name, value)| match written.get(name) {
                Some(written) => holds(written, value),
                None => value == "",
            })
        }
        (Value::Array(written), Value::Array(given)) => {
            written.len() == given.len() && written.iter().zip(given).all(|(a, b)| holds(a, b))
        }
        _ => written == given,
    }
}
