#!/usr/bin/env bash
# After SORT has met a number that is out of range, Redis refuses to sort good numbers too.
#
#   versions   redis-server 7.0.15 (Debian 12). Redis 8.8.0 and Valkey 9.1.0 do it right
#   input      a list with 3.25 and a list with 1e400; SORT of the first, the second, and the first again
#   expected   3.25, an error, 3.25
#   seen       3.25, an error, and the error again
#
# SORT looks at errno without clearing it first. So tests that compare with Redis 7.0 give it no such numbers.
# Needs redis-server and redis-cli. Ends with 1 if the version behaves otherwise.
set -euo pipefail
folder=$(mktemp -d)
redis-server --port 0 --unixsocket "$folder/socket" --save '' --dir "$folder" > /dev/null &
server=$!
trap 'kill "$server"; rm -rf "$folder"' EXIT
for _ in $(seq 100); do [ -S "$folder/socket" ] || sleep 0.1; done

seen=$(printf '%s\n' 'RPUSH good 3.25' 'RPUSH huge 1e400' 'SORT good' 'SORT huge' 'SORT good' | redis-cli -s "$folder/socket")
echo "$seen"
[ "$(grep -c "can't be converted" <<< "$seen")" = 2 ]
