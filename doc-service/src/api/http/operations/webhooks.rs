//! `/webhooks`: list, add and remove webhooks. Restricted to global administrators, because a webhook
//! receives events for all documents and makes the service send requests inside its own network.

use axum::Json;
use axum::extract::Path;
use axum::http::StatusCode;
use rustidocs_document::api::Page;
use shared::error_code::ErrorCode;

use crate::api::http::query::Paged;
use crate::api::http::{Caller, GlobalAdmin, HttpError, HttpResult, JsonBody, PathParam};
use crate::auth::{Action, Resource};
use crate::replica::calls::Problem;
use crate::store::paging::PageQuery;
use crate::store::webhooks::{CreateWebhookRequest, Webhook, WebhookError, WebhookStatus};

type WebhookStatusPage = Page<WebhookStatus>;

/// Lists webhooks and their delivery status.
///
/// # Errors
///
/// Fails if permission is denied, or the cluster is unavailable.
#[utoipa::path(get, path = "/webhooks", tag = "webhooks", operation_id = "list_webhooks", params(PageQuery),
    responses((status = 200, description = "The list of webhooks.", body = WebhookStatusPage)))]
pub async fn list(GlobalAdmin(service, _, query): GlobalAdmin<Paged>) -> HttpResult<Json<WebhookStatusPage>> {
    let webhooks = service.catalog.webhooks.list().await?;
    Ok(Json(query.page().select_by_key("webhooks", webhooks, |status| status.webhook.id.clone())?))
}

/// Adds a webhook. Its secret is only returned in this response.
///
/// # Errors
///
/// Fails if permission is denied, a field is malformed, there are too many webhooks, or the cluster is
/// unavailable.
#[utoipa::path(post, path = "/webhooks", tag = "webhooks", operation_id = "add_webhook", request_body = CreateWebhookRequest,
    responses((status = 201, description = "The webhook was created.", body = Webhook)))]
pub async fn add(
    Caller(service, claims, _): Caller,
    body: JsonBody<CreateWebhookRequest>,
) -> HttpResult<(StatusCode, Json<Webhook>)> {
    let approval = service.auth.authorize(&claims, Action::AddWebhook, Resource::Service).await?;
    match service.catalog.webhooks.add(body?.0, &claims).await {
        Ok(webhook) => {
            // The rest of the URL may contain a secret.
            let host = url::Url::parse(&webhook.url).map(|url| url.origin().ascii_serialization());
            let detail = format!("{} to {}", webhook.id, host.unwrap_or_default());
            approval.done(detail).await;
            Ok((StatusCode::CREATED, Json(webhook)))
        }
        Err(WebhookError::Invalid(field, why)) => {
            Err(Problem::invalid(why).with_pointer(&format!("/{field}")).into())
        }
        Err(full @ WebhookError::Full) => Err(HttpError::conflict(full)),
        Err(WebhookError::Cluster(error)) => Err(error.into()),
    }
}

/// Removes a webhook and its pending messages.
///
/// # Errors
///
/// Fails if permission is denied, the webhook does not exist, or the cluster is unavailable.
#[utoipa::path(delete, path = "/webhooks/{id}", tag = "webhooks", operation_id = "remove_webhook",
    params(("id" = String, Path, description = "The webhook ID.")),
    responses((status = 204, description = "Removed successfully.")))]
pub async fn remove(Caller(service, claims, _): Caller, id: PathParam) -> HttpResult<StatusCode> {
    let approval = service.auth.authorize(&claims, Action::RemoveWebhook, Resource::Service).await?;
    let Path(id) = id?;
    if !service.catalog.webhooks.remove(&id).await? {
        return Err(HttpError::new(ErrorCode::NoWebhook, "webhook not found"));
    }
    approval.done(id).await;
    Ok(StatusCode::NO_CONTENT)
}
