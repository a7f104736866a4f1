//! Tells the user who would gain access, before a move or a grant takes effect.

use hyper::Method;
use relm4::gtk;
use relm4::gtk::prelude::*;
use rustidocs_document::catalog::sharing::{AccessPreview, MemberAccess};
use serde_json::Value;

use super::role_name;
use crate::i18n::{tr, trn};
use crate::session::{Api, DirectoryError};
use crate::ui::dialogs;

/// Maximum height of the list of members, in pixels.
const LIST_HEIGHT_MAX: i32 = 240;

/// Returns true if a change gives nobody more access and keeps the owner, or if the user confirms it. `path`
/// is that of the document's or folder's sharing settings.
///
/// # Errors
///
/// Fails if the change is not allowed, or the request fails.
pub async fn confirm_wider_access(
    window: &impl IsA<gtk::Window>,
    api: &Api,
    path: &str,
    change: Value,
) -> Result<bool, DirectoryError> {
    let AccessPreview { gains, changes_owner } =
        api.call(Method::POST, &format!("{path}/previews"), change).await?;
    let count = gains.len();
    let heading = match count {
        0 if !changes_owner => return Ok(true),
        0 => tr("Change the owner?").to_owned(),
        _ => {
            trn!("Give {count} member more access?", "Give {count} members more access?", count as u32, count)
        }
    };
    let hint = if changes_owner { tr("Everything in a folder belongs to the folder’s owner.") } else { "" };
    let names = gtk::Label::builder().label(describe_members(&gains, "\n")).wrap(true).build();
    let list = gtk::ScrolledWindow::builder()
        .child(&names)
        .hscrollbar_policy(gtk::PolicyType::Never)
        .propagate_natural_height(true)
        .max_content_height(LIST_HEIGHT_MAX)
        .visible(count > 0)
        .build();
    let dialog = dialogs::form_dialog(window, [&heading, hint, tr("Continue")], &list);
    Ok(dialogs::present(&dialog, || ()).await.is_some())
}

/// Names members with their roles.
pub(super) fn describe_members(members: &[MemberAccess], separator: &str) -> String {
    let described = members.iter().map(|member| format!("{}: {}", member.name, role_name(member.role)));
    Vec::from_iter(described).join(separator)
}
