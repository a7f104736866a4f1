//! The spreadsheet toolbar. Its buttons reflect the active cell's formatting.
//!
//! # Layout
//!
//! - [`icons`]: icons missing from the desktop theme.
//! - [`menus`]: the buttons' menus. [`custom_format`]: the custom number format dialog.
//! - [`conditions`]: the conditional formatting dialog.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use relm4::gtk;
use relm4::gtk::gdk::{self, Key, ModifierType};
use relm4::gtk::prelude::*;
use rustidocs_calc::view::toolbar::ToolbarState;
use rustidocs_sheet::action::FontStyle;
use rustidocs_sheet::format::presets::Choice;
use rustidocs_sheet::style::{Align, Border, USUAL_SIZE};
use rustidocs_sheet::{Locale, SheetChange, SheetId, StyleChange};

use crate::i18n::tr;
use crate::ui::accessible::{icon_button, menu_button, named};

pub mod conditions;
pub mod custom_format;
pub(crate) mod icons;
mod menus;

use icons::{ColorIcon, Icon, icon};

/// User actions on the toolbar.
#[derive(Debug, Clone, PartialEq)]
pub enum ToolEvent {
    /// Toggles a font style.
    Toggle(FontStyle),
    /// Formats the selected cells.
    Format(StyleChange),
    /// Merges the selected cells, or unmerges a merged one.
    Merge,
    /// Prompts for a number format code.
    AskFormat,
    /// Opens conditional formatting.
    Conditions,
    /// Sorts by the active column, descending if the flag is true.
    Sort(bool),
    /// Toggles the filter.
    Filter,
    /// Freezes everything above and left of the active cell, or unfreezes all.
    Freeze,
    /// Inserts a chart.
    Chart,
    /// Creates a table.
    Table,
    /// Prompts for a link target.
    AskLink,
    /// Changes a sheet setting.
    Sheet(SheetId, SheetChange),
}

/// The toolbar.
#[derive(Clone)]
pub struct Toolbar(Rc<ToolbarInner>);

type OnEvent = Box<dyn Fn(ToolEvent)>;
type IsOn = fn(&ToolbarState) -> bool;

struct ToolbarInner {
    root: gtk::ScrolledWindow,
    data_row: gtk::ScrolledWindow,
    number: gtk::MenuButton,
    size: gtk::MenuButton,
    settings: gtk::MenuButton,
    currency: gtk::Button,
    fewer: gtk::Button,
    more: gtk::Button,
    /// Buttons that are pressed while the active cell has a style.
    toggles: Vec<(gtk::ToggleButton, IsOn)>,
    letters: ColorIcon,
    fill: ColorIcon,
    /// The state that the buttons show.
    shown: RefCell<ToolbarState>,
    locale: Cell<Locale>,
    /// The line style for the next border.
    border: RefCell<Border>,
    on_event: RefCell<Option<OnEvent>>,
}

impl ToolEvent {
    /// The event for a key pressed in the grid. `code` is its hardware keycode, since shifted digits vary by
    /// keyboard layout. The shortcuts are those shared by LibreOffice and Google Sheets.
    pub fn from_key(key: Key, code: u32, modifiers: ModifierType, locale: &Locale) -> Option<ToolEvent> {
        /// Hardware keycode for `1`. The other digits follow.
        const DIGIT_1: u32 = 10;
        if !modifiers.contains(ModifierType::CONTROL_MASK) || modifiers.contains(ModifierType::ALT_MASK) {
            return None;
        }
        let format = |choice: Choice| Some(ToolEvent::Format(StyleChange::Number(choice.code(locale))));
        let align = |align| Some(ToolEvent::Format(StyleChange::Align(Some(align))));
        match (key, modifiers.contains(ModifierType::SHIFT_MASK)) {
            (Key::u | Key::U, false) => Some(ToolEvent::Toggle(FontStyle::Underline)),
            // Ctrl+K searches documents.
            (Key::k | Key::K, true) => Some(ToolEvent::AskLink),
            (Key::backslash, _) => Some(ToolEvent::Format(StyleChange::Clear)),
            (Key::e | Key::E, true) => align(Align::Center),
            (Key::r | Key::R, true) => align(Align::Right),
            (_, true) => match code.checked_sub(DIGIT_1)? {
                0 => format(Choice::Number),
                2 => format(Choice::Date),
                3 => format(Choice::Currency),
                4 => format(Choice::Percent),
                _ => None,
            },
            _ => None,
        }
    }
}

