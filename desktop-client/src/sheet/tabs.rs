//! The sheet tabs below the grid.

use std::cell::RefCell;
use std::rc::Rc;

use relm4::gtk::prelude::*;
use relm4::gtk::{gdk, glib};
use relm4::{RelmRemoveAllExt, gtk};
use rustidocs_sheet::SheetId;

use crate::i18n::tr;
use crate::ui::accessible::flat_icon_button;
use crate::ui::widgets::hbox;

/// User actions on the tabs. Tab indexes count hidden sheets.
#[derive(Debug, Clone, PartialEq)]
pub enum TabEvent {
    /// Shows the sheet at this index.
    Show(usize),
    /// Adds a sheet.
    Add,
    /// Renames the current sheet.
    Rename,
    /// Moves a sheet to this index.
    Move(SheetId, usize),
    /// Opens the current sheet's context menu, this many pixels from the left edge.
    Menu(f64),
}

/// A sheet's tab.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Tab {
    /// The sheet id.
    pub id: SheetId,
    /// The sheet name.
    pub name: String,
    /// The tab color, shown under the name.
    pub color: Option<gdk::RGBA>,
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
        let buttons = gtk::Box::new(gtk::Orientation::Horizontal, 0);
        buttons.add_css_class("linked");
        let add = flat_icon_button("list-add-symbolic", tr("Add sheet"));
        let scroll = gtk::ScrolledWindow::builder()
            .vscrollbar_policy(gtk::PolicyType::Never)
            .propagate_natural_width(true)
            .child(&buttons)
            .build();
        let root = hbox(6, &[&add, &scroll]);
        root.add_css_class("sheet-tabs");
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
            let tab = self.tab(place, sheet, place == shown);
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

    fn tab(&self, place: usize, sheet: &Tab, shown: bool) -> gtk::ToggleButton {
        let tab = gtk::ToggleButton::builder()
            .label(&sheet.name)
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
        let (on_event, root) = (self.on_event.clone(), self.root.downgrade());
        let open_menu = move |tab: &gtk::Widget| {
            let bounds = root.upgrade().and_then(|root| tab.compute_bounds(&root));
            emit(&on_event, TabEvent::Show(place));
            emit(&on_event, TabEvent::Menu(bounds.map_or(0.0, |it| it.center().x().into())));
            glib::Propagation::Stop
        };
        let (on_event, on_key) = (self.on_event.clone(), open_menu.clone());
        clicks.connect_pressed(move |gesture, count, _, _| {
            if gesture.current_button() == gdk::BUTTON_SECONDARY {
                gesture.widget().inspect(|tab| _ = open_menu(tab));
            } else if count == 2 && shown {
                emit(&on_event, TabEvent::Rename);
            }
        });
        tab.add_controller(clicks);
        let (keys, trigger) =
            (gtk::ShortcutController::new(), gtk::ShortcutTrigger::parse_string("Menu|<Shift>F10"));
        keys.add_shortcut(gtk::Shortcut::new(
            trigger,
            Some(gtk::CallbackAction::new(move |tab, _| on_key(tab))),
        ));
        tab.add_controller(keys);

        // Unlike a string, a boxed id cannot be dropped into a text field or another app.
        let id = gdk::ContentProvider::for_value(&glib::BoxedAnyObject::new(sheet.id.clone()).to_value());
        let source = gtk::DragSource::builder().actions(gdk::DragAction::MOVE).content(&id).build();
        source.set_propagation_phase(gtk::PropagationPhase::Capture);
        source.set_icon(Some(&gtk::WidgetPaintable::new(Some(&tab))), 0, 0);
        tab.add_controller(source);
        let target = gtk::DropTarget::new(glib::BoxedAnyObject::static_type(), gdk::DragAction::MOVE);
        let on_event = self.on_event.clone();
        target.connect_drop(move |_, value, _, _| {
            let id = value
                .get::<glib::BoxedAnyObject>()
                .ok()
                .and_then(|it| Some(it.try_borrow::<SheetId>().ok()?.clone()));
            id.map(|id| emit(&on_event, TabEvent::Move(id, place))).is_some()
        });
        tab.add_controller(target);
        tab
    }
}

fn underline(tab: &gtk::ToggleButton, color: gdk::RGBA) {
    let style = gtk::CssProvider::new();
    style.load_from_data(&format!("button {{ box-shadow: inset 0 -4px {color}; }}"));
    tab.style_context().add_provider(&style, gtk::STYLE_PROVIDER_PRIORITY_APPLICATION);
}

fn emit(on_event: &OnEvent, event: TabEvent) {
    if let Some(on_event) = on_event.borrow().as_ref() {
        on_event(event);
    }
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
