//! Who has changed what: the differences between two versions, the authors of a whole document, and the
//! update that takes back the edits of one author. The caller has checked the right.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use bytes::Bytes;
use rustidocs_document::history::revert::reverting;
use rustidocs_document::history::shapes::{Change, Changes, Contributor};
use rustidocs_document::history::{Authorship, Origin, Trace, words};
use rustidocs_document::people::Author;
use rustidocs_document::people::colors::tell_apart;
use rustidocs_document::people::person::Person;
use rustidocs_document::update::walk::Id;
use rustidocs_document::{DocumentOptions, Kind};
use rustidocs_runtime::client::document::{CatchUp, LogId};
use rustidocs_runtime::{rng, task};
use rustidocs_sheet::{EditError, SheetDocument};
use shared::names::DocumentId;
use shared::protocol::StateVector;
use shared::protocol::state_vector::FIRST_RESERVED_CLIENT;

use super::versions::{content, history};
use super::{Problem, sheet_changes};
use crate::auth::Claims;
use crate::room::save::load::{self, EncodedDocument};
use crate::service::Service;
use crate::store::history::timeline::Timeline;
use crate::store::history::versions::{Marker, Undone};

/// Compares a version with an earlier one. Without one, all content has its author.
///
/// # Errors
///
/// There is no such document or version, or it cannot be loaded now.
pub async fn changes(
    service: &Service,
    claims: &Claims,
    id: &DocumentId,
    version: &str,
    since: Option<&str>,
) -> Result<Changes, Problem> {
    let (meta, turn) = (service.info(id).await?, service.turn(claims).await?);
    let (timeline, options) = (history(service)?.timeline(&meta).await?, meta.options());
    let later = content(&timeline, version).await?;
    let (until, after) = (later.position, load::encode(&service.memory, options, later).await?);
    let (mut from, mut before) = (LogId::START, None);
    if let Some(since) = since {
        let earlier = content(&timeline, since).await?;
        if earlier.position > until {
            return Err(Problem::invalid("since names a later version"));
        }
        (from, before) =
            (earlier.position, Some(load::encode(&service.memory, options, earlier).await?.update));
    }
    let stretch = timeline.stretch(from, until).await?;
    // Only a text shows deleted content from the trace. A sheet has it from the earlier version.
    let traced = match before.is_some() && options.kind == Kind::Text {
        true => with_deleted(service, &timeline, stretch.clone(), after.clone()).await?,
        false => after.update.clone(),
    };
    let held = (turn, service.memory.copy(2 * after.weight).await?);
    let compare = move || {
        let (_held, mut authors) = (held, BTreeMap::from([(Author::default(), 0)]));
        let authorship = authorship(&stretch, from, None, |author| {
            let count = authors.len();
            *authors.entry(author).or_insert(count)
        });
        let mut changes = Trace::read(&traced, &authorship, |trace| match options.kind {
            Kind::Text => Ok(Changes { runs: words::runs(trace, 0), ..Changes::default() }),
            Kind::Sheet => sheet_changes::tables(trace, before.as_deref(), &after.update),
        })
        .map_err(Problem::damaged)??;
        changes.runs.retain(|run| before.is_some() || run.change != Change::Removed);
        Ok(with_authors(changes, authors))
    };
    task::spawn_blocking(compare).await.map_err(Problem::damaged)?
}

