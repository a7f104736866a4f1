//! Tests for the toolbar and merged cells.

use rustidocs_sheet::StyleChange;

use crate::sheet::binding::testing::{SheetFixture, at, range};
use crate::sheet::grid::GridEvent;
use crate::sheet::selection::Selection;
use crate::sheet::tools::ToolEvent;
use crate::ui::testing::run_on_display;

#[test]
fn merged_cells_behave_as_a_single_cell() {
    run_on_display(|| {
        let mut fixture = SheetFixture::new();
        fixture.type_into("A1", "7");
        fixture.type_into("B1", "x");
        fixture.select(range("A1", "B1"));
        fixture.emit(GridEvent::Tool(ToolEvent::Action("merge")));
        assert!(fixture.take_messages().iter().any(|message| message.contains("one cell was cleared")));
        assert_eq!(fixture.text("B1"), "");
        fixture.select(Selection::cell(at("B1")));
        assert_eq!(fixture.active(), at("A1"));
        let format = StyleChange::Number(Some("0.00".into()));
        fixture.emit(GridEvent::Tool(ToolEvent::Format(format)));
        assert_eq!(fixture.text("A1"), "7.00");
        fixture.sync_to_ben();
        assert_eq!(fixture.ben.workbook().sheets()[0].merges().count(), 1);
        fixture.binding.undo();
        fixture.binding.undo();
        assert_eq!((fixture.text("A1"), fixture.text("B1")), ("7".into(), "x".into()));
        fixture.emit(GridEvent::Tool(ToolEvent::Action("merge")));
        assert_eq!(fixture.take_messages(), ["Select the cells you want to merge."]);
    });
}
