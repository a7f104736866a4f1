#!/usr/bin/env bash
# When a Redis script catches a table with pcall, pcall returns three values instead of two.
#
#   versions   redis-server 7.0.15 (Debian 12)
#   input      select('#', pcall(error, {})), and the same with a string
#   expected   2 and 2, as in Lua 5.1
#   seen       3 and 2
#
# The extra value is nil, so it matters only if the results are counted or passed on. Assign them to two variables.
# Needs redis-server and redis-cli. Exits with 1 if the version behaves differently.
set -euo pipefail
folder=$(mktemp -d)
redis-server --port 0 --unixsocket "$folder/socket" --save '' --dir "$folder" > /dev/null &
server=$!
trap 'kill "$server"; rm -rf "$folder"' EXIT
for _ in $(seq 100); do [ -S "$folder/socket" ] || sleep 0.1; done

seen=$(redis-cli -s "$folder/socket" EVAL "return select('#', pcall(error, {})) .. ' ' .. select('#', pcall(error, 'text'))" 0)
echo "$seen"
[ "$seen" = '3 2' ]
