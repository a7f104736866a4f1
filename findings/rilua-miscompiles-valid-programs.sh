#!/usr/bin/env bash
# rilua compiles several ordinary Lua statements to code that computes wrong values, without any error.
#
#   versions   rilua 0.1.27
#
#   input                                               expected   seen
#   `y = nil` after an `if` that ends with `x = nil`    nil        2
#   `x, y = ...` with the arguments 1 and 2             y is 2     y is 1
#   the length of `{two_values(), key = 3}`             1          2
#   a closure from the first iteration of a `while`     1          2
#
# We generate the bytecode ourselves (docs/decisions/lua.md).
# Needs cargo. Exits with 1 if the version behaves differently.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
CARGO_PROFILE_DEV_DEBUG=false cargo install --quiet --debug --root . --bin rilua rilua@0.1.27

cat > cases.lua <<'LUA'
local function skipped(flag) local x, y = 1, 2 if flag then x = nil end y = nil return y end
local function second(...) local x, y = 0, 0 x, y = ... return y end
local function two_values() return 1, 2 end
local function captured()
  local i, first, result = 0
  while i < 2 do
    i = i + 1
    local own = i
    first = first or function() return own end
    result = first()
  end
  return result
end
print(skipped(false), second(1, 2), #{two_values(), key = 3}, captured())
LUA
seen=$(bin/rilua cases.lua)
echo "$seen"
[ "$seen" = $'2\t1\t2\t2' ]
