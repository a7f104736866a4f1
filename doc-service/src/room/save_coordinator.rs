//! Starts a room's saves, serves their requests, and handles their results.

use rustidocs_document::DocumentKind;
use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::task::{self, JoinHandle};
use rustidocs_runtime::time::Instant;
use tokio::sync::mpsc;
use tracing::Instrument;

use super::Context;
use super::actor::{Actor, RoomExit};
use super::state::Effects;
use crate::room::save::capture::Capture;
use crate::room::save::job::{SaveJob, SaveOutcome, SaveRequest, StateRequirement};
use crate::room::save::load::Size;
use crate::room::save::ticker::Ticker;
use crate::runtime::outbox::CloseReason;
use crate::store::memory;

/// Text documents up to this size in memory take much less CPU time to save than the save interval.
const CHEAP_SAVE_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Runs a room's saves, one at a time.
#[derive(Debug)]
pub(super) struct SaveCoordinator {
    pub(super) ticker: Ticker,
    /// Id of the last log entry covered by the state that the room most recently wrote or merged.
    pub(super) covers: LogId,
    /// The position up to which saves have read the log. The room may have read further.
    position: LogId,
    /// True if the document was edited since the last save began.
    is_modified: bool,
    /// True if the document was edited since it was opened.
    was_modified: bool,
    /// True if the log may be missing some of the document's edits.
    doubts_log: bool,
    /// True if the final save before closing has succeeded and no save has run since.
    pub(super) has_saved_last: bool,
    /// Size of the part of the log that is recorded as a [tail](super::save::tail), in bytes.
    pub(super) tail_bytes: usize,
    running: Option<RunningSave>,
}

#[derive(Debug)]
struct RunningSave {
    job: JoinHandle<(SaveOutcome, SaveJob)>,
    asks: mpsc::Receiver<SaveRequest>,
    /// The part of the log that a new state replaces. Its `bytes` leave out the edits that arrive on the
    /// channel during the save, which may not be trimmed. Its `weight` includes those that were captured.
    captured: Size,
    /// True if the document is closing.
    is_last: bool,
}

/// Events from a running save.
pub(super) enum SaveEvent {
    Ask(SaveRequest),
    /// The save has finished. Contains the result, the job, and the size of the edits included in the
    /// captured state.
    Done(SaveOutcome, Option<Box<SaveJob>>, Size),
}

impl SaveCoordinator {
    /// Sets up saving for a document whose stored state contains the log up to `covers`, and that was
    /// loaded with the log up to `position`.
    pub(super) fn new(context: &Context, covers: LogId, position: LogId) -> SaveCoordinator {
        SaveCoordinator {
            ticker: Ticker::new(context.schedule.clone()),
            covers,
            position,
            is_modified: false,
            was_modified: false,
            doubts_log: false,
            has_saved_last: false,
            tail_bytes: 0,
            running: None,
        }
    }

    /// Records an edit.
    pub(super) fn mark_modified(&mut self, now: Instant) {
        self.is_modified = true;
        self.was_modified = true;
        self.ticker.mark_dirty(now);
    }

    /// Records that the cluster may have lost edits, for example in a failover. Authors normally republish
    /// their edits, but if they have disconnected, this room may hold the only copy.
    pub(super) fn mark_log_suspect(&mut self, now: Instant) {
        if self.was_modified {
            self.doubts_log = true;
            self.ticker.mark_dirty(now);
        }
    }

    /// Waits for the running save's next request or completion. Cancel safe.
    pub(super) async fn next(&mut self) -> SaveEvent {
        let Some(RunningSave { job, asks, captured, .. }) = &mut self.running else {
            return std::future::pending().await;
        };
        let done = tokio::select! {
            biased;
            Some(ask) = asks.recv() => return SaveEvent::Ask(ask),
            ended = job => match ended {
                Ok((saved, job)) => SaveEvent::Done(saved, Some(Box::new(job)), *captured),
                Err(panicked) => SaveEvent::Done(SaveOutcome::Damaged(panicked.to_string()), None, *captured),
            }
        };
        self.running = None;
        done
    }
}

