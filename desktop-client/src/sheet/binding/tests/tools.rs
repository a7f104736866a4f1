//! The toolbar and merged cells.

use rustidocs_sheet::StyleChange;

use crate::sheet::binding::testing::{Fixture, at, range};
use crate::sheet::grid::GridEvent;
use crate::sheet::selection::Selection;
use crate::sheet::tools::ToolEvent;
use crate::ui::testing::on_display;

#[test]
fn a_merged_cell_is_one_cell_and_tells_what_it_has_emptied() {
    on_display(|| {
        let mut fixture = Fixture::new();
        fixture.types("A1", "7");
        fixture.types("B1", "x");
        fixture.selects(range("A1", "B1"));
        fixture.does(GridEvent::Tool(ToolEvent::Merge));
        assert!(fixture.told().iter().any(|words| words.starts_with("One cell was emptied")));
        assert_eq!(fixture.text("B1"), "");
        fixture.selects(Selection::cell(at("B1")));
        assert_eq!(fixture.active(), at("A1"));
        let format = StyleChange::Number(Some("0.00".into()));
        fixture.does(GridEvent::Tool(ToolEvent::Format(format)));
        assert_eq!(fixture.text("A1"), "7.00");
        fixture.tells();
        assert_eq!(fixture.ben.workbook().sheets()[0].merges().count(), 1);
        fixture.binding.undo();
        fixture.binding.undo();
        assert_eq!((fixture.text("A1"), fixture.text("B1")), ("7".into(), "x".into()));
        fixture.does(GridEvent::Tool(ToolEvent::Merge));
        assert_eq!(fixture.told(), ["Select the cells that become one."]);
    });
}
