//! The state of one sheet document that browsers show. Requests of browsers and updates of the room go in;
//! edits and frames come out. It has no socket, no task and no clock.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use rustidocs_calc::view::clipboard::Copied;
use rustidocs_calc::{Calculator, Values};
use rustidocs_document::BadUpdate;
use rustidocs_document::people::person::Person;
use rustidocs_sheet::changes::{PARTIAL, REORDERED};
use rustidocs_sheet::{Author, CellKey, Change, Edit, EditError, Position, Sheet, SheetDocument, SheetId};
use shared::limits::{DOCUMENT_BYTES_MAX, LONG_MESSAGE_BYTES_MAX, SHEET_VIEW_CELLS_MAX, SHEET_VIEWERS_MAX};
use shared::protocol::StateVector;
use shared::rt::time::{Duration, Instant};

use super::bounds::{check_copy, check_paste};
use super::charts;
use super::frame::{Forms, Note};
use super::people::People;
use super::request::{self, Numbered, Refusal, Request};
use super::screen::Screen;
use super::search::Search;
use super::summary::Summaries;
use super::viewer::{self, Selected, Viewer};
use crate::auth::Rights;
use crate::outbox::CloseReason;

mod acting;
mod frames;
mod tables;

/// Id of a browser in its sheet. It is never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ViewerId(u64);

/// Room in the document that an ordinary action needs at most, bytes.
const ACTION_BYTES_MAX: usize = 8 * 1024 * 1024;

/// A message to a browser that takes this long to make holds up the others.
const FRAME_COSTLY: Duration = Duration::from_millis(1);

/// Length of the pause after it, in times of the message.
const FRAME_PAUSE_FACTOR: u32 = 4;

/// One sheet document and its browsers.
pub struct Live {
    document: SheetDocument,
    calculator: Option<Calculator>,
    values: Arc<Values>,
    /// Number of rows and columns with content, for each sheet for which it is known.
    used: BTreeMap<SheetId, Position>,
    viewers: BTreeMap<ViewerId, Viewer>,
    joined: u64,
    /// The people in the document.
    pub(super) people: People,
    /// Edits that were not handed over yet.
    edits: Vec<Bytes>,
    /// Number of all edits.
    made: u64,
    /// Number of saved edits.
    saved: u64,
    /// Length of the document and of every edit since, bytes.
    bytes: usize,
    summaries: Summaries,
    drawn: charts::Drawn,
    online: bool,
    broken: bool,
}

impl Live {
    /// Makes the state of a document whose encoded form had `bytes` bytes. Without a calculator, formulas
    /// show nothing.
    pub fn new(document: SheetDocument, bytes: usize, calculator: Option<Calculator>) -> Live {
        let mut live = Live {
            document,
            calculator,
            values: Arc::default(),
            used: BTreeMap::new(),
            viewers: BTreeMap::new(),
            joined: 0,
            people: People::default(),
            edits: Vec::new(),
            made: 0,
            saved: 0,
            bytes,
            summaries: Summaries::default(),
            drawn: charts::Drawn::default(),
            online: true,
            broken: false,
        };
        if let Some(calculator) = &mut live.calculator {
            calculator.load(live.document.workbook());
        }
        live
    }

    /// Adds a browser.
    pub fn join(&mut self, screen: Screen, rights: Rights) -> Result<ViewerId, CloseReason> {
        if self.viewers.len() >= SHEET_VIEWERS_MAX {
            return Err(CloseReason::Full("people in this sheet"));
        }
        let Some(first) = self.document.workbook().sheets().first() else {
            return Err(CloseReason::Damaged("the document has no sheet".into()));
        };
        self.joined += 1;
        let id = ViewerId(self.joined);
        let client = self.people.join(Person::new("", None));
        self.viewers.insert(id, Viewer::new(screen, rights, client, first.id().clone()));
        Ok(id)
    }

    /// Changes the rights of a browser.
    pub fn allow(&mut self, id: ViewerId, rights: Rights) {
        if let Some(viewer) = self.viewers.get_mut(&id) {
            viewer.rights = rights;
            if !rights.write {
                viewer.copied = None;
            }
        }
    }

