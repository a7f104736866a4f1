//! CLIENT PROXY, for connections that carry another node's forwarded requests.

use persistence::Store;

use crate::command::{Args, CommandError, Reply, Result};
use crate::proxy::forwarded_session::{self, ForwardedSession};
use crate::server::command::SessionContext;

/// The subcommands are:
///
/// - `CLIENT PROXY ON|SHARED`: declares that subsequent requests are forwarded for a single client (ON) or
///   for multiple clients (SHARED). Replies with a token.
/// - `CLIENT PROXY RESUME`: the forwarding node acknowledges all rejections so far.
/// - `CLIENT PROXY CLAIM token`: makes WAIT and WAITAOF cover everything written since the token was issued.
///
/// # Errors
///
/// Returns [`CommandError::Syntax`] for any other form. `CLAIM` also fails if the node does not accept the
/// token.
pub fn proxy(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (node, session) = (context.node, &mut *context.session);
    let is_shared = args.is_keyword(2, "shared");
    match args.len() {
        3 if is_shared || args.is_keyword(2, "on") => {
            session.forwarded = Some(Box::new(ForwardedSession::new(is_shared)));
            "cluster-proxy".clone_into(&mut session.client.name.lock());
            reply.bulk(forwarded_session::term_token(node, node.replication.promotion_count()).as_bytes());
        }
        3 if args.is_keyword(2, "resume") => {
            session.forwarded.iter_mut().for_each(|forwarded| forwarded.resume());
            reply.put(Reply::OK);
        }
        4 if args.is_keyword(2, "claim") => {
            session.promotions = forwarded_session::validate_token(node, args.at(3))?;
            session.generation = node.log.store().map(Store::generation);
            reply.put(Reply::OK);
        }
        _ => return Err(CommandError::Syntax),
    }
    Ok(())
}
