//! Access control: authenticates clients and checks requests against user permissions.
//!
//! A session caches its user's permissions and reloads them before a batch if any user has changed.
//! Unrestricted sessions cache nothing, so the check costs only a single branch. The [`requirements`] module
//! determines which permissions a request needs.

pub mod requirements;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use rustidocs_runtime::time;

use self::requirements::Denial;
use super::command::ResolvedCommand;
use super::command::connection::list;
use super::session::Session;
use crate::acl::acl_file::UserTable;
use crate::acl::log::{DenialReason, DeniedAttempt};
use crate::acl::user::{AclUser, DEFAULT};
use crate::command::{Args, CommandError, CommandGroup, CommandSpec, OwnedRequest, Result, bail};
use crate::node::Node;
use crate::node::clients::ClientInfo;
use crate::pubsub::SubscriptionKind;

/// The context a request runs in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Context {
    /// Sent directly by the client. May be queued after MULTI.
    TopLevel,
    /// Run by EXEC.
    Multi,
    /// Run by a script.
    Lua,
}

/// Checks a request against the permissions of the session's user. `args` must have the correct arity and
/// contain the names exactly as the client sent them. Denials are recorded in `ACL LOG`.
///
/// # Errors
///
/// Fails if the user does not have access to the command or to one of its keys, channels or databases.
#[inline]
pub fn check(
    node: &Node,
    session: &Session,
    found: ResolvedCommand,
    args: &Args<'_>,
    context: Context,
) -> Result {
    let Some(user) = &session.rights else { return Ok(()) };
    requirements::check(user, found, args, session.next_database())
        .map_err(|denial| deny(node, session, user, denial, context))
}

/// Checks that a request can be forwarded to another node, where it runs as `masteruser`.
///
/// # Errors
///
/// Fails if the request is a script from a restricted user, because only this node can check permissions for
/// the commands that the script calls.
pub(super) fn check_forwarded(session: &Session, spec: &CommandSpec) -> Result {
    if session.rights.is_some() && spec.group == CommandGroup::Scripting {
        bail!(
            "NOPERM cluster-proxy: scripts from users with restricted permissions are not forwarded. Send \
             the script to the owner of its keys"
        );
    }
    Ok(())
}

#[cold]
fn deny(node: &Node, session: &Session, user: &AclUser, denial: Denial, context: Context) -> CommandError {
    let error = denial_error(user, &denial, context);
    let context = match context {
        Context::TopLevel if session.transaction.is_none() => "toplevel",
        Context::TopLevel | Context::Multi => "multi",
        Context::Lua => "lua",
    };
    let refusal =
        DeniedAttempt { denied: denial.denied, context, object: denial.object, user: user.name().to_vec() };
    record_denial(node, list::format_line(node, &session.client, time::now_ms()), refusal);
    error
}

/// Returns the error for a denial, worded as in Redis 7.2.
fn denial_error(user: &AclUser, denial: &Denial, context: Context) -> CommandError {
    if let Some(option) = denial.sort_option {
        return CommandError::owned(format!(
            "ERR {option} option of SORT denied due to insufficient ACL permissions."
        ));
    }
    let reason = match denial.denied {
        DenialReason::Auth | DenialReason::Command => {
            let (user, command) = (user.name().escape_ascii(), denial.object.escape_ascii());
            format!("User {user} has no permissions to run the '{command}' command")
        }
        DenialReason::Database => "No permissions to access database".to_owned(),
        DenialReason::Key => "No permissions to access a key".to_owned(),
        DenialReason::Channel => "No permissions to access a channel".to_owned(),
    };
    CommandError::owned(match context {
        Context::TopLevel => format!("NOPERM {reason}"),
        Context::Multi => format!(
            "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This \
             command is no longer allowed for the following reason: no permission to {}",
            match denial.denied {
                DenialReason::Auth | DenialReason::Command => "execute the command or subcommand",
                DenialReason::Database => "access the database",
                DenialReason::Key => "touch the specified keys",
                DenialReason::Channel => "access one of the channels used as arguments",
            }
        ),
        Context::Lua => format!("ERR ACL failure in script: {reason}"),
    })
}

/// Records a denial in `ACL LOG`. `client` describes the connection.
pub(super) fn record_denial(node: &Node, client: String, refusal: DeniedAttempt) {
    node.users.log.add(refusal, client.trim_end().to_owned(), time::now_ms(), node.config().acllog_len_max);
}

