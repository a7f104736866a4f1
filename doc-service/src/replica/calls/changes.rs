//! Change attribution: version diffs, whole-document authorship, and reverting one author's edits. Callers
//! must check permissions.

use std::collections::BTreeMap;

use bytes::Bytes;
use rustidocs_document::history::revert::revert_update;
use rustidocs_document::history::schema::{Changes, Contributor, DiffKind};
use rustidocs_document::history::{Authorship, EditOrigin, Trace, word_diff};
use rustidocs_document::update::parser::Id;
use rustidocs_document::users::Author;
use rustidocs_document::users::collaborator::Collaborator;
use rustidocs_document::users::colors::assign_distinct_colors;
use rustidocs_document::{DocumentKind, DocumentOptions};
use rustidocs_runtime::client::document::{CatchUp, LogId};
use rustidocs_runtime::{rng, task};
use rustidocs_sheet::{EditError, SheetDocument};
use shared::error_code::ErrorCode;
use shared::names::DocumentId;
use shared::protocol::StateVector;
use shared::protocol::state_vector::FIRST_RESERVED_CLIENT;

use super::versions::{content, history};
use super::{Problem, markdown_changes, sheet_changes};
use crate::auth::{AuthorizedDocument, Claims};
use crate::room::save::load::{self, EncodedDocument};
use crate::service::Service;
use crate::store::history::timeline::Timeline;
use crate::store::history::versions::{Marker, RevertedEdits};

/// Compares a version with an earlier one. If no earlier version is given, attributes all of the content to
/// its authors.
///
/// # Errors
///
/// Fails if the document or version does not exist, or cannot be loaded right now.
pub async fn diff_versions(
    service: &Service,
    claims: &Claims,
    id: &AuthorizedDocument,
    revision: &str,
    base: Option<&str>,
) -> Result<Changes, Problem> {
    let (meta, turn) = (service.info(id).await?, service.acquire_work_permit(claims).await?);
    let (timeline, options) = (history(service)?.timeline(&meta).await?, meta.options());
    let later = content(service, &timeline, options, revision).await?;
    let (until, after) = (later.position, load::encode(&service.memory, options, later).await?);
    let (mut from, mut before) = (LogId::START, None);
    if let Some(base) = base {
        let earlier = content(service, &timeline, options, base).await?;
        if earlier.position > until {
            return Err(Problem::invalid("`base` must be an earlier revision"));
        }
        (from, before) =
            (earlier.position, Some(load::encode(&service.memory, options, earlier).await?.update));
    }
    let stretch = timeline.read_range(from, until).await?;
    // Only text documents need deleted content reconstructed from the history. Spreadsheets read it from the
    // earlier version.
    let traced = match before.is_some() && options.kind == DocumentKind::Text {
        true => load_with_deleted_content(service, &timeline, stretch.clone(), after.clone()).await?,
        false => after.update.clone(),
    };
    let held = (turn, service.memory.reserve_copy(2 * after.weight).await?);
    let is_markdown = rustidocs_markdown::is_markdown(&meta.title);
    let compare = move || {
        let (_held, mut authors) = (held, BTreeMap::from([(Author::default(), 0)]));
        let authorship = authorship(&stretch, from, None, |author| {
            let count = authors.len();
            *authors.entry(author).or_insert(count)
        });
        let mut changes = Trace::read(&traced, &authorship, |trace| match options.kind {
            DocumentKind::Text => Ok(Changes { runs: word_diff::diff_runs(trace, 0), ..Changes::default() }),
            DocumentKind::Sheet => sheet_changes::diff_workbooks(trace, before.as_deref(), &after.update),
        })
        .map_err(Problem::corrupt)??;
        changes.runs.retain(|run| before.is_some() || run.change != DiffKind::Removed);
        if is_markdown && before.is_some() {
            changes.runs = markdown_changes::separate_lines(&changes.runs);
        }
        Ok::<_, Problem>(with_authors(changes, authors))
    };
    let mut changes = task::spawn_blocking(compare).await.map_err(Problem::corrupt)??;
    service.hide_erased_names(changes.authors.iter_mut().map(|it| &mut it.author).collect()).await?;
    Ok(changes)
}

/// Returns an update that reverts an author's edits after a position, preserving everyone else's. The caller
/// must hold the document's turn and a work permit.
///
/// # Errors
///
/// Fails if the document does not exist or cannot be loaded right now, or other users' edits depend on rows
/// or lines that this author has sorted or moved.
pub(super) async fn revert(
    service: &Service,
    id: &DocumentId,
    author: Author,
    after: LogId,
) -> Result<Bytes, Problem> {
    const THEM: usize = 1;
    let meta = service.info(id).await?;
    let timeline = history(service)?.timeline(&meta).await?;
    let current = content(service, &timeline, meta.options(), "current").await?;
    let current = load::encode(&service.memory, meta.options(), current).await?;
    let stretch = timeline.read_range(after, timeline.end).await?;
    let traced = load_with_deleted_content(service, &timeline, stretch.clone(), current.clone()).await?;
    let permit = service.memory.reserve_copy(2 * current.weight).await?;
    let revert = move || {
        let _permit = permit;
        let client = rng::random_u64() % FIRST_RESERVED_CLIENT;
        // Text that was written before the author's first edit cannot have replaced theirs.
        let after = match current.kind {
            DocumentKind::Text => position_before_first_edit(&stretch, &author, after),
            DocumentKind::Sheet => after,
        };
        let authorship =
            authorship(
                &stretch,
                after,
                Some(&author),
                |other| if author.is_same_as(&other) { THEM } else { 0 },
            );
        let revert = |trace: &Trace<'_, '_>| {
            if current.kind == DocumentKind::Text {
                let update = revert_update(trace, EditOrigin::By(THEM), Id { client, clock: 0 });
                let rejection =
                    |why| Problem::new(ErrorCode::Sorted, format!("{why}: restore a version instead"));
                return update.map_err(rejection);
            }
            let mut sheet = SheetDocument::load(client, &current.update).map_err(Problem::corrupt)?;
            match sheet.revert(trace, EditOrigin::By(THEM)) {
                Err(EditError::Moved) => {
                    let message = "later edits depend on cells that this author sorted or moved: restore a \
                                 version instead";
                    Err(Problem::new(ErrorCode::Sorted, message))
                }
                edit => {
                    yrs::merge_updates_v1(&edit.map_err(Problem::corrupt)?.updates).map_err(Problem::corrupt)
                }
            }
        };
        Trace::read(&traced, &authorship, revert).map_err(Problem::corrupt)?.map(Bytes::from)
    };
    task::spawn_blocking(revert).await.map_err(Problem::corrupt)?
}

