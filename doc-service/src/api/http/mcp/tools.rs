//! The tools' descriptions, which are all that an agent knows about the service. `tools.json` lists the
//! tools, and `commands.txt` describes the commands of `edit_document`. A test runs every example in them.

use std::sync::LazyLock;

use rmcp::model::Tool;
use serde_json::Value;

/// The tools that the service offers.
pub(super) static TOOLS: LazyLock<Vec<Tool>> = LazyLock::new(|| parse().unwrap_or_default());

fn parse() -> serde_json::Result<Vec<Tool>> {
    let mut tools: Vec<Value> = serde_json::from_str(include_str!("tools.json"))?;
    for tool in &mut tools {
        if let Some(commands) = tool.pointer_mut("/inputSchema/properties/commands") {
            commands["description"] = include_str!("commands.txt").into();
        }
    }
    serde_json::from_value(tools.into())
}
