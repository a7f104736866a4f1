//! Three users sort, move, add and delete the rows of one table while machines fail. The editor's test oracle
//! then checks that the result matches what the users intended.

use std::cell::{Cell, RefCell};
use std::error::Error;
use std::rc::Rc;
use std::time::Duration;

use desktop_client::session::status::ConnectionStatus;
use doc_service::room::save::load;
use rustidocs_document::DocumentKind;
use rustidocs_editor::oracle::{self, ListEditor, PriceListKind, STRUCTURAL, USERS};
use rustidocs_runtime::client::Client;
use rustidocs_runtime::client::document::DocumentClient;
use rustidocs_runtime::rng::Rng;
use rustidocs_sheet::SheetDocument;
use tokio::time::{sleep, timeout};

use crate::world::{DesktopHost, SimStage, World};
use crate::{desktop, service, trace};

/// How often a run includes a spreadsheet. A value of N means every Nth seed. The other seeds omit the
/// spreadsheet to keep the daily run short.
const SEED_INTERVAL: u64 = 4;
const DOCUMENT: &str = "prices";
/// The table has no formulas, because the service calculates them on real threads whose scheduling cannot be
/// reproduced from a seed.
const LIST: PriceListKind = PriceListKind::TableWithoutFormulas;
const STEP: Duration = Duration::from_millis(250);
const TIMEOUT: Duration = Duration::from_secs(40);

pub(crate) struct SheetUser {
    pub(crate) computer: DesktopHost,
    editor: RefCell<Option<ListEditor>>,
    is_saved: Cell<bool>,
}

/// Returns the simulated users for a seed.
pub(crate) fn users(seed: u64, computer: impl Fn(usize) -> DesktopHost) -> Vec<SheetUser> {
    let user = |number| SheetUser { computer: computer(number), editor: None.into(), is_saved: false.into() };
    (0..USERS).filter(|_| seed.is_multiple_of(SEED_INTERVAL)).map(user).collect()
}

/// Runs a user's desktop session until the simulation ends.
pub(crate) async fn run(world: Rc<World>, number: usize) {
    let DesktopHost { name, host, .. } = &world.sheet_users[number].computer;
    host.mark_booted();
    host.run(async {
        if let Err(error) = edit(&world, number).await {
            world.report_failure(format!("{name}: {error}"));
        }
    })
    .await;
}

async fn edit(world: &World, number: usize) -> Result<(), Box<dyn Error>> {
    while world.stage.get() < SimStage::Load {
        sleep(STEP).await;
    }
    let (user, mut random) = (&world.sheet_users[number], Rng::from_seed(world.seed + number as u64));
    let mut session = desktop::start_session(world, &user.computer.name, number)?;
    let handle = session.open(DOCUMENT.parse()?, DocumentKind::Sheet, true)?;
    let mut own = Rng::from_seed(random.next_u64());
    let editor =
        ListEditor::new(LIST, number, SheetDocument::new(handle.client)?, move |bound| own.below(bound));
    user.editor.replace(Some(editor));
    loop {
        sleep(STEP).await;
        let (events, mut editor) = (session.take().document.unwrap_or_default(), user.editor.borrow_mut());
        let editor =
            editor.as_mut().filter(|_| events.closed.is_none()).ok_or("the spreadsheet was closed")?;
        editor.receive(&events.updates);
        events
            .status
            .inspect(|it| user.is_saved.set(it.connection == ConnectionStatus::Online && it.unsaved == 0));
        if !editor.has_list() && number == 0 && events.ready {
            editor.create_list();
        } else if editor.has_list() && world.stage.get() == SimStage::Load && random.below(3) == 0 {
            editor.perform(STRUCTURAL[random.below(STRUCTURAL.len() as u64) as usize]);
            world.count("sheet commands");
        }
        editor.trace.drain(..).for_each(|line| trace::record(&user.computer.name, format_args!("{line}")));
        for update in editor.outbox.drain(..) {
            user.is_saved.set(false);
            handle.edit(update.into())?;
        }
    }
}

/// Waits until every user's workbook matches the stored one, then checks each workbook against the oracle.
pub(crate) async fn check(world: &World) -> Result<(), Box<dyn Error>> {
    if world.sheet_users.is_empty() {
        return Ok(());
    }
    let (client, id) = (Client::connect(service::cluster(world)).await?, DOCUMENT.parse()?);
    let settled = async {
        loop {
            let content = DocumentClient::new(&client, &id).load().await.ok();
            let stored = content.and_then(|it| {
                SheetDocument::from_document(load::merge(DocumentKind::Sheet, it).ok()?.document).ok()
            });
            let has = |user: &SheetUser, stored: &SheetDocument| {
                let is_equal = |it: &ListEditor| {
                    it.has_list() && it.document.document().state_vector() == stored.document().state_vector()
                };
                user.is_saved.get() && user.editor.borrow().as_ref().is_some_and(is_equal)
            };
            match stored.filter(|stored| world.sheet_users.iter().all(|user| has(user, stored))) {
                Some(stored) => return stored,
                None => sleep(STEP).await,
            }
        }
    };
    let stored =
        timeout(TIMEOUT, settled).await.map_err(|_| "the spreadsheet replicas have not converged")?;
    let borrowed = Vec::from_iter(world.sheet_users.iter().map(|user| user.editor.borrow()));
    let editors = Vec::from_iter(borrowed.iter().filter_map(|editor| editor.as_ref()));
    editors.iter().map(|it| &it.document).chain([&stored]).for_each(|it| oracle::check(it, &editors, false));
    Ok(())
}
