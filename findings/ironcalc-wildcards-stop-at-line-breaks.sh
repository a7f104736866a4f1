#!/bin/sh
# In ironcalc 0.9.1 (PyPI; the same engine as the crate ironcalc_base 0.9.1), the wildcard * does not match a line break.
# SUMIF silently skips cells with several lines, and VLOOKUP returns a later row. LibreOffice 7.4 gives 30 and 10.
#
# Installs the package into a temporary directory, prints the results, and fails if they change.
# Seen on 2027-01-01 with Python 3.11, Linux x86-64:
#   ['20', '20']
set -eu

folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
python3 -m venv "$folder/python"
"$folder/python/bin/pip" install --quiet --disable-pip-version-check ironcalc==0.9.1

"$folder/python/bin/python" - <<'PYTHON'
import ironcalc

model = ironcalc.create("book", "en", "UTC", "en")
rows = [["late\nfee", "10", '=SUMIF(A1:A2,"*fee*",B1:B2)'], ["late fee", "20", '=VLOOKUP("late*",A1:B2,2,0)']]
for row, cells in enumerate(rows, 1):
    for column, typed in enumerate(cells, 1):
        model.set_user_input(0, row, column, typed)
model.evaluate()
seen = [model.get_formatted_cell_value(0, row, 3) for row in (1, 2)]
print(seen)
assert seen == ["20", "20"]
PYTHON
