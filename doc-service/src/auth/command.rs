//! `rustidocs-server token`: prints a token, signed with the secret of the service.

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use shared::names::DocumentId;
use url::Url;

use super::claims::{Claims, Identity, Scope, is_person};
use super::gate::now_s;
use super::keys::Keys;
use super::scope::Pattern;
use super::{Role, address, lifetime};

/// The command line of `token`. The comments are its help.
#[derive(Debug, Clone, Args)]
#[command(group = ArgGroup::new("scope").required(true))]
pub struct TokenFlags {
    /// The document that the token is for
    #[arg(long, group = "scope", value_name = "ID")]
    document: Option<DocumentId>,
    /// A document, or a prefix such as 'project/*'. Repeat it for a list
    #[arg(long, group = "scope", value_name = "PATTERN")]
    documents: Vec<Pattern>,
    /// All documents of a workspace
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
    role: Role,
    /// The name that others see
    #[arg(long, value_parser = person)]
    name: Option<String>,
    /// A stable id of the person
    #[arg(long, value_parser = person)]
    id: Option<String>,
    /// Lifetime of the token, such as 90m, 12h, 7d or 4w. Default: without end
    #[arg(long, value_name = "TIME", value_parser = lifetime::seconds)]
    expires: Option<u64>,
    /// The secret of the service
    #[arg(long, env = "RUSTIDOCS_SECRET_FILE", value_name = "FILE")]
    secret_file: PathBuf,
    /// Print a link instead, for a service at this address, such as `https://docs.example`
    #[arg(long, value_parser = service_url)]
    url: Option<String>,
}

/// Returns the token or the link.
///
/// # Errors
/// The secret cannot be read. The text is one sentence for the terminal.
pub fn run(flags: TokenFlags) -> Result<String, String> {
    let TokenFlags { document, documents, workspace, role, name, id, expires, secret_file, url, .. } = flags;
    let keys = Keys::of_secret_file(&secret_file).map_err(|error| error.to_string())?;
    let scope = document.clone().map(Scope::Document).or(workspace.map(Scope::Workspace));
    let scope = scope.or((!documents.is_empty()).then_some(Scope::Documents(documents)));
    let claims = Claims {
        scope: scope.unwrap_or(if flags.metrics { Scope::Metrics } else { Scope::Everything }),
        role,
        identity: Some(Identity { name, id }),
        expires: expires.map(|seconds| now_s() + seconds),
        ..Claims::of_everybody()
    };
    let token = keys.sign(&claims).ok_or("the token cannot be signed")?;
    Ok(match url {
        Some(url) => format!("{}{}", url.trim_end_matches('/'), address::path(document.as_ref(), &token)),
        None => token,
    })
}

fn service_url(text: &str) -> Result<String, &'static str> {
    let is_service =
        |url: Url| matches!(url.scheme(), "http" | "https") && !url.path().split('/').any(|part| part == "d");
    let is_service = Url::parse(text).is_ok_and(is_service) && !text.contains(['?', '#']);
    is_service.then(|| text.to_owned()).ok_or("name the list of documents, such as https://docs.example")
}

fn person(text: &str) -> Result<String, &'static str> {
    is_person(text)
        .then(|| text.to_owned())
        .ok_or("a name or id of a person is one line of at most 200 bytes")
}
