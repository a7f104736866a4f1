//! Access control: logs clients in, and checks their requests against the rights of their users.
//!
//! A session keeps its user's rights, and reads them anew before a batch if any user has changed. A session
//! with all rights keeps none, so its requests cost one branch. [`needs`]: the rights that a request needs.

pub mod needs;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use rustidocs_runtime::time;

use self::needs::Denial;
use super::command::Found;
use super::command::connection::list;
use super::session::Session;
use crate::acl::lines::UserTable;
use crate::acl::log::{Denied, Refusal};
use crate::acl::user::{DEFAULT, User};
use crate::command::{Args, CommandError, CommandSpec, Group, Request};
use crate::node::Node;
use crate::node::clients::Client;
use crate::pubsub::Scope;

/// The place where a request runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Context {
    /// The client sent it now. It may be queued after MULTI.
    TopLevel,
    /// EXEC runs it.
    Multi,
    /// A script runs it.
    Lua,
}

/// Checks a request against the rights of the session's user. `args` has the right number of arguments, and
/// the names that the client gave. A refusal goes to `ACL LOG`.
///
/// # Errors
///
/// The user may not use the command, or one of its keys, channels or databases.
#[inline]
pub fn check(
    node: &Node,
    session: &Session,
    found: Found,
    args: &Args<'_>,
    context: Context,
) -> Result<(), CommandError> {
    let Some(user) = &session.rights else { return Ok(()) };
    needs::check(user, found, args, session.next_database())
        .map_err(|denial| refuse(node, session, user, denial, context))
}

/// Checks that a request may run on another node, where it has the rights of `masteruser`.
///
/// # Errors
///
/// It is a script of a user with limited rights. Only this node could check the commands that it calls.
pub(super) fn check_forwarded(session: &Session, spec: &CommandSpec) -> Result<(), CommandError> {
    if session.rights.is_some() && spec.group == Group::Scripting {
        return Err(CommandError::text(
            "NOPERM cluster-proxy: scripts of a user with limited rights are not forwarded. Send it to the owner of its keys",
        ));
    }
    Ok(())
}

#[cold]
fn refuse(node: &Node, session: &Session, user: &User, denial: Denial, context: Context) -> CommandError {
    let error = error(&denial, context);
    let context = match context {
        Context::TopLevel if session.transaction.is_none() => "toplevel",
        Context::TopLevel | Context::Multi => "multi",
        Context::Lua => "lua",
    };
    let refusal =
        Refusal { denied: denial.denied, context, object: denial.object, user: user.name().to_vec() };
    record(node, list::line(node, &session.client, time::now_ms()), refusal);
    error
}

/// Returns the error for a refusal, in the words of Redis 7.0.
fn error(denial: &Denial, context: Context) -> CommandError {
    if let Some(option) = denial.sort_option {
        return CommandError::owned(format!(
            "ERR {option} option of SORT denied due to insufficient ACL permissions."
        ));
    }
    let command = format!("run the '{}' command", denial.object.escape_ascii());
    let (top_level, multi, lua) = match denial.denied {
        Denied::Auth | Denied::Command => {
            (&*command, "execute the command or subcommand", "run this command or subcommand")
        }
        Denied::Database => ("access the database", "access the database", "access the database"),
        Denied::Key => (
            "access one of the keys used as arguments",
            "touch the specified keys",
            "access at least one of the keys mentioned in the command arguments",
        ),
        Denied::Channel => (
            "access one of the channels used as arguments",
            "access one of the channels used as arguments",
            "publish to the channel mentioned in the command",
        ),
    };
    CommandError::owned(match context {
        Context::TopLevel => format!("NOPERM this user has no permissions to {top_level}"),
        Context::Multi => format!(
            "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This \
             command is no longer allowed for the following reason: no permission to {multi}"
        ),
        Context::Lua => format!("ERR The user executing the script can't {lua}"),
    })
}

/// Adds a refusal to `ACL LOG`. `client` describes the connection.
pub(super) fn record(node: &Node, client: String, refusal: Refusal) {
    node.users.log.add(refusal, client.trim_end().to_owned(), time::now_ms(), node.config().acllog_len_max);
}