/// Returns the last position before an author's first edit after `after`.
fn position_before_first_edit(stretch: &CatchUp, author: &Author, after: LogId) -> LogId {
    let later = stretch.entries.iter().filter(|entry| entry.id > after);
    let by_others =
        later.take_while(|entry| !author.is_same_as(&Author::decode(&entry.author).unwrap_or_default()));
    by_others.last().map_or(after, |entry| entry.id)
}

/// Returns the document at the end of a history range, including all content deleted during that range.
/// `last` is the document's actual state at the end of the range.
async fn load_with_deleted_content(
    service: &Service,
    timeline: &Timeline<'_>,
    stretch: CatchUp,
    last: EncodedDocument,
) -> Result<Bytes, Problem> {
    let start = stretch.state.as_ref().map_or(LogId::START, |state| state.covers);
    let (has_gaps, weighed) =
        (!timeline.is_contiguous(start, stretch.position), load::measure(&service.memory, stretch).await?);
    let weight = weighed.weight();
    let merge = move || {
        let mut document =
            load::merge(DocumentOptions { kind: last.kind, keep_deleted: true }, weighed.content)?.document;
        if has_gaps || document.pending_updates().next().is_some() {
            document.merge_snapshot(&last.update).map_err(Problem::corrupt)?;
        }
        document.encode_since(&StateVector::new()).map(Bytes::from).map_err(Problem::corrupt)
    };
    service.memory.with_copy_reservation(weight, merge).await?
}

/// Determines the authors of the edits made after a log position. When reverting the edits of the `reverted`
/// author, deletions that another user has already undone are left unattributed, so that the content is not
/// restored twice.
fn authorship(
    stretch: &CatchUp,
    after: LogId,
    reverted: Option<&Author>,
    mut number: impl FnMut(Author) -> usize,
) -> Authorship {
    let covers = |undone: &RevertedEdits, id: LogId, author: Option<&Author>| {
        (id.ms, id.sequence) > undone.after
            && undone.by.as_ref().is_none_or(|by| author.is_some_and(|it| by.is_same_as(it)))
    };
    let mut undone: Vec<(LogId, RevertedEdits)> = Vec::new();
    for entry in stretch.entries.iter().rev().filter(|_| reverted.is_some()) {
        // A restore may itself have been reverted.
        let marked = Marker::from_entry(entry)
            .filter(|marker| !reverted.is_some_and(|it| it.is_same_as(&marker.author)))
            .and_then(|marker| marker.undone);
        let marked = marked.filter(|_| !undone.iter().any(|(_, later)| covers(later, entry.id, None)));
        undone.extend(marked.map(|marked| (entry.id, marked)));
    }
    let mut authorship = Authorship::default();
    stretch
        .state
        .iter()
        .for_each(|state| authorship.add(&state.update, EditOrigin::Earlier, EditOrigin::Earlier));
    for entry in &stretch.entries {
        let author = Author::decode(&entry.author).unwrap_or_default();
        let is_undone =
            undone.iter().any(|(until, undone)| entry.id < *until && covers(undone, entry.id, Some(&author)));
        let origin = if entry.id > after { EditOrigin::By(number(author)) } else { EditOrigin::Earlier };
        authorship.add(&entry.update, origin, if is_undone { EditOrigin::Earlier } else { origin });
    }
    authorship
}

/// Lists the authors in order of first change, and assigns each a color.
fn with_authors(mut changes: Changes, numbers: BTreeMap<Author, usize>) -> Changes {
    let (authors, mut places): (BTreeMap<_, _>, _) =
        (numbers.into_iter().map(|(it, n)| (n, it)).collect(), BTreeMap::new());
    let cells =
        changes.sheets.iter_mut().flat_map(|sheet| &mut sheet.rows).flat_map(|row| &mut row.cells).flatten();
    for number in changes.runs.iter_mut().chain(cells).filter_map(|run| run.author.as_mut()) {
        *number = *places.entry(*number).or_insert_with(|| {
            changes.authors.push(Contributor {
                author: authors.get(number).cloned().unwrap_or_default(),
                color: String::new(),
            });
            changes.authors.len() - 1
        });
    }
    let name = |it: &Contributor| {
        Collaborator::new(it.author.name.as_deref().unwrap_or_default(), None)
            .with_identity(it.author.id.as_deref(), it.author.link.as_deref())
    };
    let mut people: Vec<Collaborator> = changes.authors.iter().map(name).collect();
    assign_distinct_colors((0..).zip(&mut people).collect());
    changes.authors.iter_mut().zip(people).for_each(|(author, person)| author.color = person.color);
    changes
}
