//! The context that gives a command access to its connection and the node.

use std::sync::Arc;

use futures_util::FutureExt;

use crate::command::pending_effects::PendingEffects;
use crate::command::{Clock, Reply, Result};
use crate::commit::{self, eviction};
use crate::config::Config;
use crate::keyspace::globals::Global;
use crate::node::Node;
use crate::server::blocked::{BlockReason, RequestOutcome};
use crate::server::session::Session;

/// The context that gives a command access to its connection and the node.
pub struct SessionContext<'c> {
    /// The node.
    pub node: &'c Arc<Node>,
    /// The configuration when the request arrived.
    pub config: &'c Config,
    /// Connection state.
    pub session: &'c mut Session,
    /// The time at which the request runs.
    pub clock: Clock,
    /// The connection's command buffers. `None` inside EXEC, which is already using them.
    pub(crate) effects: Option<&'c mut PendingEffects>,
    close: bool,
    blocked_on: Option<BlockReason>,
}

impl<'c> SessionContext<'c> {
    /// Creates the context for a request.
    pub(crate) fn new(
        node: &'c Arc<Node>,
        config: &'c Config,
        session: &'c mut Session,
        clock: Clock,
        effects: Option<&'c mut PendingEffects>,
    ) -> SessionContext<'c> {
        SessionContext { node, config, session, clock, effects, close: false, blocked_on: None }
    }

    /// Returns true inside EXEC, where partitions are locked and the command must not block.
    pub fn in_transaction(&self) -> bool {
        self.effects.is_none()
    }

    /// Evicts keys if the memory limit has been reached. Returns false if not enough memory could be freed.
    /// In a transaction, EXEC performs the eviction before running any commands.
    pub fn evict_if_needed(&mut self) -> bool {
        let effects = self.effects.as_deref_mut().filter(|_| self.config.maxmemory != 0);
        effects.is_none_or(|effects| {
            eviction::evict_until_under_limit(self.node, self.config, effects, self.clock.now_ms)
        })
    }

    /// Modifies a global value. Also works inside EXEC.
    ///
    /// # Errors
    ///
    /// See [`commit::update_global`].
    pub fn update_global(&mut self, global: Global, change: impl FnOnce(&[u8]) -> Result<Vec<u8>>) -> Result {
        let mut own = PendingEffects::default();
        commit::update_global(self.node, self.effects.as_deref_mut().unwrap_or(&mut own), global, change)?;
        if let Some(appended) = own.appended {
            self.session.record_write(appended.generation, self.node.replication.promotion_count());
        }
        Ok(())
    }

    /// Closes the connection after the reply.
    pub fn close(&mut self) {
        self.close = true;
    }

    /// Blocks the client until an event occurs. The reply is produced at that point.
    pub fn block_on(&mut self, event: BlockReason) {
        self.blocked_on = Some(event);
    }

    /// Blocks until `outcome` resolves, then replies with its error or passes its value to `write`.
    pub fn reply_later<T: 'static>(
        &mut self,
        outcome: impl Future<Output = Result<T>> + Send + 'static,
        write: fn(&mut Reply<'_>, T),
    ) {
        let protocol = self.session.protocol;
        self.block_on(BlockReason::Reply(Box::pin(outcome.map(move |outcome| {
            let mut out = Vec::new();
            let mut reply = Reply::new(&mut out, protocol);
            match outcome {
                Ok(value) => write(&mut reply, value),
                Err(error) => reply.error(&error),
            }
            out
        }))));
    }

    /// Blocks the client until `outcome` resolves, then replies with its error or `+OK`.
    pub fn reply_ok_later(&mut self, outcome: impl Future<Output = Result> + Send + 'static) {
        self.reply_later(outcome, |reply, ()| reply.put(Reply::OK));
    }

    /// Returns what the connection must do after the handler has succeeded.
    pub(in crate::server) fn finish(self) -> RequestOutcome {
        if self.close {
            return RequestOutcome::Close;
        }
        self.blocked_on.map_or(RequestOutcome::Done, RequestOutcome::Blocked)
    }
}
