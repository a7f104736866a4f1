//! The state of one sheet document that browsers show. Requests of browsers and updates of the room go in;
//! edits and view updates come out. It has no socket, no task and no clock.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use rustidocs_calc::{EvaluatorClient, Values};
use rustidocs_document::people::Author;
use rustidocs_document::people::Role;
use rustidocs_document::people::person::Person;
use rustidocs_document::{Applied, BadUpdate};
use rustidocs_editor::user::SelectedCells;
use rustidocs_editor::{Bounds, Refusal, User};
use rustidocs_runtime::time::{Duration, Instant};
use rustidocs_sheet::{
    AuthorId, Cell, CellKey, Change, EditError, InputContext, Position, SheetDocument, SheetId, Workbook,
};
use shared::limits::{SHEET_VIEW_CELLS_MAX, SHEET_VIEWERS_MAX};
use shared::protocol::StateVector;
use tokio::sync::Notify;

use super::charts;
use super::client::SheetClient;
use super::layouts::Layouts;
use super::request::{Numbered, Request, RequestError};
use super::summary::Summaries;
use super::view_outbox::ViewOutbox;
use crate::auth::Permissions;
use crate::replica::presence::People;
use crate::runtime::outbox::CloseReason;
use crate::store::export::WorkbookState;

mod commands;
mod queries;
mod view_updates;

/// Id of a browser in its sheet. It is never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SheetClientId(u64);

/// A message to a browser that takes this long to make holds up the others.
const FRAME_COSTLY: Duration = Duration::from_millis(1);

/// Length of the pause after it, in times of the message.
const FRAME_PAUSE_FACTOR: u32 = 4;

/// Maximum age of `NOW()` and `TODAY()` in API reads.
const CLOCK_AGE_MAX: Duration = Duration::from_secs(60);

/// One sheet document and its browsers.
pub struct SheetSession {
    document: SheetDocument,
    /// Started when values are first needed.
    evaluator: Option<EvaluatorClient>,
    on_values: Arc<Notify>,
    /// The evaluator's generation, and when it was first seen.
    calculated: Option<(u64, Instant)>,
    values: Arc<Values>,
    /// Number of rows and columns with content, for each sheet for which it is known.
    used: BTreeMap<SheetId, Position>,
    clients: BTreeMap<SheetClientId, SheetClient>,
    joined: u64,
    /// The people in the document.
    pub(crate) people: People,
    /// Edits that were not handed over yet.
    edits: Vec<(Bytes, Author)>,
    /// Number of all edits.
    made: u64,
    /// Number of saved edits.
    saved: u64,
    /// Length of the document and of every edit since, bytes.
    bytes: usize,
    layouts: Layouts,
    summaries: Summaries,
    drawn: charts::Drawn,
    online: bool,
    broken: bool,
}

impl SheetSession {
    /// Makes the state of a document whose encoded form had `bytes` bytes. `on_values` is notified when
    /// formulas have new values.
    pub fn new(document: SheetDocument, bytes: usize, on_values: Arc<Notify>) -> SheetSession {
        SheetSession {
            document,
            evaluator: None,
            calculated: None,
            on_values,
            values: Arc::default(),
            used: BTreeMap::new(),
            clients: BTreeMap::new(),
            joined: 0,
            people: People::default(),
            edits: Vec::new(),
            made: 0,
            saved: 0,
            bytes,
            layouts: Layouts::default(),
            summaries: Summaries::default(),
            drawn: charts::Drawn::default(),
            online: true,
            broken: false,
        }
    }

    /// Returns the document.
    pub fn document(&self) -> &SheetDocument {
        &self.document
    }

    /// Captures the workbook with its values, for a reader on another thread.
    pub fn state(&mut self, context: InputContext) -> WorkbookState {
        self.start_evaluator();
        let checkpoint = self.evaluator.as_ref().map(EvaluatorClient::checkpoint);
        WorkbookState { workbook: self.document.workbook().for_reader(context), checkpoint }
    }

