//! `/openapi.json`: the HTTP API description, generated from the routes and their types. A copy is
//! committed as `doc-service/openapi.json`, so that every change to the API shows up in a review.

use std::sync::LazyLock;

use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use serde::Serialize;
use serde_json::{Value, json};
use shared::error_code::ErrorCode;
use utoipa::OpenApi;
use utoipa::openapi::path::{Operation, PathItem};
use utoipa::openapi::schema::{AdditionalProperties, Type};
use utoipa::openapi::security::{Http, HttpAuthScheme, SecurityScheme};
use utoipa::openapi::{Content, Ref, RefOr, ResponseBuilder, Schema};

use crate::api::http::error::PROBLEM_TYPE;
use crate::api::http::{EmptyQuery, routes};
use crate::replica::calls::problem::ProblemDetails;
use crate::replica::events::event::Event;

/// The parts of the description that do not belong to a route.
#[derive(OpenApi)]
#[openapi(
    info(title = "RustiDocs", version = "1",
        description = "Real-time collaborative editing for documents and spreadsheets."),
    // The server URL is relative to `openapi.json`, so it also works behind a proxy.
    servers((url = "../..")),
    tags(
        (name = "documents", description = "Documents"),
        (name = "content", description = "Content"),
        (name = "records", description = "Tables and records"),
        (name = "comments", description = "Comments and suggestions"),
        (name = "history", description = "Version history and trash"),
        (name = "sharing", description = "Sharing"),
        (name = "team", description = "Members, sessions and the audit log"),
        (name = "webhooks", description = "Webhooks"),
        (name = "service", description = "The service"),
    ),
    components(schemas(ErrorCode, ProblemDetails, Event, rustidocs_files::Format)),
    // No token is required if the service listens on loopback and has no secret configured.
    security(("token" = []), ()),
)]
struct Common;

/// The description as it is served.
#[derive(Serialize)]
struct Published {
    /// Not converted to a [`Value`], which would sort the media types of a response. Client generators use
    /// the first one.
    #[serde(flatten)]
    api: utoipa::openapi::OpenApi,
    components: Value,
}

/// Returns the OpenAPI 3.1 description of this API.
///
/// Requires no token.
#[utoipa::path(get, path = "/openapi.json", tag = "service", operation_id = "read_openapi", security(()),
    responses((status = 200, description = "The description.", body = Object)))]
pub async fn serve(_: EmptyQuery) -> impl IntoResponse {
    static JSON: LazyLock<String> = LazyLock::new(published_json);
    ([(CONTENT_TYPE, "application/json")], JSON.as_str())
}

/// Describes all routes, with what they have in common: token authentication and the error format.
pub(super) fn description() -> utoipa::openapi::OpenApi {
    let mut api = Common::openapi().merge_from(routes::description());
    let token = SecurityScheme::Http(Http::new(HttpAuthScheme::Bearer));
    api.components.get_or_insert_default().add_security_scheme("token", token);

    let problem = |description| {
        let details = Content::new(Some(Ref::from_schema_name("ProblemDetails")));
        ResponseBuilder::new().description(description).content(PROBLEM_TYPE, details).build().into()
    };
    for (_, operation) in api.paths.paths.values_mut().flat_map(operations) {
        allow_members_in_free_form_responses(operation);
        operation.responses.responses.extend([
            ("4XX".to_owned(), problem("The request was rejected. Nothing was changed.")),
            ("5XX".to_owned(), problem("The service is temporarily unavailable.")),
        ]);
    }
    api
}

/// Returns the methods of a path, and their operations.
pub(super) fn operations(path: &mut PathItem) -> impl Iterator<Item = (&'static str, &mut Operation)> {
    let all = [
        ("GET", &mut path.get),
        ("POST", &mut path.post),
        ("PUT", &mut path.put),
        ("PATCH", &mut path.patch),
        ("DELETE", &mut path.delete),
    ];
    all.into_iter().filter_map(|(method, operation)| Some((method, operation.as_mut()?)))
}

fn published_json() -> String {
    let mut api = description();
    let mut components = json!(api.components.take());
    simplify_for_generators(&mut components["schemas"]);
    serde_json::to_string_pretty(&Published { api, components }).unwrap_or_default() + "\n"
}

/// States that a free-form object can have members. Some generators would otherwise treat it as empty.
fn allow_members_in_free_form_responses(operation: &mut Operation) {
    for response in operation.responses.responses.values_mut() {
        let RefOr::T(response) = response else { continue };
        for content in response.content.values_mut() {
            if let RefOr::T(content) = content
                && let Some(RefOr::T(Schema::Object(object))) = &mut content.schema
                && object.schema_type == Type::Object.into()
                && object.properties.is_empty()
            {
                object.additional_properties.get_or_insert(Box::new(AdditionalProperties::FreeForm(true)));
            }
        }
    }
}

