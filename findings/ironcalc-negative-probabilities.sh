#!/bin/sh
# ironcalc 0.9.1 (PyPI; the same engine as the crate ironcalc_base 0.9.1): the cumulative binomial, beta and F
# distributions lose all accuracy near the mean once both shape parameters reach the millions, with no error.
# The chance of at most half heads in n coin tosses is just over 0.5 for any large even n. The library's
# answer drifts away from that, and then becomes negative.
#
# Installs the package into a temporary folder, shows the values, and fails if they are others than these.
# Seen on 2027-01-03 with Python 3.11, Linux x86-64, for 1E4, 1E6, 1E7 and 1E8 tosses:
# 0.504, 0.499, 0.365, -0.541
set -eu

folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
python3 -m venv "$folder/python"
"$folder/python/bin/pip" install --quiet --disable-pip-version-check ironcalc==0.9.1

"$folder/python/bin/python" - <<'PYTHON'
import ironcalc

model = ironcalc.create("book", "en", "UTC", "en")
tosses = [10**4, 10**6, 10**7, 10**8]
for row, count in enumerate(tosses, 1):
    model.set_user_input(0, row, 1, f"=ROUND(BINOM.DIST({count // 2},{count},0.5,TRUE),3)")
model.evaluate()
seen = [model.get_formatted_cell_value(0, row, 1) for row in range(1, len(tosses) + 1)]
print(", ".join(seen))
assert seen == ["0.504", "0.499", "0.365", "-0.541"]
PYTHON
