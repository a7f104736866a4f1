//! Answers to messages about tables, see [`tables`](super::super::tables).

use std::sync::Arc;

use rustidocs_calc::Values;
use rustidocs_calc::view::filter::{FilterChange, Refiltered, read_limit};
use rustidocs_calc::view::region::Region;
use rustidocs_calc::view::sort::SortKey;
use rustidocs_sheet::action::{Action, LineRange};
use rustidocs_sheet::address::column_name;
use rustidocs_sheet::{
    Area, Axis, Condition, EditError, InputContext, OwnFilter, OwnFilters, Position, Selection, Sheet,
};
use shared::limits::{
    FILTER_BYTES_MAX, LONG_MESSAGE_BYTES_MAX, SHEET_ACTION_CELLS_MAX, SHEET_ACTION_LINES_MAX,
    SHEET_SIZE_RUNS_MAX, SORT_KEYS_MAX, VIEWER_FILTERED_ROWS_MAX,
};

use super::super::bounds::check_copies;
use super::super::frame::ShownCell;
use super::super::request::{self, Refusal};
use super::super::tables::{AskedCondition, Columns, KeptFilter, ShownChoices, SortBy, TableRequest};
use super::frames::pair;
use super::{ACTION_BYTES_MAX, Live, ViewerId};

/// Most cells of a column that a browser measures.
const MEASURED_MAX: usize = 50;
/// Longest text that is measured, characters. No column is as wide.
const MEASURED_CHARS_MAX: usize = 150;

/// Most bytes of the conditions in all filters of one person. The service keeps them for each browser.
const OWN_BYTES_MAX: usize = 4 * FILTER_BYTES_MAX;

/// An action, and the cells that are selected afterwards.
type Next = (Action, Option<Selection>);

impl Live {
    pub(super) fn ask_about_table(&mut self, from: ViewerId, asked: TableRequest) -> Result<(), Refusal> {
        let Some(viewer) = self.viewers.get_mut(&from) else { return Ok(()) };
        if asked.is_edit() && !viewer.rights.write {
            return Err(Refusal::ReadOnly);
        }
        let workbook = self.document.workbook();
        let here = |id: &str| request::sheet(workbook, id);
        let (id, (action, selected)) = match asked {
            TableRequest::Columns { sheet, area } => {
                let sheet = here(&sheet)?;
                let region = table(&self.values, sheet, &request::selection(sheet, &area)?)?;
                viewer.stale.tables.columns = Some(columns(&self.values, sheet, region));
                return Ok(());
            }
            TableRequest::Choices { sheet, col } => {
                let sheet = here(&sheet)?;
                let col = col.position(sheet, Axis::Col).ok_or(Refusal::Gone)?;
                let (filter, own) = sheet.filter().ok_or(Refusal::Gone)?;
                let condition = sheet.cols().at(col).and_then(|col| filter.conditions.get(&col)).cloned();
                let choices = self.values.choices(sheet, &filter, col);
                viewer.stale.tables.choices = Some(ShownChoices::new(col, choices, condition, own));
                return Ok(());
            }
            TableRequest::Longest { sheet, col } => {
                let sheet = here(&sheet)?;
                let col = col.position(sheet, Axis::Col).ok_or(Refusal::Gone)?;
                let cells = self.values.longest(sheet, col, MEASURED_MAX);
                let at = Position { row: 0, col };
                let cells = cells.into_iter().map(|look| ShownCell::from_look(look, at, MEASURED_CHARS_MAX));
                viewer.stale.tables.longest = Some(cells.collect());
                return Ok(());
            }
            TableRequest::Filter { sheet, area } => {
                let selection = request::selection(here(&sheet)?, &area)?;
                return self.refilter(from, &sheet, FilterChange::Toggle(selection));
            }
            TableRequest::Condition { sheet, col, condition, everybody } => {
                let col = col.position(here(&sheet)?, Axis::Col).ok_or(Refusal::Gone)?;
                let condition = condition.map(|asked| read_condition(asked, &viewer.context)).transpose()?;
                return self.refilter(from, &sheet, FilterChange::Set(col, condition, everybody));
            }
            TableRequest::Again { sheet } => return self.refilter(from, &sheet, FilterChange::Again),
            TableRequest::ShowAll { sheet } => return self.refilter(from, &sheet, FilterChange::ShowAll),
            TableRequest::Restore(kept) => {
                // Somebody may have deleted the sheet meanwhile.
                let Some(sheet) = workbook.sheet(&kept.sheet) else { return Ok(()) };
                let Some(filter) = kept.restored(sheet) else { return Ok(()) };
                let mut own = viewer.own_filters.clone();
                let id = sheet.id().clone();
                own.insert(id.clone(), Arc::new(filter));
                check_own(sheet, &own)?;
                viewer.own_filters = own;
                self.document.set_own_filters(&viewer.own_filters);
                if let Err(why) = self.refilter(from, &id, FilterChange::Again) {
                    tracing::debug!(%why, "a filter is not restored");
                }
                return Ok(());
            }
            TableRequest::Sort { sheet, area, by, header } => {
                let next = sorted(&self.values, here(&sheet)?, &area, &by, header)?;
                (sheet, next)
            }
            TableRequest::Continue { sheet, from, into, copies } => {
                let next = continued(here(&sheet)?, &from, into.as_ref(), copies)?;
                (sheet, next)
            }
            TableRequest::InsertAfter { sheet, area, axis } => {
                let selection = request::selection(here(&sheet)?, &area)?;
                let lines = bounded(LineRange::selected(axis.axis(), &selection))?;
                (sheet, (Action::Insert(lines.after()), None))
            }
            TableRequest::Move { sheet, area, axis, to, back } => {
                let (axis, here) = (axis.axis(), here(&sheet)?);
                let to = to.map(|to| to.position(here, axis).ok_or(Refusal::Gone)).transpose()?;
                let next = moved(here, request::selection(here, &area)?, axis, to, !back)?;
                (sheet, next)
            }
            TableRequest::Outline { sheet, area, axis, change } => {
                let lines = LineRange::selected(axis.axis(), &request::selection(here(&sheet)?, &area)?);
                (sheet, (change.action(lines), None))
            }
            TableRequest::Freeze { sheet, axis, count } => {
                (sheet, (Action::Freeze(axis.axis(), count), None))
            }
        };
        let bytes =
            if matches!(action, Action::Continue(..)) { LONG_MESSAGE_BYTES_MAX } else { ACTION_BYTES_MAX };
        self.edit(from, bytes, |document| document.act(&id, &action))?;
        let selected = match action {
            Action::Collapse(lines, true) => self.seen_after(from, &id, lines.axis),
            _ => selected,
        };
        if let (Some(viewer), Some(Selection { active, extent })) = (self.viewers.get_mut(&from), selected) {
            viewer.stale.select = Some([pair(active), pair(extent)]);
        }
        Ok(())
    }

