#!/bin/bash
# Checks the packages in a directory, then boots a fresh Debian 12 with systemd to install, start, upgrade and
# remove them. An ordinary user runs the hosting guides' commands there, exactly as they are written.
# `cargo xtask test --package` runs this as root.
set -euo pipefail
packages=$(realpath "$1")
guides=$(realpath "${0%/*}/../../../docs/hosting")
root=$(mktemp -d /var/tmp/rustidocs-debian.XXXXXX)
nspawn=(systemd-nspawn --quiet --directory "$root" --register=no --keep-unit --console=pipe)
machine=
data=/var/lib/rustidocs
settings=/etc/default/rustidocs-server

clean_up() {
    local status=$?
    if [ -n "$machine" ]; then
        [ $status = 0 ] || inside journalctl --no-pager -n 40 -u rustidocs-server || true
        kill "$machine" && wait "$machine" || true
    fi
    rm -rf --one-file-system "$root"
}
trap clean_up EXIT
trap 'echo "FAILED in line $LINENO: $BASH_COMMAND" >&2' ERR

step() { echo "package: $*"; }
inside() {
    nsenter --all --target "$(pgrep --parent "$machine" -x systemd)" \
        env -i PATH=/usr/sbin:/usr/bin LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive "$@"
}
apt_get() { inside apt-get --yes --quiet=2 --no-install-recommends -o Dpkg::Use-Pty=0 "$@"; }
soon() {
    local deadline=$((SECONDS + 60))
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < deadline)) || { echo "not within a minute: $*" >&2 && return 1; }
        sleep 0.2
    done
}
unit() { inside systemctl show --value --property "$1" rustidocs-server; }
request() { inside curl -fsS --max-time 20 -H "Authorization: Bearer ${token-}" "http://127.0.0.1:8080/api/v1$1" "${@:2}"; }
json() { request "$1" --json "$2" --output /dev/null; }
has_text() { [ "$(request "/documents/$1/content")" = "$2" ]; }
has_the_text() { has_text plan "We meet on Monday."; }
append() { json "/documents/$1/commands" "{\"commands\":[{\"do\":\"append\",\"text\":\"$2\"}]}"; }

# Prints one of the commands under a heading in a guide. Arguments: the guide, the heading, and its number.
guide() {
    sed -n "/^## $2\$/,/^## /p" "$guides/$1.md" | sed -z 's/\\\n *//g' | sed -n 's/^    //p' | sed -n "$3p" | grep .
}
as_user() { inside runuser -u ana -- bash -ec "cd /tmp; $1"; }

