//! `/openapi.json`: the HTTP API description, generated from the handlers and their types.

use std::sync::LazyLock;

use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use serde_json::{Value, json};
use utoipa::openapi::security::{Http, HttpAuthScheme, SecurityScheme};
use utoipa::openapi::{Content, Ref, ResponseBuilder};
use utoipa::{Modify, OpenApi};

use super::{health, webhooks};
use crate::api::http::EmptyQuery;
use crate::api::http::documents::{
    self, comments, conflicts, content, events, excerpts, files, images, records, roots, shortcuts, trash,
    versions,
};
use crate::api::http::error::PROBLEM_TYPE;
use crate::api::http::team::{access, audit, inbox, links, members, session, sharing};
use crate::replica::calls::call::ProblemDetails;
use crate::replica::events::event::Event;

#[derive(OpenApi)]
#[openapi(
    info(title = "RustiDocs",
        description = "Real-time collaborative editing for documents and spreadsheets."),
    // The server URL is relative to `openapi.json`, so it also works behind a proxy.
    servers((url = ".")),
    paths(
        documents::list, documents::create, documents::export::read, documents::rename, documents::delete,
        content::read_values, content::write_values, content::append_rows, content::edit,
        content::read_content, content::write_content, events::follow, images::add, images::read,
        images::delete, records::list_tables, records::list_records, records::add_records,
        records::update_records, records::upsert_records, records::delete_records,
        excerpts::cells, excerpts::charts, excerpts::chart, conflicts::list,
        versions::list, versions::name, versions::read, versions::changes, versions::restore, versions::revert,
        comments::list, comments::change, documents::references::list,
        shortcuts::star, shortcuts::unstar, shortcuts::opened, shortcuts::copy,
        members::list, members::add, members::change, members::remove, members::invite, members::usage,
        sharing::share, sharing::release_all, audit::list, audit::export,
        sharing::list_folders, sharing::share_folder, sharing::rename_folder, sharing::unshare_folder,
        inbox::list, inbox::dismiss, inbox::grant, inbox::request_access,
        session::ways, session::sign_in, session::sign_out, session::list, session::end, session::send_link,
        trash::list, trash::status, trash::restore, trash::purge,
        files::import, crate::api::http::documents::text_files::paste, roots::list, roots::remove,
        access::access, links::list, links::make, links::change, links::revoke,
        webhooks::list, webhooks::add, webhooks::remove, health::healthz, health::metrics, health::cluster,
    ),
    components(schemas(ProblemDetails, Event, rustidocs_files::Format)),
    // No token is required if the service listens on loopback and has no secret configured.
    security(("token" = []), ()),
    modifiers(&CommonComponents),
)]
pub(super) struct Api;

/// Adds the components that all operations share: token authentication and the error format.
struct CommonComponents;

impl Modify for CommonComponents {
    fn modify(&self, api: &mut utoipa::openapi::OpenApi) {
        let token = SecurityScheme::Http(Http::new(HttpAuthScheme::Bearer));
        api.components.get_or_insert_default().add_security_scheme("token", token);
        let problem = |description| {
            let details = Content::new(Some(Ref::from_schema_name("ProblemDetails")));
            ResponseBuilder::new().description(description).content(PROBLEM_TYPE, details).build().into()
        };
        for path in api.paths.paths.values_mut() {
            let operations =
                [&mut path.get, &mut path.put, &mut path.post, &mut path.patch, &mut path.delete];
            for operation in operations.into_iter().flatten() {
                operation.responses.responses.extend([
                    ("4XX".to_owned(), problem("The request was rejected. Nothing was changed.")),
                    ("5XX".to_owned(), problem("The service is temporarily unavailable.")),
                ]);
            }
        }
    }
}

/// Returns the API description (OpenAPI 3.1). Requires no token.
pub async fn description(_: EmptyQuery) -> impl IntoResponse {
    static JSON: LazyLock<String> = LazyLock::new(|| {
        let mut api = Api::openapi();
        let mut components = json!(api.components.take());
        simplify_for_generators(&mut components["schemas"]);
        // Generators use the first media type of a response, and converting `paths` to a value would sort
        // them.
        let free_form = r#"{"type":"object","additionalProperties":true}"#;
        let paths = api.to_json().unwrap_or_default().replace(r#"{"type":"object"}"#, free_form);
        paths.replacen('{', &format!(r#"{{"components":{components},"#), 1)
    });
    ([(CONTENT_TYPE, "application/json")], JSON.as_str())
}

/// Rewrites schemas into equivalent forms that client generators support. They cannot combine `allOf` with
/// `oneOf`, so each variant of a command becomes a named, flat object.
fn simplify_for_generators(schemas: &mut Value) {
    let original = schemas.clone();
    for name in ["Command", "TextCommand", "CommentCommand", "Event", "StyleChange"] {
        let mut references = Vec::new();
        for variant in variants(&original[name], &original) {
            let tags = ["do", "what", "type"].map(|tag| &variant["properties"][tag]["enum"][0]);
            let mut words: Vec<_> = tags.into_iter().filter_map(Value::as_str).collect();
            let label = variant["required"][0].as_str().or(variant["enum"][0].as_str());
            words.extend(label.filter(|_| words.is_empty()));
            let title = format!("{}_{name}", words.join("_"));
            references.push(json!({ "$ref": format!("#/components/schemas/{title}") }));
            schemas[title] = variant;
        }
        schemas[name] = json!({ "oneOf": references });
    }
    let inlined = ["Operation", "TableOperation", "EventPayload", "CommentAction"];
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

/// Removes `items: false` from tuples, and states that free-form objects can have members.
fn relax(schema: &mut Value) {
    let is_object = schema["type"] == "object" || schema["type"][0] == "object";
    schema.as_array_mut().into_iter().flatten().for_each(relax);
    let Some(members) = schema.as_object_mut() else { return };
    members.retain(|name, value| name != "items" || *value != false);
    if is_object && !members.contains_key("properties") {
        members.entry("additionalProperties").or_insert(true.into());
    }
    members.values_mut().for_each(relax);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_referenced_schema_is_defined() {
        let api = Api::openapi();
        let (json, schemas) = (api.to_json().unwrap(), api.components.unwrap().schemas);
        for reference in json.split("#/components/schemas/").skip(1) {
            let name = reference.split('"').next().unwrap();
            assert!(schemas.contains_key(name), "{name}");
        }
    }
}
