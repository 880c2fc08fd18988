//! Builds the OpenAPI document from the routes and `schemas.json`.
use super::{
    query::{Kind, Parameter},
    route::{Action, Input, Output, Route},
};
use serde_json::{Value, json};

const SCHEMAS: &str = include_str!("schemas.json");

fn reference(name: &str) -> Value {
    json!({ "$ref": format!("#/components/schemas/{name}") })
}

fn content(media: &str, schema: Value) -> Value {
    json!({ media: { "schema": schema } })
}

fn query_parameter((name, kind, description): &Parameter) -> Value {
    let schema = match kind {
        Kind::Text => json!({ "type": "string" }),
        Kind::Texts => json!({ "type": "array", "items": { "type": "string" } }),
        Kind::Switch => json!({ "type": "boolean" }),
        Kind::Number(min, max) => json!({ "type": "integer", "minimum": min, "maximum": max }),
        Kind::Words(words) => {
            json!({ "type": "array", "items": { "type": "string", "enum": words } })
        }
    };
    json!({ "name": name, "in": "query", "description": description, "schema": schema })
}

fn parameters(route: &Route, all: &[Route]) -> Vec<Value> {
    let text = json!({ "type": "string" });
    let names = route.path.split('/').filter_map(|it| it.strip_prefix('{')?.strip_suffix('}'));
    let in_path = |name| json!({ "name": name, "in": "path", "required": true, "schema": text });
    let is_versioned =
        all.iter().any(|it| it.path == route.path && matches!(it.output, Output::Versioned(_)));
    let is_check_in = matches!(route.action, Action::CheckIn);
    let headers = [
        (
            "Idempotency-Key",
            route.method == "POST" && !is_check_in,
            "A repeat within 24 hours gets the first answer",
        ),
        ("Join-Token", is_check_in, "The join token, until the server knows the machine's key"),
        (
            "If-Match",
            is_versioned && route.method != "GET",
            "The ETag; needed if the object exists",
        ),
        ("If-None-Match", is_versioned && route.method == "PUT", "With *, the object must be new"),
        (
            "Last-Event-ID",
            route.method == "GET" && matches!(route.output, Output::Media("text/event-stream")),
            "Resume after this event id",
        ),
    ];
    let headers = headers.into_iter().filter(|it| it.1).map(|(name, _, description)| {
        json!({ "name": name, "in": "header", "description": description, "schema": text })
    });
    names.map(in_path).chain(route.query.iter().map(query_parameter)).chain(headers).collect()
}

fn responses(route: &Route) -> Value {
    let object = |text: &str, schema| json!({ "description": text, "content": content("application/json", schema) });
    let mut all = match route.output {
        Output::Nothing => json!({ "204": { "description": "Done" } }),
        Output::Json(name) => json!({ "200": object("Done", reference(name)) }),
        Output::Created(name) => json!({ "201": object("Created", reference(name)) }),
        Output::Accepted(name) => json!({ "202": object("Queued", reference(name)) }),
        Output::Versioned(name) => {
            let mut found = object("The object", reference(name));
            found["headers"] =
                json!({ "ETag": { "required": true, "schema": { "type": "string" } } });
            if route.method == "PUT" {
                json!({ "200": found, "201": found })
            } else {
                json!({ "200": found })
            }
        }
        Output::Page(name) => {
            let items = json!({ "type": "array", "items": reference(name) });
            let properties = json!({ "items": items, "next": { "type": ["string", "null"] } });
            let page = json!({ "type": "object", "required": ["items", "next"], "properties": properties });
            json!({ "200": object("One page; `next` is null on the last", page) })
        }
        Output::Media(media) => {
            json!({ "200": { "description": "Done", "content": { media: {} } } })
        }
    };
    for class in ["307", "4XX", "5XX"] {
        all[class] = json!({ "$ref": "#/components/responses/Problem" });
    }
    all
}

fn operation(route: &Route, all: &[Route]) -> Value {
    let path =
        route.path.trim_start_matches("/api/v1").replace(['{', '}'], "").replace(['/', '.'], "_");
    let mut operation = json!({
        "operationId": route.method.to_lowercase() + &path,
        "summary": route.summary,
        "parameters": parameters(route, all),
        "responses": responses(route),
    });
    match route.action {
        Action::Call(access, _) => operation["x-role"] = json!(access.role()),
        Action::CheckIn => operation["security"] = json!([{ "machine": [] }]),
        Action::Live | Action::Ready | Action::Document => operation["security"] = json!([]),
    }
    let body = match route.input {
        Input::Nothing => return operation,
        Input::Json(name) => content("application/json", reference(name)),
        Input::Bytes => {
            content("application/octet-stream", json!({ "type": "string", "format": "binary" }))
        }
    };
    // An empty body is an empty object, which only these requests accept.
    let is_required = !matches!(route.input, Input::Json("Continue" | "StressRequest" | "Reset"));
    operation["requestBody"] = json!({ "required": is_required, "content": body });
    operation
}

pub(super) fn document(routes: &[Route]) -> Value {
    let mut paths = json!({});
    for route in routes {
        paths[route.path][route.method.to_lowercase()] = operation(route, routes);
    }
    // A test checks that the file is JSON.
    let schemas: Value = serde_json::from_str(SCHEMAS).unwrap_or_default();
    let problem = content("application/problem+json", reference("Problem"));
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "quorate",
            "version": "1",
            "description": "Each operation names its least role in `x-role`. Answers may get new keys.",
        },
        "security": [{ "token": [] }],
        "paths": paths,
        "components": {
            "securitySchemes": {
                "token": { "type": "http", "scheme": "bearer" },
                "machine": { "type": "http", "scheme": "bearer", "description": "A machine's own key" },
            },
            "responses": { "Problem": { "description": "The request failed", "content": problem } },
            "schemas": schemas,
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_engine::{CqlRequest, StressRequest};
    use quorate_fleet::{ContinueOptions, TASK_STATES, TaskRequest};
    use serde::de::DeserializeOwned;
    use std::collections::BTreeSet;

    /// Returns the keys of a type, which serde lists in its error for an unknown one.
    fn keys_of<T: DeserializeOwned>() -> BTreeSet<String> {
        let error = serde_json::from_str::<T>(r#"{"?": 1}"#).err().unwrap().to_string();
        error.split('`').skip(3).step_by(2).map(str::to_owned).collect()
    }

    #[test]
    fn schemas_name_every_key_and_state() {
        let schemas: Value = serde_json::from_str(SCHEMAS).unwrap();
        let described = |name: &str| -> BTreeSet<String> {
            schemas[name]["properties"].as_object().unwrap().keys().cloned().collect()
        };
        assert_eq!(described("Request"), keys_of::<TaskRequest>());
        assert_eq!(described("Continue"), keys_of::<ContinueOptions>());
        assert_eq!(described("CqlRequest"), keys_of::<CqlRequest>());
        assert_eq!(described("StressRequest"), keys_of::<StressRequest>());
        assert_eq!(schemas["Task"]["properties"]["state"]["enum"], json!(TASK_STATES));
    }
}
