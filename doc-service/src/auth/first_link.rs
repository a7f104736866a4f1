//! The invitation of the first administrator, made when the service has just made its secret.

use std::io::{IsTerminal, Write, stdout};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;

use rustidocs_document::people::member::MemberState;
use rustidocs_runtime::fs;
use shared::limits::INVITATION_DAYS;

use super::gate::Auth;
use super::members::{Pass, Team};
use super::{Role, address};
use crate::runtime::fetch::Failure;

/// The file beside the secret that has the link.
pub const FIRST_LINK_FILE: &str = "first-link";

/// Writes the link into a file, and prints it to a terminal. Any other standard output is a log, and no log
/// may have a token.
pub async fn tell(auth: &Auth, secret: &Path, listen: SocketAddr, encrypted: bool) {
    let file = secret.with_file_name(FIRST_LINK_FILE);
    let written = async {
        let invite = |team: &mut Team| {
            let account = team.add("Administrator", None, Role::Admin, MemberState::Invited)?;
            Ok(account.issue(Pass::for_days(INVITATION_DAYS, true)))
        };
        let token = auth.token_of(&auth.members.change(invite).await?).ok_or("there is no secret")?;
        let scheme = if encrypted { "https" } else { "http" };
        let link = format!("{scheme}://{}{}\n", host(auth, listen), address::invitation(&token));
        // That of an earlier secret opens nothing.
        let _ = fs::remove_file(&file);
        fs::create_private(&file, link.as_bytes())?;
        Ok::<_, Failure>(link)
    };
    match written.await {
        Ok(link) if stdout().is_terminal() => {
            let words = format!(
                "\n  Open this link within {INVITATION_DAYS} days to become the administrator:\n\n  {link}\n"
            );
            // Without a reader there is nobody to tell.
            let _ = stdout().write_all(words.as_bytes());
        }
        Ok(_) => tracing::info!("the link for the first administrator is in {}", file.display()),
        Err(error) => {
            tracing::error!(%error, "there is no first link: make one with `rustidocs-server token`")
        }
    }
}

/// The name of the service, or an address where this machine reaches it.
fn host(auth: &Auth, listen: SocketAddr) -> String {
    if let Some(host) = auth.allowed_origins.hosts.first() {
        return host.clone();
    }
    let here = if listen.ip().is_unspecified() { IpAddr::V4(Ipv4Addr::LOCALHOST) } else { listen.ip() };
    SocketAddr::new(here, listen.port()).to_string()
}
