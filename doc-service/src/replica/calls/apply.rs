//! Applies consecutive writes to the scratch copy. This module performs no I/O, but it can be slow.

use std::collections::BTreeMap;
use std::sync::Arc;

use rustidocs_document::update::Update;
use rustidocs_document::users::presence::SheetCursor;
use rustidocs_editor::{CommandLimits, EditorUser};
use rustidocs_runtime::time::{Duration, Instant};
use shared::error_code::ErrorCode;

use super::Problem;
use super::call::{WriteOp, WriteRequest, check_revision};
use super::receipts::{Receipt, ReceiptKey};
use super::revision::Revision;
use super::scratch::Scratch;
use crate::room::request::NOTHING;
use crate::room::size::Growth;
use crate::room::writes::{Edit, WriteRevisions};

/// A batch ends once it has taken this long, so that the first writes are not delayed by the later ones.
const BATCH_TIME_MAX: Duration = Duration::from_millis(250);

/// A batch ends once its edits have this size, in bytes.
const BATCH_BYTES_MAX: usize = 256 * 1024;

/// A write that has succeeded on the scratch copy, or that repeats an earlier request.
#[derive(Debug)]
pub(super) struct AppliedWrite {
    pub(super) receipt: Receipt,
    /// The key under which the receipt must be stored.
    pub(super) receipt_key: Option<ReceiptKey>,
    pub(super) edits: Vec<Edit>,
    /// `None` if the document is unchanged.
    pub(super) growth: Option<Growth>,
    /// The most recently written cells, shown to collaborators.
    pub(super) cursor: Option<SheetCursor>,
    /// The resulting text of a write of the whole text. The client can use its revision as the next base.
    pub(super) text: Option<String>,
}

/// The outcomes of the first writes of a queue.
#[derive(Debug)]
pub(super) struct AppliedWrites {
    pub(super) outcomes: Vec<Result<AppliedWrite, Problem>>,
    /// True if the last write failed partway, so the scratch copy must be discarded.
    pub(super) is_dirty: bool,
}

/// Applies writes in order, until the batch is full or a write fails partway. Applies at least one.
pub(super) fn apply_all(
    scratch: &mut Scratch,
    requests: Vec<Result<Arc<WriteRequest>, Problem>>,
    mut receipts: BTreeMap<ReceiptKey, Result<Receipt, Problem>>,
) -> Result<AppliedWrites, Problem> {
    let started_at = Instant::now();
    let mut outcomes = Vec::new();
    let mut bytes = 0;
    for request in requests {
        // Only the base of a batch's first write is looked up.
        if !outcomes.is_empty()
            && request.as_ref().is_ok_and(|request| scratch.missing_base(request).is_some())
        {
            break;
        }
        let before = scratch.revision()?;
        let outcome = request.and_then(|request| apply(scratch, &request, before, &receipts));
        match &outcome {
            Ok(applied) => {
                bytes += applied.edits.iter().map(|edit| edit.update.len()).sum::<usize>();
                receipts.extend(applied.receipt_key.clone().map(|key| (key, Ok(applied.receipt.clone()))));
            }
            Err(_) if scratch.has_changed_since(before) => {
                outcomes.push(outcome);
                return Ok(AppliedWrites { outcomes, is_dirty: true });
            }
            Err(_) => {}
        }

        outcomes.push(outcome);
        if bytes >= BATCH_BYTES_MAX || started_at.elapsed() >= BATCH_TIME_MAX {
            break;
        }
    }
    Ok(AppliedWrites { outcomes, is_dirty: false })
}

fn apply(
    scratch: &mut Scratch,
    request: &WriteRequest,
    before: u64,
    receipts: &BTreeMap<ReceiptKey, Result<Receipt, Problem>>,
) -> Result<AppliedWrite, Problem> {
    let WriteRequest { options, op } = request;
    let receipt_key = ReceiptKey::of(options);
    let digest =
        options.idempotency.as_ref().map(|idempotency| idempotency.digest.clone()).unwrap_or_default();
    if let Some(receipt) = receipt_key.as_ref().and_then(|key| receipts.get(key)) {
        return repeat(receipt.clone()?, &digest);
    }

    check_revision(before, options.if_match.as_deref())?;
    let base = options.base.as_ref().filter(|base| base.revision != Revision::State(before));
    let mut source = request.source();
    let user = EditorUser {
        context: options.input_context(),
        bounds: CommandLimits::Shared,
        ..EditorUser::writer(&source.author.shown_name(""))
    };
    let (answer, mut pending) = scratch.write(user, op.clone(), base, options.view.as_ref())?;
    let revision = scratch.revision()?;
    source.revisions = Some(WriteRevisions { before, after: revision });

    let update = pending.update()?;
    let (weight, inserts) = Update::measure(&update).unwrap_or_default();
    let growth = (revision != before).then(|| Growth {
        bytes: weight.growth(),
        only_deletes: inserts.is_empty(),
        is_guest: source.author.link.is_some(),
    });
    let mut edits = if update == NOTHING {
        Vec::new()
    } else {
        Edit::split(update, &source.encode()).map_err(Problem::too_large)?
    };
    edits.extend(request.undo_marker());

    let text = match (op, scratch.text()) {
        (WriteOp::Text { .. }, Some(text)) => Some(text.document.text_without_embeds().to_string()),
        _ => None,
    };
    let receipt = Receipt { digest, revision, answer };
    Ok(AppliedWrite { receipt, receipt_key, edits, growth, cursor: pending.cursor, text })
}

/// Answers a request whose idempotency key has been used before.
fn repeat(receipt: Receipt, digest: &str) -> Result<AppliedWrite, Problem> {
    if receipt.digest != digest {
        let message = "this Idempotency-Key was already used for a different request";
        return Err(Problem::new(ErrorCode::KeyReused, message));
    }
    Ok(AppliedWrite { receipt, receipt_key: None, edits: Vec::new(), growth: None, cursor: None, text: None })
}
