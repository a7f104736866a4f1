//! Tests for charts in the desktop app, including concurrent remote edits.

use relm4::gtk::gdk;
use rustidocs_sheet::document::genesis::FIRST_SHEET;

use super::*;
use crate::sheet::binding::testing::{SheetFixture, at};
use crate::sheet::selection::Direction;
use crate::ui::testing::{run_on_display, wait_for};

/// Returns the images of all charts, or `None` if any chart has no image.
fn chart_images(fixture: &SheetFixture) -> Option<Vec<gdk::Texture>> {
    let shown = fixture.binding.charts.shown.borrow();
    let picture = |shown: &ChartInstance| {
        if let ChartContent::Picture(made) = shown.view.content() { Some(made) } else { None }
    };
    shown.values().map(picture).collect()
}

/// Returns the charts' anchor cells in Ben's replica.
fn remote_anchors(fixture: &mut SheetFixture) -> Vec<Position> {
    fixture.sync_to_ben();
    let sheet = fixture.ben.workbook().sheet(FIRST_SHEET).unwrap();
    sheet.charts().map(|(_, chart)| chart.anchor_position(sheet)).collect()
}

#[test]
fn chart_updates_after_every_edit() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        for (cell, text) in [("A1", "Tea"), ("B1", "3"), ("A2", "Milk"), ("B2", "=B1+1")] {
            fixture.type_into(cell, text);
        }
        fixture.recalculate();
        fixture.binding.insert_chart();
        wait_for("the chart is rendered", || chart_images(&fixture).is_some_and(|all| all.len() == 1));
        assert_eq!(remote_anchors(&mut fixture), [at("D1")]);
        let before = chart_images(&fixture);
        fixture.remote_type_into("B1", "8");
        fixture.sync_from_ben();
        fixture.recalculate();
        wait_for("the chart is redrawn", || chart_images(&fixture).is_some_and(|now| Some(now) != before));

        let id = fixture.binding.charts.shown.borrow().keys().next().cloned().unwrap();
        fixture.binding.handle_chart_event(&id, ChartEvent::Step(Direction::Down));
        assert_eq!(remote_anchors(&mut fixture), [at("D2")]);
        fixture.binding.handle_chart_event(&id, ChartEvent::Delete);
        assert_eq!((chart_images(&fixture), remote_anchors(&mut fixture)), (Some(vec![]), vec![]));
        fixture.binding.undo();
        assert_eq!(remote_anchors(&mut fixture), [at("D2")]);
    });
}
