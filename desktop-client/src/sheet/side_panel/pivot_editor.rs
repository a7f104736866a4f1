//! Edits a pivot table: its source, its four lists of fields, and its totals.

use gtk::prelude::*;
use gtk::{gio, glib};
use relm4::prelude::*;
use relm4::{RelmWidgetExt, Sender, gtk};
use rustidocs_editor::ColumnRef;
use rustidocs_editor::pivot::{PivotFilter, PivotForm, PivotGroup, PivotSettings, PivotValue, SourceColumn};
use rustidocs_sheet::data::pivot::{
    Aggregate, DateGroup, Grouping, ItemFilter, PivotTotals, ShowAs, Summarizing,
};

use super::fields::{check, dropdown, entry, labeled, replace_fields, set_key};
use crate::i18n::{msgid, tr};
use crate::ui::accessible::{flat_icon_button, with_accessible_name};
use crate::ui::widgets::{hbox, scrolled_up_to, truncated_label, vbox};

/// A filter with more items shows them in a list that scrolls, and has this height in pixels.
const UNSCROLLED_ITEMS_MAX: usize = 8;
const ITEMS_HEIGHT: i32 = 180;

const PERIODS: [(Option<DateGroup>, &str); 7] = [
    (None, msgid("Don’t group")),
    (Some(DateGroup::Day), msgid("Day")),
    (Some(DateGroup::Month), msgid("Month")),
    (Some(DateGroup::Quarter), msgid("Quarter")),
    (Some(DateGroup::Year), msgid("Year")),
    (Some(DateGroup::MonthOfYear), msgid("Month, all years")),
    (Some(DateGroup::QuarterOfYear), msgid("Quarter, all years")),
];

const ORDERS: [(bool, &str); 2] = [(false, msgid("Ascending")), (true, msgid("Descending"))];

const FUNCTIONS: [(Aggregate, &str); 13] = [
    (Aggregate::Sum, msgid("Sum")),
    (Aggregate::Count, msgid("Count")),
    (Aggregate::CountNumbers, msgid("Count numbers")),
    (Aggregate::CountUnique, msgid("Count unique")),
    (Aggregate::Average, msgid("Average")),
    (Aggregate::Median, msgid("Median")),
    (Aggregate::Min, msgid("Minimum")),
    (Aggregate::Max, msgid("Maximum")),
    (Aggregate::Product, msgid("Product")),
    (Aggregate::Stdev, msgid("Standard deviation")),
    (Aggregate::Stdevp, msgid("Standard deviation (population)")),
    (Aggregate::Var, msgid("Variance")),
    (Aggregate::Varp, msgid("Variance (population)")),
];

const SHARES: [(Option<ShowAs>, &str); 4] = [
    (None, msgid("Value")),
    (Some(ShowAs::PercentOfTotal), msgid("% of grand total")),
    (Some(ShowAs::PercentOfRow), msgid("% of row")),
    (Some(ShowAs::PercentOfColumn), msgid("% of column")),
];

/// The editor for a pivot table.
pub(in crate::sheet) struct PivotEditor {
    /// The displayed settings, including changes that are not in the document yet.
    form: PivotForm,
}

/// One of a pivot table's lists of fields.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(in crate::sheet) enum List {
    Rows,
    Columns,
    Values,
    Filters,
}

/// The editor's messages.
#[derive(Debug)]
pub(in crate::sheet) enum PivotInput {
    /// The pivot table in the document may have changed.
    Show(Box<PivotForm>),
    Source(String),
    Total(fn(&mut PivotTotals) -> &mut bool, bool),
    /// Adds the source column with this index to a list.
    Add(List, usize),
    /// Changes the field with this index in a list.
    Edit(List, usize, FieldEdit),
}

/// A change to one field.
#[derive(Debug)]
pub(in crate::sheet) enum FieldEdit {
    Remove,
    MoveUp,
    Period(Option<DateGroup>),
    Descending(bool),
    SortBy(Option<usize>),
    Function(Aggregate),
    Formula(Option<String>),
    ShowAs(Option<ShowAs>),
    /// Includes or excludes an item.
    Item(String, bool),
    AllItems(bool),
}

