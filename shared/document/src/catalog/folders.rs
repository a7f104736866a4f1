//! Folders, as one user sees them.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::users::AccessRole;

/// The id that stands for the top level of the caller's own documents and folders.
pub const PRIVATE_ROOT: &str = "private";

/// The id that stands for the top level of the team's folders.
pub const TEAM_ROOT: &str = "team";

/// A folder. Its documents and subfolders inherit its access.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Folder {
    /// The folder id, which stays the same when the folder is renamed or moved.
    pub id: String,
    /// The name. Other folders can have the same one.
    pub name: String,
    /// The names from the top level down, such as `Projects/2026`.
    pub path: String,
    /// The id of the parent folder, which the caller may not have access to. `null` at the top level.
    pub parent_id: Option<String>,
    /// The id of the member who owns the folder and everything in it, or `null` if the team does.
    pub owner: Option<String>,
    /// The caller's role.
    pub role: AccessRole,
    /// True if the folder does not inherit access from its parent.
    pub restricted: bool,
}

/// Trims the segments of a folder path, and drops empty ones.
pub fn normalize_folder(path: &str) -> String {
    path.split('/').map(str::trim).filter(|part| !part.is_empty()).collect::<Vec<_>>().join("/")
}
