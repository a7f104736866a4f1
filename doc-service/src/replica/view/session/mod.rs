//! The state machine for a spreadsheet that is open in web clients. It consumes client requests and room
//! updates, and produces edits and view updates. It does not own a socket, task or clock.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use rustidocs_calc::{CalcStatus, EvaluatorClient, Values};
use rustidocs_document::users::AccessRole;
use rustidocs_document::users::Author;
use rustidocs_document::users::collaborator::Collaborator;
use rustidocs_document::{ApplyOutcome, UpdateValidationError};
use rustidocs_editor::user::SelectedCells;
use rustidocs_editor::{CommandLimits, CommandRejection, EditorUser};
use rustidocs_runtime::time::{Duration, Instant};
use rustidocs_sheet::{
    AuthorId, CellKey, EditError, InputContext, Position, SheetDocument, SheetId, Workbook, WorkbookChange,
};
use shared::limits::{SHEET_VIEW_CELLS_MAX, SHEET_VIEWERS_MAX};
use shared::protocol::StateVector;
use tokio::sync::Notify;

use super::charts;
use super::client::SheetClient;
use super::layouts::Layouts;
use super::request::{BrowserRequest, RequestError, SequencedRequest};
use super::summary::Summarizer;
use super::view_outbox::ViewOutbox;
use crate::auth::Permissions;
use crate::replica::presence::Collaborators;
use crate::runtime::outbox::CloseReason;
use crate::store::export::WorkbookState;

mod commands;
mod queries;
mod view_updates;

/// A web client's id within its spreadsheet. Never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SheetClientId(u64);

/// The build time threshold for expensive view updates. Updates that take this long delay other web clients.
const FRAME_COSTLY: Duration = Duration::from_millis(1);

/// Cooldown after an expensive view update, as a multiple of its build time.
const FRAME_PAUSE_FACTOR: u32 = 4;

/// Maximum age of `NOW()` and `TODAY()` in API reads.
const CLOCK_AGE_MAX: Duration = Duration::from_secs(60);

/// How long a calculation runs before it is reported to web clients.
const REPORT_CALCULATION_AFTER: Duration = Duration::from_millis(300);

/// A spreadsheet and its web clients.
pub struct SheetSession {
    document: SheetDocument,
    /// The formula evaluator, started when values are first needed.
    evaluator: Option<EvaluatorClient>,
    on_values: Arc<Notify>,
    /// The evaluator's generation, and when it was first seen.
    calculated: Option<(u64, Instant)>,
    values: Arc<Values>,
    /// The calculation state that web clients show.
    status: CalcStatus,
    calculating_since: Option<Instant>,
    /// Number of used rows and columns per sheet, where known.
    used: BTreeMap<SheetId, Position>,
    clients: BTreeMap<SheetClientId, SheetClient>,
    joined: u64,
    /// The document's collaborators.
    pub(crate) people: Collaborators,
    /// Edits that have not been forwarded to the room yet.
    edits: Vec<(Bytes, Author)>,
    /// Total number of edits.
    made: u64,
    /// Number of saved edits.
    saved: u64,
    /// Size of the document plus all later edits, in bytes.
    bytes: usize,
    layouts: Layouts,
    summaries: Summarizer,
    drawn: charts::ChartCache,
    pub(crate) online: bool,
    broken: bool,
}

impl SheetSession {
    /// Creates the session for a document whose encoded size was `bytes`. `on_values` is notified when
    /// formulas have new values.
    pub fn new(document: SheetDocument, bytes: usize, on_values: Arc<Notify>) -> SheetSession {
        SheetSession {
            document,
            evaluator: None,
            calculated: None,
            on_values,
            values: Arc::default(),
            status: CalcStatus::Done,
            calculating_since: None,
            used: BTreeMap::new(),
            clients: BTreeMap::new(),
            joined: 0,
            people: Collaborators::default(),
            edits: Vec::new(),
            made: 0,
            saved: 0,
            bytes,
            layouts: Layouts::default(),
            summaries: Summarizer::default(),
            drawn: charts::ChartCache::default(),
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
            Err(error) => tracing::error!(%error, "failed to spawn the formula thread"),
        }
    }

