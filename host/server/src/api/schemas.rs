//! Generates the schemas of the OpenAPI document from the types of requests and answers.
use schemars::{
    JsonSchema, Schema, SchemaGenerator, generate::SchemaSettings, transform::RecursiveTransform,
};
use serde_json::{Map, Value, json};

/// Adds a type to a generator, and returns the reference to its schema.
pub(super) type SchemaOf = fn(&mut SchemaGenerator) -> Schema;

pub(super) fn schema<T: JsonSchema>(generator: &mut SchemaGenerator) -> Schema {
    generator.subschema_for::<T>()
}

/// The schemas that a document refers to. A key that may be null is required only in an answer.
pub(super) struct Schemas {
    requests: SchemaGenerator,
    answers: SchemaGenerator,
}

impl Schemas {
    pub(super) fn new() -> Self {
        let mut settings =
            SchemaSettings::draft2020_12().with_transform(RecursiveTransform(normalize));
        settings.definitions_path = "/components/schemas".into();
        Self {
            requests: settings.clone().for_deserialize().into_generator(),
            answers: settings.for_serialize().into_generator(),
        }
    }

    pub(super) fn request(&mut self, schema: SchemaOf) -> Value {
        schema(&mut self.requests).to_value()
    }

    pub(super) fn answer(&mut self, schema: SchemaOf) -> Value {
        schema(&mut self.answers).to_value()
    }

    /// Returns all schemas by name. A request that is also part of an answer keeps its own schema.
    pub(super) fn into_components(mut self) -> Map<String, Value> {
        let mut all = self.answers.take_definitions(true);
        all.extend(self.requests.take_definitions(true));
        all
    }
}

/// Removes what is only true of the Rust type, and uses the keywords of released documents.
fn normalize(schema: &mut Schema) {
    let Some(keywords) = schema.as_object_mut() else { return };
    if keywords.get("format").is_some_and(|format| format == "uint32") {
        keywords.entry("maximum").or_insert(json!(u32::MAX));
    }
    if let Some(word) = keywords.remove("const") {
        keywords.insert("enum".into(), json!([word]));
    }
    let is_nullable = keywords.get("type").is_some_and(|types| types[1] == "null");
    if let Some(Value::Array(words)) = keywords.get_mut("enum")
        && is_nullable
        && !words.contains(&Value::Null)
    {
        words.push(Value::Null);
    }
    keywords.retain(|keyword, value| match keyword.as_str() {
        "format" => *value == "date-time",
        "default" => ![Value::Null, json!(false), json!(""), json!([]), json!({})].contains(value),
        "additionalProperties" => *value != true,
        // A set accepts an item twice.
        "uniqueItems" => false,
        _ => true,
    });
}
