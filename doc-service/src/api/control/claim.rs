//! Decides which service instance handles a request. The first instance to claim the request wins.

use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::time::Duration;

/// How long a claim lasts before it expires.
const REMEMBERED: Duration = Duration::from_secs(10);

/// Claims a request. Returns false if another service instance has already claimed it.
///
/// # Errors
///
/// Fails if the cluster is unavailable.
pub async fn claim(client: &Client, id: &str) -> Result<bool, ClientError> {
    let claim = Command::new("SET")
        .key(format!("docs:control:request:{id}"))
        .arg("claimed")
        .arg("NX")
        .arg("PX")
        .arg(REMEMBERED.as_millis().to_string());
    Ok(!client.call(claim).await?.is_null())
}
