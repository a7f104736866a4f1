//! The connection and the node as a command sees them.

use std::sync::Arc;

use crate::command::pending_effects::PendingEffects;
use crate::command::{Clock, CommandError};
use crate::commit::{self, eviction};
use crate::config::Config;
use crate::keyspace::globals::Global;
use crate::node::Node;
use crate::server::blocked::BlockedOn;
use crate::server::session::Session;

/// The connection and the node as a command sees them.
pub struct SessionContext<'c> {
    /// The node.
    pub node: &'c Arc<Node>,
    /// Settings at the arrival of the request.
    pub config: &'c Config,
    /// State of the connection.
    pub session: &'c mut Session,
    /// Clock of this request.
    pub clock: Clock,
    /// Buffers of the connection's commands. `None` inside EXEC, which uses them itself.
    pub(crate) effects: Option<&'c mut PendingEffects>,
    close: bool,
    blocked_on: Option<BlockedOn>,
}

impl<'c> SessionContext<'c> {
    /// Creates the context of one request.
    pub(crate) fn new(
        node: &'c Arc<Node>,
        config: &'c Config,
        session: &'c mut Session,
        clock: Clock,
        effects: Option<&'c mut PendingEffects>,
    ) -> SessionContext<'c> {
        SessionContext { node, config, session, clock, effects, close: false, blocked_on: None }
    }

    /// Returns true if the command runs inside EXEC. Then it must not wait, and partitions are locked.
    pub fn in_transaction(&self) -> bool {
        self.effects.is_none()
    }

    /// Evicts keys if memory is full. Returns false if it stays full. Inside EXEC this was done before.
    pub fn make_room(&mut self) -> bool {
        let effects = self.effects.as_deref_mut().filter(|_| self.config.maxmemory != 0);
        effects.is_none_or(|effects| eviction::make_room(self.node, self.config, effects, self.clock.now_ms))
    }

    /// Changes a global, also inside EXEC.
    ///
    /// # Errors
    ///
    /// Those of [`commit::change_global`].
    pub fn change_global(
        &mut self,
        global: Global,
        change: impl FnOnce(&[u8]) -> Result<Vec<u8>, CommandError>,
    ) -> Result<(), CommandError> {
        let mut own = PendingEffects::default();
        commit::change_global(self.node, self.effects.as_deref_mut().unwrap_or(&mut own), global, change)?;
        if let Some(appended) = own.appended {
            self.session.wrote(appended.generation, self.node.replication.promotions());
        }
        Ok(())
    }

    /// Ends the connection after the reply.
    pub fn close(&mut self) {
        self.close = true;
    }

    /// Blocks the client until an event. The event produces the reply.
    pub fn block_on(&mut self, event: BlockedOn) {
        self.blocked_on = Some(event);
    }

    /// Returns true if the connection must end, and the event that blocks the client, if there is one.
    pub(crate) fn finish(self) -> (bool, Option<BlockedOn>) {
        (self.close, self.blocked_on)
    }
}