    /// Removes a browser.
    pub fn leave(&mut self, id: ViewerId) {
        if let Some(viewer) = self.viewers.remove(&id) {
            self.people.leave(viewer.client);
            if !self.broken {
                self.document.forget_author(id.author());
            }
        }
    }

    /// Returns true if no browser shows the document.
    pub fn is_unused(&self) -> bool {
        self.viewers.is_empty()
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
        self.viewers.values().for_each(|viewer| viewer.screen.close(reason.clone()));
    }

    /// Takes the new edits, in order.
    pub fn take_edits(&mut self) -> Vec<Bytes> {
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
        self.viewers.values_mut().for_each(|viewer| viewer.saved_through(edits));
    }

    /// Records that some time has passed, so that large selections are summed up again.
    pub fn tick(&mut self) {
        self.summaries.tick();
    }

    /// Records if the room can be reached.
    pub fn set_online(&mut self, online: bool) {
        self.online = online;
    }

    /// Returns the state vector of the document.
    pub fn known(&self) -> StateVector {
        self.document.document().state_vector()
    }

    /// Returns the update that a peer lacks. `None` if the document is broken.
    pub fn missing(&self, known: &StateVector) -> Option<Vec<u8>> {
        self.document.document().encode_since(known).ok()
    }

    /// Applies updates of the room.
    pub fn receive(&mut self, updates: &[Bytes]) {
        let updates: Vec<&[u8]> = updates.iter().map(|update| &update[..]).collect();
        let (changes, outcomes) = self.document.apply(&updates);
        for bad in outcomes.into_iter().filter_map(Result::err) {
            tracing::warn!(%bad, "a sheet does not take an update of its room");
            self.broken |= matches!(bad, BadUpdate::Engine | BadUpdate::NoRoom);
        }
        self.bytes += updates.iter().map(|update| update.len()).sum::<usize>();
        self.changed(&changes);
    }

    /// Takes the new values of formulas.
    pub fn computed(&mut self) {
        let Some(calculator) = &self.calculator else { return };
        let before = std::mem::replace(&mut self.values, calculator.values());
        if Arc::ptr_eq(&before, &self.values) {
            return;
        }
        let shown: BTreeSet<SheetId> = self.viewers.values().map(|viewer| viewer.sheet.clone()).collect();
        for sheet in shown {
            let changed = self.values.changed_since(&before, &sheet);
            self.touch(&sheet, &changed);
            // A new value may make another cell a duplicate, or no duplicate any more.
            let spreads = self.document.workbook().sheet(&sheet).is_some_and(Sheet::finds_duplicates);
            if spreads && !changed.is_empty() {
                self.viewers_of(&sheet).for_each(|viewer| viewer.stale.view = true);
            }
        }
    }

    /// Returns the number of the latest change that formulas must follow.
    pub fn generation(&self) -> u64 {
        self.calculator.as_ref().map_or(0, Calculator::generation)
    }

    /// Returns true if the values of formulas include the change with this number.
    pub fn has_computed(&self, generation: u64) -> bool {
        self.calculator.as_ref().is_none_or(|calculator| calculator.has_computed(generation))
    }

    /// Carries out a request of a browser, with the latest values of formulas.
    pub fn ask(&mut self, from: ViewerId, asked: Numbered) {
        let Numbered { n, request } = asked;
        if request.needs_values() {
            self.computed();
        }
        let outcome = self.answer(from, n, request);
        self.conclude(from, n, outcome);
    }

    /// Tells a person the outcome of the request with this number. Only actions have another one than 0.
    pub fn conclude(&mut self, from: ViewerId, n: u64, outcome: Result<(), Refusal>) {
        let made = self.made;
        let Some(viewer) = self.viewers.get_mut(&from) else { return };
        if n > 0 {
            viewer.acted(n, made);
            viewer.saved_through(self.saved);
        }
        if let Err(why) = outcome {
            self.broken |= matches!(why, Refusal::Edit(EditError::Broken(_)));
            viewer.refuse(n, &why);
        }
    }

