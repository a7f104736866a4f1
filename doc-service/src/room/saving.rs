//! Saves of a room: starts them, answers their requests, and handles their results.

use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::task::{self, JoinHandle};
use rustidocs_runtime::time::Instant;
use tokio::sync::mpsc;

use super::Context;
use super::actor::{Actor, End};
use super::state::Effects;
use crate::room::save::job::{Ask, Capture, Job, Saved, StateNeed};
use crate::room::save::load::Size;
use crate::room::save::ticker::Ticker;
use crate::runtime::outbox::CloseReason;
use crate::store::memory;

/// Saves of one room, one at a time.
#[derive(Debug)]
pub(super) struct Saving {
    pub(super) ticker: Ticker,
    /// Id of the last log entry in the state that the room wrote or merged last.
    pub(super) covers: LogId,
    /// True if the document was edited since the last save began.
    is_modified: bool,
    /// True if the document was edited since it was opened.
    was_modified: bool,
    /// True if the log may lack edits of the document.
    doubts_log: bool,
    /// True if the last save was that of a closing document, and has succeeded.
    pub(super) has_saved_last: bool,
    running: Option<Running>,
}

#[derive(Debug)]
struct Running {
    job: JoinHandle<(Saved, Job)>,
    asks: mpsc::Receiver<Ask>,
    /// Size of the edits since the last state, when the save got the content.
    captured: Size,
}

/// Events of a running save.
pub(super) enum SaveWake {
    Ask(Ask),
    /// The result, the job as it ended, and the size of the edits in its state.
    Done(Saved, Option<Box<Job>>, Size),
}

impl Saving {
    /// Makes the saves of a document whose state in the cluster contains the log up to `covers`.
    pub(super) fn new(context: &Context, covers: LogId) -> Saving {
        let (is_modified, was_modified, doubts_log, has_saved_last, running) = Default::default();
        Saving {
            ticker: Ticker::new(context.save_every, context.beat),
            covers,
            is_modified,
            was_modified,
            doubts_log,
            has_saved_last,
            running,
        }
    }

    /// Records an edit.
    pub(super) fn modified(&mut self, now: Instant) {
        (self.is_modified, self.was_modified) = (true, true);
        self.ticker.changed(now);
    }

    /// Records that the cluster may have lost edits, as in a failover. Their authors publish them again, but
    /// may be gone. Then only this room has them.
    pub(super) fn doubt_log(&mut self, now: Instant) {
        if self.was_modified {
            self.doubts_log = true;
            self.ticker.changed(now);
        }
    }

    /// Waits for the next request of the running save, or for its end. It is cancel safe.
    pub(super) async fn next(&mut self) -> SaveWake {
        let Some(Running { job, asks, captured }) = &mut self.running else {
            return std::future::pending().await;
        };
        let done = tokio::select! {
            biased;
            Some(ask) = asks.recv() => return SaveWake::Ask(ask),
            ended = job => match ended {
                Ok((saved, job)) => SaveWake::Done(saved, Some(Box::new(job)), *captured),
                Err(panicked) => SaveWake::Done(Saved::Damaged(panicked.to_string()), None, *captured),
            }
        };
        self.running = None;
        done
    }
}

/// Stops the save. It would save a document that was closed or loaded again.
impl Drop for Running {
    fn drop(&mut self) {
        self.job.abort();
    }
}

impl Actor {
    /// Starts a save if it is time, or if the document is being closed and has edits that are in no state.
    pub(super) async fn start_save(&mut self, is_last: bool, now: Instant) -> Result<(), End> {
        let has_log = self.room.size().log().bytes > 0;
        if is_last && has_log && !self.saving.ticker.is_busy() {
            self.saving.ticker.changed(now);
        }
        let starts = if is_last { self.saving.ticker.start_now(now) } else { self.saving.ticker.start(now) };
        if !starts {
            return Ok(());
        }
        self.load().await?;
        self.saving.has_saved_last = false;
        self.room.unlogged().begin_save();
        let doubts_log = std::mem::take(&mut self.saving.doubts_log);
        let has_clients = !is_last && !self.room.participants().is_empty();
        let (room, asks) = mpsc::channel(1);
        let mut job = Job {
            client: self.context.client.clone(),
            catalog: self.context.catalog.clone(),
            live_workbooks: has_clients.then(|| self.context.live_workbooks.clone()),
            history: self.context.history.clone(),
            memory: self.context.memory.clone(),
            id: self.id.clone(),
            options: self.options,
            weight: self.room.size().weight(),
            holder: self.context.holder.clone(),
            covers: self.saving.covers,
            position: self.position,
            state: if doubts_log || is_last { StateNeed::Urgent } else { self.room.size().need() },
            is_modified: std::mem::take(&mut self.saving.is_modified),
            doubts_log,
            is_last,
            room,
        };
        let job = task::spawn(async move { (job.run().await, job) });
        self.saving.running = Some(Running { job, asks, captured: Size::default() });
        Ok(())
    }