/// Returns the update that takes back what an author has done after a position, and keeps the work of all
/// others.
///
/// # Errors
///
/// There is no such document, it cannot be loaded now, or others have built on a sort of this author.
pub async fn revert(
    service: &Service,
    claims: &Claims,
    id: &DocumentId,
    author: Author,
    after: LogId,
) -> Result<Bytes, Problem> {
    const THEM: usize = 1;
    let (meta, turn) = (service.info(id).await?, service.turn(claims).await?);
    let timeline = history(service)?.timeline(&meta).await?;
    let current = load::encode(&service.memory, meta.options(), content(&timeline, "current").await?).await?;
    let stretch = timeline.stretch(after, timeline.end).await?;
    let traced = with_deleted(service, &timeline, stretch.clone(), current.clone()).await?;
    let held = (turn, service.memory.copy(2 * current.weight).await?);
    let revert = move || {
        let (_held, client) = (held, rng::random_u64() % FIRST_RESERVED_CLIENT);
        let authorship =
            authorship(&stretch, after, Some(&author), |other| if author.is(&other) { THEM } else { 0 });
        let revert = |trace: &Trace<'_, '_>| {
            if current.kind == Kind::Text {
                return Ok(reverting(trace, Origin::By(THEM), Id { client, clock: 0 }));
            }
            let mut sheet = SheetDocument::load(client, &current.update).map_err(Problem::damaged)?;
            match sheet.revert(trace, Origin::By(THEM)) {
                Err(EditError::Moved) => {
                    let words = "they have sorted or moved cells, and others have built on that: restore a version instead";
                    Err(Problem::new(StatusCode::CONFLICT, "sorted", words))
                }
                edit => {
                    yrs::merge_updates_v1(&edit.map_err(Problem::damaged)?.updates).map_err(Problem::damaged)
                }
            }
        };
        Trace::read(&traced, &authorship, revert).map_err(Problem::damaged)?.map(Bytes::from)
    };
    task::spawn_blocking(revert).await.map_err(Problem::damaged)?
}

/// Returns the document at the end of a stretch, with all that was deleted in it. `last` is that document as
/// it is.
async fn with_deleted(
    service: &Service,
    timeline: &Timeline<'_>,
    stretch: CatchUp,
    last: EncodedDocument,
) -> Result<Bytes, Problem> {
    let start = stretch.state.as_ref().map_or(LogId::START, |state| state.covers);
    let (has_gaps, weighed) =
        (!timeline.leads(start, stretch.position), load::weigh(&service.memory, stretch).await?);
    let weight = weighed.weight();
    let merge = move || {
        let mut document =
            load::merge(DocumentOptions { kind: last.kind, keep_deleted: true }, weighed.content)?.document;
        if has_gaps || document.waiting().next().is_some() {
            document.merge_snapshot(&last.update).map_err(Problem::damaged)?;
        }
        document.encode_since(&StateVector::new()).map(Bytes::from).map_err(Problem::damaged)
    };
    service.memory.with_copy(weight, merge).await?
}

/// Finds the authors of the edits after a position. While the edits of `reverted` are taken back, a deletion
/// that somebody else has undone is nobody's: what it deleted must not come back twice.
fn authorship(
    stretch: &CatchUp,
    after: LogId,
    reverted: Option<&Author>,
    mut number: impl FnMut(Author) -> usize,
) -> Authorship {
    let covers = |undone: &Undone, id: LogId, author: Option<&Author>| {
        (id.ms, id.sequence) > undone.after
            && undone.by.as_ref().is_none_or(|by| author.is_some_and(|it| by.is(it)))
    };
    let mut undone: Vec<(LogId, Undone)> = Vec::new();
    for entry in stretch.entries.iter().rev().filter(|_| reverted.is_some()) {
        // A restore may have been taken back in turn.
        let marked = Marker::of(entry)
            .filter(|marker| !reverted.is_some_and(|it| it.is(&marker.author)))
            .and_then(|marker| marker.undone);
        let marked = marked.filter(|_| !undone.iter().any(|(_, later)| covers(later, entry.id, None)));
        undone.extend(marked.map(|marked| (entry.id, marked)));
    }
    let mut authorship = Authorship::default();
    stretch.state.iter().for_each(|state| authorship.add(&state.update, Origin::Earlier, Origin::Earlier));
    for entry in &stretch.entries {
        let author = Author::decode(&entry.author).unwrap_or_default();
        let is_undone =
            undone.iter().any(|(until, undone)| entry.id < *until && covers(undone, entry.id, Some(&author)));
        let origin = if entry.id > after { Origin::By(number(author)) } else { Origin::Earlier };
        authorship.add(&entry.update, origin, if is_undone { Origin::Earlier } else { origin });
    }
    authorship
}

/// Names the authors that the changes have, in the order of their first changes, and gives each a colour.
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
    let name = |it: &Contributor| Person::new(it.author.name.as_deref().unwrap_or_default(), None);
    let mut people: Vec<Person> = changes.authors.iter().map(name).collect();
    tell_apart((0..).zip(&mut people).collect());
    changes.authors.iter_mut().zip(people).for_each(|(author, person)| author.color = person.color);
    changes
}