/// Looks up a user by name.
pub fn user(node: &Node, name: &[u8]) -> Option<Arc<AclUser>> {
    node.users.get(&node.keyspace.globals, name)
}

/// Returns true if a new connection needs no password.
pub fn is_passwordless(node: &Node) -> bool {
    user(node, DEFAULT).is_some_and(|user| user.allows_passwordless_login())
}

/// Authenticates a session as the given user.
pub fn log_in(node: &Node, session: &mut Session, name: &[u8]) {
    refresh(node, session);
    name.clone_into(&mut session.client.user.lock());
    session.authenticated = true;
    load_permissions(node, session);
}

/// Resets a session's user and permissions to the defaults for a new connection.
pub fn log_out(node: &Node, session: &mut Session) {
    log_in(node, session, DEFAULT);
    session.authenticated = is_passwordless(node);
}

/// Reloads a session's permissions if a user has changed. Call this both before and after a batch, since the
/// batch may have subscribed with stale permissions after [`close_revoked`] ran.
#[inline]
pub fn refresh(node: &Node, session: &mut Session) {
    if session.users_version != node.users.version(&node.keyspace.globals) {
        apply_user_change(node, session);
    }
}

#[cold]
fn apply_user_change(node: &Node, session: &mut Session) {
    load_permissions(node, session);
    if is_revoked(&node.users.all(&node.keyspace.globals), &session.client) {
        session.client.outbox.close();
    }
}

fn load_permissions(node: &Node, session: &mut Session) {
    session.users_version = node.users.version(&node.keyspace.globals);
    if !session.is_internal {
        let name = session.client.user.lock().clone();
        let user = user(node, &name).unwrap_or_else(|| node.users.unprivileged_user(&name));
        session.rights = (!user.is_unrestricted()).then_some(user);
    }
}

/// Records the request a session is blocking on, so [`close_revoked`] can check it.
pub(super) fn record_blocked_request(session: &Session, found: ResolvedCommand, args: &Args<'_>) {
    let (request, database) = (OwnedRequest::copy(args), session.database);
    let is_allowed =
        move |user: &AclUser| requirements::check(user, found, &request.args(), database).is_ok();
    if !session.is_internal {
        *session.client.may_wait.lock() = Some(Box::new(is_allowed));
    }
}

/// Applies an ACL change made by this session to all connections. Returns true if this session's own
/// connection must be closed. Closing it is left to the caller so that the reply is still sent.
pub fn enforce_acl_change(node: &Node, session: &mut Session) -> bool {
    load_permissions(node, session);
    close_revoked(node, Some(session.client.id));
    is_revoked(&node.users.all(&node.keyspace.globals), &session.client)
}

/// Closes all connections that rely on a revoked permission, except for the client identified by `spared`.
pub(super) fn close_revoked(node: &Node, spared: Option<u64>) {
    let users = node.users.all(&node.keyspace.globals);
    for client in node.clients.all() {
        if spared != Some(client.id) && is_revoked(&users, &client) {
            client.outbox.close();
        }
    }
}

/// Returns true if a client's user was deleted or no longer has permission for an active subscription,
/// MONITOR session or blocked request.
fn is_revoked(users: &UserTable, client: &ClientInfo) -> bool {
    let Some(user) = users.get(&*client.user.lock()) else { return true };
    let may_listen = |scope, name: &[u8]| {
        user.selectors()
            .iter()
            .any(|selector| selector.allows_channel(name, scope == SubscriptionKind::Pattern))
    };
    let subscriber = client.subscriber.lock().upgrade();
    let keeps_all = subscriber.is_none_or(|subscriber| subscriber.all_subscriptions_match(may_listen))
        && (!client.monitors.load(Ordering::Relaxed) || requirements::allows_command(user, "monitor"))
        && client.may_wait.lock().as_ref().is_none_or(|may_wait| may_wait(user));
    !keeps_all
}

/// Logs a warning for each user whose definition is overridden by a stored ACL change. This applies if the
/// user is defined in the config file or if an ACL file is in use, because an operator who edits either file
/// would expect the edit to take effect.
pub fn warn_about_overrides(node: &Node) {
    let is_expected = |name: &&Vec<u8>| node.config().aclfile.is_some() || node.users.is_configured(name);
    for name in node.users.overridden_names(&node.keyspace.globals).iter().filter(is_expected) {
        let user = name.escape_ascii();
        tracing::warn!(%user, "changes made with ACL SETUSER or DELUSER override the configuration for this user");
    }
}