    fn answer(&mut self, from: ViewerId, n: u64, request: Request) -> Result<(), Refusal> {
        let Some(viewer) = self.viewers.get_mut(&from) else { return Ok(()) };
        // Numbers are copied as this person sees them.
        self.document.set_input_context(viewer.context);
        self.document.set_own_filters(&viewer.own_filters);
        let workbook = self.document.workbook();
        match request {
            Request::Person { name, color, locale, year, dark } => {
                viewer.stale.charts |= std::mem::replace(&mut viewer.pictures.is_dark, dark) != dark;
                let person = Person::new(&name, color.as_deref());
                self.people.update(viewer.client, |present| present.person = person);
                viewer.context.year = year;
                if let Some(locale) = locale {
                    viewer.context.locale = rustidocs_sheet::Locale::named(&locale.replace('-', "_"));
                    viewer.stale.all();
                    viewer.stale.formats = true;
                }
            }
            Request::Look { sheet, rows, cols } => {
                let sheet = request::sheet(workbook, &sheet)?.id().clone();
                let view = viewer::View::new(rows, cols).ok_or(Refusal::Edit(EditError::TooLarge))?;
                viewer.turn_to(&sheet);
                viewer.view = view;
                viewer.stale.view = true;
                viewer.stale.cells.clear();
            }
            Request::Select { sheet, area } => {
                let sheet = request::sheet(workbook, &sheet)?;
                let selection = request::selection(sheet, &area)?;
                let key = |at: Position| sheet.key_at(at.row, at.col).ok_or(Refusal::Gone);
                let (active, extent) = (key(selection.active)?, key(selection.extent)?);
                viewer.selected = Some(Selected { sheet: sheet.id().clone(), active, extent });
                (viewer.stale.content, viewer.stale.summary) = (true, active != extent);
                let cursor = sheet.cursor(&selection);
                self.people.update(viewer.client, |present| present.cursor = cursor);
            }
            Request::Jump { way, extend } => {
                let selected = viewer.selected.as_ref().ok_or(Refusal::Gone)?;
                let sheet = request::sheet(workbook, &selected.sheet)?;
                let selection = selected.positions(sheet).ok_or(Refusal::Gone)?;
                let moved = sheet.jump(selection, way.direction(), extend);
                viewer.stale.select = Some([frames::pair(moved.active), frames::pair(moved.extent)]);
            }
            Request::Find { query, back, here } => {
                viewer.stale.search = Some(Search { query, back, here });
            }
            Request::Go { name } => {
                let (sheet, area) = workbook.place(&name, &viewer.sheet).ok_or(Refusal::NoCell)?;
                viewer.turn_to(&sheet);
                viewer.stale.select =
                    Some([[area.first_row, area.first_col], [area.last_row, area.last_col]]);
            }
            Request::Copy { sheet, area, cut, print } => {
                let here = request::sheet(workbook, &sheet)?;
                let area = request::selection(here, &area)?.area();
                let used = *self.used.entry(here.id().clone()).or_insert_with(|| self.values.used(here));
                check_copy(here, &self.values, area, used)?;
                let cut = cut && viewer.rights.write;
                let (copied, html) = Copied::take(&self.document, &self.values, &sheet, area, cut)?;
                viewer.stale.copied = Some(Forms { n, text: copied.text().to_owned(), html });
                // Who may only read pastes elsewhere, and needs only the forms for the clipboard.
                if !print {
                    viewer.copied = viewer.rights.write.then_some(copied);
                }
            }
            Request::Paste { sheet, area, text, html } => {
                let into = request::selection(request::sheet(workbook, &sheet)?, &area)?.area();
                check_paste(into, &text, html.as_deref())?;
                let bytes =
                    if into.cells() > 1 { LONG_MESSAGE_BYTES_MAX } else { ACTION_BYTES_MAX + 2 * text.len() };
                let mut copied = viewer.copied.take();
                let pasted = self.edit(from, bytes, |document| {
                    Copied::paste(&mut copied, document, &sheet, into, &text, html.as_deref())
                });
                if let Some(viewer) = self.viewers.get_mut(&from) {
                    viewer.copied = copied;
                }
                pasted?;
            }
            Request::Table(asked) => self.ask_about_table(from, asked)?,
            Request::Sync { mark } => viewer.stale.synced = Some(mark),
            Request::Undo => self.edit(from, 0, |document| Ok(document.undo()?))?,
            Request::Redo => self.edit(from, 0, |document| Ok(document.redo()?))?,
            other => self.act(from, other)?,
        }
        Ok(())
    }

