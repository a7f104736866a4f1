//! `/openapi.json`: the HTTP API description, generated from the handlers and their types.

use std::sync::LazyLock;

use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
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
        comments::list, comments::change,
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
    components(schemas(ProblemDetails, rustidocs_files::Format)),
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
        // Client generators reject this part of a tuple, and `prefixItems` is enough for them.
        Api::openapi().to_json().unwrap_or_default().replace(r#""items":false,"#, "")
    });
    ([(CONTENT_TYPE, "application/json")], JSON.as_str())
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
