//! `/webhooks`: list, add and remove webhooks. Only an administrator of everything may, because a webhook
//! hears of all documents, and makes the service send requests into its own network.

use std::sync::Arc;

use axum::Json;
use axum::extract::rejection::{JsonRejection, PathRejection};
use axum::extract::{Path, State};
use axum::http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;

use crate::api::http::{Caller, HttpError, NoQuery};
use crate::auth::Role;
use crate::replica::calls::Problem;
use crate::service::Service;
use crate::store::webhooks::{NewWebhook, Webhook, WebhookError, WebhookStatus};

/// All webhooks.
#[derive(Debug, Serialize, ToSchema)]
pub struct WebhookList {
    webhooks: Vec<WebhookStatus>,
}

/// Lists the webhooks, and how their deliveries go.
///
/// # Errors
///
/// The sender lacks the right, or the cluster does not answer.
#[utoipa::path(get, path = "/webhooks", tag = "webhooks", operation_id = "list_webhooks",
    responses((status = 200, description = "The webhooks.", body = WebhookList)))]
pub async fn list(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
) -> Result<Json<WebhookList>, HttpError> {
    service.auth.allow_everywhere(&claims, Role::Admin)?;
    Ok(Json(WebhookList { webhooks: service.catalog.webhooks.list().await.map_err(Problem::from)? }))
}

/// Adds a webhook. Only this answer has its secret.
///
/// # Errors
///
/// The sender lacks the right, a field is malformed, there are too many, or the cluster does not answer.
#[utoipa::path(post, path = "/webhooks", tag = "webhooks", operation_id = "add_webhook", request_body = NewWebhook,
    responses((status = 201, description = "It is added.", body = Webhook)))]
pub async fn add(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
    body: Result<Json<NewWebhook>, JsonRejection>,
) -> Result<(StatusCode, Json<Webhook>), HttpError> {
    service.auth.allow_everywhere(&claims, Role::Admin)?;
    match service.catalog.webhooks.add(body?.0).await {
        Ok(webhook) => Ok((StatusCode::CREATED, Json(webhook))),
        Err(WebhookError::Invalid(field, why)) => {
            Err(Problem::invalid(why).within(&format!("/{field}")).into())
        }
        Err(full @ WebhookError::Full) => Err(HttpError::conflict(full)),
        Err(away @ WebhookError::Cluster(_)) => Err(HttpError::unavailable(away)),
    }
}

/// Removes a webhook with its waiting messages.
///
/// # Errors
///
/// The sender lacks the right, there is no such webhook, or the cluster does not answer.
#[utoipa::path(delete, path = "/webhooks/{id}", tag = "webhooks", operation_id = "remove_webhook",
    params(("id" = String, Path, description = "The id of the webhook.")),
    responses((status = 204, description = "It is removed.")))]
pub async fn remove(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    _: NoQuery,
    id: Result<Path<String>, PathRejection>,
) -> Result<StatusCode, HttpError> {
    service.auth.allow_everywhere(&claims, Role::Admin)?;
    match service.catalog.webhooks.remove(&id?).await.map_err(Problem::from)? {
        true => Ok(StatusCode::NO_CONTENT),
        false => Err(HttpError::not_found("there is no such webhook")),
    }
}
