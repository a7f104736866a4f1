#!/usr/bin/env bash
# calamine 0.40.0, shared formulas of xlsx files (expand_shared_formula, which its readers use too):
# A word in the quoted name of a sheet is shifted like a relative address if it looks like one. A formula that was filled down
# reads another sheet in each row. If the sheets are called Q1 to Q4, all of these exist, and nothing looks wrong.
# Seen, one row further down: 'Q1'!A1 becomes 'Q2'!A2; 'Sales Q1'!$A$1 becomes 'Sales Q2'!$A$1; 'Sales'!A1 becomes 'Sales'!A2.
# Do instead: shift shared formulas yourself, or compare what they give with the values in the file.
set -euo pipefail
folder=$(mktemp -d); trap 'rm -rf "$folder"' EXIT
cd "$folder"
cargo init --quiet --name shifted --vcs none
cargo add --quiet calamine@=0.40.0
cat > src/main.rs <<'RS'
fn main() {
    let below = ["'Q1'!A1", "'Sales Q1'!$A$1", "'Sales'!A1"].map(|formula| {
        let below = calamine::expand_shared_formula(formula, (0, 1), (1, 1)).unwrap();
        println!("{formula} becomes {below}");
        below
    });
    assert_eq!(below, ["'Q2'!A2", "'Sales Q2'!$A$1", "'Sales'!A2"]);
}
RS
cargo run --quiet