impl Default for Toolbar {
    fn default() -> Toolbar {
        Toolbar::new()
    }
}

impl Toolbar {
    /// A toolbar for an empty cell.
    pub fn new() -> Toolbar {
        let row = gtk::Box::builder().css_classes(["toolbar", "sheet-tools"]).build();
        let group = |widgets: &[&gtk::Widget]| {
            if row.first_child().is_some() {
                row.append(&gtk::Separator::new(gtk::Orientation::Vertical));
            }
            widgets.iter().for_each(|widget| row.append(*widget));
        };
        let number = menu_button(tr("Number format"));
        number.set_label(tr("General"));
        let [currency, percent, fewer, more] = [
            ("$", tr("Currency (Ctrl+Shift+4)")),
            ("%", tr("Percent (Ctrl+Shift+5)")),
            (".0", tr("Decrease decimal places")),
            (".00", tr("Increase decimal places")),
        ]
        .map(|(label, name)| {
            let button: gtk::Button = named(name);
            button.set_label(label);
            button.set_focus_on_click(false);
            button.set_tooltip_text(Some(name));
            button
        });
        group(&[number.upcast_ref(), currency.upcast_ref(), percent.upcast_ref()]);
        row.append(&fewer);
        row.append(&more);

        let fonts: [(&str, &str, FontStyle, IsOn); 4] = [
            ("format-text-bold-symbolic", tr("Bold (Ctrl+B)"), FontStyle::Bold, |tools| tools.bold),
            ("format-text-italic-symbolic", tr("Italic (Ctrl+I)"), FontStyle::Italic, |tools| tools.italic),
            ("format-text-underline-symbolic", tr("Underline (Ctrl+U)"), FontStyle::Underline, |tools| {
                tools.underline
            }),
            ("format-text-strikethrough-symbolic", tr("Strikethrough"), FontStyle::Strike, |tools| {
                tools.strike
            }),
        ];
        let fonts = fonts.map(|(icon, name, font, is_on)| {
            let button = toggle(name);
            button.set_icon_name(icon);
            (button, is_on, ToolEvent::Toggle(font))
        });
        group(&fonts.each_ref().map(|(button, ..)| button.upcast_ref::<gtk::Widget>()));

        let size = menu_button(tr("Font and size"));
        size.set_label("11");
        row.append(&size);

        let (letters, fill) = (ColorIcon::new(Icon::Letters), ColorIcon::new(Icon::Fill));
        let [color_button, fill_button, borders, position] =
            [tr("Text color"), tr("Fill color"), tr("Borders"), tr("Alignment")].map(menu_button);
        color_button.set_child(Some(letters.widget()));
        fill_button.set_child(Some(fill.widget()));
        borders.set_child(Some(&icon(Icon::All)));
        position.set_icon_name("format-justify-left-symbolic");
        group(&[color_button.upcast_ref(), fill_button.upcast_ref(), borders.upcast_ref()]);

        let (wrap, merge) = (toggle(tr("Wrap text")), toggle(tr("Merge cells")));
        wrap.set_child(Some(&icon(Icon::Wrap)));
        merge.set_child(Some(&icon(Icon::Merge)));
        group(&[position.upcast_ref(), wrap.upcast_ref(), merge.upcast_ref()]);
        let clear = icon_button("edit-clear-symbolic", tr("Clear formatting (Ctrl+\\)"));
        row.append(&clear);
        let conditions: gtk::Button = named(tr("Conditional formatting"));
        conditions.set_tooltip_text(Some(tr("Conditional formatting")));
        conditions.set_focus_on_click(false);
        conditions.set_child(Some(&icon(Icon::Conditions)));
        row.append(&conditions);
        let drawn = |sign, name| {
            let button = icon_button("", name);
            button.set_child(Some(&icon(sign)));
            button
        };
        let data = [
            (icon_button("view-sort-ascending-symbolic", tr("Sort A to Z")), ToolEvent::Sort(false)),
            (icon_button("view-sort-descending-symbolic", tr("Sort Z to A")), ToolEvent::Sort(true)),
            (drawn(Icon::Filter, tr("Toggle filter")), ToolEvent::Filter),
            (drawn(Icon::Freeze, tr("Freeze or unfreeze panes")), ToolEvent::Freeze),
            (drawn(Icon::Chart, tr("Insert chart")), ToolEvent::Chart),
            (drawn(Icon::Table, tr("Convert to table")), ToolEvent::Table),
            (icon_button("insert-link-symbolic", tr("Link (Ctrl+Shift+K)")), ToolEvent::AskLink),
        ];
        data.iter().for_each(|(button, _)| button.set_focus_on_click(false));
        let second = gtk::Box::builder().css_classes(["toolbar", "sheet-tools"]).build();
        data.iter().for_each(|(button, _)| second.append(button));
        let settings = menu_button(tr("Sheet settings"));
        settings.set_icon_name("emblem-system-symbolic");
        second.append(&settings);

        let [root, data_row] = [row, second].map(|row| {
            // The theme gives a background to buttons without a plain icon, which makes them look pressed.
            std::iter::successors(row.first_child(), WidgetExt::next_sibling)
                .for_each(|it| it.add_css_class("flat"));
            // In a narrow window, the row scrolls. The focused button is always visible.
            gtk::ScrolledWindow::builder()
                .child(&row)
                .vscrollbar_policy(gtk::PolicyType::Never)
                .hscrollbar_policy(gtk::PolicyType::External)
                .css_classes(["tool-row"])
                .build()
        });
        data_row.set_propagate_natural_width(true);
        root.bind_property("sensitive", &data_row, "sensitive").build();
        let [bold, italic, underline, strike] = fonts;
        let mut toggles: Vec<(gtk::ToggleButton, IsOn)> =
            vec![(wrap.clone(), |tools| tools.wrap), (merge.clone(), |tools| tools.merged)];
        let mut clicks: Vec<(gtk::Button, ToolEvent)> = vec![
            (merge.upcast(), ToolEvent::Merge),
            (clear, ToolEvent::Format(StyleChange::Clear)),
            (conditions, ToolEvent::Conditions),
        ];
        for (button, is_on, event) in [bold, italic, underline, strike] {
            toggles.push((button.clone(), is_on));
            clicks.push((button.upcast(), event));
        }
        let toolbar = Toolbar(Rc::new(ToolbarInner {
            root,
            data_row,
            number,
            size,
            settings,
            currency,
            fewer,
            more,
            toggles,
            letters,
            fill,
            shown: RefCell::default(),
            locale: Cell::new(Locale::default()),
            border: RefCell::default(),
            on_event: RefCell::default(),
        }));
        for (button, event) in clicks.into_iter().chain(data) {
            toolbar.connect(&button, move |_| Some(event.clone()));
        }
        toolbar
            .connect(&wrap, |parts| Some(ToolEvent::Format(StyleChange::Wrap(!parts.shown.borrow().wrap))));
        let number = |choice: Choice| {
            move |parts: &ToolbarInner| {
                Some(ToolEvent::Format(StyleChange::Number(choice.code(&parts.locale.get()))))
            }
        };
        toolbar.connect(&toolbar.0.currency, number(Choice::Currency));
        toolbar.connect(&percent, number(Choice::Percent));
        let code = |code: Option<String>| code.map(|code| ToolEvent::Format(StyleChange::Number(Some(code))));
        toolbar.connect(&toolbar.0.fewer, move |parts| code(parts.shown.borrow().fewer.clone()));
        toolbar.connect(&toolbar.0.more, move |parts| code(parts.shown.borrow().more.clone()));
        toolbar.menu(&toolbar.0.number, Toolbar::number_format_menu);
        toolbar.menu(&color_button, |toolbar| {
            toolbar.color_menu(tr("Default color"), |shade| shade.letters, StyleChange::Color)
        });
        toolbar.menu(&fill_button, |toolbar| {
            toolbar.color_menu(tr("No color"), |shade| shade.fill, StyleChange::Fill)
        });
        toolbar.menu(&toolbar.0.size, Toolbar::font_menu);
        toolbar.menu(&borders, Toolbar::border_menu);
        toolbar.menu(&position, Toolbar::alignment_menu);
        toolbar
    }

