//! Reads a window's accessibility tree through AT-SPI.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Command, Stdio};

use serde::Deserialize;
use serde_json::json;

/// A running `accessibility_tree.py` script, which reads the accessibility tree of one process.
pub(crate) struct ScreenReader(Child);

/// All widgets in a window. Includes hidden widgets, because GTK 4.8 does not mark them as hidden.
#[derive(Debug, Deserialize)]
#[serde(transparent)]
pub(crate) struct AccessibilityTree {
    things: Vec<AccessibleNode>,
}

/// One widget.
#[derive(Debug, Deserialize)]
struct AccessibleNode {
    role: String,
    name: String,
    description: String,
    text: Option<String>,
    pressed: bool,
    /// Bounds within the window, in pixels: left, top, width, height.
    area: Option<[i32; 4]>,
}

impl ScreenReader {
    pub(crate) fn start(pid: u32, bus: &str) -> ScreenReader {
        let mut python = Command::new("/usr/bin/python3");
        python
            .args(["-c", include_str!("accessibility_tree.py"), &pid.to_string()])
            .env("DBUS_SESSION_BUS_ADDRESS", bus);
        ScreenReader(
            python.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("python3 is installed"),
        )
    }

    /// Reads all widgets. An [area](AccessibilityTree::area) is only recorded for widgets whose name is in
    /// `measured`. Returns `None` while widgets are being added or removed.
    pub(crate) fn read_tree(&mut self, measured: &[&str]) -> Option<AccessibilityTree> {
        self.request(&[&["look"], measured].concat())
    }

    /// Returns a label for each new accessible name that has been announced since the first call.
    pub(crate) fn announcements(&mut self) -> Option<AccessibilityTree> {
        self.request(&["announcements"])
    }

    /// Queries nonexistent windows. This simulates a window closing just after a screen reader has fetched
    /// the window count.
    pub(crate) fn query_closed_windows(&mut self) {
        self.request(&["ask_for_closed_windows"]);
    }

    fn request(&mut self, request: &[&str]) -> Option<AccessibilityTree> {
        writeln!(self.0.stdin.as_mut().expect("a pipe"), "{}", json!(request))
            .expect("the reader is running");
        let mut line = String::new();
        BufReader::new(self.0.stdout.as_mut().expect("a pipe"))
            .read_line(&mut line)
            .expect("the reader is running");
        serde_json::from_str(&line).expect("the reader responds")
    }
}

impl Drop for ScreenReader {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl AccessibilityTree {
    /// The text in the text view.
    pub(crate) fn text(&self) -> Option<String> {
        self.entry("Text")
    }

    /// The text in the entry with this name.
    pub(crate) fn entry(&self, name: &str) -> Option<String> {
        self.things
            .iter()
            .find(|thing| thing.role == "text" && thing.name == name)
            .and_then(|thing| thing.text.clone())
    }

    /// A link displayed in a widget.
    pub(crate) fn link(&self) -> Option<String> {
        let is_link = |text: &&String| text.contains("://") && text.contains("/d/") && text.contains('#');
        self.things.iter().filter_map(|thing| thing.text.as_ref()).find(is_link).cloned()
    }

    /// The sheet's description: the active cell and its value, the selection, and collaborators' positions.
    pub(crate) fn sheet(&self) -> Option<String> {
        let grid = self.things.iter().find(|thing| thing.role == "table")?;
        let parts = grid.name.split("; ").chain([&*grid.description]);
        Some(Vec::from_iter(parts.filter(|it| !it.is_empty() && !it.starts_with("formula "))).join("; "))
    }

    /// Returns true if this sheet has a tab.
    pub(crate) fn has_tab(&self, name: &str) -> bool {
        self.tab(name).is_some()
    }

    /// Returns true if this sheet is active.
    pub(crate) fn is_active_tab(&self, name: &str) -> bool {
        self.tab(name).is_some_and(|tab| tab.pressed)
    }

    /// Bounds of the widget with this name or role, in pixels of its window: left, top, width, height.
    pub(crate) fn area(&self, name: &str) -> Option<[i32; 4]> {
        self.things.iter().find(|thing| thing.name == name || thing.role == name)?.area
    }

    /// Returns true if a widget shows this text.
    pub(crate) fn has_text(&self, description: &str) -> bool {
        self.things
            .iter()
            .any(|thing| thing.name == description || thing.text.as_deref() == Some(description))
    }

    /// Returns true if a widget has this description.
    pub(crate) fn has_description(&self, description: &str) -> bool {
        self.things.iter().any(|thing| thing.description == description)
    }

    fn tab(&self, name: &str) -> Option<&AccessibleNode> {
        self.things.iter().find(|thing| thing.role == "push button" && thing.name == name)
    }

    /// Returns true if the sidebar has a row with this name.
    pub(crate) fn has_sidebar_row(&self, name: &str) -> bool {
        self.things.iter().any(|thing| thing.role == "list item" && thing.name == name)
    }
}