    fn start_evaluator(&mut self) {
        if self.evaluator.is_some() {
            return;
        }
        let on_values = self.on_values.clone();
        match EvaluatorClient::spawn(move || on_values.notify_one()) {
            Ok(evaluator) => self.evaluator.insert(evaluator).load(self.document.workbook()),
            Err(error) => tracing::error!(%error, "failed to start a thread for formulas"),
        }
    }

    /// Adds a browser.
    ///
    /// # Errors
    ///
    /// The document is full of people, or has no sheet.
    pub fn join(
        &mut self,
        view_outbox: ViewOutbox,
        permissions: Permissions,
        author: Author,
    ) -> Result<SheetClientId, CloseReason> {
        if self.clients.len() >= SHEET_VIEWERS_MAX {
            return Err(CloseReason::Full("people in this sheet"));
        }
        self.start_evaluator();
        let Some(first) = self.document.workbook().first_shown() else {
            return Err(CloseReason::Damaged("the document has no sheet".into()));
        };
        self.joined += 1;
        let id = SheetClientId(self.joined);
        let person = Person::new("", None);
        let user = User {
            id: AuthorId(id.0),
            role: role(permissions),
            bounds: Bounds::Shared,
            ..User::writer(&person.name)
        };
        let awareness_id = self.people.join(person);
        self.clients
            .insert(id, SheetClient::new(view_outbox, user, author, awareness_id, first.id().clone()));
        Ok(id)
    }

    /// Changes the permissions of a browser.
    pub fn allow(&mut self, id: SheetClientId, permissions: Permissions) {
        if let Some(client) = self.clients.get_mut(&id) {
            client.user.role = role(permissions);
            if !permissions.write {
                client.user.clipboard = None;
            }
        }
    }

    /// Removes a browser.
    pub fn leave(&mut self, id: SheetClientId) {
        if let Some(client) = self.clients.remove(&id) {
            self.people.leave(client.awareness_id);
            if !self.broken {
                self.document.forget_author(client.user.id);
            }
        }
    }

    /// Returns true if no browser shows the document.
    pub fn is_unused(&self) -> bool {
        self.clients.is_empty()
    }

    /// Returns true if the document cannot be used any more, and must be loaded again.
    pub fn is_broken(&self) -> bool {
        self.broken || self.document.document().is_broken() || self.document.document().is_impersonated()
    }

    /// Returns true if every edit is saved.
    pub fn is_saved(&self) -> bool {
        self.saved == self.made
    }

    /// Closes the connections of all browsers.
    pub fn close_all(&self, reason: &CloseReason) {
        self.clients.values().for_each(|client| client.view_outbox.close(reason.clone()));
    }

    /// Takes the new edits, in order.
    pub fn take_edits(&mut self) -> Vec<(Bytes, Author)> {
        std::mem::take(&mut self.edits)
    }

    /// Number of all edits so far.
    pub fn made(&self) -> u64 {
        self.made
    }

    /// Counts an edit that was made for another reason, such as an empty one.
    pub fn count_edit(&mut self) {
        self.made += 1;
    }

    /// Records that all edits up to this number are saved.
    pub fn saved_through(&mut self, edits: u64) {
        self.saved = self.saved.max(edits);
        self.clients.values_mut().for_each(|client| client.saved_through(edits));
    }

    /// Records that some time has passed, so that large selections are summed up again.
    pub fn tick(&mut self, now: Instant) {
        self.summaries.tick();
        self.calculated_at(now);
    }

    /// Recalculates a workbook whose `NOW()` or `TODAY()` is out of date, because a replica can stay open for
    /// days without an edit. Returns whether it did.
    pub fn refresh_clock(&mut self, now: Instant) -> bool {
        if now - self.calculated_at(now) < CLOCK_AGE_MAX {
            return false;
        }
        self.calculated = None;
        let workbook = self.document.workbook();
        self.evaluator.as_mut().filter(|_| reads_clock(workbook)).map(|it| it.load(workbook)).is_some()
    }

