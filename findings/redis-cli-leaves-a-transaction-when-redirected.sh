#!/usr/bin/env bash
# In cluster mode, redis-cli follows a redirect in the middle of a transaction. The commands then run one by
# one on the other node, and EXEC fails although they were applied.
#
#   versions   redis-cli and redis-server 7.0.15 (Debian 12). Later versions were not tried
#   input      MULTI, SET and EXEC through `redis-cli -c`, sent to a node that does not own the key
#   expected   the transaction runs on the owner, or fails without any effect
#   seen       SET replies `OK` instead of `QUEUED`, EXEC replies `ERR EXEC without MULTI`, and the key is set
#
# Workaround: read the key before MULTI, so that the redirect happens first.
# Needs Debian 12 with the libraries of redis-tools, and python3. Exits with 1 if the behaviour changes.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill $(jobs -p) 2> /dev/null; rm -rf "$folder"' EXIT
cd "$folder"
apt-get download -qq 'redis-server=5:7.0.15*' 'redis-tools=5:7.0.15*' 2> /dev/null
for package in ./*.deb; do dpkg-deb --extract "$package" .; done
read -r owner owner_bus other other_bus < <(python3 -c '
import socket
sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(4)]
print(*(each.getsockname()[1] for each in sockets))')

start() {
    usr/bin/redis-server --bind 127.0.0.1 --port "$1" --cluster-port "$2" --cluster-enabled yes \
        --cluster-config-file "$1.conf" --save '' > /dev/null &
    for _ in $(seq 100); do usr/bin/redis-cli -p "$1" PING &> /dev/null || sleep 0.1; done
}
start "$owner" "$owner_bus"
start "$other" "$other_bus"
usr/bin/redis-cli -p "$owner" CLUSTER ADDSLOTSRANGE 0 16383 > /dev/null
usr/bin/redis-cli -p "$other" CLUSTER MEET 127.0.0.1 "$owner" "$owner_bus" > /dev/null
for port in "$owner" "$other"; do
    for _ in $(seq 200); do usr/bin/redis-cli -p "$port" CLUSTER INFO | grep -q state:ok || sleep 0.1; done
done

printf '%s\n' MULTI 'SET notes tea' EXEC | usr/bin/redis-cli -c -p "$other" | tee replies
grep -q 'EXEC without MULTI' replies && [ "$(usr/bin/redis-cli -p "$owner" GET notes)" = tea ]
