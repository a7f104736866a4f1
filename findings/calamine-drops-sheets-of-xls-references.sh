#!/usr/bin/env bash
# calamine 0.40.0, formulas of xls files: a reference to several sheets comes back as a reference to one of them, without an
# error. The formula looks right, and sums another set of cells. (xlwt 1.3.0 writes the file, and xlrd 2.0.1 confirms that it
# names the first and the last sheet.)
# Seen: SUM(Jan:Mar!A1) is read as SUM(Jan!A1).
# Do instead: compute the formulas, and compare them with the values in the file.
set -euo pipefail
folder=$(mktemp -d); trap 'rm -rf "$folder"' EXIT
cd "$folder"
python3 -m venv python
python/bin/pip install --quiet xlwt==1.3.0 xlrd==2.0.1
python/bin/python - <<'PY'
import xlrd, xlwt
book = xlwt.Workbook()
sheets = [book.add_sheet(name) for name in ["Year", "Jan", "Feb", "Mar"]]
sheets[0].write(0, 0, xlwt.Formula("SUM(Jan:Mar!A1)"))
book.save("year.xls")
assert (0, 1, 3) in xlrd.open_workbook("year.xls")._externsheet_info
PY
cargo init --quiet --name sheets --vcs none
cargo add --quiet calamine@=0.40.0
cat > src/main.rs <<'RS'
use calamine::{Reader, Xls, open_workbook};

fn main() {
    let mut book: Xls<_> = open_workbook("year.xls").unwrap();
    let formulas = book.worksheet_formula("Year").unwrap();
    println!("SUM(Jan:Mar!A1) is read as {}", formulas[(0, 0)]);
    assert_eq!(formulas[(0, 0)], "SUM(Jan!A1)");
}
RS
cargo run --quiet
