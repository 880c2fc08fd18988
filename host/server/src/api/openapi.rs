//! Builds the OpenAPI document from the routes.
use super::{
    query::{Kind, Parameter},
    route::{Action, Input, Output, Route},
    schemas::{Schemas, schema},
};
use quorate_rest as rest;
use serde_json::{Value, json};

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
            route.method == "POST" && matches!(route.action, Action::Call(..)),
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

fn responses(route: &Route, schemas: &mut Schemas) -> Value {
    let object = |text: &str, schema| json!({ "description": text, "content": content("application/json", schema) });
    let mut all = match route.output {
        Output::Nothing => json!({ "204": { "description": "Done" } }),
        Output::Json(body) => json!({ "200": object("Done", schemas.answer(body)) }),
        Output::Created(body) => json!({ "201": object("Created", schemas.answer(body)) }),
        Output::Accepted(body) => json!({ "202": object("Queued", schemas.answer(body)) }),
        Output::Versioned(body) => {
            let mut found = object("The object", schemas.answer(body));
            found["headers"] =
                json!({ "ETag": { "required": true, "schema": { "type": "string" } } });
            if route.method == "PUT" {
                json!({ "200": found, "201": found })
            } else {
                json!({ "200": found })
            }
        }
        Output::Page(body) => {
            let items = json!({ "type": "array", "items": schemas.answer(body) });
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

fn operation(route: &Route, all: &[Route], schemas: &mut Schemas) -> Value {
    let path =
        route.path.trim_start_matches("/api/v1").replace(['{', '}'], "").replace(['/', '.'], "_");
    let mut operation = json!({
        "operationId": route.method.to_lowercase() + &path,
        "summary": route.summary,
        "parameters": parameters(route, all),
        "responses": responses(route, schemas),
    });
    match route.action {
        Action::Call(access, _) => operation["x-role"] = json!(access.role()),
        Action::CheckIn => operation["security"] = json!([{ "machine": [] }]),
        Action::Live | Action::Ready | Action::Document | Action::LogIn => {
            operation["security"] = json!([])
        }
    }
    let body = match route.input {
        Input::Nothing => return operation,
        Input::Json(body) | Input::OptionalJson(body) => {
            content("application/json", schemas.request(body))
        }
        Input::Bytes => {
            content("application/octet-stream", json!({ "type": "string", "format": "binary" }))
        }
    };
    let is_required = !matches!(route.input, Input::OptionalJson(_));
    operation["requestBody"] = json!({ "required": is_required, "content": body });
    operation
}

pub(super) fn document(routes: &[Route]) -> Value {
    let (mut paths, mut schemas) = (json!({}), Schemas::new());
    for route in routes {
        paths[route.path][route.method.to_lowercase()] = operation(route, routes, &mut schemas);
    }
    let problem = content("application/problem+json", schemas.answer(schema::<rest::Problem>));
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
            "schemas": schemas.into_components(),
        },
    })
}
