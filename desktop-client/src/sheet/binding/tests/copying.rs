//! Copying, cutting and pasting. Also amounts, dates and times as people type them.

use gtk::prelude::*;
use relm4::gtk;
use relm4::gtk::{gdk, glib};

use crate::sheet::binding::testing::{Fixture, at, range};
use crate::sheet::grid::GridEvent;
use crate::sheet::selection::Selection;
use crate::ui::testing::{on_display, wait_for};

fn shown(fixture: &Fixture, cells: &[&str]) -> Vec<String> {
    cells.iter().map(|cell| fixture.text(cell)).collect()
}

#[test]
fn a_copied_formula_is_pasted_into_every_selected_cell() {
    on_display(|| {
        let mut fixture = Fixture::new();
        for (cell, typed) in [("A1", "2"), ("A2", "5"), ("A3", "7"), ("A4", "9"), ("B1", "=A1*3")] {
            fixture.types(cell, typed);
        }
        fixture.selects(Selection::cell(at("B1")));
        fixture.does(GridEvent::Bold);
        fixture.does(GridEvent::Copy { cut: false });
        fixture.selects(range("B2", "B4"));
        fixture.does(GridEvent::Paste);
        wait_for("the clipboard is read", || {
            fixture.tells();
            fixture.bens("B4") == "=A4*3"
        });
        fixture.computes();
        assert_eq!(shown(&fixture, &["B2", "B3", "B4", "B5"]), ["15", "21", "27", ""]);
        assert!(fixture.drawn("B2").is_some_and(|shown| shown.bold), "looks are copied too");
    });
}

#[test]
fn cut_cells_stay_until_they_are_pasted_and_take_what_refers_to_them_along() {
    on_display(|| {
        let mut fixture = Fixture::new();
        for (cell, typed) in [("A1", "2"), ("B1", "=A1*3"), ("C1", "=B1+1")] {
            fixture.types(cell, typed);
        }
        fixture.selects(range("A1", "B1"));
        fixture.does(GridEvent::Copy { cut: true });
        fixture.computes();
        assert_eq!(shown(&fixture, &["A1", "B1", "C1"]), ["2", "6", "7"]);
        assert_eq!(fixture.framed(), Some(range("A1", "B1")));
        fixture.tells();
        fixture.selects(Selection::cell(at("A4")));
        fixture.does(GridEvent::Paste);
        wait_for("the clipboard is read", || {
            fixture.tells();
            fixture.bens("B4") == "=A4*3"
        });
        fixture.computes();
        assert_eq!(shown(&fixture, &["A1", "B1", "C1", "A4", "B4"]), ["", "", "7", "2", "6"]);
        assert_eq!((fixture.bens("C1"), fixture.framed()), ("=B4+1".into(), None));

        // The second paste makes a copy.
        fixture.selects(Selection::cell(at("A6")));
        fixture.does(GridEvent::Paste);
        wait_for("the clipboard is read", || {
            fixture.tells();
            fixture.bens("B6") == "=A6*3"
        });
        assert_eq!((fixture.bens("B4"), fixture.bens("C1")), ("=A4*3".into(), "=B4+1".into()));
        fixture.does(GridEvent::Undo);
        fixture.does(GridEvent::Undo);
        fixture.computes();
        assert_eq!(
            shown(&fixture, &["A1", "B1", "C1", "A4", "A6"]),
            ["2", "6", "7", "", ""],
            "a move is one step"
        );
    });
}