/// Rewrites schemas into equivalent forms that client generators support. They cannot combine `allOf` with
/// `oneOf`, so each variant of a command becomes a named, flat object.
fn simplify_for_generators(schemas: &mut Value) {
    let original = schemas.clone();
    for name in ["Command", "TextCommand", "CommentCommand", "Event"] {
        let mut references = Vec::new();
        for variant in variants(&original[name], &original) {
            let tags = ["do", "type"].map(|tag| &variant["properties"][tag]["enum"][0]);
            let mut name_parts: Vec<_> = tags.into_iter().filter_map(Value::as_str).collect();
            let label = variant["required"][0].as_str().or(variant["enum"][0].as_str());
            name_parts.extend(label.filter(|_| name_parts.is_empty()));
            let title = format!("{}_{name}", name_parts.join("_"));
            references.push(json!({ "$ref": format!("#/components/schemas/{title}") }));
            schemas[title] = variant;
        }
        schemas[name] = json!({ "oneOf": references });
    }
    let inlined = ["Operation", "EventPayload", "CommentAction"];
    schemas.as_object_mut().into_iter().for_each(|all| all.retain(|name, _| !inlined.contains(&&name[..])));
    relax(schemas);
}

/// Returns the alternatives that a schema allows, without `allOf`.
fn variants(schema: &Value, all: &Value) -> Vec<Value> {
    let parts = |keyword: &str| Some(schema[keyword].as_array()?.iter().map(|part| variants(part, all)));
    let merge = |one: &Value, other: &Value| {
        let properties = [one, other].into_iter().filter_map(|it| it["properties"].as_object().cloned());
        let required = [one, other].into_iter().filter_map(|it| it["required"].as_array().cloned());
        let description = [other, one, schema].into_iter().find_map(|it| it["description"].as_str());
        let (properties, required): (Value, Value) =
            (properties.flatten().collect(), required.flatten().collect());
        json!({ "type": "object", "description": description.unwrap_or_default(), "properties": properties, "required": required })
    };
    let product = |ones: Vec<Value>, others: Vec<Value>| {
        ones.iter().flat_map(|one| others.iter().map(|other| merge(one, other))).collect()
    };
    match (schema["$ref"].as_str().and_then(|it| it.rsplit('/').next()), parts("oneOf"), parts("allOf")) {
        (Some(name), ..) => variants(&all[name], all),
        (_, Some(parts), _) => parts.flatten().collect(),
        (.., parts) => parts.and_then(|parts| parts.reduce(product)).unwrap_or_else(|| vec![schema.clone()]),
    }
}

/// Removes `items: false` from tuples, and states that free-form objects can have members. Also removes
/// `default: null`, because openapi-typescript requires every field that has a default.
fn relax(schema: &mut Value) {
    let is_object = schema["type"] == "object" || schema["type"][0] == "object";
    schema.as_array_mut().into_iter().flatten().for_each(relax);
    let Some(members) = schema.as_object_mut() else { return };
    members.retain(|name, value| name != "items" || *value != false);
    members.retain(|name, value| name != "default" || !value.is_null());
    if is_object && !members.contains_key("properties") {
        members.entry("additionalProperties").or_insert(true.into());
    }
    members.values_mut().for_each(relax);
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// If the file is out of date, this test regenerates it and fails, so the next run passes.
    #[test]
    fn committed_description_is_up_to_date() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/openapi.json");
        let expected = published_json();
        if std::fs::read_to_string(path).ok().as_ref() != Some(&expected) {
            std::fs::write(path, expected).unwrap();
            panic!("the API has changed, and {path} has been regenerated: review the difference");
        }
    }

    #[test]
    fn every_operation_has_a_unique_id_a_summary_and_error_responses() {
        let mut ids = BTreeSet::new();
        for (path, item) in &mut description().paths.paths {
            for (method, operation) in operations(item) {
                assert!(ids.insert(operation.operation_id.clone().unwrap()), "{method} {path}");
                assert!(operation.summary.as_ref().is_some_and(|text| !text.is_empty()), "{method} {path}");
                let responses = &operation.responses.responses;
                assert!(responses.contains_key("4XX") && responses.contains_key("5XX"), "{method} {path}");
            }
        }
    }

    #[test]
    fn every_referenced_schema_is_defined() {
        let api = description();
        let (json, schemas) = (api.to_json().unwrap(), api.components.unwrap().schemas);
        for reference in json.split("#/components/schemas/").skip(1) {
            let name = reference.split('"').next().unwrap();
            assert!(schemas.contains_key(name), "{name}");
        }
    }
}
