//! What people do with tables: sort, filter, continue cells, freeze and move lines.

use std::rc::Rc;

use gtk::prelude::*;
use gtk::{gdk, gio};
use relm4::{adw, gtk};
use rustidocs_calc::Values;
use rustidocs_calc::view::filter::{FilterChange, read_limit};
use rustidocs_calc::view::region::Region;
use rustidocs_calc::view::sort::SortKey;
use rustidocs_sheet::action::{Action, LineRange};
use rustidocs_sheet::address::column_name;
use rustidocs_sheet::{Area, Axis, Condition, Line, Sheet};

use super::{Binding, BindingEvent};
use crate::sheet::filter_popover::{self, Chosen, ColumnFilter};
use crate::sheet::grid::marks::FilterMark;
use crate::sheet::grid::{GridEvent, LinesEvent, Part, Shown};
use crate::sheet::selection::{Position, Selection};
use crate::sheet::sort_dialog::{self, SortTable};

/// Sizes that fitting gives a column, pixels.
const WIDTH_MIN: f64 = 24.0;
const WIDTH_MAX: f64 = 1_000.0;
/// Most cells that are measured to fit a column: those with the longest texts.
const MEASURED_MAX: usize = 50;

type Act = fn(&Rc<Binding>);

/// Actions of the menus, with their words.
pub(super) const ACTIONS: [(&str, &str, Act); 16] = [
    ("sort-up", "Sort _A to Z", |binding| binding.sort_by_active(false)),
    ("sort-down", "Sort _Z to A", |binding| binding.sort_by_active(true)),
    ("sort", "_Sort by Several Columns…", |binding| binding.with_table(Binding::ask_sort)),
    ("filter", "_Filter On or Off", |binding| binding.refilter(FilterChange::Toggle(binding.selection()))),
    ("insert-rows-below", "Insert Rows _Below", |binding| binding.insert_after(Axis::Row)),
    ("insert-cols-after", "Insert Columns _After", |binding| binding.insert_after(Axis::Col)),
    ("move-up", "Move Rows _Up", |binding| binding.step_lines(Axis::Row, false)),
    ("move-down", "Move Rows _Down", |binding| binding.step_lines(Axis::Row, true)),
    ("move-left", "Move Columns _Left", |binding| binding.step_lines(Axis::Col, false)),
    ("move-right", "Move Columns _Right", |binding| binding.step_lines(Axis::Col, true)),
    ("freeze-rows", "Freeze up to This _Row", |binding| binding.freeze(Axis::Row)),
    ("freeze-cols", "Freeze up to This _Column", |binding| binding.freeze(Axis::Col)),
    ("thaw", "_Unfreeze All", |binding| binding.thaw()),
    ("fill-down", "Fill _Down", |binding| binding.act(&Action::Fill(binding.area(), Axis::Row))),
    ("fill-right", "Fill _Right", |binding| binding.act(&Action::Fill(binding.area(), Axis::Col))),
    ("fit", "Fit _Width", |binding| binding.fit(Axis::Col)),
];

/// Adds the menus of tables to the menu of a part.
pub(super) fn add_menus(menu: &gio::Menu, group: &str, part: Part) {
    let is_row = matches!(part, Part::Row(_) | Part::RowBorder(_));
    let is_col = matches!(part, Part::Column(_) | Part::ColumnBorder(_));
    let items = |names: &[&str]| {
        let items = gio::Menu::new();
        for (name, words, _) in ACTIONS.iter().filter(|(name, ..)| names.contains(name)) {
            items.append(Some(words), Some(&format!("{group}.{name}")));
        }
        items
    };
    let mut lines = Vec::new();
    if !is_col {
        lines.extend(["insert-rows-below", "move-up", "move-down", "freeze-rows"]);
    }
    if !is_row {
        lines.extend(["insert-cols-after", "move-left", "move-right", "freeze-cols", "fit"]);
    }
    lines.push("thaw");
    let tables = gio::Menu::new();
    tables.append_submenu(Some("_Sort and Filter"), &items(&["sort-up", "sort-down", "sort", "filter"]));
    tables.append_submenu(Some("Move, F_reeze, Fit"), &items(&lines));
    if !is_row && !is_col {
        tables.append_submenu(Some("_Fill"), &items(&["fill-down", "fill-right"]));
    }
    menu.append_section(None, &tables);
}

