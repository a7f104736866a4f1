#!/usr/bin/env bash
# LSET with an index that is far out of range replaces an element of a short list, and answers OK.
#
#   versions   Valkey 9.1.0 and Redis 8.8.0 (conda-forge). Redis 7.0.15 does it right
#   input      RPUSH l a b c; LSET l 4294967296 x
#   expected   "ERR index out of range", and the list stays
#   seen       OK, and the list is x b c: only the lower 32 bits of the index count
#
# Their replicas get the request as it is. A node refuses it, and so stops following with the name of the key.
# Needs redis-cli, and valkey-server or the server that is named as the argument. Ends with 1 if the version
# behaves otherwise.
set -euo pipefail
folder=$(mktemp -d)
"${1:-valkey-server}" --port 0 --unixsocket "$folder/socket" --save '' --dir "$folder" > /dev/null &
server=$!
trap 'kill "$server"; rm -rf "$folder"' EXIT
for _ in $(seq 100); do [ -S "$folder/socket" ] || sleep 0.1; done

seen=$(printf '%s\n' 'RPUSH l a b c' 'LSET l 4294967296 x' 'LRANGE l 0 -1' | redis-cli -s "$folder/socket" | xargs)
echo "$seen"
[ "$seen" = '3 OK x b c' ]