/// The arguments of `change_pivot_table`.
#[derive(Debug, Default)]
pub(in crate::sheet) struct PivotChange {
    pub(in crate::sheet) source: Option<String>,
    pub(in crate::sheet) settings: PivotSettings,
}

/// Builds the widgets for one field.
struct Card<'a> {
    list: List,
    index: usize,
    column: Option<&'a SourceColumn>,
    input: &'a Sender<PivotInput>,
}

impl Component for PivotEditor {
    type Init = PivotForm;
    type Input = PivotInput;
    type Output = PivotChange;
    type CommandOutput = ();
    type Root = gtk::Box;
    type Widgets = ();

    fn init_root() -> gtk::Box {
        gtk::Box::new(gtk::Orientation::Vertical, 8)
    }

    fn init(form: PivotForm, root: gtk::Box, sender: ComponentSender<Self>) -> ComponentParts<Self> {
        let model = PivotEditor { form };
        replace_fields(&root, model.fields(sender.input_sender()));
        ComponentParts { model, widgets: () }
    }

    fn update(&mut self, input: PivotInput, sender: ComponentSender<Self>, root: &gtk::Box) {
        let table = &mut self.form.table;
        let mut change = PivotChange::default();
        let needs_new_fields = match input {
            PivotInput::Show(mut form) => {
                // The panel does not show where the pivot table is.
                form.table.cell.clone_from(&table.cell);
                form.table.range.clone_from(&table.range);
                if *form != self.form {
                    self.form = *form;
                    replace_fields(root, self.fields(sender.input_sender()));
                }
                return;
            }
            PivotInput::Source(source) => {
                table.source.clone_from(&source);
                change.source = Some(source);
                false
            }
            PivotInput::Total(total, is_on) => {
                *total(table.settings.totals.get_or_insert_default()) = is_on;
                change.settings.totals = table.settings.totals;
                false
            }
            PivotInput::Add(list, column) => {
                self.add(list, column);
                change.settings = self.only(list);
                true
            }
            PivotInput::Edit(list, index, edit) => {
                let is_shown =
                    matches!(edit, FieldEdit::Descending(_) | FieldEdit::SortBy(_) | FieldEdit::Item(..));
                let had_all_items = self.has_all_items(index);
                self.edit(list, index, edit);
                change.settings = self.only(list);
                !is_shown || had_all_items != self.has_all_items(index)
            }
        };
        let _ = sender.output(change);
        if needs_new_fields {
            replace_fields(root, self.fields(sender.input_sender()));
        }
    }
}

/// Changing the settings.
impl PivotEditor {
    /// Returns settings that replace only this list.
    fn only(&self, list: List) -> PivotSettings {
        let PivotSettings { rows, columns, values, filters, .. } = self.form.table.settings.clone();
        PivotSettings {
            rows: rows.filter(|_| list == List::Rows),
            columns: columns.filter(|_| list == List::Columns),
            values: values.filter(|_| list == List::Values),
            filters: filters.filter(|_| list == List::Filters),
            totals: None,
        }
    }

    fn add(&mut self, list: List, column: usize) {
        let Some(SourceColumn { column, function, has_dates, .. }) = self.form.columns.get(column).cloned()
        else {
            return;
        };
        let PivotSettings { rows, columns, values, filters, .. } = &mut self.form.table.settings;
        let by = has_dates.then_some(DateGroup::Month);
        match list {
            List::Rows | List::Columns => {
                let groups = if list == List::Rows { rows } else { columns };
                groups
                    .get_or_insert_default()
                    .push(PivotGroup { column, settings: Grouping { by, ..Grouping::default() } });
            }
            List::Values => {
                let settings = Summarizing { function, ..Summarizing::default() };
                values.get_or_insert_default().push(PivotValue { column, settings });
            }
            List::Filters => {
                let settings = ItemFilter { items: Vec::new(), exclude: true, by };
                filters.get_or_insert_default().push(PivotFilter { column, settings });
            }
        }
    }

