//! Executes a plan a few hundred slots at a time and shows progress.

use std::io::{IsTerminal as _, Write as _};

use rustidocs_runtime::time::{self, Duration};
use shared::limits::SLOTS;
use shared::resp::Value;
use shared::slot::Slot;
use tokio::signal;

use super::RebalanceArgs;
use super::overview::{ClusterOverview, send_command};
use super::plan::{SlotMove, migrate_request};

/// Number of slots moved per migration. Limits the amount of work lost if the run is interrupted.
const SLOTS_AT_ONCE: usize = 1_024;

/// Progress polling interval, in milliseconds.
const LOOK_MS: u64 = 50;

/// Progress bar width, in characters.
const BAR: usize = 30;

/// Maximum number of attempts to reach an unresponsive node.
const TRIES: usize = 100;

pub(super) struct SlotMover<'m> {
    arguments: &'m RebalanceArgs,
    survey: &'m ClusterOverview,
    /// Total number of slots to move.
    all: usize,
    moved: usize,
    shown: usize,
}

impl<'m> SlotMover<'m> {
    pub(super) fn new(
        arguments: &'m RebalanceArgs,
        survey: &'m ClusterOverview,
        all: usize,
    ) -> SlotMover<'m> {
        SlotMover { arguments, survey, all, moved: 0, shown: usize::MAX }
    }

    /// Moves all slots, one migration at a time.
    ///
    /// # Errors
    /// Returns an error if a migration fails or the user presses Ctrl-C. Slots that have already moved stay
    /// with their new owner.
    pub(super) async fn run(mut self, steps: &[SlotMove]) -> Result<(), String> {
        for step in steps {
            let slots: Vec<Slot> = step.slots.iter().collect();
            for some in slots.chunks(SLOTS_AT_ONCE) {
                let moved = tokio::select! {
                    biased;
                    pressed = signal::ctrl_c() => Err(pressed.err().map_or_else(String::new, |why| why.to_string())),
                    moved = self.migrate(step, some) => moved,
                };
                if let Err(why) = moved {
                    self.finish_progress();
                    let from = self.source(step);
                    let _stopped =
                        send_command(self.arguments, &from, &["CLUSTER", "CANCELSLOTMIGRATIONS"]).await;
                    let why = if why.is_empty() { "stopped".to_owned() } else { why };
                    return Err(format!(
                        "{why}\n{} of {} slots have moved; run the command again to continue",
                        self.moved, self.all
                    ));
                }
                self.moved += some.len();
                self.show_progress(0, step);
            }
        }
        self.finish_progress();
        Ok(())
    }

    fn source(&self, step: &SlotMove) -> (String, u16) {
        let found = self.survey.primaries.iter().find(|primary| primary.id == step.from);
        found.map(|primary| primary.address.clone()).unwrap_or_default()
    }

    async fn migrate(&mut self, step: &SlotMove, slots: &[Slot]) -> Result<(), String> {
        let from = self.source(step);
        let request = migrate_request(&slots.iter().copied().collect(), step.to);
        let argv: Vec<&str> = request.split(' ').collect();
        send_command(self.arguments, &from, &argv).await?;
        let mut failures = 0;
        loop {
            time::sleep(Duration::from_millis(LOOK_MS)).await;
            let all = match send_command(self.arguments, &from, &["CLUSTER", "GETSLOTMIGRATIONS"]).await {
                Ok(all) => all,
                // The node may be busy, so one failed attempt does not abort the migration.
                Err(_) if failures < TRIES => {
                    failures += 1;
                    continue;
                }
                Err(why) => return Err(why),
            };
            let job = all.elements().and_then(|jobs| jobs.last()).ok_or("the migration no longer exists")?;
            match string_field(job, "state") {
                "success" => return Ok(()),
                state @ ("failed" | "cancelled") => {
                    return Err(format!("{state}: {}", string_field(job, "message")));
                }
                _ => {
                    let sent = job.field("slots_sent").and_then(Value::as_int).unwrap_or(0).max(0) as usize;
                    self.show_progress(sent.min(slots.len()), step);
                }
            }
        }
    }

    /// Shows a progress bar on a terminal; otherwise prints one line per step.
    fn show_progress(&mut self, sent: usize, step: &SlotMove) {
        let done = (self.moved + sent).min(self.all);
        let mut out = std::io::stdout();
        let is_terminal = out.is_terminal();
        // Without a terminal, only print completed steps.
        if done == self.shown || (sent > 0 && !is_terminal) {
            return;
        }
        self.shown = done;
        let (from, to) = (self.survey.address(step.from), self.survey.address(step.to));
        let full = (BAR * done).checked_div(self.all).unwrap_or(BAR);
        let percent = (100 * done).checked_div(self.all).unwrap_or(100);
        // If this output is lost, the final line still has the full result.
        let _shown = if is_terminal {
            let bar = format!("{}{}", "█".repeat(full), "░".repeat(BAR - full));
            write!(out, "\r{bar} {percent:>3} %  {done} of {} slots  {from} → {to}\x1b[K", self.all)
        } else {
            writeln!(out, "{percent:>3} %  {done} of {} slots  {from} → {to}", self.all)
        };
        let _flushed = out.flush();
    }

    fn finish_progress(&self) {
        if std::io::stdout().is_terminal() {
            println!();
        }
    }
}

const _: () = assert!(SLOTS_AT_ONCE < SLOTS);

/// Returns a string field of a migration.
fn string_field<'v>(job: &'v Value, name: &str) -> &'v str {
    job.field(name).and_then(Value::as_str).unwrap_or_default()
}
