//! `rustidocs-server token`: prints a token signed with the service's secret.

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use shared::names::DocumentId;
use url::Url;

use super::claims::{Claims, Identity, TokenScope, is_valid_user};
use super::keys::Keys;
use super::lifetime::now_secs;
use super::scope::Pattern;
use super::{AccessRole, address, lifetime};

/// Arguments for `token`. The doc comments are its help text.
#[derive(Debug, Clone, Args)]
#[command(group = ArgGroup::new("scope").required(true))]
pub struct TokenFlags {
    /// Grant access to this document
    #[arg(long, group = "scope", value_name = "ID")]
    document: Option<DocumentId>,
    /// A document, or a prefix such as 'project/*'. Can be repeated
    #[arg(long, group = "scope", value_name = "PATTERN")]
    documents: Vec<Pattern>,
    /// All documents in a workspace
    #[arg(long, group = "scope", value_name = "NAME")]
    workspace: Option<String>,
    /// All documents, and the service itself
    #[arg(long, group = "scope")]
    everything: bool,
    /// Only /metrics, for Prometheus
    #[arg(long, group = "scope", conflicts_with = "url")]
    metrics: bool,
    /// One of read, comment, write and admin
    #[arg(long, default_value = "read")]
    role: AccessRole,
    /// The user's display name
    #[arg(long, value_parser = parse_user)]
    name: Option<String>,
    /// A stable id for the user
    #[arg(long, value_parser = parse_user)]
    id: Option<String>,
    /// Token lifetime, such as 90m, 12h, 7d or 4w. Default: never expires
    #[arg(long, value_name = "TIME", value_parser = lifetime::parse_seconds)]
    expires: Option<u64>,
    /// The service's secret file
    #[arg(long, env = "RUSTIDOCS_SECRET_FILE", value_name = "FILE")]
    secret_file: PathBuf,
    /// Print a link instead, for the service at this URL, such as `https://docs.example`
    #[arg(long, value_parser = service_url)]
    url: Option<String>,
}

/// Returns the token or the link.
///
/// # Errors
/// Fails if the secret cannot be read. The error is a one-sentence message suitable for the terminal.
pub fn run(flags: TokenFlags) -> Result<String, String> {
    let TokenFlags { document, documents, workspace, role, name, id, expires, secret_file, url, .. } = flags;
    let keys = Keys::from_secret_file(&secret_file).map_err(|error| error.to_string())?;
    let scope = document.clone().map(TokenScope::Document).or(workspace.map(TokenScope::Workspace));
    let scope = scope.or((!documents.is_empty()).then_some(TokenScope::Documents(documents)));
    let claims = Claims {
        scope: scope.unwrap_or(if flags.metrics { TokenScope::Metrics } else { TokenScope::Everything }),
        role,
        identity: Some(Identity { name, id }),
        expires: expires.map(|seconds| now_secs() + seconds),
        ..Claims::unrestricted()
    };
    let token = keys.sign(&claims).ok_or("failed to sign the token")?;
    Ok(match url {
        Some(url) => format!("{}{}", url.trim_end_matches('/'), address::path(document.as_ref(), &token)),
        None => token,
    })
}

fn service_url(text: &str) -> Result<String, &'static str> {
    let is_service =
        |url: Url| matches!(url.scheme(), "http" | "https") && !url.path().split('/').any(|part| part == "d");
    let is_service = Url::parse(text).is_ok_and(is_service) && !text.contains(['?', '#']);
    is_service
        .then(|| text.to_owned())
        .ok_or("expected the base URL of the service, such as https://docs.example")
}

fn parse_user(text: &str) -> Result<String, &'static str> {
    is_valid_user(text)
        .then(|| text.to_owned())
        .ok_or("a user name or id must be a single line of at most 200 bytes")
}
