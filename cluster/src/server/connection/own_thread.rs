//! Runs the request of a slow script on a thread of its own ([`crate::server::scripting::slow`]).

use std::sync::Arc;

use rustidocs_runtime::{task, time};

use super::{CloseReason, Connection, Suspend};
use crate::server::dispatch::{Next, RequestBatch};
use crate::server::scratch::Scratch;
use crate::server::scripting::slow::Slow;
use crate::server::session::Session;

impl Connection {
    /// Runs the request at the front of the input again, and returns what its reply waits for.
    pub(super) async fn run_slow_script(&mut self, slow: Slow) -> Result<Suspend, CloseReason> {
        let node = Arc::clone(&self.node);
        let _turn = node.scripts.turn.lock().await;
        // Batches that began before the script was found to be slow do not wait for it.
        node.workers.settle().await;
        let stand_in = Session::new(Arc::clone(&self.session.client), false);
        let (mut session, mut input) =
            (std::mem::replace(&mut self.session, stand_in), std::mem::take(&mut self.input));
        session.slow_script = Some(slow);
        let node_there = Arc::clone(&node);
        let ran = task::spawn_blocking(move || {
            let (mut batch, mut scratch) = (RequestBatch::new(&node_there, time::now_ms()), Scratch::new());
            batch.is_held_back = false;
            let (bytes, blocked_on) = match batch.next(&input, &mut session, &mut scratch) {
                Next::Ran { bytes } => (bytes, None),
                Next::Blocked { bytes, on } => (bytes, Some(on)),
                Next::Incomplete { .. } | Next::Close | Next::Later => (0, None),
            };
            input.drain(..bytes);
            session.slow_script = None;
            let suspend =
                Suspend { outcome: batch.end(&mut session), own: scratch.output, blocked_on, yields: false };
            (session, input, suspend)
        });
        let mut suspend;
        (self.session, self.input, suspend) = ran.await.map_err(|_| CloseReason::Gone)?;
        self.note_unsent(suspend.outcome.unsent);
        if suspend.outcome.forwarded.is_none() {
            self.output.append(&mut suspend.own);
        }
        Ok(suspend)
    }
}
