//! The translated message for each [`ErrorCode`]. The web app has the same ones in `messages/errors.ts`.

use serde::Deserialize;
use serde_json::Value;
use shared::error_code::{ErrorCode, ErrorParameters};

use super::notice::to_sentence;
use crate::i18n::tr;

/// Returns the message for an error response. Returns `None` if the body is not problem details, for example
/// because a proxy sent it.
pub fn problem_message(body: &Value) -> Option<String> {
    let detail = body["detail"].as_str()?;
    let parameters = ErrorParameters::deserialize(body).unwrap_or_default();
    let code = ErrorCode::parse(body["code"].as_str()?, parameters);
    Some(message_or_detail(code, detail))
}

/// Returns the message for the reason in a WebSocket close frame.
pub fn close_message(reason: &str) -> String {
    let (code, detail) = ErrorCode::parse_close_reason(reason);
    message_or_detail(code, detail)
}

/// Falls back to the server's own English if the code is unknown to this version.
fn message_or_detail(code: Option<ErrorCode>, detail: &str) -> String {
    code.map_or_else(|| to_sentence(detail), |code| error_message(&code, detail))
}

/// Returns the message for a code. `detail` is the English text that came with it.
pub fn error_message(code: &ErrorCode, detail: &str) -> String {
    match code {
        // Requests
        ErrorCode::NotFound | ErrorCode::MethodNotAllowed | ErrorCode::UpgradeRequired | ErrorCode::NoAsset => tr("The server doesn’t support this action. The app may need to be updated.").into(),
        ErrorCode::Timeout => tr("The request took too long. Check your connection and try again.").into(),
        ErrorCode::TooLarge => tr("This change is too large. Try making it in smaller steps.").into(),
        ErrorCode::RateLimited => tr("Too many requests. Wait a moment and try again.").into(),

        // Tokens and permissions
        ErrorCode::NoToken => tr("Sign in, or open a link that was shared with you.").into(),
        ErrorCode::InvalidToken => tr("This link isn’t valid. Make sure that you copied all of it.").into(),
        ErrorCode::TokenExpired => tr("This link or session has expired. Ask for a new link, or sign in again.").into(),
        ErrorCode::LinkRevoked => tr("This link was revoked. Ask for a new one.").into(),
        ErrorCode::SignedOut => tr("You were signed out, or no longer have access.").into(),
        ErrorCode::InvitationUsed => tr("This invitation has expired or was already used. Ask for a new one.").into(),
        ErrorCode::Forbidden => tr("You don’t have permission to do this.").into(),
        ErrorCode::NoAccess => tr("You don’t have access to this content, or it was deleted.").into(),
        ErrorCode::ReadOnly => tr("You now have view-only access to this document.").into(),
        ErrorCode::ForbiddenOrigin => tr("The server doesn’t accept requests at this address. Ask an administrator for the right one.").into(),
        ErrorCode::FolderAccess => tr("You don’t have permission to do this in that folder.").into(),
        ErrorCode::MoveChangesAccess { name } => tr!("Moving “{name}” would change who has access. Ask its owner to move it.", name),

        // Missing resources
        ErrorCode::NoDocument => tr("This document doesn’t exist.").into(),
        ErrorCode::NotInTrash => tr("This document is no longer in the trash.").into(),
        ErrorCode::NoRevision => tr("This version is no longer available.").into(),
        ErrorCode::NoImage => tr("This image or attachment is no longer available.").into(),
        ErrorCode::NoRange | ErrorCode::NoTable => tr("This range or table doesn’t exist.").into(),
        ErrorCode::NoShareLink => tr("This link no longer exists.").into(),
        ErrorCode::NoMember => tr("This person is no longer a member.").into(),
        ErrorCode::NoAccessRequest => tr("This request was already answered.").into(),
        ErrorCode::NoWebhook => tr("This webhook doesn’t exist.").into(),
        ErrorCode::NoIdentityProvider | ErrorCode::NotConfigured | ErrorCode::NoHistory => tr("This feature isn’t set up on this server. Ask an administrator to enable it.").into(),

        // Documents and files
        ErrorCode::Exists => tr("A document with this name already exists.").into(),
        ErrorCode::UnsupportedFile => tr("Unsupported file type. Use xlsx, xls, ods, csv, tsv, md, txt, html, docx, or a zip of notes.").into(),
        ErrorCode::UnsupportedImage => tr("Unsupported image type. Use PNG, JPEG, GIF, or WebP.").into(),
        ErrorCode::FileLocked => tr("This file is password-protected or too old. Save it as .docx or .xlsx without a password.").into(),
        ErrorCode::FileDamaged => tr("This file is damaged and can’t be opened.").into(),
        ErrorCode::FileTooComplex => tr("This file is too large or complex to open. Try splitting it into smaller files.").into(),
        ErrorCode::NotASheet => tr("This document isn’t a spreadsheet.").into(),
        ErrorCode::Sorted => tr("These changes can’t be reverted because later edits depend on rows or lines that were moved. Restore a version instead.").into(),
        ErrorCode::TooManyFiles { limit } => tr!("A document can have up to {limit} images and attachments.", limit),
        ErrorCode::DocumentFull => tr("This document has reached its size limit.").into(),
        ErrorCode::FileTooLarge { limit } => tr!("This file is too large. The limit is {size} MB.", size = limit >> 20),
        ErrorCode::ImageTooLarge => tr("This image is too large. Resize it and try again.").into(),
        ErrorCode::OverBudget | ErrorCode::InsufficientMemory => tr("This exceeds a storage or memory limit. Ask an administrator to raise it.").into(),
        ErrorCode::Corrupt => tr("This document is damaged. Ask an administrator to repair it.").into(),

        // Concurrent writes
        ErrorCode::EditConflict | ErrorCode::Changed | ErrorCode::UnknownBase => tr("Someone else changed this document in the meantime. Try again.").into(),
        ErrorCode::SuggestionOutdated => tr("The text has changed since this suggestion was made, so it can’t be accepted.").into(),
        ErrorCode::SuggestionChanged => tr("Someone edited, accepted, or rejected this suggestion. Review it again.").into(),
        ErrorCode::NoComment => tr("This comment was deleted.").into(),

        // Members and sharing
        ErrorCode::NameTaken { name } => tr!("Another member is already named {name}. Add a last name or an initial.", name),
        ErrorCode::EmailTaken { name } => tr!("{name} already uses this email address.", name),
        ErrorCode::OwnAccount => tr("You can’t do this to your own account. Ask another administrator.").into(),
        ErrorCode::InvalidOwner => tr("The new owner must be another member who is an editor or an administrator.").into(),
        ErrorCode::AmbiguousFolder { name } => tr!("Several folders are named “{name}”. Choose one from the list.", name),
        ErrorCode::FolderNotEmpty => tr("Only an empty folder can be deleted. Move or delete everything in it first.").into(),
        ErrorCode::TooManyFolders { limit } => tr!("You can create up to {limit} folders.", limit),
        ErrorCode::TooManyMembers { limit } => tr!("A team can have up to {limit} members.", limit),
        ErrorCode::TooManyLinks { limit } => tr!("A document can have up to {limit} links. Revoke some first.", limit),

        // Commands
        ErrorCode::NoSheet => tr("This sheet no longer exists.").into(),
        ErrorCode::NoCell => tr("That cell doesn’t exist.").into(),
        ErrorCode::CellDeleted => tr("Someone deleted this cell while you were editing.").into(),
        ErrorCode::CellsMoved => tr("Someone moved rows or columns while you were editing. Check the formula’s references and enter it again.").into(),
        ErrorCode::OutOfBounds => tr("A sheet can have up to 1,048,576 rows and 16,384 columns.").into(),
        ErrorCode::LastSheet => tr("You can’t delete or hide the only visible sheet.").into(),
        ErrorCode::InvalidName => tr("The name is empty, too long, or already in use. Try a different name.").into(),
        ErrorCode::MergedCells => tr("You can’t do this with merged cells. Unmerge them first.").into(),
        ErrorCode::FilteredRows => tr("This range includes rows hidden by a filter. Show all rows first.").into(),
        ErrorCode::CopyAgain => tr("The formulas have moved or changed since you copied them. Copy them again.").into(),
        ErrorCode::InvalidFormula => tr("Invalid formula.").into(),
        ErrorCode::InvalidCondition => tr("Enter a valid value for this condition, such as a number.").into(),
        ErrorCode::InvalidTable => tr("A table needs a header row and at least one data row, and can’t overlap another table.").into(),
        ErrorCode::InvalidLink => tr("Links must start with https://, http://, mailto:, or #.").into(),
        ErrorCode::Uncalculated => tr("Some of the data couldn’t be calculated (#LIMIT!).").into(),
        ErrorCode::SpilledCells => tr("A pivot table or array formula fills these cells. Change its settings or its source instead.").into(),
        ErrorCode::NotANumber => tr("Enter a number or date.").into(),
        ErrorCode::NotListed => tr("Choose a value from the list. Press Alt+↓ to open it.").into(),
        ErrorCode::NoData => tr("Select a range that contains data.").into(),
        ErrorCode::NoChart | ErrorCode::ChartDeleted => tr("This chart was deleted.").into(),
        ErrorCode::NoConflict => tr("This conflict has already been resolved.").into(),
        ErrorCode::NoMatch => tr("The text wasn’t found.").into(),
        ErrorCode::AmbiguousReference => tr("This name could be a cell or a sheet. Add the sheet name, as in Sheet1!A1.").into(),

        // Drawing a chart
        ErrorCode::ChartDataDeleted => tr("The data for this chart was deleted. Select a new range.").into(),
        ErrorCode::ChartNoNumbers => tr("The data range contains no numbers.").into(),
        ErrorCode::ChartNoCoordinates => tr("A scatter chart needs numbers in the first column.").into(),
        ErrorCode::ChartNegative => tr("Pie charts can’t show negative values.").into(),
        ErrorCode::ChartTooManyCells => tr("Too much data to chart. Select a smaller range.").into(),
        ErrorCode::ChartTooManySeries => tr("A chart can show up to 30 series or slices.").into(),
        ErrorCode::ChartTooNarrow => tr("Too many bars to display. Enlarge the chart or switch to a line chart.").into(),
        ErrorCode::ChartAxisRange => tr("These values can’t be plotted on the same axis.").into(),

        // Temporary failures
        ErrorCode::ClusterUnavailable => tr("Server storage is temporarily unavailable. Try again in a moment.").into(),
        ErrorCode::ServersDown => tr("Too many servers are down to save changes. Try again later.").into(),
        ErrorCode::ClusterFull => tr("Server storage is full. Delete some documents, or contact an administrator.").into(),
        ErrorCode::StoreUnavailable => tr("Version history, trash, and images are temporarily unavailable. Try again later.").into(),
        ErrorCode::SearchUnavailable => tr("Search is temporarily unavailable. Try again in a moment.").into(),
        ErrorCode::Calculating => tr("Formulas are still being calculated. Try again in a moment.").into(),
        ErrorCode::Busy | ErrorCode::Reloading | ErrorCode::InProgress => tr("The server is busy. Try again in a moment.").into(),
        ErrorCode::AtCapacity => tr("Too many documents or connections are open. Close some, or try again later.").into(),
        ErrorCode::TooSlow => tr("The connection is too slow. Check your network and try again.").into(),
        ErrorCode::Unconfirmed => tr("Couldn’t confirm that your change was saved. Check it before you try again.").into(),
        ErrorCode::ShuttingDown | ErrorCode::Unhealthy | ErrorCode::Unavailable => tr("The server is temporarily unavailable. Try again in a moment.").into(),

        // These point to a mistake in the request itself, which only the detail can describe.
        ErrorCode::Invalid | ErrorCode::UnsupportedHeader | ErrorCode::NotAcceptable | ErrorCode::Conflict | ErrorCode::UnsupportedFormat | ErrorCode::Rejected | ErrorCode::NoRoot | ErrorCode::MissingEdits | ErrorCode::KeyReused | ErrorCode::InvalidColor | ErrorCode::Overflow | ErrorCode::NoHeader | ErrorCode::NoColumn | ErrorCode::NoRecord | ErrorCode::InvalidKey | ErrorCode::InvalidRecordId | ErrorCode::EmptyRecord | ErrorCode::FormulaColumn | ErrorCode::Ambiguous | ErrorCode::NoLocation | ErrorCode::NotPlainText | ErrorCode::InvalidRichText => {
            tr!("The server rejected the request: {reason}.", reason = detail.trim_end_matches('.'))
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn message_depends_on_the_code_and_its_parameters_but_not_on_the_detail() {
        let message = |body: Value| problem_message(&body).unwrap();
        assert_eq!(
            message(json!({ "code": "computing", "detail": "anything" })),
            "Formulas are still being calculated. Try again in a moment."
        );
        assert_eq!(
            message(json!({ "code": "email_taken", "name": "Ana", "detail": "anything" })),
            "Ana already uses this email address."
        );
        assert_eq!(close_message("link_revoked: anything"), "This link was revoked. Ask for a new one.");
    }

    #[test]
    fn code_from_a_newer_server_shows_its_detail() {
        let body = json!({ "code": "on_hold", "detail": "the document is on hold" });
        assert_eq!(problem_message(&body).unwrap(), "The document is on hold.");
        assert_eq!(problem_message(&Value::Null), None);
    }
}