    /// Adds a web client.
    ///
    /// # Errors
    ///
    /// Fails if the document has too many users or has no sheets.
    pub fn join(
        &mut self,
        view_outbox: ViewOutbox,
        permissions: Permissions,
        author: Author,
    ) -> Result<SheetClientId, CloseReason> {
        if self.clients.len() >= SHEET_VIEWERS_MAX {
            return Err(CloseReason::Full("users in this spreadsheet"));
        }
        self.start_evaluator();
        let Some(first) = self.document.workbook().first_visible_sheet() else {
            return Err(CloseReason::Damaged("the document has no sheets".into()));
        };

        self.joined += 1;
        let id = SheetClientId(self.joined);
        let person = Collaborator::new(&author.shown_name(""), None);
        let user = EditorUser {
            id: AuthorId(id.0),
            role: role(permissions),
            bounds: CommandLimits::Shared,
            ..EditorUser::writer(&person.name)
        };

        let awareness_id = self.people.join(person);
        let client = SheetClient::new(view_outbox, user, author, awareness_id, first.id().clone());
        self.clients.insert(id, client);
        Ok(id)
    }

    /// Changes a web client's permissions.
    pub fn set_permissions(&mut self, id: SheetClientId, permissions: Permissions) {
        if let Some(client) = self.clients.get_mut(&id) {
            client.user.role = role(permissions);
            client.stale.conflicts = true;
            if !permissions.write {
                client.user.clipboard = None;
            }
        }
    }

    /// Removes a web client.
    pub fn leave(&mut self, id: SheetClientId) {
        if let Some(client) = self.clients.remove(&id) {
            self.people.leave(client.awareness_id);
            if !self.broken {
                self.document.remove_author(client.user.id);
            }
        }
    }

    /// Returns true if no web client has the document open.
    pub fn is_unused(&self) -> bool {
        self.clients.is_empty()
    }

    /// Returns true if the document is unusable and must be reloaded.
    pub fn is_broken(&self) -> bool {
        self.broken
            || self.document.document().is_broken()
            || self.document.document().has_client_id_conflict()
    }

    /// Returns true if every edit is saved.
    pub fn is_saved(&self) -> bool {
        self.saved == self.made
    }

    /// Disconnects all web clients.
    pub fn close_all(&self, reason: &CloseReason) {
        for client in self.clients.values() {
            client.view_outbox.close(reason.clone());
        }
    }

    /// Takes the new edits, in order.
    pub fn take_edits(&mut self) -> Vec<(Bytes, Author)> {
        std::mem::take(&mut self.edits)
    }

    /// Total number of edits so far.
    pub fn edit_count(&self) -> u64 {
        self.made
    }

    /// Counts an edit that did not come from a command, such as an empty edit.
    pub fn count_edit(&mut self) {
        self.made += 1;
    }

    /// Records that all edits up to this number are saved.
    pub fn mark_saved_through(&mut self, edits: u64) {
        self.saved = self.saved.max(edits);
        for client in self.clients.values_mut() {
            client.mark_saved_through(edits);
        }
    }

    /// Starts a new tick, which resets the budget for summarizing large selections.
    pub fn tick(&mut self, now: Instant) {
        self.summaries.tick();
        self.calculated_at(now);

        let status = self.evaluator.as_ref().map(EvaluatorClient::status).unwrap_or_default();
        self.calculating_since =
            (status == CalcStatus::Running).then(|| self.calculating_since.unwrap_or(now));
        if self.calculating_since.is_none_or(|since| now - since >= REPORT_CALCULATION_AFTER) {
            self.status = status;
        }
    }

