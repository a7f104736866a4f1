//! Summary of the selection for the status bar, or the explanation of a cell's error.

use rustidocs_calc::Value;
use rustidocs_sheet::format;

use crate::i18n::tr;
use crate::sheet::binding::Binding;
use crate::sheet::binding::formulas::explained::explained;

impl Binding {
    /// Sum, average and count of the numbers in the selection. Without numbers it is the size of the
    /// selection. For one cell with an error it is the explanation.
    pub(in crate::sheet) fn summary(&self) -> String {
        if !self.parts.grid.read(|model| model.more().is_empty()) {
            // It would be the sum of only the last range.
            return String::new();
        }
        let range = self.range();
        if range.cells() < 2 {
            return self.error_in_words().unwrap_or_default();
        }
        let size = format!("{} × {}", range.rows(), range.cols());
        let summary = self.with_sheet(|_, sheet| self.values.borrow().summary(sheet, range));
        let Some(summary) = summary.flatten() else {
            return size;
        };
        let locale = self.replica.borrow().workbook().input_context().locale;
        let show = |number| format::show(number, None, &locale);
        tr!(
            "Sum {sum} · Average {average} · Count {count}",
            sum = show(summary.sum),
            average = show(summary.average()),
            count = summary.count
        )
    }

    fn error_in_words(&self) -> Option<String> {
        let active = self.selection().active;
        let value = self.with_sheet(|_, sheet| {
            Some(self.values.borrow().of(sheet, sheet.key_at(active.row, active.col)?))
        });
        match value.flatten()? {
            Value::Error(error) => {
                let decimal = self.replica.borrow().workbook().input_context().locale.decimal;
                explained(&error, decimal).map(|words| format!("{error} {words}"))
            }
            _ => None,
        }
    }
}
