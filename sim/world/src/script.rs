//! A script that edits the document with `GET` and `SET` while people type. It keeps a mark such as `[7] ` in
//! the text, and changes only that. So every word that is lost or doubled is a fault of the merge.

use std::rc::Rc;
use std::time::Duration;

use rustidocs_runtime::rng::Rng;
use tokio::time::sleep;

use crate::router::{Outcome, Router};
use crate::trace;
use crate::world::{Stage, World};

/// Longest time between reading and writing, and between two rounds, milliseconds. Several snapshots fit.
const PAUSE_MS_MAX: u64 = 1_500;

/// The script.
pub(crate) struct Script {
    world: Rc<World>,
    router: Router,
    rng: Rng,
}

impl Script {
    pub(crate) fn new(world: Rc<World>) -> Script {
        let hosts = world.machines.iter().map(|machine| machine.name.clone()).collect();
        // Otherwise it could read a snapshot that a failover takes back.
        let router = Router::new(hosts, vec!["CLIENT", "CONSISTENCY", "QUORUM"]);
        Script { rng: Rng::from_seed(world.seed.wrapping_mul(1_000).wrapping_add(900)), world, router }
    }

    /// Runs until the load ends.
    pub(crate) async fn run(mut self) {
        while self.world.stage.get() < Stage::Load {
            sleep(Duration::from_millis(20)).await;
        }
        for number in 1.. {
            sleep(Duration::from_millis(self.rng.below(PAUSE_MS_MAX))).await;
            if self.world.stage.get() != Stage::Load {
                return;
            }
            self.mark(number).await;
        }
    }

    /// Reads the text, and writes it with this number in its marks. Returns the new text if it was written.
    pub(crate) async fn mark(&mut self, number: u64) -> Option<String> {
        let (slot, key) = (self.world.document.slot(), self.world.document.snapshot_key());
        let Outcome::Answered(read, _) = self.router.ask(slot, &["GET", &key]).await else { return None };
        let mark = format!("[{number}] ");
        let text = match read.as_str()? {
            read if read.contains('[') => with_marks(read, &mark),
            read => format!("{mark}{read}"),
        };
        sleep(Duration::from_millis(self.rng.below(PAUSE_MS_MAX))).await;
        let written = self.router.ask(slot, &["SET", &key, &text]).await;
        trace::line("script", format_args!("sets {mark}in {} bytes: {written:?}", text.len()));
        matches!(written, Outcome::Answered(..)).then(|| {
            self.world.count("set");
            text
        })
    }
}

/// Replaces each mark of a text. There may be two, if a failover took back the value with the first one after
/// people had seen it.
pub(crate) fn with_marks(text: &str, mark: &str) -> String {
    let mut parts = text.split('[');
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |text, part| text + mark + part.split_once("] ").map_or(part, |(_, rest)| rest))
}
