//! The table of error codes. `docs/building/errors.md` and the OpenAPI description are generated from it.
//!
//! After you add a code, the compilers ask for its message in both apps.

use super::{ErrorDefinition, ErrorParameters};

error_codes! {
    // Requests

    /// The request is malformed. `detail` and `pointer` say where.
    Invalid = "invalid", 400;
    /// The endpoint does not support one of the request's conditional headers.
    UnsupportedHeader = "unsupported_header", 400;
    /// There is no such endpoint.
    NotFound = "not_found", 404;
    /// The endpoint does not support this method.
    MethodNotAllowed = "method", 405;
    /// The content is not available in any of the requested formats.
    NotAcceptable = "not_acceptable", 406;
    /// The request arrived too slowly, or did not complete in time.
    Timeout = "timeout", 408;
    /// The request conflicts with the current state, and no other code applies.
    Conflict = "conflict", 409;
    /// The request, message or edit exceeds a size limit.
    TooLarge = "too_large", 413;
    /// The format of the request body or WebSocket frame is not supported here.
    UnsupportedFormat = "format", 415;
    /// A WebSocket message or Yjs update is invalid.
    Rejected = "refused", 422;
    /// The endpoint only accepts WebSockets.
    UpgradeRequired = "upgrade_required", 426;
    /// The caller has sent too many requests.
    RateLimited = "rate_limited", 429;

    // Tokens and permissions

    /// The request has no token.
    NoToken = "no_token", 401;
    /// The token is malformed, is not trusted, or cannot be used for this request.
    InvalidToken = "invalid_token", 401;
    /// The token or share link has expired.
    TokenExpired = "token_expired", 401;
    /// The share link was revoked.
    LinkRevoked = "link_revoked", 401;
    /// The member has signed out, or was removed.
    SignedOut = "signed_out", 401;
    /// The invitation has expired, or was already used.
    InvitationUsed = "invitation_used", 401;
    /// The caller's role does not allow this action.
    Forbidden = "forbidden", 403;
    /// The resource does not exist, or the token does not grant access to it.
    NoAccess = "no_access", 403;
    /// The caller can view the document, but not edit it.
    ReadOnly = "read_only", 403;
    /// The service does not accept requests for this host, or from this origin.
    ForbiddenOrigin = "forbidden_origin", 403;
    /// The folder does not exist, or the caller's role for it does not allow this change.
    FolderAccess = "folder_access", 403;
    /// Moving the document or folder `name` would change who has access, or who owns it.
    MoveChangesAccess { name: String } = "move_changes_access", 403;

    // Missing resources

    /// The document does not exist, or was deleted.
    NoDocument = "no_document", 404;
    /// The document is not in the caller's trash.
    NotInTrash = "not_in_trash", 404;
    /// The revision is not in the document's history.
    NoRevision = "no_version", 404;
    /// The document has no such image or attachment.
    NoImage = "no_image", 404;
    /// The document has no such root, or the root has no rich text.
    NoRoot = "no_root", 404;
    /// The spreadsheet has no such range, sheet or defined name.
    NoRange = "no_range", 404;
    /// The spreadsheet has no such table.
    NoTable = "no_table", 404;
    /// The share link does not exist.
    NoShareLink = "no_share_link", 404;
    /// The member does not exist.
    NoMember = "no_member", 404;
    /// The access request does not exist, or was already answered.
    NoAccessRequest = "no_access_request", 404;
    /// The webhook does not exist.
    NoWebhook = "no_webhook", 404;
    /// The web app has no such file, or is not included in this build.
    NoAsset = "no_asset", 404;
    /// No identity provider is configured.
    NoIdentityProvider = "no_identity_provider", 404;

    // Documents and files

    /// A document with this id already exists.
    Exists = "exists", 409;
    /// The type of the uploaded file is not supported.
    UnsupportedFile = "unsupported_file", 400;
    /// The image is not a PNG, JPEG, GIF or WebP file.
    UnsupportedImage = "unsupported_image", 400;
    /// The file is password-protected, or is a Word file from before 2007.
    FileLocked = "file_locked", 400;
    /// The file is damaged.
    FileDamaged = "file_damaged", 400;
    /// The file's content is too large or too complex to import.
    FileTooComplex = "file_too_complex", 400;
    /// The document is not a spreadsheet.
    NotASheet = "not_a_sheet", 409;
    /// The service does not keep version history, trash or images.
    NoHistory = "no_history", 409;
    /// The edits cannot be reverted, because later edits depend on rows or lines that were moved.
    Sorted = "sorted", 409;
    /// The document already has `limit` images and attachments.
    TooManyFiles { limit: usize } = "too_many_files", 409;
    /// The document has reached its size limit.
    DocumentFull = "full", 413;
    /// The file is larger than `limit` bytes.
    FileTooLarge { limit: usize } = "file_too_large", 413;
    /// The image has too many bytes or pixels.
    ImageTooLarge = "image_too_large", 413;
    /// The change would exceed the owner's budget.
    OverBudget = "over_budget", 413;
    /// The stored document is corrupt.
    Corrupt = "damaged", 500;

    // Concurrent writes

    /// The text cannot be merged with later edits. `conflicts` lists the passages.
    EditConflict = "edit_conflict", 409;
    /// The Yjs update depends on edits that the document does not have.
    MissingEdits = "missing_edits", 409;
    /// A request with the same idempotency key is still running.
    InProgress = "in_progress", 409;
    /// The text that a suggestion replaces has changed.
    SuggestionOutdated = "words_changed", 409;
    /// The suggestion was edited, accepted or rejected in the meantime.
    SuggestionChanged = "suggestion_changed", 409;
    /// The comment or its thread does not exist, or was deleted.
    NoComment = "no_comment", 409;
    /// The document is no longer at the required revision.
    Changed = "changed", 412;
    /// The base revision is unknown, or too old.
    UnknownBase = "unknown_base", 412;
    /// The idempotency key was already used for a different request.
    KeyReused = "key_reused", 422;

    // Members and sharing

    /// The service was started without the option that this feature needs.
    NotConfigured = "not_configured", 409;
    /// The name is too similar to that of the member `name`.
    NameTaken { name: String } = "name_taken", 409;
    /// The member `name` already uses this email address.
    EmailTaken { name: String } = "email_taken", 409;
    /// Administrators cannot do this to their own account.
    OwnAccount = "own_account", 409;
    /// The new owner must be another member, who is an editor or an administrator.
    InvalidOwner = "invalid_owner", 409;
    /// The path `name` is that of a shared folder, or of several folders. Use a folder id instead.
    AmbiguousFolder { name: String } = "ambiguous_folder", 409;
    /// A folder that contains documents or other folders cannot be deleted.
    FolderNotEmpty = "folder_not_empty", 409;
    /// The member has already created `limit` folders.
    TooManyFolders { limit: usize } = "too_many_folders", 409;
    /// The team already has `limit` members.
    TooManyMembers { limit: usize } = "too_many_members", 409;
    /// The document already has `limit` share links.
    TooManyLinks { limit: usize } = "too_many_links", 409;

    // Commands

    /// The sheet does not exist.
    NoSheet = "no_sheet", 422;
    /// The address is not a cell, range or defined name.
    NoCell = "no_cell", 422;
    /// The cell's row or column was deleted.
    CellDeleted = "gone", 422;
    /// Another user moved the cells.
    CellsMoved = "moved", 422;
    /// The position is beyond the maximum size of a sheet, or the end of the text.
    OutOfBounds = "beyond", 422;
    /// The only visible sheet cannot be deleted or hidden.
    LastSheet = "last", 422;
    /// The name is empty, too long, or already in use.
    InvalidName = "name", 422;
    /// The range contains merged cells.
    MergedCells = "merged", 422;
    /// The range includes rows that a filter hides.
    FilteredRows = "filtered", 422;
    /// The copied formulas have moved or changed.
    CopyAgain = "copy_again", 422;
    /// The formula is invalid.
    InvalidFormula = "formula", 422;
    /// The value is not valid for the condition.
    InvalidCondition = "condition", 422;
    /// The range cannot be converted to a table.
    InvalidTable = "table", 422;
    /// The link is not a URL, an email address or a cell.
    InvalidLink = "no_link", 422;
    /// The color is not in `#rrggbb` format.
    InvalidColor = "no_color", 422;
    /// The value is not a number or a date.
    NotANumber = "no_number", 422;
    /// The result depends on a cell that could not be calculated (`#LIMIT!`).
    Uncalculated = "uncalculated", 422;
    /// The rows cannot be sorted or removed, because a pivot table or an array formula fills them.
    SpilledCells = "spilled_cells", 422;
    /// The value is not in the cell's drop-down list.
    NotListed = "not_listed", 422;
    /// The range contains no data.
    NoData = "no_data", 422;
    /// The values do not fit in the range.
    Overflow = "overflow", 422;
    /// The chart does not exist.
    NoChart = "no_chart", 422;
    /// The conflict was already resolved.
    NoConflict = "no_conflict", 422;
    /// The table has no header row.
    NoHeader = "no_header", 422;
    /// The table has no such column.
    NoColumn = "no_column", 422;
    /// The table has no such record.
    NoRecord = "no_record", 422;
    /// The `key` of an upsert is missing or invalid, or a record has no unique value for it.
    InvalidKey = "key", 422;
    /// A record's id is missing, repeated or not allowed.
    InvalidRecordId = "id", 422;
    /// A new record or row has no values.
    EmptyRecord = "empty", 422;
    /// The column or cell is calculated, and cannot be written.
    FormulaColumn = "formula_column", 422;
    /// The text was not found.
    NoMatch = "no_match", 422;
    /// The request matches more than one place, record or table.
    Ambiguous = "ambiguous", 422;
    /// The reference can be read in two ways, for example as a cell and as a sheet.
    AmbiguousReference = "ambiguous_reference", 422;
    /// The command does not specify exactly one location.
    NoLocation = "no_place", 422;
    /// The command only applies to plain text.
    NotPlainText = "not_plain_text", 422;
    /// The rich text cannot be read or written.
    InvalidRichText = "rich_text", 422;

    // Drawing a chart

    /// The chart was deleted.
    ChartDeleted = "chart_deleted", 409;
    /// The chart's cells were deleted.
    ChartDataDeleted = "deleted", 409;
    /// The chart's cells contain no numbers.
    ChartNoNumbers = "no_numbers", 409;
    /// The first column of a scatter chart contains no numbers.
    ChartNoCoordinates = "no_coordinates", 409;
    /// A pie chart has a negative value.
    ChartNegative = "negative", 409;
    /// The chart has too many cells.
    ChartTooManyCells = "too_many", 409;
    /// The chart has too many series or slices.
    ChartTooManySeries = "too_many_series", 409;
    /// The chart is too narrow for its bars.
    ChartTooNarrow = "too_narrow", 409;
    /// The chart's values do not fit on one axis.
    ChartAxisRange = "range", 409;

    // Temporary failures

    /// The service cannot reach the cluster, or the cluster did not respond in time.
    ClusterUnavailable = "cluster_unavailable", 503;
    /// Too many servers are down to store enough copies of an edit.
    ServersDown = "servers_down", 503;
    /// The cluster is out of memory.
    ClusterFull = "cluster_full", 503;
    /// The object store for version history, trash and images is unreachable.
    StoreUnavailable = "store_unavailable", 503;
    /// The search index is still being built, or has failed.
    SearchUnavailable = "search_unavailable", 503;
    /// Formulas are still being calculated.
    Calculating = "computing", 503;
    /// The document is being reloaded.
    Reloading = "reloading", 503;
    /// Too many requests are waiting for the service or the document.
    Busy = "busy", 503;
    /// A limit on connections, open documents or concurrent edits was reached.
    AtCapacity = "at_capacity", 503;
    /// The document needs more memory than the service or the owner's budget allows.
    InsufficientMemory = "insufficient_memory", 503;
    /// The client stopped responding, or cannot keep up.
    TooSlow = "too_slow", 503;
    /// The service is shutting down.
    ShuttingDown = "shutting_down", 503;
    /// The write may or may not have been applied. Retry with the same idempotency key.
    Unconfirmed = "unconfirmed", 503;
    /// A health check failed.
    Unhealthy = "unhealthy", 503;
    /// An internal task failed, and no other code applies.
    Unavailable = "unavailable", 503;
}