    /// Recalculates the workbook if its `NOW()` or `TODAY()` values are out of date, since a replica can stay
    /// open for days without an edit. Returns true if a recalculation was needed.
    pub fn refresh_clock(&mut self, now: Instant) -> bool {
        if now - self.calculated_at(now) < CLOCK_AGE_MAX {
            return false;
        }

        self.calculated = None;
        let workbook = self.document.workbook();
        let Some(evaluator) = &mut self.evaluator else { return false };
        if !mentions_function(workbook, &["NOW", "TODAY"]) {
            return false;
        }
        evaluator.load(workbook);
        true
    }

    fn calculated_at(&mut self, now: Instant) -> Instant {
        let generation = self.generation();
        self.calculated.take_if(|(seen, _)| *seen != generation);
        self.calculated.get_or_insert((generation, now)).1
    }

    /// Returns an update with the edits that a peer is missing, or `None` if the document is corrupt.
    pub fn encode_missing_edits(&self, known: &StateVector) -> Option<Vec<u8>> {
        self.document.document().encode_since(known).ok()
    }

    /// Applies updates from the room. Returns whether the workbook changed, along with the result of each
    /// update.
    pub fn receive(&mut self, updates: &[&[u8]]) -> (bool, Vec<Result<ApplyOutcome, UpdateValidationError>>) {
        let (changes, results) = self.document.apply(updates);
        self.bytes += updates.iter().map(|update| update.len()).sum::<usize>();
        self.on_changes(&changes);
        (!changes.is_empty(), results)
    }

    /// Picks up new formula values.
    pub fn on_computed(&mut self) {
        let Some(evaluator) = &self.evaluator else { return };
        let before = std::mem::replace(&mut self.values, evaluator.values());
        if Arc::ptr_eq(&before, &self.values) {
            return;
        }

        self.invalidate_charts();
        let shown: BTreeSet<SheetId> = self.clients.values().map(|client| client.sheet.clone()).collect();
        self.used.retain(|sheet, _| shown.contains(sheet));
        for sheet in shown {
            let changed = self.values.changed_since(&before, &sheet);
            self.invalidate_cells(&sheet, &changed);
            let workbook = self.document.workbook();
            if workbook.sheet(&sheet).is_some_and(|sheet| self.values.needs_restyle(&before, sheet)) {
                for client in self.clients_on_sheet(&sheet) {
                    client.stale.view = true;
                }
            }
        }
    }

    /// Returns the current generation, which is the sequence number of the latest change that formula values
    /// must reflect.
    pub fn generation(&self) -> u64 {
        self.evaluator.as_ref().map_or(0, EvaluatorClient::generation)
    }

    /// Returns true if the formula values are up to date as of the given generation.
    pub fn has_computed(&self, generation: u64) -> bool {
        self.evaluator.as_ref().is_none_or(|evaluator| evaluator.has_computed(generation))
    }

    /// Executes a web client request with the latest formula values.
    pub fn handle_request(&mut self, from: SheetClientId, asked: SequencedRequest) {
        let SequencedRequest { n, layout_id, seen, request } = asked;
        if let Some(client) = self.clients.get_mut(&from) {
            client.user.seen = seen;
        }
        if request.needs_values() {
            self.on_computed();
        }

        let outcome = match request {
            BrowserRequest::View(request) => self.query(from, layout_id, request).map_err(RequestError::from),
            BrowserRequest::Command(command) => self.command(from, n, layout_id, command),
        };
        self.report_result(from, n, outcome);
    }

    /// Reports the result of the request with this number. Only actions have a nonzero number.
    pub fn report_result(&mut self, from: SheetClientId, n: u64, outcome: Result<(), RequestError>) {
        let made = self.made;
        let Some(client) = self.clients.get_mut(&from) else { return };
        if n > 0 {
            client.record_action(n, made);
            client.mark_saved_through(self.saved);
        }
        if let Err(why) = outcome {
            self.broken |=
                matches!(why, RequestError::Rejected(CommandRejection::Edit(EditError::Broken(_))));
            client.reject(n, &why);
        }
    }

