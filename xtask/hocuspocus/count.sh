#!/usr/bin/env bash
# Counts the thread wake-ups, system calls and allocations per keystroke of a service and its node while they are
# under a steady load. Needs perf and root.
#
# count.sh SERVICE_PID KEYSTROKES_PER_SECOND
set -euo pipefail
pids=$(echo "$1" $(cat /proc/"$1"/task/*/children)) rate=$2 group=rustidocs_$$

# One whole snapshot interval.
count() {
    perf stat -x, -e "$1" -p "${pids// /,}" -- sleep 3 2>&1 |
        awk -F, -v rate="$rate" '{ sum += $1 } END { printf "%.1f", sum / rate / 3 }'
}

wakeups=$(count context-switches)
calls=$(count raw_syscalls:sys_enter)
# Probes slow the processes down, so they are added last.
trap 'perf probe --quiet --del "$group:*"' EXIT
for pid in $pids; do
    for function in malloc mallocx calloc realloc rallocx; do
        perf probe --quiet -x "$(readlink /proc/"$pid"/exe)" "$group:${function}_$pid=_rjem_$function"
    done
done
allocations=$(count "$group:*")
echo "$wakeups thread wake-ups, $calls system calls and $allocations allocations"