    /// The widget.
    pub fn widget(&self) -> &gtk::ScrolledWindow {
        &self.0.root
    }

    /// The buttons for sorting, filters, charts and so on, which do not fit in the first row.
    pub fn data_row(&self) -> &gtk::ScrolledWindow {
        &self.0.data_row
    }

    /// Calls `on_event` for every user action.
    pub fn connect_event(&self, on_event: impl Fn(ToolEvent) + 'static) {
        self.0.on_event.replace(Some(Box::new(on_event)));
    }

    /// Builds the sheet settings menu from `entries` each time it opens.
    pub fn connect_settings(&self, entries: impl Fn() -> Vec<(String, ToolEvent)> + 'static) {
        self.menu(&self.0.settings, move |toolbar| toolbar.list(entries()).upcast());
    }

    /// Reflects the active cell's formatting.
    pub fn show(&self, tools: ToolbarState, locale: Locale) {
        let parts = &self.0;
        for (button, is_on) in &parts.toggles {
            button.set_active(is_on(&tools));
        }
        parts.number.set_label(tools.choice.map_or(tr("Custom"), menus::name));
        parts.size.set_label(&(f64::from(tools.size.unwrap_or(USUAL_SIZE)) / 2.0).to_string());
        parts.currency.set_label(locale.currency);
        parts.fewer.set_sensitive(tools.fewer.is_some());
        parts.more.set_sensitive(tools.more.is_some());
        let color = |text: &Option<String>| text.as_ref().and_then(|text| gdk::RGBA::parse(text).ok());
        parts.letters.show(color(&tools.color));
        parts.fill.show(color(&tools.fill));
        parts.locale.set(locale);
        parts.shown.replace(tools);
    }

