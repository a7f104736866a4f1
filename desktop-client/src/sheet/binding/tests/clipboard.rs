//! Tests for cut, copy and paste, and for entering amounts, dates and times.

use gtk::prelude::*;
use relm4::gtk;
use relm4::gtk::{gdk, glib};

use crate::sheet::binding::testing::{SheetFixture, at, range};
use crate::sheet::grid::GridEvent;
use crate::sheet::selection::Selection;
use crate::ui::testing::{run_on_display, wait_for};

fn displayed_texts(fixture: &SheetFixture, cells: &[&str]) -> Vec<String> {
    cells.iter().map(|cell| fixture.text(cell)).collect()
}

#[test]
fn copied_formula_is_pasted_into_every_selected_cell() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        for (cell, typed) in [("A1", "2"), ("A2", "5"), ("A3", "7"), ("A4", "9"), ("B1", "=A1*3")] {
            fixture.type_into(cell, typed);
        }
        fixture.select(Selection::cell(at("B1")));
        fixture.emit(GridEvent::Action("bold"));
        fixture.emit(GridEvent::Action("copy"));
        fixture.select(range("B2", "B4"));
        fixture.emit(GridEvent::Action("paste"));
        wait_for("the clipboard is read", || {
            fixture.sync_to_ben();
            fixture.remote_input("B4") == "=A4*3"
        });
        fixture.recalculate();
        assert_eq!(displayed_texts(&fixture, &["B2", "B3", "B4", "B5"]), ["15", "21", "27", ""]);
        assert!(fixture.rendered_cell("B2").is_some_and(|shown| shown.bold), "formatting is also copied");
    });
}

#[test]
fn cut_cells_are_not_moved_until_pasted() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        for (cell, typed) in [("A1", "2"), ("B1", "=A1*3"), ("C1", "=B1+1")] {
            fixture.type_into(cell, typed);
        }
        fixture.select(range("A1", "B1"));
        fixture.recalculate();
        fixture.emit(GridEvent::Action("cut"));
        fixture.recalculate();
        assert_eq!(displayed_texts(&fixture, &["A1", "B1", "C1"]), ["2", "6", "7"]);
        assert_eq!(fixture.cut_outline(), Some(range("A1", "B1")));
        fixture.sync_to_ben();
        fixture.select(Selection::cell(at("A4")));
        fixture.emit(GridEvent::Action("paste"));
        wait_for("the clipboard is read", || {
            fixture.sync_to_ben();
            fixture.remote_input("B4") == "=A4*3"
        });
        fixture.recalculate();
        assert_eq!(displayed_texts(&fixture, &["A1", "B1", "C1", "A4", "B4"]), ["", "", "7", "2", "6"]);
        assert_eq!((fixture.remote_input("C1"), fixture.cut_outline()), ("=B4+1".into(), None));

        // The second paste makes a copy.
        fixture.select(Selection::cell(at("A6")));
        fixture.emit(GridEvent::Action("paste"));
        wait_for("the clipboard is read", || {
            fixture.sync_to_ben();
            fixture.remote_input("B6") == "=A6*3"
        });
        assert_eq!(
            (fixture.remote_input("B4"), fixture.remote_input("C1")),
            ("=A4*3".into(), "=B4+1".into())
        );
        fixture.emit(GridEvent::Action("undo"));
        fixture.emit(GridEvent::Action("undo"));
        fixture.recalculate();
        assert_eq!(
            displayed_texts(&fixture, &["A1", "B1", "C1", "A4", "A6"]),
            ["2", "6", "7", "", ""],
            "a move is a single undo step"
        );
    });
}

#[test]
fn cells_pasted_from_other_apps_keep_exact_values() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        // These cells were copied here, but then another app replaces the clipboard.
        fixture.type_into("A1", "old");
        fixture.select(Selection::cell(at("A1")));
        fixture.emit(GridEvent::Action("copy"));
        fixture.sync_to_ben();
        let html = "<table><tr><td sdval=\"1234.567\" sdnum=\"1033;0;#,##0.00\">1,234.57</td>\
                    <td sdval=\"46067\" sdnum=\"1033;1031;TT.MM.JJJJ\">14.02.2026</td></tr></table>";
        let html = gdk::ContentProvider::for_bytes("text/html", &glib::Bytes::from_static(html.as_bytes()));
        let text = gdk::ContentProvider::for_value(&"1,234.57\t14.02.2026".to_value());
        let both = gdk::ContentProvider::new_union(&[html, text]);
        fixture.binding.grid().clipboard().set_content(Some(&both)).expect("a clipboard");
        fixture.select(Selection::cell(at("B2")));
        fixture.emit(GridEvent::Action("paste"));
        wait_for("the clipboard is read", || fixture.text("C2") == "14.02.2026");
        assert_eq!(fixture.text("B2"), "1,234.57");
        fixture.sync_to_ben();
        assert_eq!(
            (fixture.remote_input("B2"), fixture.remote_input("C2")),
            ("1234.567".into(), "02/14/2026".into())
        );
    });
}