    fn calculated_at(&mut self, now: Instant) -> Instant {
        let generation = self.generation();
        self.calculated.take_if(|(seen, _)| *seen != generation);
        self.calculated.get_or_insert((generation, now)).1
    }

    /// Records if the room can be reached.
    pub fn set_online(&mut self, online: bool) {
        self.online = online;
    }

    /// Returns the update that a peer lacks. `None` if the document is broken.
    pub fn missing(&self, known: &StateVector) -> Option<Vec<u8>> {
        self.document.document().encode_since(known).ok()
    }

    /// Applies updates from the room. Returns whether the workbook changed, and the result of each.
    pub fn receive(&mut self, updates: &[&[u8]]) -> (bool, Vec<Result<Applied, BadUpdate>>) {
        let (changes, results) = self.document.apply(updates);
        self.bytes += updates.iter().map(|update| update.len()).sum::<usize>();
        self.changed(&changes);
        (!changes.is_empty(), results)
    }

    /// Takes the new values of formulas.
    pub fn computed(&mut self) {
        let Some(evaluator) = &self.evaluator else { return };
        let before = std::mem::replace(&mut self.values, evaluator.values());
        if Arc::ptr_eq(&before, &self.values) {
            return;
        }
        self.touch_charts();
        let shown: BTreeSet<SheetId> = self.clients.values().map(|client| client.sheet.clone()).collect();
        self.used.retain(|sheet, _| shown.contains(sheet));
        for sheet in shown {
            let changed = self.values.changed_since(&before, &sheet);
            self.touch(&sheet, &changed);
            if self
                .document
                .workbook()
                .sheet(&sheet)
                .is_some_and(|sheet| self.values.restyles(&before, sheet))
            {
                self.clients_of(&sheet).for_each(|client| client.stale.view = true);
            }
        }
    }

    /// Returns the number of the latest change that formulas must follow.
    pub fn generation(&self) -> u64 {
        self.evaluator.as_ref().map_or(0, EvaluatorClient::generation)
    }

    /// Returns true if the values of formulas include the change with this number.
    pub fn has_computed(&self, generation: u64) -> bool {
        self.evaluator.as_ref().is_none_or(|evaluator| evaluator.has_computed(generation))
    }

    /// Carries out a request of a browser, with the latest values of formulas.
    pub fn ask(&mut self, from: SheetClientId, asked: Numbered) {
        let Numbered { n, layout_id, seen, request } = asked;
        if let Some(client) = self.clients.get_mut(&from) {
            client.user.seen = seen;
        }
        if request.needs_values() {
            self.computed();
        }
        let outcome = self.answer(from, n, layout_id, request);
        self.conclude(from, n, outcome);
    }

    /// Tells a person the outcome of the request with this number. Only actions have another one than 0.
    pub fn conclude(&mut self, from: SheetClientId, n: u64, outcome: Result<(), RequestError>) {
        let made = self.made;
        let Some(client) = self.clients.get_mut(&from) else { return };
        if n > 0 {
            client.acted(n, made);
            client.saved_through(self.saved);
        }
        if let Err(why) = outcome {
            self.broken |= matches!(why, RequestError::Refused(Refusal::Edit(EditError::Broken(_))));
            client.refuse(n, &why);
        }
    }

    fn answer(
        &mut self,
        from: SheetClientId,
        n: u64,
        layout_id: Option<u64>,
        request: Request,
    ) -> Result<(), RequestError> {
        match request {
            Request::View(request) => Ok(self.query(from, layout_id, request)?),
            Request::Command(mut command) => {
                if let Some(seen) = layout_id {
                    self.layouts.follow(&mut command, seen, self.document.workbook())?;
                }
                self.command(from, n, command)
            }
        }
    }

