//! Runs a slow script on a dedicated thread ([`crate::server::scripting::slow`]).

use std::sync::Arc;

use rustidocs_runtime::{task, time};

use super::{CloseReason, Connection, Suspension};
use crate::server::dispatch::{DispatchResult, RequestBatch};
use crate::server::scratch::Scratch;
use crate::server::scripting::slow::SlowScriptGuard;
use crate::server::session::Session;

impl Connection {
    /// Reruns the first buffered request and returns the conditions that must be met before its reply is
    /// sent.
    pub(super) async fn run_slow_script(&mut self, slow: SlowScriptGuard) -> Result<Suspension, CloseReason> {
        let node = Arc::clone(&self.node);
        let _turn = node.scripts.turn.lock().await;
        // Batches that started before the script was flagged as slow do not wait for it.
        node.workers.barrier().await;

        let stand_in = Session::new(Arc::clone(&self.session.client), false);
        let mut session = std::mem::replace(&mut self.session, stand_in);
        let mut input = std::mem::take(&mut self.input);
        session.slow_script = Some(slow);
        let node_there = Arc::clone(&node);
        let ran = task::spawn_blocking(move || {
            let mut batch = RequestBatch::new(&node_there, time::now_ms());
            let mut scratch = Scratch::new();
            batch.is_held_back = false;
            let (bytes, blocked_on) = match batch.run_next(&input, &mut session, &mut scratch) {
                DispatchResult::Ran { bytes } => (bytes, None),
                DispatchResult::Blocked { bytes, on } => (bytes, Some(on)),
                DispatchResult::Incomplete { .. } | DispatchResult::Close | DispatchResult::Later => {
                    (0, None)
                }
            };
            input.drain(..bytes);
            session.slow_script = None;
            let outcome = batch.end(&mut session);
            (session, input, Suspension { outcome, own: scratch.output, blocked_on, yields: false })
        });

        let (session, input, mut suspend) = ran.await.map_err(|_| CloseReason::Gone)?;
        self.session = session;
        self.input = input;
        self.hold_until_sent(suspend.outcome.unsent);
        if suspend.outcome.forwarded.is_none() {
            self.output.append(&mut suspend.own);
        }
        Ok(suspend)
    }
}
