//! Tests that measure the rendered live preview.

use rustidocs_document::DocumentKind;

use super::*;
use crate::session::replica::TextReplica;
use crate::session::testing::handle;
use crate::ui::testing::{run_on_display, settle, wait_for};

/// Shows a document with the caret at its start.
fn show(text: &str, test: impl FnOnce(&Rc<Preview>, &gtk::TextBuffer)) {
    let buffer = sourceview5::Buffer::new(None);
    let (handle, _sent) = handle(DocumentKind::Text, 1);
    let input = BufferBinding::bind(&buffer, TextReplica::new(1).unwrap(), handle, || {});
    let view = crate::text::document_view(&buffer);
    view.set_editable(true);
    let scroller = view.in_scrolled_window();
    let preview = Preview::bind(&view, &input);
    buffer.set_text(text);
    buffer.place_cursor(&buffer.start_iter());
    gtk::Window::builder().default_width(600).default_height(400).child(&scroller).build().present();
    wait_for("the view is laid out", || view.width() > 0);
    settle();
    test(&preview, buffer.upcast_ref());
}

/// Returns the bounding rectangle of the first character in `text`.
fn rect_of(preview: &Preview, text: &str) -> gdk::Rectangle {
    settle();
    let start = preview.view.buffer().start_iter();
    preview.view.iter_location(&start.forward_search(text, gtk::TextSearchFlags::empty(), None).unwrap().0)
}

#[test]
fn visible_text_stays_in_place_when_lines_are_added_above() {
    let lines = "line\n".repeat(40);
    run_on_display(|| {
        show(&format!("{lines}watched\n{lines}"), |preview, buffer| {
            let top = || rect_of(preview, "watched").y() - preview.view.visible_rect().y();
            preview.view.vadjustment().unwrap().set_value(f64::from(top() - 100));
            let before = top();
            for added in ["\n", "one\ntwo\nthree\n"] {
                buffer.insert(&mut buffer.start_iter(), added);
                assert_eq!(top(), before);
            }
        });
    });
}

#[test]
fn markup_is_shown_only_at_the_caret() {
    let text = "é\n\n[link](https://example.org/a/long/address) end\n\n|a|b|\n|-|-|\n| **wide** cell |c|\n\n- [ ] tea";
    run_on_display(|| {
        show(text, |preview, buffer| {
            let hidden = rect_of(preview, " end").x();
            assert!(hidden < 40, "{hidden}");
            assert!((rect_of(preview, "b|").x() - rect_of(preview, "c|").x()).abs() <= 1);
            // A remote caret inside the hidden URL is as tall as the line.
            assert!(
                crate::text::carets::location(preview.view.upcast_ref(), &buffer.iter_at_offset(20)).height()
                    > 10
            );
            buffer.place_cursor(&buffer.iter_at_offset(5));
            assert!(rect_of(preview, " end").x() > 200);
            buffer.place_cursor(&buffer.start_iter());
            assert_eq!(rect_of(preview, " end").x(), hidden);

            let task = rect_of(preview, " ] tea");
            let (x, y) =
                preview.view.buffer_to_window_coords(gtk::TextWindowType::Widget, task.x(), task.y() + 8);
            assert!(preview.click(x.into(), y.into(), gdk::ModifierType::empty()));
            assert_eq!(preview.input.text().to_string(), text.replace("[ ]", "[x]"));
            preview.input.undo();
            assert_eq!(buffer.text(&buffer.start_iter(), &buffer.end_iter(), false), text);

            preview.set_mode(PreviewMode::Rendered);
            buffer.place_cursor(&buffer.iter_at_offset(5));
            assert_eq!(rect_of(preview, " end").x(), hidden);
            buffer.place_cursor(&buffer.start_iter());

            preview.set_mode(PreviewMode::Source);
            assert!(rect_of(preview, " end").x() > 200);
        });
    });
}

#[test]
fn only_visible_text_is_styled() {
    run_on_display(|| {
        show(&"# A *b*\n\n- `c`\n\n".repeat(500), |preview, buffer| {
            let is_styled = |line| !buffer.iter_at_line(line).unwrap().tags().is_empty();
            assert!(is_styled(4) && !is_styled(1_000));
            let touched = Rc::new(RefCell::new(Vec::new()));
            let lines = Rc::clone(&touched);
            buffer.connect_apply_tag(move |_, _, start, _| lines.borrow_mut().push(start.line()));
            buffer.insert(&mut buffer.iter_at_line(1).unwrap(), "**new**");
            settle();
            assert_eq!(touched.borrow().iter().min().zip(touched.borrow().iter().max()), Some((&1, &1)));
            let far = buffer.create_mark(None, &buffer.iter_at_line(1_000).unwrap(), true);
            preview.view.scroll_mark_onscreen(&far);
            wait_for("the distant line is styled", || is_styled(1_000));
        });
    });
}

#[test]
fn table_of_contents_tracks_headings() {
    run_on_display(|| {
        show("a\n\n[TOC]\n\n# One\n\n## Two", |preview, buffer| {
            let entry = |number| {
                let is_entry = |y: &i32| {
                    heading_at(&preview.view.decorations().borrow(), preview.view.upcast_ref(), 45, *y)
                        == Some(number)
                };
                (0..400).find(is_entry)
            };
            wait_for("both headings are listed", || entry(1).is_some());
            let before = rect_of(preview, "One").y();
            buffer.insert(&mut buffer.end_iter(), "\n# Three");
            wait_for("the new heading is listed", || entry(2).is_some());
            assert!(rect_of(preview, "One").y() > before.max(entry(2).unwrap()));
            let (x, y) =
                preview.view.buffer_to_window_coords(gtk::TextWindowType::Widget, 45, entry(1).unwrap());
            assert!(preview.click(x.into(), y.into(), gdk::ModifierType::empty()));
            assert_eq!(buffer.iter_at_mark(&buffer.get_insert()).line(), 6);
        });
    });
}

#[test]
fn wrapped_lines_in_a_table_cell_are_clickable() {
    run_on_display(|| {
        show(
            &format!("x\n\n|a|b|\n|-|-|\n|first {}last|c|\n|d|e|", "wörd ".repeat(40)),
            |preview, buffer| {
                let [header, beside, below] = ["b|", "c|", "d|"].map(|cell| rect_of(preview, cell));
                assert!((header.x() - beside.x()).abs() <= 2, "{header:?} {beside:?}");
                assert!(below.y() - beside.y() > 3 * beside.height(), "{below:?} {beside:?}");
                let (x, y) = preview.view.buffer_to_window_coords(
                    gtk::TextWindowType::Widget,
                    beside.x() - 16,
                    below.y() - 20,
                );
                assert!(preview.click(x.into(), y.into(), gdk::ModifierType::empty()));
                assert_eq!(
                    buffer.iter_at_offset(buffer.cursor_position()).slice(&buffer.end_iter()),
                    "|c|\n|d|e|"
                );
                assert!((rect_of(preview, "d|").y() - below.y()).abs() <= 1, "the row keeps its height");
            },
        )
    });
}
