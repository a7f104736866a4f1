//! The sheet tabs below the grid.

use std::cell::RefCell;
use std::rc::Rc;

use relm4::gtk::glib;
use relm4::gtk::prelude::*;
use relm4::{RelmRemoveAllExt, gtk};

use crate::i18n::tr;
use crate::ui::accessible::flat_icon_button;
use crate::ui::controls;

/// User actions on the tabs. The number is the sheet's tab index.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TabEvent {
    /// Shows this sheet.
    Show(usize),
    /// Adds a sheet.
    Add,
    /// Renames this sheet.
    Rename(usize),
    /// Deletes this sheet.
    Delete(usize),
}

/// A sheet's tab.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Tab {
    /// The sheet name.
    pub name: String,
    /// The tab color, shown under the name.
    pub color: Option<gtk::gdk::RGBA>,
    /// True if the sheet is hidden.
    pub hidden: bool,
}

type OnEvent = Rc<RefCell<Option<Box<dyn Fn(TabEvent)>>>>;

/// The row of tabs, with a button that adds a sheet.
#[derive(Clone)]
pub struct Tabs {
    root: gtk::Box,
    buttons: gtk::Box,
    /// Scroll position of the row.
    scrolled: gtk::Adjustment,
    on_event: OnEvent,
    names: Rc<RefCell<(Vec<Tab>, usize)>>,
}

impl Tabs {
    /// Creates an empty tab row.
    pub(super) fn new() -> Tabs {
        let root = gtk::Box::new(gtk::Orientation::Horizontal, 6);
        root.add_css_class("sheet-tabs");
        let buttons = gtk::Box::new(gtk::Orientation::Horizontal, 0);
        buttons.add_css_class("linked");
        let add = flat_icon_button("list-add-symbolic", tr("Add sheet"));
        let scroll = gtk::ScrolledWindow::builder()
            .vscrollbar_policy(gtk::PolicyType::Never)
            .propagate_natural_width(true)
            .child(&buttons)
            .build();
        root.append(&add);
        root.append(&scroll);
        let on_event: OnEvent = Rc::default();
        let on_add = Rc::clone(&on_event);
        add.connect_clicked(move |_| emit(&on_add, TabEvent::Add));
        Tabs { root, buttons, scrolled: scroll.hadjustment(), on_event, names: Rc::default() }
    }

    /// The widget.
    pub fn widget(&self) -> &gtk::Box {
        &self.root
    }

    /// Calls `on_event` for every user action.
    pub fn connect_event(&self, on_event: impl Fn(TabEvent) + 'static) {
        self.on_event.replace(Some(Box::new(on_event)));
    }

    /// Shows tabs for these sheets. `shown` is the current sheet's index.
    pub fn set(&self, names: Vec<Tab>, shown: usize) {
        if *self.names.borrow() == (names.clone(), shown) {
            return;
        }
        self.buttons.remove_all();
        for (place, sheet) in names.iter().enumerate().filter(|(_, sheet)| !sheet.hidden) {
            let tab = self.tab(place, &sheet.name, place == shown);
            if let Some(color) = sheet.color {
                underline(&tab, color);
            }
            self.buttons.append(&tab);
            if place == shown {
                self.reveal(&tab);
            }
        }
        self.names.replace((names, shown));
    }

    /// Scrolls to a new tab once GTK has laid it out.
    fn reveal(&self, tab: &gtk::ToggleButton) {
        let (row, scrolled) = (self.buttons.clone(), self.scrolled.clone());
        tab.add_tick_callback(move |tab, _| {
            let place = tab.compute_bounds(&row).filter(|_| tab.width() > 0);
            let Some(place) = place else { return glib::ControlFlow::Continue };
            scrolled.clamp_page(f64::from(place.x()), f64::from(place.x() + place.width()));
            glib::ControlFlow::Break
        });
    }

    fn tab(&self, place: usize, name: &str, shown: bool) -> gtk::ToggleButton {
        let tab = gtk::ToggleButton::builder()
            .label(name)
            .active(shown)
            .focus_on_click(false)
            .tooltip_text(tr("Double-click to rename, or right-click for more options"))
            .build();
        let on_event = self.on_event.clone();
        // A click does not switch the tab itself. It reports the action, and then `Tabs::set` shows the
        // result.
        tab.connect_clicked(move |tab| {
            tab.set_active(shown);
            emit(&on_event, TabEvent::Show(place));
        });
        let clicks = gtk::GestureClick::new();
        clicks.set_button(0);
        clicks.set_propagation_phase(gtk::PropagationPhase::Capture);
        let on_event = self.on_event.clone();
        clicks.connect_pressed(move |gesture, count, _, _| {
            if gesture.current_button() == gtk::gdk::BUTTON_SECONDARY {
                if let Some(tab) = gesture.widget() {
                    menu(&tab, place, &on_event);
                }
            } else if count == 2 {
                emit(&on_event, TabEvent::Rename(place));
            }
        });
        tab.add_controller(clicks);
        tab
    }
}

fn underline(tab: &gtk::ToggleButton, color: gtk::gdk::RGBA) {
    let style = gtk::CssProvider::new();
    style.load_from_data(&format!("button {{ box-shadow: inset 0 -4px {color}; }}"));
    tab.style_context().add_provider(&style, gtk::STYLE_PROVIDER_PRIORITY_APPLICATION);
}

fn emit(on_event: &OnEvent, event: TabEvent) {
    if let Some(on_event) = on_event.borrow().as_ref() {
        on_event(event);
    }
}

fn menu(tab: &gtk::Widget, place: usize, on_event: &OnEvent) {
    let popover = gtk::Popover::builder().has_arrow(false).build();
    let items = gtk::Box::new(gtk::Orientation::Vertical, 0);
    for (label, event) in [(tr("Rename…"), TabEvent::Rename(place)), (tr("Delete"), TabEvent::Delete(place))]
    {
        let item = gtk::Button::builder().label(label).css_classes(["flat"]).build();
        let (on_event, popover) = (on_event.clone(), popover.downgrade());
        item.connect_clicked(move |_| {
            if let Some(popover) = popover.upgrade() {
                popover.popdown();
            }
            emit(&on_event, event.clone());
        });
        items.append(&item);
    }
    popover.set_child(Some(&items));
    popover.set_parent(tab);
    controls::remove_when_closed(&popover);
    popover.popup();
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ui::testing::{run_on_display, wait_for};

    #[test]
    fn active_tab_is_scrolled_into_view() {
        run_on_display(|| {
            let tabs = Tabs::new();
            let window = gtk::Window::builder().default_width(400).child(tabs.widget()).build();
            window.present();
            let names: Vec<Tab> =
                (1..=30).map(|number| Tab { name: format!("Sheet{number}"), ..Tab::default() }).collect();
            tabs.set(names.clone(), 29);
            let row = tabs.scrolled.clone();
            wait_for("the last tab is visible", || {
                row.value() > 0.0 && row.value() + row.page_size() >= row.upper()
            });
            tabs.set(names, 0);
            wait_for("the first tab is visible", || row.value() == 0.0);
        });
    }
}