/// Aborts the save, which would otherwise write a closed or reloaded document.
impl Drop for RunningSave {
    fn drop(&mut self) {
        self.job.abort();
    }
}

impl Actor {
    /// Returns true if the document has edits that are in neither the stored state nor the recorded tail.
    pub(super) fn has_new_log(&self) -> bool {
        self.room.size.log().bytes > self.saving.tail_bytes
    }

    /// Returns true if the log is short, and can be merged into the state without loading the document.
    fn can_keep_tail(&self) -> bool {
        let document = &self.room.document;
        let is_plain_text = self.options == DocumentKind::Text.into() && document.non_text_block_count() == 0;
        let is_regular = !self.room.has_irregular_log && document.pending_updates().next().is_none();
        is_plain_text && is_regular && self.room.size.has_short_log()
    }

    /// Starts a save if one is due, or if the document is closing and has a [new log](Self::has_new_log).
    pub(super) async fn start_save(&mut self, is_last: bool, now: Instant) -> Result<(), RoomExit> {
        if is_last && self.has_new_log() && !self.saving.ticker.is_busy() {
            self.saving.ticker.mark_dirty(now);
        }
        let starts = if is_last { self.saving.ticker.start_now(now) } else { self.saving.ticker.start(now) };
        if !starts {
            return Ok(());
        }

        self.load().await?;
        self.saving.has_saved_last = false;
        self.room.unlogged.begin_save();
        let doubts_log = std::mem::take(&mut self.saving.doubts_log);
        let is_urgent = doubts_log || (is_last && !self.can_keep_tail());
        let state = if is_urgent { StateRequirement::Urgent } else { self.room.size.state_requirement() };
        let has_clients = !is_last && !self.room.participants.is_empty();

        let (room, asks) = mpsc::channel(1);
        let mut job = SaveJob {
            context: self.context.clone(),
            has_clients,
            id: self.id.clone(),
            options: self.options,
            weight: self.room.size.weight(),
            stored_bytes: self.room.size.stored_bytes(),
            covers: self.saving.covers,
            position: self.saving.position,
            state,
            is_modified: std::mem::take(&mut self.saving.is_modified),
            doubts_log,
            is_last,
            room,
        };
        let job = task::spawn(async move { (job.run().await, job) }.in_current_span());
        self.saving.running = Some(RunningSave { job, asks, captured: self.room.size.log(), is_last });
        Ok(())
    }

    pub(super) async fn on_save(
        &mut self,
        wake: SaveEvent,
        now: Instant,
        out: &mut Effects,
    ) -> Result<(), RoomExit> {
        match wake {
            SaveEvent::Ask(ask) => self.handle_save_request(ask, now, out).await,
            SaveEvent::Done(saved, job, captured) => {
                if let Some(job) = job {
                    self.carry_over(&job, &saved);
                    if job.is_last && matches!(saved, SaveOutcome::Written(None)) {
                        self.saving.tail_bytes = captured.bytes;
                    }
                }
                self.end_save(saved, captured, now, out)
            }
        }
    }

    async fn handle_save_request(
        &mut self,
        ask: SaveRequest,
        now: Instant,
        out: &mut Effects,
    ) -> Result<(), RoomExit> {
        // An aborted save is no longer waiting for the reply.
        match ask {
            SaveRequest::Merge(entries, reply) => {
                let before = self.room.size.log().bytes;
                self.room.read(&entries, out);
                if let Some(running) = &mut self.saving.running {
                    running.captured.bytes += self.room.size.log().bytes.saturating_sub(before);
                }
                let _ = reply.send(());
            }
            SaveRequest::MergeState(state, reply) => {
                self.room.merge_saved_state(&state, out);
                let _ = reply.send(());
            }
            SaveRequest::HasUnlogged(reply) => _ = reply.send(self.room.unlogged.has_missing()),
            // The content would be missing entries that the save marks as covered.
            SaveRequest::Revision(_) | SaveRequest::Capture { .. } if self.room.overflowed => {}
            SaveRequest::Revision(reply) => _ = reply.send(self.room.document.revision().ok()),
            SaveRequest::Capture { with_state, reply } => match self.capture(with_state).await? {
                Some(capture) => _ = reply.send(capture),
                None => out.broken = true,
            },
        }
        self.context.metrics.snapshot_stall.observe(now.elapsed());
        Ok(())
    }