    fn edit(&mut self, list: List, index: usize, edit: FieldEdit) {
        let PivotSettings { rows, columns, values, filters, .. } = &mut self.form.table.settings;
        match list {
            List::Rows => edit_list(rows, index, edit, edit_group),
            List::Columns => edit_list(columns, index, edit, edit_group),
            List::Values => edit_list(values, index, edit, edit_value),
            List::Filters => {
                if matches!(edit, FieldEdit::Remove) && index < self.form.items.len() {
                    self.form.items.remove(index);
                }
                edit_list(filters, index, edit, edit_filter);
                for (PivotFilter { settings, .. }, (items, _)) in
                    filters.iter().flatten().zip(&mut self.form.items)
                {
                    for item in items {
                        item.is_included = settings.items.contains(&item.value) != settings.exclude;
                    }
                }
            }
        }
    }

    fn has_all_items(&self, filter: usize) -> bool {
        let filter = self.form.table.settings.filters.iter().flatten().nth(filter);
        filter.is_some_and(|filter| filter.settings.exclude && filter.settings.items.is_empty())
    }
}

fn edit_list<T>(list: &mut Option<Vec<T>>, index: usize, edit: FieldEdit, edit_field: fn(&mut T, FieldEdit)) {
    let Some(fields) = list.as_mut().filter(|fields| index < fields.len()) else { return };
    match edit {
        FieldEdit::Remove => _ = fields.remove(index),
        FieldEdit::MoveUp => fields.swap(index, index.saturating_sub(1)),
        edit => edit_field(&mut fields[index], edit),
    }
}

fn edit_group(PivotGroup { settings, .. }: &mut PivotGroup, edit: FieldEdit) {
    match edit {
        FieldEdit::Period(by) => {
            *settings = Grouping { by, order: Vec::new(), number_format: None, ..*settings };
        }
        FieldEdit::Descending(descending) => {
            settings.descending = descending;
            settings.order.clear();
        }
        FieldEdit::SortBy(value) => settings.sort_by_value = value,
        _ => {}
    }
}

fn edit_value(PivotValue { settings, .. }: &mut PivotValue, edit: FieldEdit) {
    // The heading and the number format were chosen for the previous settings.
    let kept = Summarizing { name: None, number_format: None, ..settings.clone() };
    match edit {
        FieldEdit::Function(function) => *settings = Summarizing { function, ..kept },
        FieldEdit::Formula(formula) => *settings = Summarizing { formula, ..kept },
        FieldEdit::ShowAs(show_as) => *settings = Summarizing { show_as, ..kept },
        _ => {}
    }
}

fn edit_filter(PivotFilter { settings, .. }: &mut PivotFilter, edit: FieldEdit) {
    match edit {
        FieldEdit::Period(by) => *settings = ItemFilter { items: Vec::new(), exclude: true, by },
        FieldEdit::AllItems(exclude) => {
            *settings = ItemFilter { items: Vec::new(), exclude, by: settings.by }
        }
        FieldEdit::Item(item, is_included) => {
            settings.items.retain(|other| *other != item);
            if is_included != settings.exclude {
                settings.items.push(item);
            }
        }
        _ => {}
    }
}

/// Building the widgets.
impl PivotEditor {
    fn fields(&self, input: &Sender<PivotInput>) -> Vec<gtk::Widget> {
        let PivotSettings { rows, columns, values, filters, totals } = &self.form.table.settings;
        let card =
            |list, index, column: &ColumnRef| Card { list, index, column: self.source_column(column), input };
        let sender = input.clone();
        let source = entry(tr("Data range"), &self.form.table.source, move |entry| {
            let _ = sender.send(PivotInput::Source(entry.text().trim().to_owned()));
        });
        let mut fields = vec![labeled(tr("Data range"), &source)];

        let value_names = Vec::from_iter(values.iter().flatten().map(|value| self.value_name(value)));
        for (list, title, groups) in [(List::Rows, tr("Rows"), rows), (List::Columns, tr("Columns"), columns)]
        {
            fields.push(self.heading(list, title, input));
            for (index, PivotGroup { column, settings }) in groups.iter().flatten().enumerate() {
                fields.push(card(list, index, column).for_group(settings, &value_names));
            }
        }
        fields.push(self.heading(List::Values, tr("Values"), input));
        for (index, PivotValue { column, settings }) in values.iter().flatten().enumerate() {
            fields.push(card(List::Values, index, column).for_value(settings));
        }
        fields.push(self.heading(List::Filters, tr("Filters"), input));
        for (index, PivotFilter { column, settings }) in filters.iter().flatten().enumerate() {
            fields.push(card(List::Filters, index, column).for_filter(settings, self));
        }

        let mut total_field = |label, total: fn(&mut PivotTotals) -> &mut bool| {
            let input = input.clone();
            let is_on = *total(&mut totals.unwrap_or_default());
            fields.push(
                check(label, is_on, move |is_on| _ = input.send(PivotInput::Total(total, is_on))).upcast(),
            );
        };
        total_field(tr("Subtotals"), |totals| &mut totals.subtotals);
        total_field(tr("Grand total row"), |totals| &mut totals.row);
        total_field(tr("Grand total column"), |totals| &mut totals.column);
        fields
    }