    pub(super) async fn on_save(
        &mut self,
        wake: SaveWake,
        now: Instant,
        out: &mut Effects,
    ) -> Result<(), End> {
        match wake {
            SaveWake::Ask(ask) => self.answer_save(ask, now, out).await,
            SaveWake::Done(saved, job, captured) => {
                if let Some(job) = job {
                    self.take_back(&job, &saved);
                }
                self.end_save(saved, captured, now, out)
            }
        }
    }

    async fn answer_save(&mut self, ask: Ask, now: Instant, out: &mut Effects) -> Result<(), End> {
        // A save that has given up no longer waits for its answer.
        match ask {
            Ask::Merge(entries, reply) => {
                self.room.read(&entries, now, out);
                let _ = reply.send(());
            }
            Ask::MergeState(state, reply) => {
                self.room.read_state(&state, out);
                let _ = reply.send(());
            }
            Ask::HasUnlogged(reply) => _ = reply.send(self.room.unlogged().has_missing()),
            Ask::Revision(reply) => _ = reply.send(self.room.document().revision().ok()),
            // Its state would lack entries that are trimmed.
            Ask::Capture { .. } if self.room.is_overflowed() => {}
            Ask::Capture { with_state, reply } => match self.capture(with_state).await? {
                Some(capture) => _ = reply.send(capture),
                None => out.broken = true,
            },
        }
        self.context.metrics.snapshot_stall.observe(now.elapsed());
        Ok(())
    }

    /// Reads the document. The edits of this room wait meanwhile, but not those of other rooms.
    async fn capture(&mut self, with_state: bool) -> Result<Option<Capture>, End> {
        if let Some(running) = &mut self.saving.running {
            running.captured = self.room.size().log();
        }
        let document = self.room.lend();
        let reading = move || (Capture::of(&document, with_state).ok(), document);
        let (capture, document) = memory::work(self.room.size().weight(), reading).await?;
        self.room.give(document);
        Ok(capture)
    }

    /// Records how far a save has read, and keeps for the next one what it has not done.
    fn take_back(&mut self, job: &Job, saved: &Saved) {
        self.saving.covers = job.covers;
        self.position = self.position.max(job.position);
        let is_written = matches!(saved, Saved::Written(_));
        self.saving.has_saved_last = is_written && job.is_last;
        self.saving.is_modified |= job.is_modified && matches!(saved, Saved::Failed(_));
        self.saving.doubts_log |= job.state == StateNeed::Urgent && !is_written;
    }

    fn end_save(&mut self, saved: Saved, captured: Size, now: Instant, out: &mut Effects) -> Result<(), End> {
        let metrics = &self.context.metrics;
        match saved {
            Saved::Written(state) => {
                tracing::debug!(document = %self.id, position = %self.position, ?state, "a document is saved");
                metrics.snapshots_total.inc();
                if let Some(state) = state {
                    metrics.states_total.inc();
                    self.room.size_mut().measured(state, captured, now);
                    self.room.unlogged().forget_saved();
                }
                self.saving.ticker.done(now);
            }
            Saved::ByAnother => self.saving.ticker.failed(now),
            Saved::Deleted => return Err(End::Closed(CloseReason::Deleted)),
            Saved::Created => {
                return Err(End::Closed(CloseReason::reloading()));
            }
            Saved::Damaged(why) => {
                tracing::error!(document = %self.id, why, "no snapshot can be taken");
                metrics.snapshot_failures_total.inc();
                self.saving.ticker.failed(now);
                out.broken = true;
            }
            Saved::Failed(why) => {
                tracing::warn!(document = %self.id, why, "no snapshot is written; the log has every edit");
                metrics.snapshot_failures_total.inc();
                self.saving.ticker.failed(now);
            }
        }
        Ok(())
    }
}