    /// Makes an edit for a browser. `bytes` is the room that it needs at most in the document.
    fn edit(
        &mut self,
        from: ViewerId,
        bytes: usize,
        edit: impl FnOnce(&mut SheetDocument) -> Result<Edit, EditError>,
    ) -> Result<(), Refusal> {
        let Some(viewer) = self.viewers.get(&from) else { return Ok(()) };
        if !viewer.rights.write {
            return Err(Refusal::ReadOnly);
        }
        if self.bytes + bytes > DOCUMENT_BYTES_MAX && bytes > 0 {
            // Edits that were taken back or typed over count only until the document is encoded again.
            let encoded = self.missing(&StateVector::new()).ok_or(Refusal::Full)?;
            self.bytes = encoded.len();
            if self.bytes + bytes > DOCUMENT_BYTES_MAX {
                return Err(Refusal::Full);
            }
        }
        self.document.set_input_context(viewer.context);
        self.document.act_for(from.author());
        let edit = edit(&mut self.document)?;
        self.made += edit.updates.len() as u64;
        self.bytes += edit.updates.iter().map(Vec::len).sum::<usize>();
        self.edits.extend(edit.updates.into_iter().map(Bytes::from));
        self.changed(&edit.changes);
        if let Some(viewer) = self.viewers.get_mut(&from).filter(|_| edit.is_partial) {
            viewer.tell(Note { n: 0, code: "partial", words: PARTIAL.to_owned() });
        }
        Ok(())
    }

    /// Marks what the browsers must draw again, and starts to compute the formulas that depend on it.
    fn changed(&mut self, changes: &[Change]) {
        if changes.is_empty() {
            return;
        }
        if let Some(calculator) = &mut self.calculator {
            calculator.follow(self.document.workbook(), changes);
        }
        for change in changes {
            match change {
                Change::Sheets | Change::Names => {
                    self.used.clear();
                    for viewer in self.viewers.values_mut() {
                        viewer.stale.all();
                        viewer.stale.tabs = true;
                    }
                }
                Change::Notes => self.viewers.values_mut().for_each(|viewer| {
                    (viewer.stale.cell_notes, viewer.stale.content) = (true, true);
                }),
                Change::Lines(sheet) => {
                    self.used.remove(sheet);
                    self.viewers_of(sheet).for_each(|viewer| viewer.stale.all());
                    // Formulas in other sheets may have other addresses now.
                    for Viewer { stale, .. } in self.viewers.values_mut() {
                        (stale.view, stale.content) = (true, true);
                    }
                }
                Change::Reordered(sheet) => {
                    let note = Note { n: 0, code: "reordered", words: REORDERED.to_owned() };
                    self.viewers_of(sheet).for_each(|viewer| viewer.tell(note.clone()));
                }
                Change::Torn(names) => {
                    let note = Note { n: 0, code: "torn", words: names.clone() };
                    self.viewers.values_mut().for_each(|viewer| viewer.tell(note.clone()));
                }
                Change::Cells(sheet, keys) | Change::Styles(sheet, Some(keys)) => self.touch(sheet, keys),
                Change::Styles(sheet, None) | Change::Merges(sheet) => {
                    self.viewers_of(sheet).for_each(|viewer| viewer.stale.looks());
                }
                Change::Charts(id) => self.viewers_of(id).for_each(|viewer| viewer.stale.charts = true),
            }
        }
    }

