//! The awareness state, which describes a user and their cursor position. The `user` and `cursor` fields use
//! the same format as y-codemirror, y-monaco and y-quill. The `sheet` field is our own extension.

use serde::{Deserialize, Serialize};

use crate::text::Anchor;

/// One user's state. Unknown fields are ignored, and malformed ones are treated as missing.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Presence {
    /// The user.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Option::is_none")]
    pub user: Option<PresenceUser>,
    /// Caret and selection in a text document.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Option::is_none")]
    pub cursor: Option<TextCursor>,
    /// Selected cells in a spreadsheet.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Option::is_none")]
    pub sheet: Option<SheetCursor>,
}

/// A user as shown to other collaborators.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PresenceUser {
    /// Name, shown at the caret.
    pub name: String,
    /// CSS color of the caret, such as `#30bced`.
    #[serde(default)]
    pub color: String,
    /// CSS color of the selection.
    #[serde(default, rename = "colorLight")]
    pub color_light: String,
    /// The account, which the service copies from the token.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// A random id for the browser or computer.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Option::is_none")]
    pub device: Option<String>,
}

/// A text selection, from its start to the caret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TextCursor {
    /// Start of the selection.
    pub anchor: Anchor,
    /// Caret position.
    pub head: Anchor,
}

/// A selection in a sheet. Stored as row and column ids, so it stays on the same cells when they move.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SheetCursor {
    /// Sheet id.
    #[serde(rename = "sheetId")]
    pub sheet_id: String,
    /// Start of the selection.
    pub anchor: CursorCell,
    /// The active cell.
    pub focus: CursorCell,
}

/// A cell, identified by row and column id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CursorCell {
    /// Row id.
    pub row: String,
    /// Column id.
    pub col: String,
}

impl Presence {
    /// Parses an awareness state, skipping invalid fields.
    pub fn from_json(state: &str) -> Presence {
        serde_json::from_str(state).unwrap_or_default()
    }

    /// Serializes the state to JSON for sending.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).unwrap_or_else(|_| "{}".to_owned())
    }
}

/// Deserializes a field, treating an unexpected shape as missing, since other clients can write anything.
fn lenient<'de, D, T>(deserializer: D) -> Result<Option<T>, D::Error>
where
    D: serde::Deserializer<'de>,
    T: serde::de::DeserializeOwned,
{
    let value = serde_json::Value::deserialize(deserializer)?;
    Ok(serde_json::from_value(value).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_browser_editor_state() {
        let state = r##"{"user":{"name":"Ana","color":"#30bced","colorLight":"#30bced33"},
            "cursor":{"anchor":{"type":null,"tname":"content","item":{"client":7,"clock":3},"assoc":0},
                      "head":{"type":null,"tname":"content","item":null,"assoc":0}}}"##;
        let presence = Presence::from_json(state);
        assert_eq!(presence.user.as_ref().map(|user| &user.name[..]), Some("Ana"));
        assert!(presence.cursor.is_some() && presence.sheet.is_none());
        assert_eq!(Presence::from_json(&presence.to_json()), presence);
    }

    #[test]
    fn ignores_malformed_fields() {
        let presence = Presence::from_json(r#"{"user":{"name":"Ben"},"cursor":{"x":1},"mouse":[1,2]}"#);
        assert_eq!(presence.user.map(|user| user.name), Some("Ben".to_owned()));
        assert_eq!(presence.cursor, None);
        assert_eq!(Presence::from_json("[1"), Presence::default());
    }
}