#[test]
fn cells_of_other_programs_are_pasted_with_their_exact_values() {
    on_display(|| {
        let mut fixture = Fixture::new();
        // These cells were copied here, but then another program replaces the clipboard.
        fixture.types("A1", "old");
        fixture.selects(Selection::cell(at("A1")));
        fixture.does(GridEvent::Copy { cut: false });
        fixture.tells();
        let html = "<table><tr><td sdval=\"1234.567\" sdnum=\"1033;0;#,##0.00\">1,234.57</td>\
                    <td sdval=\"46067\" sdnum=\"1033;1031;TT.MM.JJJJ\">14.02.2026</td></tr></table>";
        let html = gdk::ContentProvider::for_bytes("text/html", &glib::Bytes::from_static(html.as_bytes()));
        let text = gdk::ContentProvider::for_value(&"1,234.57\t14.02.2026".to_value());
        let both = gdk::ContentProvider::new_union(&[html, text]);
        fixture.binding.grid().clipboard().set_content(Some(&both)).expect("a clipboard");
        fixture.selects(Selection::cell(at("B2")));
        fixture.does(GridEvent::Paste);
        wait_for("the clipboard is read", || fixture.text("C2") == "14.02.2026");
        assert_eq!(fixture.text("B2"), "1,234.57");
        fixture.tells();
        assert_eq!((fixture.bens("B2"), fixture.bens("C2")), ("1234.567".into(), "02/14/2026".into()));
    });
}

#[test]
fn text_of_other_programs_is_pasted_as_if_it_were_typed() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.selects(range("B2", "C3"));
        fixture.binding.paste_forms("1\tzwei\n=B2+1\t\"a\tb\"\n", None);
        fixture.computes();
        assert_eq!(shown(&fixture, &["B2", "C2", "B3", "C3"]), ["1", "zwei", "2", "a\tb"]);
        assert_eq!(fixture.tells().0, 1, "one paste is one edit");
        fixture.does(GridEvent::Undo);
        assert_eq!(fixture.text("C2"), "", "and one undo");
        fixture.selects(Selection::cell(at("E1")));
        fixture.binding.paste_forms("Miete\t1.234,50 €\nStrom\t39,50 €\nSumme\t=SUM(F1:F2)", None);
        fixture.computes();
        assert_eq!(shown(&fixture, &["F1", "F2", "F3"]), ["1,234.50 €", "39.50 €", "1,274.00 €"]);
    });
}

#[test]
fn other_programs_get_what_is_seen_and_the_exact_values() {
    on_display(|| {
        let fixture = Fixture::new();
        for (cell, typed) in [("A1", "$1,234.50"), ("B1", "007"), ("A2", "=A1/4"), ("B2", "a \"b\" & <c>")] {
            fixture.types(cell, typed);
        }
        fixture.computes();
        fixture.selects(range("A1", "B2"));
        fixture.does(GridEvent::Copy { cut: false });
        let clipboard = fixture.binding.grid().clipboard();
        let (text, html) = glib::MainContext::default().block_on(async {
            let text = clipboard.read_text_future().await.expect("text").expect("text");
            (text, crate::sheet::binding::editing::copying::read_html(&clipboard).await.expect("HTML"))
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
fn a_budget_is_typed_and_seen_as_in_ones_own_country_and_others_see_it_in_theirs() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.lives_in("de_DE");
        let typed = [
            ("A1", "1.234,50 €"),
            ("A2", "39,50"),
            ("A3", "=SUM(A1:A2)"),
            ("B1", "14.05.2026"),
            ("B2", "=B1+7"),
        ];
        for (cell, typed) in typed {
            fixture.types(cell, typed);
        }
        fixture.computes();
        assert_eq!(
            shown(&fixture, &["A1", "A2", "A3", "B1", "B2"]),
            ["1.234,50 €", "39,5", "1.274,00 €", "14.05.2026", "21.05.2026"]
        );
        fixture.selects(Selection::cell(at("A1")));
        assert_eq!(fixture.bar(), "1234,5");
        fixture.selects(Selection::cell(at("B1")));
        assert_eq!(fixture.bar(), "14.05.2026");
        fixture.tells();
        assert_eq!((fixture.bens("A1"), fixture.bens("B1")), ("1234.5".into(), "05/14/2026".into()));

        // An edit that changes nothing sends nothing.
        fixture.does(GridEvent::Edit(None));
        fixture.ends(crate::sheet::cell_editor::Outcome::Commit(None));
        assert_eq!(fixture.tells().0, 0);
    });
}
