//! Checks the JSON Schema of the documents, and the SDKs' types that are generated from it.
use quorate_contract as contract;
use schemars::{Schema, generate::SchemaSettings, transform::RecursiveTransform};
use serde_json::{Value, json};
use std::{env, fs, path::Path, process::Command};

const WIT: &str = env!("CARGO_MANIFEST_DIR");
const REGENERATE: &str =
    "UPDATE_EXPECTED=1 cargo test -p quorate-contract --features schema --test documented";

/// Every object that refuses unknown members still takes `optional`.
fn allow_optional(schema: &mut Schema) {
    if schema.get("additionalProperties") == Some(&Value::Bool(false)) {
        schema.insert("patternProperties".into(), json!({"^optional$": {"type": "object"}}));
    }
}

fn contract_schema() -> Value {
    let settings = SchemaSettings::draft2020_12();
    let mut generator =
        settings.with_transform(RecursiveTransform(allow_optional)).into_generator();
    use contract::{
        latest::{ActionOptions, ErrorExtra, StrategyManifest, StrategyView},
        *,
    };
    macro_rules! documents {
        ($($name:ident)*) => { $(generator.subschema_for::<$name>();)* };
    }
    // The types of their members are added with them.
    documents! {
        ActionOptions BackupContext BackupReport Claim Claimed Condition CqlOptions CqlRows
        ErrorExtra FileFacts FinishedExtra JmxOptions JobState Keyspace Machine Manifest Outcome
        PlanContext PlanDocument Proposal RemainingRanges RepairedRanges RepairQuery RingState
        RunContext StrategyManifest StrategyView Topology Upload WaitResult WriteOptions
        JmxOperation
    }
    let mut schema = json!({
        "$schema": generator.settings().meta_schema,
        "$comment": format!("Generated: {REGENERATE}"),
        "title": format!("The JSON documents of quorate:plugin@{}", contract::CONTRACT),
        "$defs": generator.take_definitions(true),
    });
    // The order would otherwise depend on the features of serde_json.
    schema.sort_all_objects();
    schema
}

#[test]
fn schema_and_generated_types_are_current() {
    let path = Path::new(WIT).join("schema/contract.schema.json");
    let text = format!("{:#}\n", contract_schema());
    let mut generate = Command::new("python3");
    generate.arg(Path::new(WIT).join("../sdk/generate_types.py"));
    if env::var_os("UPDATE_EXPECTED").is_some() {
        fs::write(&path, &text).unwrap();
    } else {
        generate.arg("--check");
    }
    assert!(fs::read_to_string(path).unwrap() == text, "the schema is stale; run: {REGENERATE}");
    assert!(generate.status().unwrap().success(), "the SDKs' types are stale; run: {REGENERATE}");
}

/// Returns the words in backticks that look like the name of a type.
fn type_names(text: &str) -> impl Iterator<Item = &str> {
    text.split('`').skip(1).step_by(2).filter(|word| {
        word.starts_with(char::is_uppercase)
            && word.contains(char::is_lowercase)
            && word.chars().all(char::is_alphanumeric)
    })
}

#[test]
fn every_document_in_a_wit_comment_has_a_schema() {
    let (schema, mut seen) = (contract_schema(), 0);
    for entry in fs::read_dir(Path::new(WIT).join("0.1")).unwrap() {
        let path = entry.unwrap().path();
        for name in type_names(&fs::read_to_string(&path).unwrap()) {
            let file = path.display();
            assert!(schema["$defs"][name].is_object(), "{file}: add {name} to `contract_schema`");
            seen += 1;
        }
    }
    assert!(seen > 30, "only {seen} names were found");
}