    /// Invalidates the affected parts of each web client's view and starts recalculating dependent formulas.
    fn on_changes(&mut self, changes: &[WorkbookChange]) {
        if changes.is_empty() {
            return;
        }
        if let Some(evaluator) = &mut self.evaluator {
            evaluator.apply_changes(self.document.workbook(), changes);
        }
        if changes.iter().any(WorkbookChange::moves_cells) {
            self.layouts.invalidate();
        }
        self.invalidate_charts();

        for change in changes {
            match change {
                WorkbookChange::Sheets | WorkbookChange::Names => {
                    self.used.clear();
                    for client in self.clients.values_mut() {
                        client.stale.invalidate_all();
                        client.stale.tabs = true;
                    }
                }
                WorkbookChange::Notes => {
                    for client in self.clients.values_mut() {
                        client.stale.cell_notes = true;
                        client.stale.content = true;
                    }
                }
                WorkbookChange::Conflicts => {
                    for client in self.clients.values_mut() {
                        client.stale.conflicts = true;
                    }
                }
                WorkbookChange::Dimension(sheet) => {
                    self.used.remove(sheet);
                    for client in self.clients_on_sheet(sheet) {
                        client.stale.invalidate_all();
                    }
                    // References in names and in other sheets' formulas may have changed.
                    let has_names = self.document.workbook().stored_names().next().is_some();
                    for SheetClient { stale, .. } in self.clients.values_mut() {
                        stale.view = true;
                        stale.content = true;
                        stale.tabs |= has_names;
                    }
                }
                WorkbookChange::Cells(sheet, keys) | WorkbookChange::Styles(sheet, Some(keys)) => {
                    self.invalidate_cells(sheet, keys)
                }
                WorkbookChange::Styles(sheet, None) | WorkbookChange::Merges(sheet) => {
                    for client in self.clients_on_sheet(sheet) {
                        client.stale.invalidate_styles();
                    }
                }
                WorkbookChange::Charts(id) => {
                    for client in self.clients_on_sheet(id) {
                        client.stale.charts = true;
                    }
                }
            }
        }
    }

    fn clients_on_sheet(&mut self, sheet: &SheetId) -> impl Iterator<Item = &mut SheetClient> {
        self.clients.values_mut().filter(move |client| client.sheet == *sheet)
    }

    /// Invalidates charts whose data may be in any sheet.
    fn invalidate_charts(&mut self) {
        for client in self.clients.values_mut() {
            client.stale.charts |=
                self.document.workbook().sheet(&client.sheet).is_some_and(charts::may_depend_on_any_cell);
        }
    }

    /// Invalidates cells.
    fn invalidate_cells(&mut self, id: &SheetId, keys: &[CellKey]) {
        let Some(sheet) = self.document.workbook().sheet(id) else { return };
        let places = keys.iter().filter_map(|key| sheet.position(*key));
        let places: Vec<Position> = places.map(|(row, col)| Position { row, col }).collect();
        let are_drawn = charts::depends_on_cells(sheet, &places);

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
                    range.cell_count() > 1 && places.any(|at| range.contains((at.row, at.col)));
            }

            if client.sheet != *id {
                continue;
            }
            client.stale.used |= grown;
            client.stale.charts |= are_drawn;
            if places.len() > SHEET_VIEW_CELLS_MAX {
                client.stale.view = true;
            } else {
                for at in &places {
                    client.invalidate_cell(*at);
                }
            }
        }
    }

    /// Sends the collaborator list to web clients if it has changed and the minimum interval has elapsed.
    pub fn refresh_collaborators(&mut self, now_ms: u64) {
        if self.people.refresh_list(now_ms) {
            for client in self.clients.values_mut() {
                client.stale.people = true;
            }
        }
    }

    /// Returns the web clients that are ready for an update. A client is ready once it has read the previous
    /// update and its cooldown has ended.
    pub fn ready_clients(&self, now: Instant) -> Vec<SheetClientId> {
        let is_free = |client: &SheetClient| {
            client.rests_until.is_none_or(|end| end <= now) && client.view_outbox.is_free()
        };
        self.clients.iter().filter(|(_, client)| is_free(client)).map(|(id, _)| *id).collect()
    }

    /// Builds a web client's next update, if anything has changed.
    pub fn send_update(&mut self, id: SheetClientId) {
        if let Some(view_update) = self.view_update(id)
            && let Ok(json) = serde_json::to_string(&view_update)
            && let Some(client) = self.clients.get(&id)
        {
            client.view_outbox.put(json);
        }
    }

    /// Records how long a web client's update took. An expensive update triggers a cooldown, during which
    /// changes accumulate. This prevents a user from monopolizing the spreadsheet by scrolling constantly.
    pub fn record_update_time(&mut self, id: SheetClientId, took: Duration, now: Instant) {
        if let Some(client) = self.clients.get_mut(&id) {
            client.rests_until = (took >= FRAME_COSTLY).then(|| now + took * FRAME_PAUSE_FACTOR);
        }
    }
}