    fn source_column(&self, column: &ColumnRef) -> Option<&SourceColumn> {
        self.form.columns.iter().find(|other| other.column == *column)
    }

    fn value_name(&self, PivotValue { column, settings }: &PivotValue) -> String {
        let function =
            FUNCTIONS.iter().find(|(own, _)| *own == settings.function).map_or("", |(_, name)| tr(name));
        let column = self.source_column(column).map_or("", |column| &column.name);
        settings
            .name
            .clone()
            .or_else(|| settings.formula.clone())
            .unwrap_or_else(|| format!("{function}: {column}"))
    }

    /// Returns a list's title, and the menu that adds a field to it.
    fn heading(&self, list: List, title: &str, input: &Sender<PivotInput>) -> gtk::Widget {
        let menu = gio::Menu::new();
        for (column, index) in self.form.columns.iter().zip(0_u32..) {
            // An underscore would mark a mnemonic.
            let item = gio::MenuItem::new(Some(&column.name.replace('_', "__")), None);
            item.set_action_and_target_value(Some("list.add"), Some(&index.to_variant()));
            menu.append_item(&item);
        }
        let action = gio::SimpleAction::new("add", Some(glib::VariantTy::UINT32));
        let input = input.clone();
        action.connect_activate(move |_, index| {
            if let Some(index) = index.and_then(glib::Variant::get::<u32>) {
                let _ = input.send(PivotInput::Add(list, index as usize));
            }
        });
        let actions = gio::SimpleActionGroup::new();
        actions.add_action(&action);

        let name = tr!("Add to {list}", list = title);
        let add: gtk::MenuButton = with_accessible_name(&name);
        add.insert_action_group("list", Some(&actions));
        add.set_label(tr("Add"));
        add.set_menu_model(Some(&menu));
        add.set_sensitive(!self.form.columns.is_empty());
        add.add_css_class("flat");
        set_key(&add, &name);
        hbox(0, &[&truncated_label(title).hexpand(true).css_classes(["heading"]).build(), &add]).upcast()
    }
}