impl Binding {
    pub(super) fn lines_event(self: &Rc<Self>, event: LinesEvent) {
        self.end_typing();
        match event {
            LinesEvent::FillTo { into, copies } => self.continue_to(into, copies),
            LinesEvent::FillDown => {
                let area = self.whole_area();
                if let Some(last) = self.with_sheet(|_, sheet| sheet.fill_end(area)).flatten() {
                    let active = Position { row: area.first_row, col: area.first_col };
                    self.continue_to(
                        Selection { active, extent: Position { row: last, col: area.last_col } },
                        false,
                    );
                }
            }
            LinesEvent::Copy(axis) => self.act(&Action::Fill(self.area(), axis)),
            LinesEvent::MoveTo(axis, to) => self.move_to(axis, to),
            LinesEvent::Step { axis, forward } => self.step_lines(axis, forward),
            LinesEvent::Group(grouped) => self.group(self.selected_axis(), grouped),
            LinesEvent::Collapse(lines, collapsed) => self.collapse(lines, collapsed),
            LinesEvent::Fit(Part::RowBorder(row)) => {
                self.act(&Action::Resize(
                    LineRange { axis: Axis::Row, at: row, count: 1 },
                    Axis::Row.usual_size(),
                ));
            }
            LinesEvent::Fit(Part::ColumnBorder(col)) => self.fit_cols(col, 1),
            LinesEvent::Fit(_) => {}
            LinesEvent::Filter => self.refilter(FilterChange::Toggle(self.selection())),
            LinesEvent::OpenFilter(col) => self.with_values(self.cell_in(col), Binding::open_filter),
        }
    }

    /// Connects the bar of the filter.
    pub(super) fn attach_filter(self: &Rc<Self>) {
        let change = |change: FilterChange| {
            let binding = Rc::downgrade(self);
            move || {
                if let Some(binding) = binding.upgrade() {
                    binding.refilter(change.clone());
                }
            }
        };
        self.parts.filter.connect(change(FilterChange::Again), change(FilterChange::ShowAll));
    }

    fn insert_after(self: &Rc<Self>, axis: Axis) {
        self.act(&Action::Insert(LineRange::selected(axis, &self.selection()).after()));
    }

    fn continue_to(self: &Rc<Self>, into: Selection, copies: bool) {
        self.act(&Action::Continue(self.whole_area(), into.area(), copies));
        self.parts.grid.select(into);
    }

    /// The selected cells, with merged ones as a whole. What is filled begins after them.
    fn whole_area(&self) -> Area {
        let area = self.area();
        self.parts.grid.read(|model| model.merges.around(area))
    }

    fn step_lines(self: &Rc<Self>, axis: Axis, forward: bool) {
        let lines = LineRange::selected(axis, &self.selection());
        if let Some(to) = self.with_sheet(|_, sheet| lines.step(sheet, forward)).flatten() {
            self.move_to(axis, to);
        }
    }

    /// Moves the selected lines before this one. The selection goes with them.
    fn move_to(self: &Rc<Self>, axis: Axis, to: usize) {
        let selection = self.selection();
        let lines = LineRange::selected(axis, &selection);
        if !self.editable.get() || (lines.at..=lines.at + lines.count).contains(&to) {
            return;
        }
        let Some(first) = self.with_sheet(|_, sheet| sheet.lines(axis).at(lines.at)).flatten() else {
            return;
        };
        let shown = self.shown.borrow().clone();
        self.act_then(&shown, &Action::Move(lines, to), move |binding| {
            binding.select_moved(axis, lines, first, selection);
        });
    }

    /// Selects the cells of lines that were moved. `first` is the first of these lines.
    fn select_moved(self: &Rc<Self>, axis: Axis, lines: LineRange, first: Line, selection: Selection) {
        let now = self.with_sheet(|_, sheet| sheet.lines(axis).position(first)).flatten();
        // If the move was refused, the selection stays too. So it does if the person has selected others, or
        // types already.
        let is_same = self.selection() == selection && !self.parts.editor.is_editing();
        let Some(now) = now.filter(|now| *now != lines.at && is_same) else { return };
        let place = |at: usize| at - lines.at + now;
        let moved = |at: Position| match axis {
            Axis::Row => Position { row: place(at.row), ..at },
            Axis::Col => Position { col: place(at.col), ..at },
        };
        let selection = Selection { active: moved(selection.active), extent: moved(selection.extent) };
        self.parts.grid.update(|model| model.selection = selection);
        self.parts.grid.reveal(selection.active);
        self.grid_event(GridEvent::Selected(selection));
    }

    pub(super) fn freeze(self: &Rc<Self>, axis: Axis) {
        let lines = LineRange::selected(axis, &self.selection());
        self.act(&Action::Freeze(axis, lines.at + lines.count));
    }

