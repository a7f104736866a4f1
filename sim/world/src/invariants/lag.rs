//! Checks that, in the absence of faults, every typed word reaches all desktop apps promptly, even if no
//! further edits follow.
//!
//! A lost message is detected when the next message from the same author arrives, so only the loss of an
//! author's last message can go undetected. This check exercises that case: each author types one word, then
//! waits until every app shows all the words.

use std::rc::Rc;
use std::time::Duration;

use tokio::time::{sleep, timeout};

use crate::world::World;

/// Number of rounds. Every author types one word per round.
const ROUNDS: u32 = 40;
/// Maximum time for a word to reach every app.
const LAG_MAX: Duration = Duration::from_secs(5);
const LOOK: Duration = Duration::from_millis(5);

/// Runs several rounds in which every author types a word, and checks what each app displays. Returns false
/// if any app is missing a word.
pub(crate) async fn check(world: &Rc<World>) -> bool {
    for _ in 0..ROUNDS {
        world.round.set(world.round.get() + 1);
        let everybody_shows_all = async {
            while !is_round_visible(world) {
                sleep(LOOK).await;
            }
        };
        if timeout(LAG_MAX, everybody_shows_all).await.is_err() {
            for desk in &world.desks {
                let text = desk.shown.borrow();
                let lacks: Vec<String> =
                    last_words(world).filter(|word| !text.contains(word.as_str())).collect();
                if !lacks.is_empty() {
                    world.report_failure(format!(
                        "{} is still missing the words {lacks:?}, {LAG_MAX:?} after they were typed",
                        desk.computer.name
                    ));
                }
            }
            return false;
        }
        world.count("rounds");
    }
    true
}

/// Returns true if every author has typed this round's word and every app shows all of those words.
fn is_round_visible(world: &World) -> bool {
    let round = world.round.get();
    world.desks.iter().all(|desk| {
        let text = desk.shown.borrow();
        desk.round.get() == round && last_words(world).all(|word| text.contains(&word))
    })
}

/// Returns the last word typed in each running app.
fn last_words(world: &World) -> impl Iterator<Item = String> {
    world.desks.iter().map(|desk| desk.last_word.borrow().clone())
}