    /// Marks what the browsers must draw again, and starts to compute the formulas that depend on it.
    fn changed(&mut self, changes: &[Change]) {
        if changes.is_empty() {
            return;
        }
        if let Some(evaluator) = &mut self.evaluator {
            evaluator.follow(self.document.workbook(), changes);
        }
        if changes.iter().any(Change::moves_cells) {
            self.layouts.changed();
        }
        self.touch_charts();
        for change in changes {
            match change {
                Change::Sheets | Change::Names => {
                    self.used.clear();
                    for client in self.clients.values_mut() {
                        client.stale.all();
                        client.stale.tabs = true;
                    }
                }
                Change::Notes => self.clients.values_mut().for_each(|client| {
                    (client.stale.cell_notes, client.stale.content) = (true, true);
                }),
                Change::Conflicts => {
                    self.clients.values_mut().for_each(|client| client.stale.conflicts = true)
                }
                Change::Dimension(sheet) => {
                    self.used.remove(sheet);
                    self.clients_of(sheet).for_each(|client| client.stale.all());
                    // Names, and formulas in other sheets, may have other addresses now.
                    let has_names = self.document.workbook().stored_names().next().is_some();
                    for SheetClient { stale, .. } in self.clients.values_mut() {
                        (stale.view, stale.content) = (true, true);
                        stale.tabs |= has_names;
                    }
                }
                Change::Cells(sheet, keys) | Change::Styles(sheet, Some(keys)) => self.touch(sheet, keys),
                Change::Styles(sheet, None) | Change::Merges(sheet) => {
                    self.clients_of(sheet).for_each(|client| client.stale.looks());
                }
                Change::Charts(id) => self.clients_of(id).for_each(|client| client.stale.charts = true),
            }
        }
    }

    fn clients_of(&mut self, sheet: &SheetId) -> impl Iterator<Item = &mut SheetClient> {
        self.clients.values_mut().filter(move |client| client.sheet == *sheet)
    }

    /// Marks those charts as outdated whose cells may be in any sheet.
    fn touch_charts(&mut self) {
        for client in self.clients.values_mut() {
            client.stale.charts |=
                self.document.workbook().sheet(&client.sheet).is_some_and(charts::draw_apart);
        }
    }

    /// Marks cells as outdated.
    fn touch(&mut self, id: &SheetId, keys: &[CellKey]) {
        let Some(sheet) = self.document.workbook().sheet(id) else { return };
        let places = keys.iter().filter_map(|key| sheet.position(*key));
        let places: Vec<Position> = places.map(|(row, col)| Position { row, col }).collect();
        let are_drawn = charts::draw_any(sheet, &places);
        let mut grown = false;
        if let Some(used) = self.used.get_mut(id) {
            let before = *used;
            for at in &places {
                *used = Position { row: used.row.max(at.row + 1), col: used.col.max(at.col + 1) };
            }
            grown = *used != before;
        }
        for client in self.clients.values_mut() {
            let is_active =
                |selected: &SelectedCells| selected.sheet == *id && keys.contains(&selected.active);
            client.stale.content |= client.user.selected.as_ref().is_some_and(is_active);
            if let Some(selected) = client.user.selected.as_ref().filter(|selected| selected.sheet == *id)
                && let Some(range) = selected.positions(sheet).map(|selection| selection.range())
            {
                let mut places = places.iter();
                client.stale.summary |=
                    range.cells() > 1 && places.any(|at| range.contains((at.row, at.col)));
            }
            if client.sheet != *id {
                continue;
            }
            client.stale.used |= grown;
            client.stale.charts |= are_drawn;
            if places.len() > SHEET_VIEW_CELLS_MAX {
                client.stale.view = true;
            } else {
                places.iter().for_each(|at| client.touch(*at));
            }
        }
    }

    /// Tells the browsers who is here, if that has changed and if it is time.
    pub fn list_people(&mut self, now_ms: u64) {
        if self.people.list(now_ms) {
            self.clients.values_mut().for_each(|client| client.stale.people = true);
        }
    }

