#!/bin/sh
# Runs a command in private network and mount namespaces, where it can use `ip netns`. Without root, it also
# creates a user namespace.
set -eu
[ "$(id -u)" = 0 ] || map_root=--map-root-user

# X servers in different network namespaces pick the same display number, so their socket files must be
# isolated too.
exec unshare ${map_root-} --net --mount sh -euc '
    mount -n -t tmpfs tmpfs /run
    mkdir -p -m 1777 /tmp/.X11-unix
    mount -n -t tmpfs tmpfs /tmp/.X11-unix
    ip link set lo up
    exec "$@"
' isolate "$@"