impl Card<'_> {
    fn name(&self) -> &str {
        self.column.map_or("", |column| &column.name)
    }

    /// Returns a handler that reports a change to this field.
    fn handler<V, F: Fn(V) -> FieldEdit>(&self, edit: F) -> impl Fn(V) + use<V, F> {
        let Card { list, index, .. } = *self;
        let input = self.input.clone();
        move |value| _ = input.send(PivotInput::Edit(list, index, edit(value)))
    }

    fn choice<V: Clone + PartialEq + 'static>(
        &self,
        label: &str,
        choices: (&[(V, &str)], &V),
        edit: fn(V) -> FieldEdit,
    ) -> gtk::Widget {
        labeled(label, &dropdown(&format!("{label}: {}", self.name()), choices, self.handler(edit)))
    }

    /// Returns the drop-down that groups dates, if the field has any.
    fn period(&self, by: Option<DateGroup>) -> Option<gtk::Widget> {
        let has_dates = by.is_some() || self.column.is_some_and(|column| column.has_dates);
        has_dates.then(|| self.choice(tr("Group by"), (&translated(PERIODS), &by), FieldEdit::Period))
    }

    fn for_group(&self, settings: &Grouping, value_names: &[String]) -> gtk::Widget {
        let values = value_names.iter().enumerate().map(|(index, name)| (Some(index), name.as_str()));
        let keys = Vec::from_iter([(None, self.name())].into_iter().chain(values));
        let order =
            self.choice(tr("Order"), (&translated(ORDERS), &settings.descending), FieldEdit::Descending);
        let key = self.choice(tr("Sort by"), (&keys, &settings.sort_by_value), FieldEdit::SortBy);
        self.frame([side_by_side(&order, &key)].into_iter().chain(self.period(settings.by)))
    }

    fn for_value(&self, settings: &Summarizing) -> gtk::Widget {
        let function = self.choice(
            tr("Summarize by"),
            (&translated(FUNCTIONS), &settings.function),
            FieldEdit::Function,
        );
        let share = self.choice(tr("Show as"), (&translated(SHARES), &settings.show_as), FieldEdit::ShowAs);
        let choices = if settings.formula.is_some() { share } else { side_by_side(&function, &share) };
        self.frame([choices, self.formula(settings.formula.as_deref().unwrap_or_default())])
    }

    fn formula(&self, formula: &str) -> gtk::Widget {
        let label = tr("Formula on column sums");
        let change = self.handler(FieldEdit::Formula);
        let input = entry(&format!("{label}: {}", self.name()), formula, move |entry| {
            change(Some(entry.text().trim().to_owned()).filter(|text| !text.is_empty()));
        });
        input.set_placeholder_text(Some(tr("Margin = Profit / Sales")));
        labeled(label, &input)
    }

    fn for_filter(&self, settings: &ItemFilter, editor: &PivotEditor) -> gtk::Widget {
        let all =
            check(tr("Select all"), editor.has_all_items(self.index), self.handler(FieldEdit::AllItems));
        set_key(&all, &format!("{} all", self.index));
        let list = vbox(0, &[&all]);
        let (items, has_more) =
            editor.form.items.get(self.index).map_or((&[][..], false), |it| (&it.0[..], it.1));
        for item in items {
            let value = item.value.clone();
            let toggle = self.handler(move |is_on| FieldEdit::Item(value.clone(), is_on));
            let button = check(
                if item.label.is_empty() { tr("(Blanks)") } else { &item.label },
                item.is_included,
                toggle,
            );
            set_key(&button, &format!("{}: {}", self.index, item.value));
            list.append(&button);
        }

        let hint = has_more
            .then(|| truncated_label(tr("Only the first items are listed.")).css_classes(["dim-label"]));
        let list = if items.len() > UNSCROLLED_ITEMS_MAX {
            let scroller = scrolled_up_to(ITEMS_HEIGHT, &list);
            // The panel scrolls too, and would give the list only its minimum height.
            scroller.set_min_content_height(ITEMS_HEIGHT);
            scroller.upcast()
        } else {
            list.upcast()
        };
        self.frame(
            self.period(settings.by).into_iter().chain([list]).chain(hint.map(|it| it.build().upcast())),
        )
    }

    /// Puts the field's name and buttons above its settings.
    fn frame(&self, settings: impl IntoIterator<Item = gtk::Widget>) -> gtk::Widget {
        let header = hbox(0, &[&truncated_label(self.name()).hexpand(true).build()]);
        let add_button = |icon: &str, name: String, edit: fn(()) -> FieldEdit| {
            let button = flat_icon_button(icon, &name);
            let report = self.handler(edit);
            button.connect_clicked(move |_| report(()));
            set_key(&button, &name);
            header.append(&button);
        };
        if self.index > 0 && self.list != List::Filters {
            add_button("go-up-symbolic", tr!("Move {field} up", field = self.name()), |()| FieldEdit::MoveUp);
        }
        add_button("window-close-symbolic", tr!("Remove {field}", field = self.name()), |()| {
            FieldEdit::Remove
        });

        let content = vbox(4, &[&header]);
        for setting in settings {
            content.append(&setting);
        }
        content.set_margin_all(8);
        content.set_margin_top(0);
        let card = vbox(0, &[&content]);
        card.add_css_class("card");
        card.upcast()
    }
}

fn translated<V, const N: usize>(options: [(V, &'static str); N]) -> [(V, &'static str); N] {
    options.map(|(value, label)| (value, tr(label)))
}

fn side_by_side(left: &gtk::Widget, right: &gtk::Widget) -> gtk::Widget {
    let row = hbox(6, &[left, right]);
    row.set_homogeneous(true);
    row.upcast()
}