    fn thaw(self: &Rc<Self>) {
        self.act(&Action::Freeze(Axis::Row, 0));
        self.act(&Action::Freeze(Axis::Col, 0));
    }

    // Sorting

    /// Acts on the table of the selected cells, when its values are computed.
    fn with_table(self: &Rc<Self>, act: impl FnOnce(&Rc<Binding>, &Values, Region, Selection) + 'static) {
        self.with_values(self.selection(), |binding, values, selection| {
            match binding.with_sheet(|_, sheet| values.region(sheet, &selection)).flatten() {
                Some(region) => act(binding, values, region, selection),
                None => (binding.report)(BindingEvent::Message("There is no table here.".into())),
            }
        });
    }

    pub(super) fn sort_by_active(self: &Rc<Self>, descending: bool) {
        self.with_table(move |binding, values, region, selection| {
            let col = selection.active.col.clamp(region.area.first_col, region.area.last_col);
            binding.sort(region, values, &[SortKey { col, descending }]);
        });
    }

    fn sort(self: &Rc<Self>, region: Region, values: &Values, keys: &[SortKey]) {
        let Some(data) = region.data() else { return };
        let order = self.with_sheet(|_, sheet| values.sorted_rows(sheet, data, keys));
        self.act(&Action::Arrange(data, order.unwrap_or_default()));
    }

    fn ask_sort(self: &Rc<Self>, values: &Values, region: Region, selection: Selection) {
        let Some(window) = self.parts.grid.root().and_downcast::<adw::ApplicationWindow>() else { return };
        let Area { first_row, first_col, last_col, .. } = region.area;
        let letters: Vec<String> =
            (first_col..=last_col).map(|col| format!("Column {}", column_name(col))).collect();
        let name = |sheet: &Sheet, col: usize| {
            let key = sheet.key_at(first_row, col);
            key.map(|key| values.shown(sheet, key)).filter(|name| !name.is_empty())
        };
        let names = self.with_sheet(|_, sheet| {
            let names = letters.iter().zip(first_col..);
            names.map(|(letter, col)| name(sheet, col).unwrap_or_else(|| letter.clone())).collect()
        });
        let chosen = selection.active.col.clamp(first_col, last_col) - first_col;
        let names = [names.unwrap_or_default(), letters];
        let binding = Rc::downgrade(self);
        sort_dialog::open(
            &window,
            SortTable { names, first_col, chosen, header: region.header },
            move |header, keys| {
                let Some(binding) = binding.upgrade() else { return };
                binding.with_table(move |binding, values, now, _| {
                    binding.sort(Region { header, ..now }, values, &keys);
                });
            },
        );
    }

    // The filter

    pub(super) fn refilter(self: &Rc<Self>, change: FilterChange) {
        let cells = match change {
            FilterChange::Toggle(selection) => selection,
            FilterChange::Set(col, ..) => self.cell_in(col),
            FilterChange::Again | FilterChange::ShowAll => self.selection(),
        };
        self.with_values(cells, |binding, values, cells| {
            let change = match change {
                FilterChange::Toggle(_) => FilterChange::Toggle(cells),
                FilterChange::Set(_, condition, for_all) => {
                    FilterChange::Set(cells.active.col, condition, for_all)
                }
                other => other,
            };
            binding.change_filter(values, change);
        });
    }

    /// The cell of a column in the active row.
    fn cell_in(&self, col: usize) -> Selection {
        Selection::cell(Position { col, ..self.selection().active })
    }

    fn change_filter(self: &Rc<Self>, values: &Values, change: FilterChange) {
        let next = self.with_sheet(|_, sheet| values.refilter(sheet, change)).flatten();
        let Some(next) = next else {
            return (self.report)(BindingEvent::Message("There is no table here.".into()));
        };
        let mut own = self.own_filters.borrow().clone();
        let action = self.with_sheet(|_, sheet| next.settle(sheet, &mut own)).flatten();
        if action.is_some() && !self.editable.get() {
            return (self.report)(BindingEvent::Message(
                "You may not change the filter for everybody.".into(),
            ));
        }
        self.replica.borrow_mut().set_own_filters(&own);
        self.own_filters.replace(own);
        if let Some(action) = action {
            self.act(&action);
        }
        self.show_lines();
        self.fill(true);
        self.show_charts();
        (self.report)(BindingEvent::Changed);
    }

