#!/usr/bin/env bash
# Runs a test with its own home directory, locale, time zone, fonts and seed, so that the result does not depend
# on the developer's settings. The programs that the test starts inherit this environment.
#
# Used by nextest.toml for every Rust test, and by `npm test` in doc-service/web.
set -eu

# The Rust toolchain stays in the real home directory.
export CARGO_HOME=${CARGO_HOME:-$HOME/.cargo} RUSTUP_HOME=${RUSTUP_HOME:-$HOME/.rustup}

# Everything else is removed: proxies, XDG directories, the display, and settings for GTK and for our programs.
for name in $(compgen -e); do
    case $name in
        PATH | LD_LIBRARY_PATH | TMPDIR | LLVM_PROFILE_FILE) ;;
        CARGO* | RUSTUP_* | NEXTEST* | __NEXTEST* | RUST_BACKTRACE) ;;
        # Settings of the tests themselves.
        RUSTIDOCS_SEED | RUSTIDOCS_DEEP | RUSTIDOCS_SECONDS | RUSTIDOCS_DOWNTIME_SECONDS) ;;
        RUSTIDOCS_OTHER_SERVER | RUSTIDOCS_SCREENSHOTS | RUSTIDOCS_PICTURES | RUSTIDOCS_TEST_*) ;;
        PROPTEST_* | DIFFERENTIAL_* | LUA_PROGRAMS | RICH_OUT) ;;
        AWS_*) [ -n "${RUSTIDOCS_TEST_BUCKET-}" ] || unset "$name" ;;
        *) unset "$name" ;;
    esac
done

umask 022
HOME=$(mktemp -d -t rustidocs-test-home-XXXXXXXX)
trap 'rm -rf "$HOME" 2>/dev/null || true' EXIT

export HOME LANG=C.UTF-8 TZ=UTC
export FONTCONFIG_FILE=$(realpath "${0%/*}/test-fonts.conf")
# Hides the machine's desktop settings and spelling dictionaries.
export XDG_CONFIG_DIRS=$HOME DICPATH=$HOME
# In a new home directory, npm would check for updates on every run.
export npm_config_update_notifier=false

export RUSTIDOCS_SEED=${RUSTIDOCS_SEED:-0}
export PROPTEST_RNG_SEED=$RUSTIDOCS_SEED
echo "RUSTIDOCS_SEED=$RUSTIDOCS_SEED" >&2

"$@"