step "lintian finds no error"
lintian --allow-root --fail-on error "$packages"/*.deb

step "a new Debian 12 boots"
mmdebstrap --quiet --variant=apt --include=systemd-sysv,dbus,curl,iproute2,man-db,procps,sudo bookworm "$root"
chmod 755 "$root"
cp "$packages"/rustidocs-server_*.deb "$root/server.deb"
cp "$packages"/rustidocs_*.deb "$root/window.deb"
echo 'APT::Get::Assume-Yes "true"; APT::Install-Recommends "false";' >"$root/etc/apt/apt.conf.d/unattended"
echo "127.0.1.1 $(hostname)" >>"$root/etc/hosts"
echo 'ana ALL=(ALL) NOPASSWD: ALL' >"$root/etc/sudoers.d/ana"
# The machine has no network, so its ports are isolated.
"${nspawn[@]}" sh -c 'apt-get -qq update && apt-get -qq install -d --no-install-recommends /*.deb' </dev/null
"${nspawn[@]}" --boot --private-network </dev/null >/dev/null &
machine=$!
soon inside systemctl is-active multi-user.target

step "the servers install, and start only when asked"
inside useradd --create-home ana
inside cp /server.deb /tmp/rustidocs-server_1.deb
as_user "$(guide install "Install the servers on Debian" 1)" >/dev/null
[ "$(unit ActiveState)" = inactive ]
[ -z "$(inside systemd-analyze verify rustidocs-server.service 2>&1)" ]
inside systemd-analyze security --threshold=20 rustidocs-server | tail -n 1
link=$(as_user "$(guide install "Install the servers on Debian" 2); $(guide install "Install the servers on Debian" 3)")
[[ $(request /session --json "{\"invitation\":\"${link#*#join=}\"}") == *'"role":"admin"'* ]]
inside rustidocs-server health >/dev/null
[ "$(inside ps -o user:20= -C rustidocs-server,rustidocs-node | sort -u)" = rustidocs ]
[ "$(inside stat -c %a $settings $data | xargs)" = "600 700" ]
[ "$(inside curl -so /dev/null -w '%{http_code}' http://127.0.0.1:8080/api/v1/documents)" = 401 ]

step "texts, formulas and files work within the limits of the unit"
token=$(inside runuser -u rustidocs -- rustidocs-server token --secret-file $data/secret --everything --role admin)
json /documents '{"kind":"text","id":"plan"}'
append plan "We meet on Monday."
json /documents '{"kind":"sheet","id":"shop"}'
request /documents/shop/values/A1 -X PUT -d '{"values":[[6,"=A1*7"]]}' --output /dev/null
[ "$(request '/documents/shop/content?as=csv' | tr -d '\r')" = 6,42 ]
request '/documents/shop/content?as=xlsx' --output /shop.xlsx
request '/imports?title=Shop' --data-binary @/shop.xlsx --output /dev/null

step "the guides' commands invite a user, take backups and restore them"
guest=$(as_user "sudo $(guide setup "Invite users" 1)")
token=${guest#*#} has_the_text
json /documents '{"kind":"text","id":"ID","content":"Draft"}'
as_user "$(guide install "Install the servers on Debian" 4); sudo mv docs.zip 2027-01-04.zip" >/dev/null
as_user "sudo $(guide backup "Create a backup" 1)" >/dev/null
[ "$(inside stat -c %a /tmp/docs.zip)" = 600 ]
append ID " two"
as_user "sudo $(guide backup "Back up only the changes" 1)" >/dev/null
append plan " Or never."
as_user "sudo $(guide backup Restore 2)" >/dev/null
has_text ID Draft
has_text plan "We meet on Monday. Or never."
as_user "sudo $(guide backup Restore 1)" >/dev/null
has_the_text

step "after the loss of the data directory, a backup brings back the documents and their links"
inside systemctl stop rustidocs-server
as_user "sudo $(guide backup "Repair a damaged file" 1); sudo $(guide backup "Repair a damaged file" 2)" >/dev/null
inside find $data -mindepth 1 -delete
as_user "sudo $(guide backup Restore 1 | sed s/docs.zip/2027-01-05.zip/)" >/dev/null
sed -i 's/^#RUSTIDOCS_BACKUPS=/RUSTIDOCS_BACKUPS=/' "$root$settings"
inside systemctl start rustidocs-server
token=${guest#*#} soon has_text ID "Draft two"
[ "$(request '/documents/shop/content?as=csv' | tr -d '\r')" = 6,42 ]

step "the service takes a backup by itself"
soon inside sh -c 'ls /var/backups/rustidocs/rustidocs-*.zip'

step "a killed service comes back"
before=$(unit MainPID)
inside kill -KILL "$before"
soon has_the_text
[ "$(unit MainPID)" != "$before" ]

step "an upgrade restarts the service, and keeps documents and settings"
echo RUSTIDOCS_MEMORY=1G >>"$root$settings"
dpkg-deb --raw-extract "$root/server.deb" "$root/newer"
sed -i 's/^Version: .*/&+newer/' "$root/newer/DEBIAN/control"
dpkg-deb --build -Znone "$root/newer" "$root/newer.deb" >/dev/null
before=$(unit MainPID)
apt_get install /newer.deb >/dev/null
soon has_the_text
[ "$(unit MainPID)" != "$before" ]
inside grep -qz RUSTIDOCS_MEMORY=1G "/proc/$(unit MainPID)/environ"
inside journalctl -u rustidocs-server --grep 'all open documents were saved' >/dev/null

step "with a name, the machine invites others, and the doctor finds no fault"
inside ip address add 192.0.2.1/32 dev lo
echo 192.0.2.1 one.example >>"$root/etc/hosts"
echo RUSTIDOCS_MACHINE=one.example >>"$root$settings"
inside systemctl restart rustidocs-server
soon has_the_text
[[ $(inside runuser -u rustidocs -- rustidocs-server invite --data $data) == *@one.example* ]]
inside runuser -u rustidocs -- rustidocs-server doctor --data $data

step "removing stops every process, and purging keeps the documents and says so"
apt_get remove rustidocs-server >/dev/null
[ -z "$(inside ps -o pid= -u rustidocs)" ]
[[ $(apt_get purge rustidocs-server) == *"Your documents are still in $data"* ]]
[ ! -e "$root$settings" ]
apt_get install /server.deb >/dev/null
inside systemctl start rustidocs-server
soon has_the_text

step "the window installs, and runs"
apt_get install /window.deb >/dev/null
desktop-file-validate "$root"/usr/share/applications/org.rustidocs.*.desktop
appstreamcli validate --no-net "$root"/usr/share/metainfo/org.rustidocs.*.xml
grep -q "<release version=\"$(inside rustidocs --version | cut -d' ' -f2)\"" "$root"/usr/share/metainfo/org.rustidocs.*.xml
grep -q '^Comment\[es\]=' "$root"/usr/share/applications/org.rustidocs.*.desktop
dpkg-deb --contents "$root/window.deb" | grep locale/es/LC_MESSAGES/rustidocs.mo >/dev/null
inside rustidocs convert /shop.xlsx /shop.csv
grep -q 6,42 "$root/shop.csv"

step "man pages and completions know the options"
for line in "rustidocs-server --listen" "rustidocs-node --port" "rustidocs-node rebalance --drain" "rustidocs --server"; do
    program=${line%% *} command=${line% *} option=${line##* }
    [[ $(inside man "${command/ /-}") == *"$option"* ]]
    offered=$(inside bash -c ". /usr/share/bash-completion/completions/$program
        COMP_WORDS=(${line%?}) COMP_CWORD=$(wc -w <<<"$command"); _${program/-/__} $program ${option%?}; echo \$COMPREPLY")
    [ "$offered" = "$option" ]
done
apt_get purge rustidocs >/dev/null
step "all is well"