    /// Returns the cell that is selected after a group was collapsed, if the active one is hidden now.
    fn seen_after(&self, from: ViewerId, id: &str, axis: Axis) -> Option<Selection> {
        let selected =
            self.viewers.get(&from)?.selected.as_ref().filter(|selected| *selected.sheet == *id)?;
        let sheet = self.document.workbook().sheet(id)?;
        let active = selected.positions(sheet)?.active;
        Some(sheet.next_seen(axis, active)).filter(|seen| *seen != active).map(Selection::cell)
    }

    fn refilter(&mut self, from: ViewerId, id: &str, change: FilterChange) -> Result<(), Refusal> {
        let Some(viewer) = self.viewers.get(&from) else { return Ok(()) };
        let sheet = request::sheet(self.document.workbook(), id)?;
        let next = self.values.refilter(sheet, change).ok_or(Refusal::NoTable)?;
        let next = match next {
            // Who may only read goes on with a filter of their own.
            Refiltered::Shared(Action::Filter(Some(filter), hidden)) if !viewer.rights.write => {
                Refiltered::Own(Some(Arc::new(OwnFilter { filter, hidden: hidden.into() })))
            }
            other => other,
        };
        let mut own = viewer.own_filters.clone();
        let action = next.settle(sheet, &mut own);
        check_own(sheet, &own)?;
        if let Some(action) = action {
            self.edit(from, ACTION_BYTES_MAX, |document| document.act(id, &action))?;
        }
        if let Some(viewer) = self.viewers.get_mut(&from) {
            viewer.stale.tables.own_filters = Some(KeptFilter::all(self.document.workbook(), &own));
            viewer.own_filters = own;
            viewer.stale.all();
        }
        Ok(())
    }
}

fn table(values: &Values, sheet: &Sheet, selection: &Selection) -> Result<Region, Refusal> {
    values.region(sheet, selection).ok_or(Refusal::NoTable)
}

fn columns(values: &Values, sheet: &Sheet, Region { area, header }: Region) -> Columns {
    let name = |col: usize| {
        let key = sheet.key_at(area.first_row, col);
        let shown = key.map(|key| values.shown(sheet, key)).filter(|name| !name.is_empty());
        shown.unwrap_or_else(|| column_name(col)).chars().take(MEASURED_CHARS_MAX).collect()
    };
    Columns { col: area.first_col, names: (area.first_col..=area.last_col).map(name).collect(), header }
}