/// Returns true if any formula contains one of these uppercase names, even as part of another word.
pub(in crate::replica) fn mentions_function(workbook: &Workbook, names: &[&str]) -> bool {
    let mentions = |formula: &str| {
        let formula = formula.to_ascii_uppercase();
        names.iter().any(|name| formula.contains(name))
    };
    workbook.sheets().iter().flat_map(|sheet| sheet.formulas()).any(|(_, formula)| mentions(formula))
        || workbook.stored_names().any(|(_, formula)| mentions(formula))
}

fn role(permissions: Permissions) -> AccessRole {
    if permissions.write { AccessRole::Write } else { AccessRole::Read }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use serde_json::Value;

    use super::super::request::ViewRequest;
    use super::super::view_outbox::ViewWriterAction;
    use super::*;

    #[test]
    fn only_time_dependent_workbooks_are_periodically_recalculated() {
        for (formula, mentions) in [("=today()+1", true), ("=1+1", false)] {
            let mut document = SheetDocument::new(7).unwrap();
            document.enter_input("s0", Position::default(), formula).unwrap();
            let (mut session, now) = (SheetSession::new(document, 0, Arc::default()), Instant::now());
            session.start_evaluator();
            let refreshed = [0, 59, 60, 61].map(|age| session.refresh_clock(now + Duration::from_secs(age)));
            assert_eq!(refreshed, [false, false, mentions, false], "{formula}");
            assert_eq!(session.generation(), 1 + u64::from(mentions));
        }
    }

    #[test]
    fn rapid_scrolling_is_throttled() {
        let mut session = SheetSession::new(SheetDocument::new(7).unwrap(), 0, Arc::default());
        let view_outbox = ViewOutbox::new(Arc::default());
        let id = session.join(view_outbox.clone(), Permissions { write: true }, Author::default()).unwrap();
        let (now, took) = (Instant::now(), Duration::from_millis(20));
        let next = || match view_outbox.next().now_or_never() {
            Some(ViewWriterAction::Update(view_update)) => {
                serde_json::from_str::<Value>(&view_update).unwrap()
            }
            other => panic!("{other:?}"),
        };
        assert_eq!(session.ready_clients(now), [id]);
        session.send_update(id);
        assert_eq!(session.ready_clients(now), [], "the client has not read the first message yet");
        session.record_update_time(id, took, now);
        next();
        for row in 1..=9 {
            let look = ViewRequest::Viewport { sheet: "s0".into(), rows: [row, row + 50], cols: [0, 9] };
            session.handle_request(
                id,
                SequencedRequest { n: 0, layout_id: None, seen: None, request: BrowserRequest::View(look) },
            );
            assert_eq!(
                session.ready_clients(now + took * 3),
                [],
                "the pause should be four times as long as the message took"
            );
        }
        assert_eq!(session.ready_clients(now + took * 4), [id]);
        session.send_update(id);
        assert_eq!(next()["view"]["row"], 9);
        session.record_update_time(id, Duration::from_micros(100), now);
        assert_eq!(session.ready_clients(now), [id], "a cheap message should not cause a pause");
    }
}