/// Returns the user with this name.
pub fn user(node: &Node, name: &[u8]) -> Option<Arc<User>> {
    node.users.get(&node.keyspace.globals, name)
}

/// Returns true if a new connection needs no password.
pub fn is_open(node: &Node) -> bool {
    user(node, DEFAULT).is_some_and(|user| user.is_open())
}

/// Makes a session that of a user.
pub fn log_in(node: &Node, session: &mut Session, name: &[u8]) {
    refresh(node, session);
    name.clone_into(&mut session.client.user.lock());
    session.authenticated = true;
    read_rights(node, session);
}

/// Gives a session the user and the rights of a new connection.
pub fn log_out(node: &Node, session: &mut Session) {
    log_in(node, session, DEFAULT);
    session.authenticated = is_open(node);
}

/// Reads the rights of a session anew, if a user has changed. Call it before and after a batch: the batch may
/// have subscribed with old rights, after [`close_revoked`] had looked.
#[inline]
pub fn refresh(node: &Node, session: &mut Session) {
    if session.users_version != node.users.version(&node.keyspace.globals) {
        follow_change(node, session);
    }
}

#[cold]
fn follow_change(node: &Node, session: &mut Session) {
    read_rights(node, session);
    if is_revoked(&node.users.all(&node.keyspace.globals), &session.client) {
        session.client.outbox.close();
    }
}

fn read_rights(node: &Node, session: &mut Session) {
    session.users_version = node.users.version(&node.keyspace.globals);
    if !session.is_internal {
        let name = session.client.user.lock().clone();
        let user = user(node, &name).unwrap_or_else(|| node.users.nobody(&name));
        session.rights = (!user.may_do_all()).then_some(user);
    }
}

/// Records the request with which a session begins to wait, so that [`close_revoked`] can check it.
pub(super) fn note_waiting(session: &Session, found: Found, args: &Args<'_>) {
    let (request, database) = (Request::copy(args), session.database);
    let is_allowed = move |user: &User| needs::check(user, found, &request.args(), database).is_ok();
    if !session.is_internal {
        *session.client.may_wait.lock() = Some(Box::new(is_allowed));
    }
}

/// Applies a change that this session has made to all connections. Returns true if its own must end. That is
/// left to the caller, so that it still gets its reply.
pub fn enforce(node: &Node, session: &mut Session) -> bool {
    read_rights(node, session);
    close_revoked(node, Some(session.client.id));
    is_revoked(&node.users.all(&node.keyspace.globals), &session.client)
}

/// Closes the connections that use a right which they have lost, except the one with the id `spared`.
pub(super) fn close_revoked(node: &Node, spared: Option<u64>) {
    let users = node.users.all(&node.keyspace.globals);
    for client in node.clients.all() {
        if spared != Some(client.id) && is_revoked(&users, &client) {
            client.outbox.close();
        }
    }
}

/// Returns true if a client's user is gone, or has lost the right to something that goes on: a subscription,
/// MONITOR, or a request that waits.
fn is_revoked(users: &UserTable, client: &Client) -> bool {
    let Some(user) = users.get(&*client.user.lock()) else { return true };
    let may_listen = |scope, name: &[u8]| {
        user.selectors().iter().any(|selector| selector.allows_channel(name, scope == Scope::Pattern))
    };
    let subscriber = client.subscriber.lock().upgrade();
    let keeps_all = subscriber.is_none_or(|subscriber| subscriber.all(may_listen))
        && (!client.monitors.load(Ordering::Relaxed) || needs::has_command(user, "monitor"))
        && client.may_wait.lock().as_ref().is_none_or(|may_wait| may_wait(user));
    !keeps_all
}

/// Warns of each user that a stored change overrides, if the configuration names it or there is a file of
/// users. Somebody may have edited these, and expect that to count.
pub fn warn_of_overrides(node: &Node) {
    let is_expected = |name: &&Vec<u8>| node.config().aclfile.is_some() || node.users.is_configured(name);
    for name in node.users.changed(&node.keyspace.globals).iter().filter(is_expected) {
        let user = name.escape_ascii();
        tracing::warn!(%user, "this user is as ACL SETUSER or DELUSER left it, not as the configuration says");
    }
}
