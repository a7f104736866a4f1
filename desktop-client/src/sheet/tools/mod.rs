//! The spreadsheet toolbar. Its buttons reflect the active cell's formatting.
//!
//! # Layout
//!
//! - [`menus`]: the buttons' menus. [`custom_format`]: the custom number format dialog.
//! - [`conditions`]: the conditional formatting dialog.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use relm4::gtk;
use relm4::gtk::gdk::{self, Key, ModifierType};
use relm4::gtk::prelude::*;
use rustidocs_calc::view::toolbar::ToolbarState;
use rustidocs_sheet::format::presets::Choice;
use rustidocs_sheet::style::{Align, Border, USUAL_SIZE};
use rustidocs_sheet::{Locale, SheetChange, SheetId, StyleChange};

use crate::i18n::tr;
use crate::ui::accessible::tool_button;
use crate::ui::controls::{self, Control};
use crate::ui::icons::{ColorIcon, icon};
use crate::ui::widgets::hbox;

pub mod conditions;
pub mod custom_format;
mod menus;

/// User actions on the toolbar.
#[derive(Debug, Clone, PartialEq)]
pub enum ToolEvent {
    /// Runs the action that has this id in `controls.tsv`.
    Action(&'static str),
    /// Formats the selected cells.
    Format(StyleChange),
    /// Prompts for a number format code.
    AskFormat,
    /// Changes a sheet setting.
    Sheet(SheetId, SheetChange),
}

/// The toolbar.
#[derive(Clone)]
pub struct Toolbar(Rc<ToolbarInner>);

type OnEvent = Box<dyn Fn(ToolEvent)>;
type Settings = Box<dyn Fn() -> Vec<(String, ToolEvent)>>;

struct ToolbarInner {
    root: gtk::Box,
    formula_buttons: gtk::Box,
    size: gtk::Label,
    currency: gtk::Label,
    /// The buttons that do not open a menu, paired with their ids.
    buttons: RefCell<Vec<(&'static str, gtk::Button)>>,
    settings: RefCell<Settings>,
    letters: ColorIcon,
    fill: ColorIcon,
    /// The state currently displayed by the buttons.
    shown: RefCell<ToolbarState>,
    locale: Cell<Locale>,
    /// The line style to use the next time a border is applied.
    border: RefCell<Border>,
    on_event: RefCell<Option<OnEvent>>,
}

impl ToolEvent {
    /// Returns the event for a key pressed in the grid. `code` is the hardware keycode, which is needed
    /// because Shift+digit produces different characters on different keyboard layouts. The shortcuts are
    /// common to LibreOffice and Google Sheets.
    pub fn from_key(key: Key, code: u32, modifiers: ModifierType, locale: &Locale) -> Option<ToolEvent> {
        /// Hardware keycode for the `1` key. The other digit keys have consecutive keycodes.
        const DIGIT_1: u32 = 10;
        if !modifiers.contains(ModifierType::CONTROL_MASK) || modifiers.contains(ModifierType::ALT_MASK) {
            return None;
        }
        let format = |choice: Choice| Some(ToolEvent::Format(StyleChange::Number(choice.code(locale))));
        let align = |align| Some(ToolEvent::Format(StyleChange::Align(Some(align))));
        match (key, modifiers.contains(ModifierType::SHIFT_MASK)) {
            (Key::u | Key::U, false) => Some(ToolEvent::Action("underline")),
            // Shift is required, because Ctrl+K is already used for document search.
            (Key::k | Key::K, true) => Some(ToolEvent::Action("link")),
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

impl Toolbar {
    /// Creates a toolbar that shows the default cell formatting.
    pub(super) fn new() -> Toolbar {
        let toolbar = Toolbar(Rc::new(ToolbarInner {
            root: gtk::Box::builder()
                .orientation(gtk::Orientation::Vertical)
                .css_classes(["tool-bar"])
                .build(),
            formula_buttons: gtk::Box::default(),
            size: gtk::Label::new(Some("11")),
            currency: gtk::Label::new(Some("$")),
            buttons: RefCell::default(),
            settings: RefCell::new(Box::new(Vec::new)),
            letters: ColorIcon::new("textColor"),
            fill: ColorIcon::new("fillColor"),
            shown: RefCell::default(),
            locale: Cell::new(Locale::default()),
            border: RefCell::default(),
            on_event: RefCell::default(),
        }));
        let create = |control: Control| {
            control
                .window_button()
                .or_else(|| toolbar.menu_button(control))
                .or_else(|| Some(toolbar.button(control)))
        };
        toolbar.0.root.append(&controls::toolbar("sheetToolbar", create));
        let buttons = controls::toolbar("formulaBar", create);
        buttons.set_hscrollbar_policy(gtk::PolicyType::Never);
        toolbar.0.formula_buttons.append(&buttons);
        toolbar
    }

    fn button(&self, control: Control) -> gtk::Widget {
        let button: gtk::Button = match is_pressed(control.id, &self.0.shown.borrow(), false) {
            Some(_) => control.button::<gtk::ToggleButton>().upcast(),
            None => control.button(),
        };
        if control.id == "currency" {
            button.set_child(Some(&self.0.currency));
        }
        self.connect(&button, move |parts| Some(parts.event(control.id)));
        self.0.buttons.borrow_mut().push((control.id, button.clone()));
        button.upcast()
    }

    fn menu_button(&self, control: Control) -> Option<gtk::Widget> {
        let content: fn(&Toolbar) -> gtk::Widget = match control.id {
            "numberFormat" => Toolbar::number_format_menu,
            "font" => Toolbar::font_menu,
            "textColor" => |it| it.color_menu(tr("Default color"), |shade| shade.letters, StyleChange::Color),
            "fillColor" => |it| it.color_menu(tr("No color"), |shade| shade.fill, StyleChange::Fill),
            "borders" => Toolbar::border_menu,
            "alignLeft" => Toolbar::alignment_menu,
            "settings" => |it| it.list(it.0.settings.borrow()()).upcast(),
            _ => return None,
        };
        let button: gtk::MenuButton = control.button();
        match control.id {
            "textColor" => button.set_child(Some(&self.0.letters.area)),
            "fillColor" => button.set_child(Some(&self.0.fill.area)),
            "font" => button.set_child(Some(&hbox(0, &[&self.0.size, &icon("down")]))),
            _ => {}
        }
        self.menu(&button, content);
        Some(button.upcast())
    }

    /// The widget.
    pub fn widget(&self) -> &gtk::Box {
        &self.0.root
    }

    /// Returns the buttons next to the formula bar, which are also available to read-only users.
    pub fn formula_buttons(&self) -> &gtk::Box {
        &self.0.formula_buttons
    }

    /// Calls `on_event` for every user action.
    pub fn connect_event(&self, on_event: impl Fn(ToolEvent) + 'static) {
        self.0.on_event.replace(Some(Box::new(on_event)));
    }

    /// Builds the sheet settings menu from `entries` each time it opens.
    pub fn connect_settings(&self, entries: impl Fn() -> Vec<(String, ToolEvent)> + 'static) {
        *self.0.settings.borrow_mut() = Box::new(entries);
    }

    /// Updates the buttons to reflect the active cell's formatting.
    pub fn show(&self, tools: ToolbarState, locale: Locale, is_painting: bool) {
        let parts = &self.0;
        for (id, button) in parts.buttons.borrow().iter() {
            match (*id, is_pressed(id, &tools, is_painting)) {
                ("fewerDecimals", _) => button.set_sensitive(tools.fewer.is_some()),
                ("moreDecimals", _) => button.set_sensitive(tools.more.is_some()),
                (_, Some(is_pressed)) => button.set_property("active", is_pressed),
                _ => {}
            }
        }
        parts.size.set_label(&(f64::from(tools.size.unwrap_or(USUAL_SIZE)) / 2.0).to_string());
        parts.currency.set_label(locale.currency);
        let color = |text: &Option<String>| text.as_ref().and_then(|text| gdk::RGBA::parse(text).ok());
        parts.letters.show(color(&tools.color));
        parts.fill.show(color(&tools.fill));
        parts.locale.set(locale);
        parts.shown.replace(tools);
    }

    fn emit(&self, event: ToolEvent) {
        if let Some(on_event) = self.0.on_event.borrow().as_ref() {
            on_event(event);
        }
    }

    /// Connects a button so that clicking it emits an event. The event is determined at click time.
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
                Toolbar(parts).emit(event);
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

impl ToolbarInner {
    /// Returns the event that a button would emit if it were clicked now.
    fn event(&self, id: &'static str) -> ToolEvent {
        let shown = self.shown.borrow();
        let number = |code| ToolEvent::Format(StyleChange::Number(code));
        match id {
            "currency" => number(Choice::Currency.code(&self.locale.get())),
            "percent" => number(Choice::Percent.code(&self.locale.get())),
            "fewerDecimals" => number(shown.fewer.clone()),
            "moreDecimals" => number(shown.more.clone()),
            "wrap" => ToolEvent::Format(StyleChange::Wrap(!shown.wrap)),
            "eraser" => ToolEvent::Format(StyleChange::Clear),
            _ => ToolEvent::Action(id),
        }
    }
}

/// Whether a toggle button is pressed. `None` for other buttons.
fn is_pressed(id: &str, state: &ToolbarState, is_painting: bool) -> Option<bool> {
    Some(match id {
        "painter" => is_painting,
        "bold" => state.bold,
        "italic" => state.italic,
        "underline" => state.underline,
        "strike" => state.strike,
        "wrap" => state.wrap,
        "merge" => state.merged,
        _ => return None,
    })
}

/// Creates a toggle button that uses its accessible name as its tooltip. Clicking it does not move keyboard
/// focus.
fn toggle(name: &str, child: &impl IsA<gtk::Widget>) -> gtk::ToggleButton {
    let button: gtk::ToggleButton = tool_button(name);
    button.set_child(Some(child));
    button.add_css_class("flat");
    button
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shortcuts_follow_spreadsheet_conventions() {
        let german = Locale::from_name("de_DE");
        let (control, shift) = (ModifierType::CONTROL_MASK, ModifierType::SHIFT_MASK);
        let key = |key, code, modifiers| ToolEvent::from_key(key, code, modifiers, &german);
        // Shift+3 is a section sign on a German keyboard.
        let date = StyleChange::Number(Some("dd.mm.yyyy".into()));
        assert_eq!(key(Key::section, 12, control | shift), Some(ToolEvent::Format(date)));
        assert_eq!(key(Key::_3, 12, control), None);
        assert_eq!(key(Key::u, 30, control), Some(ToolEvent::Action("underline")));
        assert_eq!(key(Key::backslash, 51, control), Some(ToolEvent::Format(StyleChange::Clear)));
    }
}