#[test]
fn text_pasted_from_other_apps_is_parsed_like_typed_input() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.select(range("B2", "C3"));
        fixture.binding.paste_content("1\tzwei\n=B2+1\t\"a\tb\"\n", None);
        fixture.recalculate();
        assert_eq!(displayed_texts(&fixture, &["B2", "C2", "B3", "C3"]), ["1", "zwei", "2", "a\tb"]);
        assert_eq!(fixture.sync_to_ben().0, 1, "one paste is one edit");
        fixture.emit(GridEvent::Action("undo"));
        assert_eq!(fixture.text("C2"), "", "one undo reverts the paste");
        fixture.select(Selection::cell(at("E1")));
        fixture.binding.paste_content("Miete\t1.234,50 €\nStrom\t39,50 €\nSumme\t=SUM(F1:F2)", None);
        fixture.recalculate();
        assert_eq!(displayed_texts(&fixture, &["F1", "F2", "F3"]), ["1,234.50 €", "39.50 €", "1,274.00 €"]);
    });
}

#[test]
fn other_apps_receive_displayed_text_and_exact_values() {
    run_on_display(|| {
        let fixture = SheetFixture::new();
        for (cell, typed) in [("A1", "$1,234.50"), ("B1", "007"), ("A2", "=A1/4"), ("B2", "a \"b\" & <c>")] {
            fixture.type_into(cell, typed);
        }
        fixture.recalculate();
        fixture.select(range("A1", "B2"));
        fixture.emit(GridEvent::Action("copy"));
        let clipboard = fixture.binding.grid().clipboard();
        let (text, html) = glib::MainContext::default().block_on(async {
            let text = clipboard.read_text_future().await.expect("text").expect("text");
            (text, crate::sheet::binding::editing::clipboard::read_html(&clipboard).await.expect("HTML"))
        });
        assert_eq!(text, "$1,234.50\t007\n$308.63\ta \"b\" & <c>");
        assert_eq!(
            html,
            "<meta charset=\"utf-8\"><table><tr><td sdval=\"1234.5\" sdnum=\"1033;0;#,##0.00\">$1,234.50</td>\
             <td sdnum=\"1033;0;@\">007</td></tr><tr><td sdval=\"308.625\" sdnum=\"1033;0;#,##0.00\">$308.63</td>\
             <td sdnum=\"1033;0;@\">a &quot;b&quot; &amp; &lt;c&gt;</td></tr></table>"
        );
    });
}

#[test]
fn clipboard_values_respect_user_locale() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.set_locale("de_DE");
        let typed = [
            ("A1", "1.234,50 €"),
            ("A2", "39,50"),
            ("A3", "=SUM(A1:A2)"),
            ("B1", "14.05.2026"),
            ("B2", "=B1+7"),
        ];
        for (cell, typed) in typed {
            fixture.type_into(cell, typed);
        }
        fixture.recalculate();
        assert_eq!(
            displayed_texts(&fixture, &["A1", "A2", "A3", "B1", "B2"]),
            ["1.234,50 €", "39,5", "1.274,00 €", "14.05.2026", "21.05.2026"]
        );
        fixture.select(Selection::cell(at("A1")));
        assert_eq!(fixture.formula_bar_text(), "1234,5");
        fixture.select(Selection::cell(at("B1")));
        assert_eq!(fixture.formula_bar_text(), "14.05.2026");
        fixture.sync_to_ben();
        assert_eq!(
            (fixture.remote_input("A1"), fixture.remote_input("B1")),
            ("1234.5".into(), "05/14/2026".into())
        );

        // A no-op edit does not send an update.
        fixture.emit(GridEvent::Edit(None));
        fixture.end_edit(crate::sheet::cell_editor::CellEditOutcome::Commit(None));
        assert_eq!(fixture.sync_to_ben().0, 0);
    });
}

#[test]
fn copy_waits_for_the_value_that_is_pasted() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.type_into("A1", "3");
        fixture.type_into("B1", "=A1*2");
        fixture.select(Selection::cell(at("B1")));
        fixture.emit(GridEvent::Action("copy"));
        fixture.select(Selection::cell(at("D4")));
        fixture.emit(GridEvent::Action("pasteValues"));
        wait_for("the value is pasted", || fixture.text("D4") == "6");
        fixture.sync_to_ben();
        assert_eq!(fixture.remote_input("D4"), "6");
    });
}

#[test]
fn format_painter_applies_to_the_next_picked_cells_only() {
    run_on_display(|| {
        let fixture = SheetFixture::new();
        fixture.binding.paste_content("a\nb\nc", None);
        fixture.emit(GridEvent::Action("bold"));
        fixture.emit(GridEvent::Action("painter"));
        for (cell, is_bold) in [("A2", true), ("A3", false)] {
            fixture.select(Selection::cell(at(cell)));
            fixture.emit(GridEvent::Picked);
            assert_eq!(fixture.rendered_cell(cell).map(|it| it.bold), Some(is_bold));
        }
    });
}
