#!/usr/bin/env bash
# BITOP with an empty result sends a `del` keyspace notification for a destination that has already expired.
#
#   versions   redis-server 7.0.15 (Debian 12). Later versions were not tried
#   input      two keys SET with a deadline in the past; DEL of one, and BITOP of missing keys into the other
#   expected   `expired` for both
#   seen       `expired` after DEL, but `del` after BITOP
#
# Normally this depends on whether active expiry has found the key first, so the script turns that off.
# Needs Debian 12 with the libraries of redis-tools. Exits with 1 if the behaviour changes.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill $(jobs -p) 2> /dev/null; rm -rf "$folder"' EXIT
cd "$folder"
apt-get download -qq 'redis-server=5:7.0.15*' 'redis-tools=5:7.0.15*' 2> /dev/null
for package in ./*.deb; do dpkg-deb --extract "$package" .; done
usr/bin/redis-server --port 0 --unixsocket socket --save '' --enable-debug-command yes \
    --notify-keyspace-events Kgx > /dev/null &
for _ in $(seq 100); do [ -S socket ] || sleep 0.1; done
usr/bin/redis-cli -s socket --csv psubscribe '*' > events &
for _ in $(seq 100); do grep -qs psubscribe events || sleep 0.1; done

printf '%s\n' 'DEBUG SET-ACTIVE-EXPIRE 0' 'SET a v EXAT 1' 'SET b v EXAT 1' 'DEL a' 'BITOP AND b x y' 'PUBLISH done 1' |
    usr/bin/redis-cli -s socket > /dev/null
for _ in $(seq 100); do grep -q done events || sleep 0.1; done
grep keyspace events
grep -q ':a","expired"' events && grep -q ':b","del"' events