    fn open_filter(self: &Rc<Self>, values: &Values, cell: Selection) {
        let col = cell.active.col;
        let locale = self.replica.borrow().workbook().input_context().locale;
        let limit = |number: f64| rustidocs_sheet::format::show(number, None, &locale);
        let read = |sheet: &Sheet| {
            let (filter, is_own) = sheet.filter()?;
            let (row, _) = filter.place(sheet)?;
            let condition = filter.conditions.get(&sheet.cols().at(col)?).cloned();
            let limits = match &condition {
                Some(Condition::Contains(text)) => [text.clone(), String::new()],
                Some(Condition::Greater(number) | Condition::Less(number)) => [limit(*number), String::new()],
                Some(Condition::Between(one, other)) => [limit(*one), limit(*other)],
                _ => Default::default(),
            };
            let choices = values.choices(sheet, &filter, col);
            let (for_all, editable) = (!is_own, self.editable.get());
            Some((row, ColumnFilter { condition, limits, choices, for_all, editable }))
        };
        let Some((row, column)) = self.with_sheet(|_, sheet| read(sheet)).flatten() else { return };
        let line = self.with_sheet(|_, sheet| sheet.cols().at(col)).flatten();
        // The filter may hide the active cell. Then a person would type into it unseen.
        self.parts.grid.select(Selection::cell(Position { row, col }));
        let (x, y, width, height) = self.parts.grid.button_area(Position { row, col });
        let at = gdk::Rectangle::new(x as i32, y as i32, width as i32, height as i32);
        let binding = Rc::downgrade(self);
        filter_popover::open(&self.parts.grid, at, &column, move |chosen, for_all| {
            let Some(binding) = binding.upgrade() else { return true };
            let context = *binding.replica.borrow().workbook().input_context();
            let read = |text: &str| read_limit(text, &context);
            let condition = match chosen {
                Chosen::Nothing => Some(None),
                Chosen::Condition(condition) => Some(Some(condition)),
                Chosen::Greater(text) => read(&text).map(|number| Some(Condition::Greater(number))),
                Chosen::Less(text) => read(&text).map(|number| Some(Condition::Less(number))),
                Chosen::Between(one, other) => {
                    read(&one).zip(read(&other)).map(|(one, other)| Some(Condition::Between(one, other)))
                }
            };
            let Some(condition) = condition else { return false };
            // The column may have moved meanwhile.
            let col = binding.with_sheet(|_, sheet| sheet.cols().position(line?)).flatten();
            let Some(col) = col else { return true };
            binding.refilter(FilterChange::Set(col, condition, for_all));
            true
        });
    }

    /// Shows frozen lines, and the buttons and the bar of the filter.
    pub(super) fn show_marks(&self) {
        let values = self.values.borrow();
        let marks = self.with_sheet(|_, sheet| {
            let frozen = Position { row: sheet.rows().frozen(), col: sheet.cols().frozen() };
            let filter = sheet.filter().and_then(|(filter, is_own)| {
                let (row, cols) = filter.place(sheet)?;
                let set = filter.conditions.keys().filter_map(|col| sheet.cols().position(*col)).collect();
                let rows = values.rows_of_filter(sheet, &filter);
                let (all, shown) = (rows.len(), sheet.rows().unfiltered(rows).count());
                let whose = if is_own { "only for you" } else { "for everybody" };
                let words = (!filter.conditions.is_empty() || shown < all)
                    .then(|| format!("{shown} of {all} rows, {whose}"));
                Some((FilterMark { row, cols, set }, words))
            });
            (frozen, filter)
        });
        drop(values);
        let (frozen, filter) = marks.unwrap_or_default();
        let (filter, words) = filter.unzip();
        self.parts.filter.show(words.flatten().as_deref());
        let groups = self.groups();
        self.parts.grid.update(|model| {
            (model.marks.frozen, model.marks.filter) = (frozen, filter);
            model.marks.set_groups(groups);
        });
    }

    // Sizes

    fn fit(self: &Rc<Self>, axis: Axis) {
        let lines = LineRange::selected(axis, &self.selection());
        self.fit_cols(lines.at, lines.count.min(MEASURED_MAX));
    }

    /// Makes columns as wide as their longest texts.
    fn fit_cols(self: &Rc<Self>, first: usize, count: usize) {
        for at in first..first + count {
            let values = self.values.borrow().clone();
            let longest = self.with_sheet(|_, sheet| values.longest(sheet, at, MEASURED_MAX));
            let widths =
                longest.into_iter().flatten().map(|look| self.parts.grid.width_for(&Shown::from(look)));
            let width = widths.fold(0.0, f64::max);
            let width = if width == 0.0 { Axis::Col.usual_size() } else { width.clamp(WIDTH_MIN, WIDTH_MAX) };
            self.act(&Action::Resize(LineRange { axis: Axis::Col, at, count: 1 }, width.ceil()));
        }
    }
}
