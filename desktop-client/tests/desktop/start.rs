//! Tests for startup failures.

use std::process::Command;

use rustidocs_runtime::testing::{TestDir, binary};

#[test]
fn missing_display_is_reported() {
    let folder = TestDir::new("no-display");
    let mut window = Command::new(binary::workspace_binary(binary::DESKTOP));
    window.env_remove("DISPLAY").env_remove("WAYLAND_DISPLAY").env_remove("GDK_BACKEND");
    window.env("XDG_STATE_HOME", folder.path()).env("XDG_RUNTIME_DIR", folder.path());
    let output = window.arg("notes").output().expect("failed to run the desktop app");
    let message = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{message}");
    assert!(message.contains("rustidocs: failed to open a window: no display is available"), "{message}");
    assert!(!message.contains("panicked"), "{message}");
}
