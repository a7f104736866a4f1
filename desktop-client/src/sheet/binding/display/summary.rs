//! Status bar text that summarizes the selection or explains a cell's error.

use rustidocs_calc::CalcValue;

use crate::i18n::tr;
use crate::sheet::binding::Binding;
use crate::sheet::binding::formulas::errors::explain_error;

impl Binding {
    /// Returns the sum, average and count of the selected numbers, or the size of the selection if it has no
    /// numbers. If a single cell with an error is selected, returns an explanation of the error.
    pub(in crate::sheet) fn summary(&self) -> String {
        if !self.parts.grid.read(|model| model.extra_ranges().is_empty()) {
            // The sum would cover only the last range.
            return String::new();
        }
        let range = self.range();
        if range.cell_count() < 2 {
            return self.error_explanation().unwrap_or_default();
        }
        let size = format!("{} × {}", range.rows(), range.cols());
        let summary = self.with_sheet(|_, sheet| self.values.borrow().summary(sheet, range));
        let Some(summary) = summary.flatten() else {
            return size;
        };
        let locale = self.replica.borrow().workbook().input_context().locale;
        tr!(
            "Sum {sum} · Average {average} · Count {count}",
            sum = summary.sum_text(&locale),
            average = summary.average_text(&locale),
            count = summary.count
        )
    }

    fn error_explanation(&self) -> Option<String> {
        let active = self.selection().active;
        let value = self.with_sheet(|_, sheet| {
            Some(self.values.borrow().cell_value(sheet, sheet.key_at(active.row, active.col)?))
        });
        match value.flatten()? {
            CalcValue::Error(error) => {
                let decimal = self.replica.borrow().workbook().input_context().locale.decimal;
                explain_error(&error, decimal).map(|message| format!("{error} {message}"))
            }
            _ => None,
        }
    }
}
