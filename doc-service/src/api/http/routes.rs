//! The router (`docs/decisions/one-router.md`).
//!
//! A handler's `utoipa::path` attribute declares its method and path, and its extractor declares the action
//! that it performs. This file registers each handler once, with its [`Policy`]. The same registration
//! produces the OpenAPI description.

use std::sync::Arc;

use axum::middleware::{from_fn_with_state, map_response};
use axum::routing::{get, post};
use axum::{Extension, Router};
use rustidocs_markdown::PICTURE_BYTES_MAX;
use shared::limits::{API_JSON_BYTES_MAX, FILE_BYTES_MAX};
use shared::names::API_PREFIX;
use utoipa_axum::router::{OpenApiRouter, UtoipaMethodRouter, UtoipaMethodRouterExt};
use utoipa_axum::routes;

use super::documents::{
    self, commands, comments, conflicts, content, data, events, excerpts, images, imports, records,
    references, revisions, roots, shortcuts, text_files, trash, values, view,
};
use super::layers::policy::{self, Policy};
use super::layers::{logging, origin};
use super::operations::{health, help, openapi, webhooks};
use super::team::{
    access, all_links, audit, email, folders, groups, inbox, links, members, session, sharing, tokens,
};
use super::{ApiState, HttpError, changes, mcp, web_app, websocket};
use crate::replica::Replicas;

const DEFAULT: Policy = Policy::DEFAULT;

/// An edit to a document's content, in JSON.
const EDIT: Policy = DEFAULT.body_limit(API_JSON_BYTES_MAX).conditional();

/// An upload of a whole file.
const UPLOAD: Policy = DEFAULT.body_limit(FILE_BYTES_MAX).slow();

type Routes = OpenApiRouter<ApiState>;

/// Builds the service's router.
pub fn router(replicas: Arc<Replicas>) -> Router {
    let state = ApiState { replicas };
    let service = state.service().clone();

    let api = Router::from(request_routes())
        .layer(from_fn_with_state(state.clone(), websocket::handle_misdirected_upgrade))
        .merge(websocket_routes())
        .fallback(websocket::fallback)
        .method_not_allowed_fallback(unsupported_method);

    // MCP tools send their requests to the other routes.
    let tools: Router = api.clone().with_state(state.clone());
    let mcp = post(mcp::serve).fallback(unsupported_method).layer(Extension(tools));
    let mcp = mcp.layer(from_fn_with_state(DEFAULT, policy::enforce));

    let router = api
        .route("/mcp", mcp)
        .layer(from_fn_with_state(service.clone(), origin::check_origin))
        .layer(map_response(web_app::add_security_headers))
        .with_state(state);
    logging::add_layers(router, service.metrics.clone())
}

/// Returns the paths and schemas of all routes that have a `utoipa::path` attribute.
pub(super) fn description() -> utoipa::openapi::OpenApi {
    request_routes().merge(websocket_routes()).into_openapi()
}

/// The routes that do not accept WebSockets.
fn request_routes() -> Routes {
    let api = document_routes()
        .merge(content_routes())
        .merge(history_routes())
        .merge(sharing_routes())
        .merge(team_routes())
        .merge(operator_routes());

    // These URLs are outside the API's prefix, because users and other services store them.
    let unversioned = Routes::default()
        .route("/", get(web_app::serve_app))
        .route("/d/{*id}", get(web_app::serve_app))
        .route("/assets/{name}", get(web_app::asset))
        .route("/service-worker.js", get(web_app::service_worker))
        .route("/licences", get(web_app::licenses))
        .route("/help", get(help::text))
        .route("/oidc", get(session::oidc))
        .routes(routes!(health::healthz))
        .routes(routes!(health::metrics))
        .layer(from_fn_with_state(DEFAULT, policy::enforce));

    Routes::default().nest(API_PREFIX, api).merge(unversioned)
}

/// The routes that accept WebSockets. They check permissions after the upgrade, so that they can report a
/// rejection in a close frame.
fn websocket_routes() -> Routes {
    let api = Routes::default()
        .routes(routes!(events::follow))
        .route("/documents/{id}/view", get(view::upgrade))
        .route("/changes", get(changes::upgrade));

    Routes::default()
        .nest(API_PREFIX, api)
        .route("/ws/{*id}", get(websocket::upgrade))
        .route("/hocuspocus", get(websocket::hocuspocus))
        .layer(from_fn_with_state(DEFAULT, policy::enforce))
}

fn document_routes() -> Routes {
    register([
        (routes!(documents::list), DEFAULT),
        (routes!(documents::create), DEFAULT.body_limit(API_JSON_BYTES_MAX)),
        (routes!(documents::read, documents::update, documents::delete), DEFAULT),
        (routes!(imports::import), UPLOAD),
        (routes!(references::list), DEFAULT),
        (routes!(roots::list, roots::remove), DEFAULT),
        (routes!(shortcuts::copy), DEFAULT),
        (routes!(shortcuts::star, shortcuts::unstar), DEFAULT),
        (routes!(shortcuts::opened), DEFAULT),
    ])
}

