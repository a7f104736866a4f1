//! Tests the script that gives each test its own environment.

use std::path::Path;
use std::process::Command;

use crate::child::Run;
use crate::repository::root;

/// Runs a shell command through the script, as a developer with many settings would.
fn in_test_environment(line: &str) -> Command {
    let mut script = Command::new(root().join(".config/test-environment.sh"));
    script.args(["sh", "-c", line]).envs([
        ("HOME", "/home/ana"),
        ("XDG_CONFIG_HOME", "/home/ana/settings"),
        ("FONTCONFIG_FILE", "/home/ana/fonts.conf"),
        ("HTTPS_PROXY", "http://ana.example"),
        ("RUSTIDOCS_SERVER", "ws://ana.example"),
        ("GTK_THEME", "ana"),
        ("LANGUAGE", "es"),
        ("LC_PAPER", "POSIX"),
        ("TZ", "Asia/Tokyo"),
        ("RUSTIDOCS_SEED", "42"),
    ]);
    script
}

#[test]
fn tests_see_none_of_the_developers_settings() {
    let settings = "$XDG_CONFIG_HOME$HTTPS_PROXY$RUSTIDOCS_SERVER$GTK_THEME$LANGUAGE$LC_PAPER";
    let line = format!("echo \"[{settings}]\" $LANG $(date +%Z) $(fc-match --format '%{{family}}' Sans)");
    assert_eq!(in_test_environment(&line).read().unwrap(), "[] C.UTF-8 UTC DejaVu Sans\n");
}

#[test]
fn home_directory_starts_empty_and_is_removed() {
    let home = in_test_environment("ls -A ~ && touch ~/file && printf %s ~").read().unwrap();
    assert!(home.starts_with('/') && !Path::new(&home).exists(), "{home}");
}

#[test]
fn one_variable_also_seeds_proptest() {
    assert_eq!(in_test_environment("echo $RUSTIDOCS_SEED $PROPTEST_RNG_SEED").read().unwrap(), "42 42\n");
}

#[test]
fn failure_is_passed_on() {
    assert_eq!(in_test_environment("exit 3").status().unwrap().code(), Some(3));
}
