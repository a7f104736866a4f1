//! AUTH and HELLO.

use shared::resp::Protocol;

use crate::acl::log::{DenialReason, DeniedAttempt};
use crate::acl::user::DEFAULT;
use crate::command::{Args, CommandError, Reply, Result, bail};
use crate::server::access;
use crate::server::command::SessionContext;

/// The Redis version the node reports, which clients use to enable features. Commands and replies match this
/// version.
pub const REDIS_VERSION: &str = "7.2.0";

/// `AUTH [username] password`
///
/// # Errors
///
/// Fails if the username or password is wrong, or there are too many arguments. The password-only form also
/// fails if no password is configured.
pub fn auth(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (user, password) = match args.len() {
        2 => (DEFAULT, args.at(1)),
        3 => (args.at(1), args.at(2)),
        _ => return Err(CommandError::Syntax),
    };
    if args.len() == 2 && access::user(context.node, DEFAULT).is_some_and(|user| user.passwords().is_none()) {
        bail!(
            "ERR AUTH <password> called without any password configured for the default user. Are you sure your \
             configuration is correct?"
        );
    }
    authenticate(context, args.at(0), user, password)?;
    reply.finish(Reply::OK)
}

/// Authenticates a client. `command` is the command name for ACL LOG.
fn authenticate(context: &mut SessionContext<'_>, command: &[u8], user: &[u8], password: &[u8]) -> Result {
    let node = context.node;
    if !access::user(node, user).is_some_and(|user| user.accepts(password)) {
        let place = if context.in_transaction() { "multi" } else { "toplevel" };
        let refusal = DeniedAttempt {
            denied: DenialReason::Auth,
            context: place,
            object: command.to_vec(),
            user: user.to_vec(),
        };
        let client = super::list::format_line(node, &context.session.client, context.clock.now_ms);
        access::record_denial(node, client, refusal);
        bail!("WRONGPASS invalid username-password pair or user is disabled.");
    }
    access::log_in(node, context.session, user);
    Ok(())
}

/// Compares passwords in constant time, so timing does not reveal where they differ.
pub(crate) fn constant_time_eq(expected: &[u8], given: &[u8]) -> bool {
    let different = expected
        .iter()
        .enumerate()
        .fold(0, |different, (index, byte)| different | (byte ^ given.get(index).copied().unwrap_or(!byte)));
    different == 0 && expected.len() == given.len()
}

/// `HELLO [protover [AUTH username password] [SETNAME clientname]]`
///
/// # Errors
///
/// Fails if the protocol version, an option or the client name is invalid, if the credentials are wrong, or
/// if an unauthenticated client sends no credentials.
pub fn hello(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let protocol = match args.get(1) {
        None => context.session.protocol,
        Some(b"2") => Protocol::Resp2,
        Some(b"3") => Protocol::Resp3,
        Some(_) => {
            args.int(1).map_err(|_| {
                CommandError::from_static("ERR Protocol version is not an integer or out of range")
            })?;
            bail!("NOPROTO unsupported protocol version");
        }
    };
    let (mut at, mut credentials, mut name) = (2, None, None);
    while at < args.len() {
        if args.is_keyword(at, "auth") && at + 2 < args.len() {
            credentials = Some((args.at(at + 1), args.at(at + 2)));
            at += 3;
        } else if args.is_keyword(at, "setname") && at + 1 < args.len() {
            name = Some(super::client::validate_name(args.at(at + 1))?);
            at += 2;
        } else {
            let option = String::from_utf8_lossy(args.at(at));
            bail!("ERR Syntax error in HELLO option '{option}'");
        }
    }
    if let Some((user, password)) = credentials {
        authenticate(context, args.at(0), user, password)?;
    }
    if !context.session.authenticated {
        bail!(
            "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> \
             <pass> option can be used to authenticate the client and select the RESP protocol version at the same time"
        );
    }
    if let Some(name) = name {
        *context.session.client.name.lock() = name;
    }
    context.session.protocol = protocol;
    // Other connections need the protocol version before this batch ends, in order to send CLIENT TRACKING
    // messages.
    context.session.client.resp3.store(protocol == Protocol::Resp3, std::sync::atomic::Ordering::Relaxed);
    if let Some(subscription) = &context.session.subscription {
        subscription.set_protocol(protocol);
    }
    let mode: &[u8] = if context.config.cluster_enabled { b"cluster" } else { b"standalone" };
    let mut reply = reply.nested(protocol);
    reply.map(7);
    reply.field("server").bulk(b"redis");
    reply.field("version").bulk(REDIS_VERSION.as_bytes());
    reply.field("proto").int(if protocol == Protocol::Resp3 { 3 } else { 2 });
    reply.field("id").int(context.session.client.id as i64);
    reply.field("mode").bulk(mode);
    reply.field("role").bulk(b"master");
    reply.field("modules").array(0);
    Ok(())
}