    /// Returns the browsers that may get their next message: they have read the last one, and the pause after
    /// it is over.
    pub fn free(&self, now: Instant) -> Vec<SheetClientId> {
        let is_free = |client: &SheetClient| {
            client.rests_until.is_none_or(|end| end <= now) && client.view_outbox.is_free()
        };
        self.clients.iter().filter(|(_, client)| is_free(client)).map(|(id, _)| *id).collect()
    }

    /// Makes the next message for a browser, if anything has changed.
    pub fn show(&mut self, id: SheetClientId) {
        if let Some(view_update) = self.view_update(id)
            && let Ok(json) = serde_json::to_string(&view_update)
            && let Some(client) = self.clients.get(&id)
        {
            client.view_outbox.show(json);
        }
    }

    /// Records the time that a message for a browser took. After a costly one there is a pause, in which its
    /// changes gather. So nobody gets much of the sheet's time by looking somewhere else again and again.
    pub fn shown(&mut self, id: SheetClientId, took: Duration, now: Instant) {
        if let Some(client) = self.clients.get_mut(&id) {
            client.rests_until = (took >= FRAME_COSTLY).then(|| now + took * FRAME_PAUSE_FACTOR);
        }
    }
}

/// Returns whether any formula may depend on the current time.
fn reads_clock(workbook: &Workbook) -> bool {
    let is_timed = |formula: &str| {
        let formula = formula.to_ascii_uppercase();
        formula.contains("NOW") || formula.contains("TODAY")
    };
    let mut cells = workbook.sheets().iter().flat_map(|sheet| sheet.cells());
    cells.any(|(_, cell)| matches!(cell, Cell::Formula(formula) if is_timed(formula)))
        || workbook.stored_names().any(|(_, formula)| is_timed(formula))
}

fn role(permissions: Permissions) -> Role {
    if permissions.write { Role::Write } else { Role::Read }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use serde_json::Value;

    use super::super::request::ViewRequest;
    use super::super::view_outbox::Next;
    use super::*;

    #[test]
    fn only_workbooks_that_read_the_clock_are_recalculated_as_they_age() {
        for (formula, is_timed) in [("=today()+1", true), ("=1+1", false)] {
            let mut document = SheetDocument::new(7).unwrap();
            document.type_into("s0", Position::default(), formula).unwrap();
            let (mut session, now) = (SheetSession::new(document, 0, Arc::default()), Instant::now());
            session.start_evaluator();
            let refreshed = [0, 59, 60, 61].map(|age| session.refresh_clock(now + Duration::from_secs(age)));
            assert_eq!(refreshed, [false, false, is_timed, false], "{formula}");
            assert_eq!(session.generation(), 1 + u64::from(is_timed));
        }
    }

    #[test]
    fn who_looks_elsewhere_all_the_time_gets_the_latest_view_after_a_pause() {
        let mut session = SheetSession::new(SheetDocument::new(7).unwrap(), 0, Arc::default());
        let view_outbox = ViewOutbox::new(Arc::default());
        let id = session.join(view_outbox.clone(), Permissions { write: true }, Author::default()).unwrap();
        let (now, took) = (Instant::now(), Duration::from_millis(20));
        let next = || match view_outbox.next().now_or_never() {
            Some(Next::Update(view_update)) => serde_json::from_str::<Value>(&view_update).unwrap(),
            other => panic!("{other:?}"),
        };
        assert_eq!(session.free(now), [id]);
        session.show(id);
        assert_eq!(session.free(now), [], "it has not read the first message");
        session.shown(id, took, now);
        next();
        for row in 1..=9 {
            let look = ViewRequest::Viewport { sheet: "s0".into(), rows: [row, row + 50], cols: [0, 9] };
            session.ask(id, Numbered { n: 0, layout_id: None, seen: None, request: Request::View(look) });
            assert_eq!(session.free(now + took * 3), [], "a pause of four times the message");
        }
        assert_eq!(session.free(now + took * 4), [id]);
        session.show(id);
        assert_eq!(next()["view"]["row"], 9);
        session.shown(id, Duration::from_micros(100), now);
        assert_eq!(session.free(now), [id], "no pause after a cheap message");
    }
}