    fn report(&self, event: ToolEvent) {
        if let Some(on_event) = self.0.on_event.borrow().as_ref() {
            on_event(event);
        }
    }

    /// Reports a button's event, computed at click time.
    fn connect(
        &self,
        button: &impl IsA<gtk::Button>,
        event: impl Fn(&ToolbarInner) -> Option<ToolEvent> + 'static,
    ) {
        let parts = Rc::downgrade(&self.0);
        button.connect_clicked(move |_| {
            if let Some(parts) = parts.upgrade()
                && let Some(event) = event(&parts)
            {
                Toolbar(parts).report(event);
            }
        });
    }

    /// Rebuilds a button's menu each time it opens.
    fn menu(&self, button: &gtk::MenuButton, content: impl Fn(&Toolbar) -> gtk::Widget + 'static) {
        let parts = Rc::downgrade(&self.0);
        button.set_create_popup_func(move |button| {
            if let Some(parts) = parts.upgrade() {
                let popover = gtk::Popover::builder().child(&content(&Toolbar(parts))).build();
                button.set_popover(Some(&popover));
            }
        });
    }
}

/// A toggle button whose name is also its tooltip. Clicking it does not move keyboard focus.
fn toggle(name: &str) -> gtk::ToggleButton {
    let button: gtk::ToggleButton = named(name);
    button.set_focus_on_click(false);
    button.set_tooltip_text(Some(name));
    button
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shortcuts_match_other_spreadsheets() {
        let german = Locale::from_name("de_DE");
        let (control, shift) = (ModifierType::CONTROL_MASK, ModifierType::SHIFT_MASK);
        let key = |key, code, modifiers| ToolEvent::from_key(key, code, modifiers, &german);
        // Shift+3 is a section sign on a German keyboard.
        let date = StyleChange::Number(Some("dd.mm.yyyy".into()));
        assert_eq!(key(Key::section, 12, control | shift), Some(ToolEvent::Format(date)));
        assert_eq!(key(Key::_3, 12, control), None);
        assert_eq!(key(Key::u, 30, control), Some(ToolEvent::Toggle(FontStyle::Underline)));
        assert_eq!(key(Key::backslash, 51, control), Some(ToolEvent::Format(StyleChange::Clear)));
    }
}
