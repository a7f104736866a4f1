//! A simulated desktop user: a client session with an editor that types words and reads remote edits.

use std::path::PathBuf;
use std::rc::Rc;
use std::time::Duration;

use desktop_client::session::replica::TextReplica;
use desktop_client::session::status::ConnectionStatus;
use desktop_client::session::{Collaborator, DocumentHandle, ServerAddress, SessionHandle, SessionSettings};
use rustidocs_document::DocumentKind;
use rustidocs_runtime::rng::Rng;
use tokio::time::sleep;

use crate::service::SERVICE_PORT;
use crate::trace;
use crate::world::{Desktop, SimStage, World};

/// Maximum pause between editor steps, in milliseconds. The editor types one word at a time.
const PAUSE_MS_MAX: u64 = 150;
/// Maximum pause between editor steps during the phase in which each user types one word per round.
const ROUNDS_PAUSE_MS_MAX: u64 = 20;

/// Boots and runs a simulated desktop machine.
pub(crate) async fn run(world: Rc<World>, number: usize) {
    let desk = &world.desks[number];
    desk.computer.host.mark_booted();
    let sitting = async {
        desk.computer.wait_until_up().await;
        while world.stage.get() < SimStage::Load {
            sleep(Duration::from_millis(20)).await;
        }
        if let Err(why) = edit_document(&world, desk, number).await {
            world.report_failure(format!("{}: {why}", desk.computer.name));
        }
    };
    desk.computer.host.run(sitting).await;
}

/// Opens the document and types until the workload ends, then keeps receiving edits until the end of the
/// simulation.
async fn edit_document(world: &World, desk: &Desktop, number: usize) -> Result<(), String> {
    let name = &desk.computer.name;
    let mut session = start_session(world, name, number)?;
    let handle =
        session.open(world.document.clone(), DocumentKind::Text, true).map_err(|error| error.to_string())?;
    let author = world.authors.borrow_mut().register();
    trace::record(name, format_args!("opens the document as author {author}"));
    let mut rng = Rng::from_seed(world.seed.wrapping_mul(1_000).wrapping_add(500 + author as u64));
    let mut page =
        SimEditor { replica: TextReplica::new(handle.client).map_err(|error| error.to_string())?, handle };
    let (mut ready, mut looked) = (false, trace::now());
    loop {
        let pause = if world.round.get() == 0 { PAUSE_MS_MAX } else { ROUNDS_PAUSE_MS_MAX };
        sleep(Duration::from_millis(1 + rng.below(pause))).await;
        let batch = session.take();
        for notice in &batch.notices {
            trace::record(name, format_args!("receives: {notice:?}"));
        }
        if let Some(events) = batch.document {
            page.replica.apply(&events.updates).map_err(|error| error.to_string())?;
            ready |= events.ready;
            if let Some(closed) = events.closed {
                return Err(format!("the document was closed: {closed:?}"));
            }
            if let Some(status) = events.status {
                let mut authors = world.authors.borrow_mut();
                let before = authors.authors[author].saved;
                let saved = authors.record_unsaved(author, status.unsaved, looked);
                if saved > before {
                    desk.saved_at.set(trace::now());
                }
                trace::record(
                    name,
                    format_args!("{:?}, {} unsaved, {saved} saved", status.connection, status.unsaved),
                );
                desk.settled
                    .set(status.connection == ConnectionStatus::Online && status.unsaved == 0 && status.kept);
            }
        }
        looked = trace::now();
        world.authors.borrow_mut().record_alive(author, looked);
        if ready && (world.stage.get() == SimStage::Load || desk.round.get() < world.round.get()) {
            let word = world.authors.borrow_mut().next_word(author, looked);
            desk.settled.set(false);
            page.type_word(&word)?;
            *desk.last_word.borrow_mut() = word;
            desk.round.set(world.round.get());
            world.count("typed");
        }
        *desk.shown.borrow_mut() = page.replica.text().to_string();
    }
}

/// Starts a desktop session. Users are assigned to services round-robin by `number`.
pub(crate) fn start_session(world: &World, name: &str, number: usize) -> Result<SessionHandle, String> {
    let service = &world.services[number % world.services.len()].name;
    let server = format!("ws://{service}:{SERVICE_PORT}")
        .parse::<ServerAddress>()
        .map_err(|error| error.to_string())?;
    let settings =
        SessionSettings { server, person: Collaborator::new(name, None), state: PathBuf::from("/state") };
    SessionHandle::start(settings, || {}).map_err(|error| error.to_string())
}

struct SimEditor {
    replica: TextReplica,
    handle: DocumentHandle,
}

impl SimEditor {
    /// Types a word at the end of the document.
    fn type_word(&mut self, word: &str) -> Result<(), String> {
        let end = self.replica.text().len();
        let update = self.replica.splice(end, 0, word).map_err(|error| error.to_string())?;
        match update {
            Some(update) => self.handle.edit(update).map_err(|error| error.to_string()),
            None => Err("typing a word had no effect".into()),
        }
    }
}