fn content_routes() -> Routes {
    register([
        (routes!(content::read), DEFAULT.slow()),
        (routes!(content::write), UPLOAD.conditional()),
        (routes!(commands::run), EDIT),
        (routes!(data::read, data::patch), EDIT),
        (routes!(values::read, values::write), EDIT),
        (routes!(records::list_tables), DEFAULT),
        (routes!(records::list, records::add, records::upsert, records::update, records::delete), EDIT),
        (routes!(conflicts::list), DEFAULT),
        (routes!(excerpts::cells), DEFAULT),
        (routes!(excerpts::charts), DEFAULT),
        (routes!(excerpts::chart), DEFAULT),
        (routes!(images::add), UPLOAD.body_limit(PICTURE_BYTES_MAX)),
        (routes!(images::read, images::delete), DEFAULT),
        (routes!(text_files::paste), UPLOAD),
        (routes!(comments::list, comments::change), DEFAULT.body_limit(comments::COMMAND_BYTES_MAX)),
    ])
}

fn history_routes() -> Routes {
    register([
        (routes!(revisions::list, revisions::name), DEFAULT),
        (routes!(revisions::read), DEFAULT.slow()),
        (routes!(revisions::changes), DEFAULT.slow()),
        (routes!(revisions::restore), DEFAULT.slow().conditional()),
        (routes!(revisions::revert), DEFAULT.slow().conditional()),
        (routes!(trash::list), DEFAULT),
        (routes!(trash::status, trash::purge), DEFAULT),
        (routes!(trash::restore), DEFAULT),
    ])
}

fn sharing_routes() -> Routes {
    register([
        (routes!(access::to_workspace), DEFAULT),
        (routes!(access::to_document), DEFAULT),
        (routes!(links::list, links::create), DEFAULT),
        (routes!(links::change, links::revoke), DEFAULT),
        (routes!(all_links::list), DEFAULT.slow()),
        (routes!(all_links::read_policy, all_links::write_policy), DEFAULT),
        (routes!(sharing::read, sharing::share, sharing::update), DEFAULT),
        (routes!(sharing::preview), DEFAULT),
        (routes!(inbox::request_access), DEFAULT),
        (routes!(folders::list, folders::create), DEFAULT),
        (routes!(folders::read, folders::update, folders::delete), DEFAULT),
        (routes!(folders::read_sharing, folders::update_sharing), DEFAULT),
        (routes!(folders::preview), DEFAULT),
        (routes!(sharing::release_all), DEFAULT),
    ])
}

fn team_routes() -> Routes {
    register([
        (routes!(members::list, members::add), DEFAULT),
        (routes!(members::change, members::remove), DEFAULT),
        (routes!(members::erase), DEFAULT.slow()),
        (routes!(members::invite), DEFAULT),
        (routes!(members::usage), DEFAULT),
        (routes!(email::change), DEFAULT),
        (routes!(email::confirm), DEFAULT),
        (routes!(tokens::list, tokens::create), DEFAULT),
        (routes!(tokens::revoke), DEFAULT),
        (routes!(groups::list, groups::create), DEFAULT),
        (routes!(groups::rename, groups::delete), DEFAULT),
        (routes!(groups::add_member, groups::remove_member), DEFAULT),
        (routes!(session::list), DEFAULT),
        (routes!(session::end), DEFAULT),
        (routes!(session::ways, session::sign_in, session::sign_out), DEFAULT),
        (routes!(session::send_link), DEFAULT),
        (routes!(inbox::list), DEFAULT),
        (routes!(inbox::dismiss), DEFAULT),
        (routes!(inbox::grant), DEFAULT),
    ])
}

fn operator_routes() -> Routes {
    register([
        (routes!(audit::list), DEFAULT),
        (routes!(audit::export), DEFAULT),
        (routes!(webhooks::list, webhooks::add), DEFAULT),
        (routes!(webhooks::remove), DEFAULT),
        (routes!(health::cluster), DEFAULT),
        (routes!(openapi::serve), DEFAULT),
    ])
}

/// Wraps each route in its policy. The handlers in one `routes!` must have the same path.
fn register(table: impl IntoIterator<Item = (UtoipaMethodRouter<ApiState>, Policy)>) -> Routes {
    let mut router = Routes::default();
    for (route, policy) in table {
        router = router.routes(route.layer(from_fn_with_state(policy, policy::enforce)));
    }
    router
}

async fn unsupported_method() -> HttpError {
    HttpError::method_not_allowed("method not allowed for this endpoint")
}