    /// Captures the document's content. This blocks edits in this room only.
    async fn capture(&mut self, with_state: bool) -> Result<Option<Capture>, RoomExit> {
        if let Some(running) = &mut self.saving.running {
            running.captured.weight = self.room.size.log().weight;
        }
        // After a lost subscription, the log may be missing edits that earlier saves found in it.
        let trusts_log = !self.saving.doubts_log && self.channel_lost_at.is_none();
        // The save itself may have read entries that rule out a tail. Without a list, it writes the state.
        let is_last = self.saving.running.as_ref().is_some_and(|running| running.is_last);
        let needs_state = is_last && !self.can_keep_tail();
        let unlogged = if trusts_log && !needs_state { self.room.unlogged_edits() } else { None };
        if self.room.size.weight() <= memory::QUICK_BYTES_MAX {
            return Ok(Capture::from_document(&mut self.room.document, with_state, unlogged).ok());
        }

        let mut document = self.room.take_document();
        let reading = move || (Capture::from_document(&mut document, with_state, unlogged).ok(), document);
        let (capture, document) = Box::pin(memory::run_or_offload(self.room.size.weight(), reading)).await?;
        self.room.set_document(document);
        Ok(capture)
    }

    /// Records how much of the log a save has read, and carries unfinished work over to the next save.
    fn carry_over(&mut self, job: &SaveJob, saved: &SaveOutcome) {
        self.saving.covers = job.covers;
        self.saving.position = job.position;
        self.position = self.position.max(job.position);
        let is_written = matches!(saved, SaveOutcome::Written(_));
        self.saving.has_saved_last = is_written && job.is_last;
        self.saving.is_modified |= job.is_modified && matches!(saved, SaveOutcome::Failed(_));
        self.saving.doubts_log |= job.state == StateRequirement::Urgent && !is_written;
    }

    fn end_save(
        &mut self,
        saved: SaveOutcome,
        captured: Size,
        now: Instant,
        out: &mut Effects,
    ) -> Result<(), RoomExit> {
        let metrics = &self.context.metrics;
        match saved {
            SaveOutcome::Written(state) => {
                tracing::debug!(position = %self.position, ?state, "saved a document");
                metrics.snapshots_total.inc();
                if let Some(state) = state {
                    metrics.states_total.inc();
                    self.room.size.record_measurement(state, captured, now);
                    self.room.unlogged.remove_saved();
                    self.saving.tail_bytes = 0;
                }
                let is_small = self.room.size.weight() <= CHEAP_SAVE_BYTES_MAX;
                self.saving.ticker.finish(now, is_small && self.options.kind == DocumentKind::Text);
            }
            SaveOutcome::ByAnother => self.saving.ticker.record_failure(now),
            SaveOutcome::Deleted => return Err(RoomExit::Closed(CloseReason::Deleted)),
            SaveOutcome::Created => return Err(RoomExit::Closed(CloseReason::reloading())),
            SaveOutcome::Damaged(why) => {
                tracing::error!(why, "failed to take a snapshot");
                metrics.snapshot_failures_total.inc();
                self.saving.ticker.record_failure(now);
                out.broken = true;
            }
            SaveOutcome::Failed(why) => {
                tracing::warn!(why, "failed to write a snapshot; all edits are still in the log");
                metrics.snapshot_failures_total.inc();
                self.saving.ticker.record_failure(now);
            }
        }
        Ok(())
    }
}
