//! The first administrator's invitation, created when the service generates its secret.

use std::io::{IsTerminal, Write, stdout};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;

use rustidocs_document::users::collaborator::PLACEHOLDER_NAME;
use rustidocs_document::users::member::MemberState;
use rustidocs_runtime::fs;
use shared::limits::INVITATION_DAYS;

use super::authorizer::Auth;
use super::members::{MemberCredential, Team};
use super::{AccessRole, address};
use crate::runtime::fetch::Failure;

/// The link file, stored next to the secret.
pub const FIRST_LINK_FILE: &str = "first-link";

/// Writes the link to a file, and also prints it if stdout is a terminal. Redirected output is assumed to go
/// to a log, and logs must never contain tokens.
pub async fn announce(auth: &Auth, secret: &Path, listen: SocketAddr, encrypted: bool) {
    let file = secret.with_file_name(FIRST_LINK_FILE);
    let written = async {
        let invite = |team: &mut Team| {
            let account = team.add(PLACEHOLDER_NAME, None, AccessRole::Admin, MemberState::Invited)?;
            Ok(account.issue(MemberCredential::valid_for_days(INVITATION_DAYS, true)))
        };
        let token =
            auth.sign_credential(&auth.members.update(invite).await?).ok_or("no secret is configured")?;
        let scheme = if encrypted { "https" } else { "http" };
        let link = format!("{scheme}://{}{}\n", host(auth, listen), address::invitation(&token));
        // A link from an earlier secret no longer works.
        let _ = fs::remove_file(&file);
        fs::create_private(&file, link.as_bytes())?;
        Ok::<_, Failure>(link)
    };
    match written.await {
        Ok(link) if stdout().is_terminal() => {
            let message = format!(
                "\n  Open this link within {INVITATION_DAYS} days to become the administrator:\n\n  {link}\n"
            );
            // If stdout is closed, there is no one to notify.
            let _ = stdout().write_all(message.as_bytes());
        }
        Ok(_) => tracing::info!("the administrator setup link is in {}", file.display()),
        Err(error) => {
            tracing::error!(
                %error,
                "failed to create the setup link: create one with `rustidocs-server token`"
            )
        }
    }
}

/// The service's host name, or an address reachable from this machine.
fn host(auth: &Auth, listen: SocketAddr) -> String {
    if let Some(host) = auth.allowed_origins.hosts.first() {
        return host.clone();
    }
    let here = if listen.ip().is_unspecified() { IpAddr::V4(Ipv4Addr::LOCALHOST) } else { listen.ip() };
    SocketAddr::new(here, listen.port()).to_string()
}