    fn viewers_of(&mut self, sheet: &SheetId) -> impl Iterator<Item = &mut Viewer> {
        self.viewers.values_mut().filter(move |viewer| viewer.sheet == *sheet)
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
        for viewer in self.viewers.values_mut() {
            let is_active = |selected: &Selected| selected.sheet == *id && keys.contains(&selected.active);
            viewer.stale.content |= viewer.selected.as_ref().is_some_and(is_active);
            if let Some(selected) = viewer.selected.as_ref().filter(|selected| selected.sheet == *id)
                && let Some(area) = selected.positions(sheet).map(|selection| selection.area())
            {
                let mut places = places.iter();
                viewer.stale.summary |= area.cells() > 1 && places.any(|at| area.contains((at.row, at.col)));
            }
            if viewer.sheet != *id {
                continue;
            }
            viewer.stale.used |= grown;
            viewer.stale.charts |= are_drawn;
            if places.len() > SHEET_VIEW_CELLS_MAX {
                viewer.stale.view = true;
            } else {
                places.iter().for_each(|at| viewer.touch(*at));
            }
        }
    }

    /// Tells the browsers who is here, if that has changed and if it is time.
    pub fn list_people(&mut self, now_ms: u64) {
        if self.people.list(now_ms) {
            self.viewers.values_mut().for_each(|viewer| viewer.stale.people = true);
        }
    }

    /// Returns the browsers that may get their next message: they have read the last one, and the pause after
    /// it is over.
    pub fn free(&self, now: Instant) -> Vec<ViewerId> {
        let is_free =
            |viewer: &Viewer| viewer.rests_until.is_none_or(|end| end <= now) && viewer.screen.is_free();
        self.viewers.iter().filter(|(_, viewer)| is_free(viewer)).map(|(id, _)| *id).collect()
    }

    /// Makes the next message for a browser, if anything has changed.
    pub fn show(&mut self, id: ViewerId) {
        if let Some(frame) = self.frame(id)
            && let Ok(json) = serde_json::to_string(&frame)
            && let Some(viewer) = self.viewers.get(&id)
        {
            viewer.screen.show(json);
        }
    }

    /// Records the time that a message for a browser took. After a costly one there is a pause, in which its
    /// changes gather. So nobody gets much of the sheet's time by looking somewhere else again and again.
    pub fn shown(&mut self, id: ViewerId, took: Duration, now: Instant) {
        if let Some(viewer) = self.viewers.get_mut(&id) {
            viewer.rests_until = (took >= FRAME_COSTLY).then(|| now + took * FRAME_PAUSE_FACTOR);
        }
    }
}

impl ViewerId {
    fn author(self) -> Author {
        Author(self.0)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use serde_json::Value;

    use super::super::screen::Next;
    use super::*;

    #[test]
    fn who_looks_elsewhere_all_the_time_gets_the_latest_view_after_a_pause() {
        let mut live = Live::new(SheetDocument::new(7).unwrap(), 0, None);
        let screen = Screen::new(Arc::default());
        let id = live.join(screen.clone(), Rights { write: true }).unwrap();
        let (now, took) = (Instant::now(), Duration::from_millis(20));
        let next = || match screen.next().now_or_never() {
            Some(Next::Frame(frame)) => serde_json::from_str::<Value>(&frame).unwrap(),
            other => panic!("{other:?}"),
        };
        assert_eq!(live.free(now), [id]);
        live.show(id);
        assert_eq!(live.free(now), [], "it has not read the first message");
        live.shown(id, took, now);
        next();
        for row in 1..=9 {
            let look = Request::Look { sheet: "s0".into(), rows: [row, row + 50], cols: [0, 9] };
            live.ask(id, Numbered { n: 0, request: look });
            assert_eq!(live.free(now + took * 3), [], "a pause of four times the message");
        }
        assert_eq!(live.free(now + took * 4), [id]);
        live.show(id);
        assert_eq!(next()["view"]["row"], 9);
        live.shown(id, Duration::from_micros(100), now);
        assert_eq!(live.free(now), [id], "no pause after a cheap message");
    }
}