/// Refuses more lines than one action may change.
fn bounded(lines: LineRange) -> Result<LineRange, Refusal> {
    if lines.count <= SHEET_ACTION_LINES_MAX { Ok(lines) } else { Err(EditError::TooLarge.into()) }
}

fn sorted(
    values: &Values,
    sheet: &Sheet,
    area: &request::Area,
    by: &[SortBy],
    header: Option<bool>,
) -> Result<Next, Refusal> {
    let found = table(values, sheet, &request::selection(sheet, area)?)?;
    let region = Region { header: header.unwrap_or(found.header), ..found };
    let data = region.data().ok_or(Refusal::NoTable)?;
    if by.len() > SORT_KEYS_MAX || data.rows().saturating_mul(by.len()) > SHEET_ACTION_CELLS_MAX {
        return Err(EditError::TooLarge.into());
    }
    let key = |by: &SortBy| {
        let col = by.col.position(sheet, Axis::Col).ok_or(Refusal::Gone)?;
        Ok(SortKey { col: col.clamp(data.first_col, data.last_col), descending: by.down })
    };
    let keys = by.iter().map(key).collect::<Result<Vec<_>, Refusal>>()?;
    Ok((Action::Arrange(data, values.sorted_rows(sheet, data, &keys)), None))
}

fn continued(
    sheet: &Sheet,
    from: &request::Area,
    into: Option<&request::Area>,
    copies: bool,
) -> Result<Next, Refusal> {
    let from = request::selection(sheet, from)?.area();
    let into = match into {
        Some(into) => request::selection(sheet, into)?.area(),
        None => Area { last_row: sheet.fill_end(from).unwrap_or(from.last_row), ..from },
    };
    check_copies(sheet, from, into)?;
    let active = Position { row: into.first_row, col: into.first_col };
    let extent = Position { row: into.last_row, col: into.last_col };
    Ok((Action::Continue(from, into, copies), Some(Selection { active, extent })))
}

fn moved(
    sheet: &Sheet,
    selection: Selection,
    axis: Axis,
    to: Option<usize>,
    forward: bool,
) -> Result<Next, Refusal> {
    let lines = bounded(LineRange::selected(axis, &selection))?;
    let to = to.or_else(|| lines.step(sheet, forward)).ok_or(EditError::Beyond)?;
    let stays = (lines.at..=lines.at + lines.count).contains(&to);
    let place = |at: usize| if stays { at } else { at - lines.at + lines.moved(to) };
    let place = |at: Position| match axis {
        Axis::Row => Position { row: place(at.row), ..at },
        Axis::Col => Position { col: place(at.col), ..at },
    };
    let selected = Selection { active: place(selection.active), extent: place(selection.extent) };
    Ok((Action::Move(lines, to), Some(selected)))
}

/// Refuses filters for which a browser or the service has no room.
fn check_own(sheet: &Sheet, own: &OwnFilters) -> Result<(), Refusal> {
    let rows: usize = own.values().map(|own| own.hidden.len()).sum();
    let hidden = own.get(sheet.id()).map(|own| own.hidden.iter()).into_iter().flatten();
    let mut places: Vec<usize> = hidden.filter_map(|row| sheet.rows().position(*row)).collect();
    places.sort_unstable();
    let runs = places.chunk_by(|one, other| one + 1 == *other).count();
    let bytes = |condition: &Condition| match condition {
        Condition::Values(texts) | Condition::Except(texts) => {
            texts.iter().map(|text| text.len() + size_of::<String>()).sum::<usize>()
        }
        Condition::Contains(text) => text.len(),
        _ => 0,
    };
    let bytes: usize = own.values().flat_map(|own| own.filter.conditions.values()).map(bytes).sum();
    let fits = rows <= VIEWER_FILTERED_ROWS_MAX && runs <= SHEET_SIZE_RUNS_MAX && bytes <= OWN_BYTES_MAX;
    if fits { Ok(()) } else { Err(EditError::TooLarge.into()) }
}

fn read_condition(asked: AskedCondition, context: &InputContext) -> Result<Condition, Refusal> {
    let read = |text: &str| read_limit(text, context).ok_or(Refusal::NoNumber);
    Ok(match asked {
        AskedCondition::Values(values) => Condition::Values(values),
        AskedCondition::Except(values) => Condition::Except(values),
        AskedCondition::Contains(text) => Condition::Contains(text),
        AskedCondition::Greater(text) => Condition::Greater(read(&text)?),
        AskedCondition::Less(text) => Condition::Less(read(&text)?),
        AskedCondition::Between(one, other) => Condition::Between(read(&one)?, read(&other)?),
        AskedCondition::Empty => Condition::Empty,
        AskedCondition::Filled => Condition::Filled,
    })
}
