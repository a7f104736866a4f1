//! Paste special and the format painter.

use super::*;

impl Fixture {
    /// Copies a range, and returns the text on the clipboard.
    fn copy(&mut self, range: &str) -> String {
        let (values, copy) = (self.calculate(), json!({"do": "copy", "range": range}));
        let outcome = apply(&mut self.document, &values, &mut self.user, Command::from_app(&copy).unwrap());
        outcome.unwrap().copied.unwrap().text
    }

    fn style(&self, cell: &str) -> rustidocs_sheet::Style {
        self.sheet()
            .style(self.sheet().key_at(at(cell).row, at(cell).col).unwrap())
            .cloned()
            .unwrap_or_default()
    }
}

fn paste(range: &str, text: &str, mode: &str) -> Value {
    json!({"do": "paste", "range": range, "text": text, "mode": mode})
}

#[test]
fn pasting_values_writes_the_exact_results_from_the_time_of_the_copy() {
    let mut fixture = Fixture::with_rows("3\n=A1*2\n=A1/8\n=\"007\"\n=1/0\n=SEQUENCE(2)");
    fixture.run(json!({"do": "format", "range": "A3", "style": {"number_format": "0"}})).unwrap();
    let text = fixture.copy("A:A");
    fixture.run_all([
        json!({"do": "delete", "range": "A1", "axis": "cols"}),
        json!({"do": "bold", "range": "C2"}),
        paste("C1", &text, "values"),
        json!({"do": "type", "cell": "D1", "text": "=SUM(C1:C7)"}),
    ]);
    assert_eq!(fixture.inputs("C1:C7"), "3|6|0.375|007|=#DIV/0!|1|2");
    assert!(fixture.style("C2").bold && fixture.style("C3").number_format.is_none());
    assert_eq!(fixture.copy("D1"), "#DIV/0!");
}

#[test]
fn transposed_formulas_keep_their_results() {
    let mut fixture = Fixture::with_rows("1\t2\t=SUM($A1:B1)\t10\nx\t\t=C1*D1+$A$1");
    fixture.run_all([json!({"do": "merge", "range": "A2:B2"}), json!({"do": "add_sheet"})]);
    let text = fixture.copy("A1:C2");
    fixture.run(paste("A5", &text, "transposed")).unwrap();
    assert_eq!(fixture.inputs("A5:B7"), "1|x|2||=SUM(A$5:A6)|=A7*D1+$A$1");
    assert_eq!(fixture.sheet().merged_ranges().at(at("B5")).unwrap().name(), "B5:B6");
    let mut elsewhere = paste("A1", &text, "transposed");
    elsewhere["sheet"] = "Sheet2".into();
    fixture.run_all([elsewhere.clone(), json!({"do": "insert", "range": "A1", "axis": "rows"})]);
    assert_eq!(fixture.inputs("Sheet2!B3"), "=A3*Sheet1!D2+Sheet1!$A$2");
    assert_eq!(fixture.run(elsewhere), Err(EditError::CopyAgain.into()));
}

#[test]
fn formats_repeat_across_the_selection_and_leave_contents_and_links_alone() {
    for command in
        [paste("B1:B3", "a\nb", "formats"), json!({"do": "paint_format", "from": "A1:A2", "range": "B1:B3"})]
    {
        let mut fixture = Fixture::with_rows("a\t1\nb\t=B1");
        let link = |range| json!({"do": "format", "range": range, "style": {"link": "#C1"}});
        let bold = |range| json!({"do": "bold", "range": range});
        fixture.run_all([bold("A1"), bold("B2"), bold("B4"), link("A1"), link("B2")]);
        fixture.run_all([json!({"do": "copy", "range": "A1:A2", "cut": true}), command]);
        let styles =
            ["B1", "B2", "B3", "B4"].map(|it| fixture.style(it)).map(|it| (it.bold, it.link.is_some()));
        assert_eq!(styles, [(true, false), (false, true), (true, false), (true, false)]);
        assert_eq!(fixture.inputs("A1:B2"), "a|1|b|=B1");

        fixture.user.bounds = CommandLimits::Shared;
        let paint = |from, range| json!({"do": "paint_format", "from": from, "range": range});
        fixture.run(paint("A1", "D:D")).unwrap();
        assert!(fixture.style("D99999").bold);
        assert_eq!(fixture.run(paint("A1:Z1", "A2:A9999")), Err(EditError::TooLarge.into()));
    }
}

#[test]
fn paste_modes_apply_to_tables_from_other_apps() {
    for (mode, cells, is_bold) in
        [("values", "1|2||", false), ("formats", "x|||", true), ("transposed", "1||2|", true)]
    {
        let (mut fixture, mut command) = (Fixture::with_rows("x"), paste("A1", "1\t2", mode));
        command["html"] = "<table><tr><td><b>1</b><td>2</table>".into();
        fixture.run(command).unwrap();
        assert_eq!((&*fixture.inputs("A1:B2"), fixture.style("A1").bold), (cells, is_bold));
    }
}
