//! Widgets that let windows and dialogs shrink to 360 pixels. libadwaita 1.2 has no breakpoints, so each
//! widget adapts on its own.

use adw::prelude::*;
use gtk::{glib, pango};
use relm4::{adw, gtk};

/// Width in pixels below which a window counts as narrow.
const NARROW_BELOW: i32 = 600;

/// Returns true if the window is narrow, in which case dialogs must fit within its width.
pub fn is_narrow(window: &impl IsA<gtk::Widget>) -> bool {
    (1..NARROW_BELOW).contains(&window.width())
}

/// Shows a widget only when there is enough space for it. Its action must also be available from a menu or
/// shortcut.
pub fn show_if_fits(widget: &impl IsA<gtk::Widget>) -> adw::Squeezer {
    let squeezer = adw::Squeezer::builder().allow_none(true).build();
    squeezer.add(widget);
    widget.bind_property("visible", &squeezer, "visible").sync_create().build();
    squeezer
}

/// Lays out widgets in a row, wrapping when space runs out.
pub fn wrap_box(widgets: impl IntoIterator<Item = impl IsA<gtk::Widget>>) -> gtk::Box {
    let row = gtk::Box::builder().valign(gtk::Align::Center).css_classes(["wrapping"]).build();
    row.set_layout_manager(Some(glib::Object::new::<WrapLayout>()));
    widgets.into_iter().for_each(|widget| row.append(&widget));
    row
}

/// Lets a check button's label wrap.
pub fn wrap_label(button: &gtk::CheckButton) {
    if let Some(label) = button.last_child().and_downcast::<gtk::Label>() {
        label.set_wrap(true);
    }
}

/// Ellipsizes a drop-down's selected item. Its list shows the full text.
pub fn ellipsize_dropdown(choice: &gtk::DropDown) {
    let factory = gtk::SignalListItemFactory::new();
    factory.connect_bind(|_, item| {
        let Some(item) = item.downcast_ref::<gtk::ListItem>() else { return };
        let text = item.item().and_downcast::<gtk::StringObject>().map(|it| it.string()).unwrap_or_default();
        let label = gtk::Label::builder().label(text).xalign(0.0).ellipsize(pango::EllipsizeMode::End);
        item.set_child(Some(&label.width_chars(5).build()));
    });
    choice.set_list_factory(choice.factory().as_ref());
    choice.set_factory(Some(&factory));
}

glib::wrapper! {
    /// The layout for [`wrap_box`]. In GTK 4.8, a flow box inside a row gets only its minimum width.
    struct WrapLayout(ObjectSubclass<imp::WrapLayout>) @extends gtk::LayoutManager;
}

mod imp {
    use gtk::Orientation::{Horizontal, Vertical};
    use gtk::subclass::prelude::*;

    use super::*;

    /// Spacing between widgets, in pixels.
    const GAP: i32 = 6;

    #[derive(Default)]
    pub(super) struct WrapLayout;

    #[glib::object_subclass]
    impl ObjectSubclass for WrapLayout {
        const NAME: &'static str = "RustidocsWrapLayout";
        type Type = super::WrapLayout;
        type ParentType = gtk::LayoutManager;
    }

    impl ObjectImpl for WrapLayout {}

    impl LayoutManagerImpl for WrapLayout {
        fn request_mode(&self, _: &gtk::Widget) -> gtk::SizeRequestMode {
            gtk::SizeRequestMode::HeightForWidth
        }

        fn measure(&self, row: &gtk::Widget, way: gtk::Orientation, width: i32) -> (i32, i32, i32, i32) {
            if way == Horizontal {
                let narrowest = children(row).map(|it| it.measure(Horizontal, -1).0).max().unwrap_or(0);
                let widest = total_size(children(row).map(|it| natural_size(&it, Horizontal)));
                return (narrowest, widest, -1, -1);
            }
            let height = total_size(
                lines(row, if width < 0 { i32::MAX } else { width }).iter().map(|it| line_height(it)),
            );
            (height, height, -1, -1)
        }

        fn allocate(&self, row: &gtk::Widget, width: i32, _: i32, _: i32) {
            let (lines, mut y) = (lines(row, width), 0);
            for line in &lines {
                // If the widgets wrap onto multiple lines, stretch each line so that the edges align.
                let grows = |child: &gtk::Widget| lines.len() > 1 || child.hexpands();
                let free = width - total_size(line.iter().map(|it| natural_size(it, Horizontal)));
                let share = free / line.iter().filter(|it| grows(it)).count().max(1) as i32;
                let (height, mut x) = (line_height(line), 0);
                for child in line {
                    let size =
                        (natural_size(child, Horizontal) + if grows(child) { share } else { 0 }).min(width);
                    let left = if row.direction() == gtk::TextDirection::Rtl { width - x - size } else { x };
                    child.size_allocate(&gtk::Allocation::new(left, y, size, height), -1);
                    x += size + GAP;
                }
                y += height + GAP;
            }
        }
    }

    fn lines(row: &gtk::Widget, width: i32) -> Vec<Vec<gtk::Widget>> {
        let mut lines: Vec<Vec<gtk::Widget>> = Vec::new();
        for child in children(row) {
            let needed = |line: &[gtk::Widget]| {
                total_size(line.iter().chain([&child]).map(|it| natural_size(it, Horizontal)))
            };
            match lines.last_mut() {
                Some(line) if needed(line) <= width => line.push(child),
                _ => lines.push(vec![child]),
            }
        }
        lines
    }

    fn children(row: &gtk::Widget) -> impl Iterator<Item = gtk::Widget> {
        std::iter::successors(row.first_child(), WidgetExt::next_sibling).filter(WidgetExt::should_layout)
    }

    fn natural_size(widget: &gtk::Widget, way: gtk::Orientation) -> i32 {
        widget.measure(way, -1).1
    }

    fn line_height(line: &[gtk::Widget]) -> i32 {
        line.iter().map(|it| natural_size(it, Vertical)).max().unwrap_or(0)
    }

    /// The total of these sizes, including gaps.
    fn total_size(sizes: impl Iterator<Item = i32>) -> i32 {
        (sizes.map(|size| size + GAP).sum::<i32>() - GAP).max(0)
    }
}
