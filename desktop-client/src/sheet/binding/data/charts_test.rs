//! Charts in the window, while others edit.

use rustidocs_sheet::document::genesis::FIRST_SHEET;

use super::*;
use crate::sheet::binding::testing::{Fixture, at};
use crate::sheet::selection::Direction;
use crate::ui::testing::{on_display, wait_for};

/// The pictures of all charts. `None` if one of them has none.
fn pictures(fixture: &Fixture) -> Option<Vec<gdk::Texture>> {
    let shown = fixture.binding.charts.shown.borrow();
    let picture =
        |shown: &Shown| if let Content::Picture(made) = shown.view.content() { Some(made) } else { None };
    shown.values().map(picture).collect()
}

/// The cells of the charts in Ben's copy.
fn bens(fixture: &mut Fixture) -> Vec<Position> {
    fixture.tells();
    let sheet = fixture.ben.workbook().sheet(FIRST_SHEET).unwrap();
    sheet.charts().map(|(_, chart)| chart.place(sheet)).collect()
}

#[test]
fn a_chart_shows_the_values_of_everybody_and_keys_move_it() {
    on_display(|| {
        let mut fixture = Fixture::new();
        for (cell, text) in [("A1", "Tea"), ("B1", "3"), ("A2", "Milk"), ("B2", "=B1+1")] {
            fixture.types(cell, text);
        }
        fixture.computes();
        fixture.binding.insert_chart();
        wait_for("the chart has a picture", || pictures(&fixture).is_some_and(|all| all.len() == 1));
        assert_eq!(bens(&mut fixture), [at("D1")]);
        let before = pictures(&fixture);
        fixture.ben_types("B1", "8");
        fixture.hears();
        fixture.computes();
        wait_for("the picture is a new one", || pictures(&fixture).is_some_and(|now| Some(now) != before));

        let id = fixture.binding.charts.shown.borrow().keys().next().cloned().unwrap();
        fixture.binding.chart_event(&id, ChartEvent::Step(Direction::Down));
        assert_eq!(bens(&mut fixture), [at("D2")]);
        fixture.binding.chart_event(&id, ChartEvent::Delete);
        assert_eq!((pictures(&fixture), bens(&mut fixture)), (Some(vec![]), vec![]));
        fixture.binding.undo();
        assert_eq!(bens(&mut fixture), [at("D2")]);
    });
}
