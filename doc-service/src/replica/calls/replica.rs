//! The document as programs read and write it. Nothing here waits for the network, but a call may take long.

use axum::http::StatusCode;
use bytes::Bytes;
use rustidocs_document::people::presence::SheetCursor;
use rustidocs_document::update::{Bounds, Pieces, Update};
use rustidocs_document::{Applied, BadUpdate, Document, DocumentOptions, Kind};
use rustidocs_editor::User;
use rustidocs_files::Losses;
use rustidocs_runtime::rng;
use rustidocs_runtime::time::{Duration, Instant};
use serde_json::{Value, json};
use shared::limits::{LONG_MESSAGE_BYTES_MAX, PIECE_BYTES};
use shared::protocol::StateVector;
use shared::protocol::lib0::NUMBER_MAX;

use super::call::{Body, Format, Read, Write};
use super::text::TextReplica;
use super::workbook::WorkbookReplica;
use super::{Problem, anchors, excerpts};

/// Time after which no further command of a request begins.
const COMMANDS_DEADLINE: Duration = Duration::from_secs(5);

/// A replica of any kind.
pub(super) struct Replica {
    content: Content,
    /// `None` after a change, until somebody asks.
    revision: Option<u64>,
}

enum Content {
    Text(Box<TextReplica>),
    Workbook(Box<WorkbookReplica>),
}

/// What a write has made so far.
pub(crate) struct Made {
    updates: Vec<Vec<u8>>,
    bytes: usize,
    begun_at: Instant,
    /// The cells that were written last, for people to see.
    pub(super) cursor: Option<SheetCursor>,
}

impl Replica {
    pub(super) fn load(options: DocumentOptions, state: &[u8]) -> Result<Replica, Problem> {
        // It must be random, as two replicas must never have the same one.
        let client = rng::random_u64() & NUMBER_MAX;
        let content = match options.kind {
            Kind::Text => TextReplica::load(options, client, state).map(|text| Content::Text(text.into())),
            Kind::Sheet => WorkbookReplica::load(client, state).map(|sheet| Content::Workbook(sheet.into())),
        };
        Ok(Replica { content: content.map_err(Problem::damaged)?, revision: None })
    }

    pub(super) fn document(&self) -> &Document {
        match &self.content {
            Content::Text(text) => text.document.document(),
            Content::Workbook(workbook) => workbook.document.document(),
        }
    }

    pub(super) fn revision(&mut self) -> Result<u64, Problem> {
        let revision =
            self.revision.map_or_else(|| self.document().revision(), Ok).map_err(Problem::damaged)?;
        Ok(*self.revision.insert(revision))
    }

    /// Applies an update that was made elsewhere.
    pub(super) fn receive(&mut self, update: &[u8]) -> Result<Applied, BadUpdate> {
        let applied = match &mut self.content {
            Content::Text(text) => text.document.apply(&[update]).1.pop(),
            Content::Workbook(workbook) => workbook.receive(&[update]).pop(),
        };
        self.revision.take_if(|_| applied != Some(Ok(Applied::Known)));
        applied.unwrap_or(Err(BadUpdate::Engine))
    }

    /// Applies an update that a program has sent, now or earlier. It must fit to the document as it is.
    pub(super) fn take(&mut self, update: &[u8]) -> Result<Vec<u8>, Problem> {
        let refused = |bad| Problem::invalid(format!("the Yjs update is refused: {bad}"));
        for piece in
            Pieces::of(Bytes::copy_from_slice(update), Bounds::LONG_MESSAGE, PIECE_BYTES).map_err(refused)?
        {
            match self.receive(&piece).map_err(refused)? {
                Applied::New | Applied::Known => {}
                Applied::Cleaned(_) => {
                    return Err(Problem::invalid("the Yjs update has edits that fit nowhere"));
                }
                Applied::Waits => {
                    let words = "the update builds on edits that the document does not have";
                    return Err(Problem::new(StatusCode::CONFLICT, "missing_edits", words));
                }
            }
        }
        Ok(update.to_vec())
    }

    pub(super) fn text(&mut self) -> Option<&mut TextReplica> {
        if let Content::Text(text) = &mut self.content { Some(text) } else { None }
    }

    /// Makes the document like an earlier state, by a new edit.
    fn restore(&mut self, state: &[u8], made: &mut Made) -> Result<(), Problem> {
        // A backup may have edits that the document has lost.
        if !self.document().state_vector().covers(&Update::measure(state).map_err(Problem::damaged)?.1) {
            made.add(vec![self.take(state)?])?;
        }
        match &mut self.content {
            Content::Workbook(workbook) => workbook.restore(state, made),
            Content::Text(text) => {
                text.restore(state, made)?.map_or(Ok(()), |rest| made.add(vec![self.take(&rest)?]))
            }
        }
    }

    pub(super) fn read(&mut self, user: &User, read: Read) -> Result<Body, Problem> {
        let (formats, sheet) = match (read, &mut self.content) {
            (Read::Values(range, rendering), Content::Workbook(workbook)) => {
                return workbook.values(user, &range, rendering).map(Body::Json);
            }
            (Read::Excerpt(range), Content::Workbook(workbook)) => {
                return workbook.excerpt(user, &range).map(Body::Json);
            }
            (Read::Charts(id), Content::Workbook(workbook)) => {
                return Ok(Body::Json(json!(excerpts::charts(workbook.document.workbook(), &id))));
            }
            (Read::Chart(id, is_dark), Content::Workbook(workbook)) => {
                return workbook.chart(user, &id, is_dark).map(|svg| Body::Json(svg.into()));
            }
            (Read::Anchor(words), Content::Text(text)) => {
                return Ok(Body::Json(json!(anchors::of_words(&text.document, &words)?)));
            }
            (Read::Anchor(address), Content::Workbook(it)) => {
                return Ok(Body::Json(json!(anchors::of_cell(it.document.workbook(), &address)?)));
            }
            (Read::Places(all), Content::Text(text)) => {
                return Ok(Body::Json(json!(anchors::in_text(&text.document, &all))));
            }
            (Read::Places(all), Content::Workbook(it)) => {
                return Ok(Body::Json(json!(anchors::in_workbook(it.document.workbook(), &all))));
            }
            (Read::Content(formats, sheet), _) => (formats, sheet),
            (_, Content::Text(_)) => return Err(no_cells()),
        };
        for format in formats {
            let exported = match &mut self.content {
                _ if sheet.is_some() && !matches!(format, Format::Csv | Format::Tsv) => None,
                _ if format == Format::Yjs => {
                    let state =
                        self.document().encode_since(&StateVector::new()).map_err(Problem::damaged)?;
                    Some((state, Losses::default()))
                }
                Content::Text(text) => {
                    text.export(format)?.map(|text| (text.into_bytes(), Losses::default()))
                }
                Content::Workbook(workbook) => workbook.export(format, sheet.as_deref())?,
            };
            if let Some((bytes, losses)) = exported {
                return Ok(Body::Content(format, bytes, losses));
            }
        }
        Err(Problem::new(StatusCode::NOT_ACCEPTABLE, "format", self.formats()))
    }

    /// Makes the edit of a write. `is_conditional` is true if the program has seen the current revision.
    /// After an error, a part of the edit may be in the replica.
    pub(super) fn write(
        &mut self,
        mut user: User,
        write: Write,
        is_conditional: bool,
    ) -> Result<(Value, Made), Problem> {
        let mut made = Made { updates: Vec::new(), bytes: 0, begun_at: Instant::now(), cursor: None };
        self.revision = None;
        let answer = match (write, &mut self.content) {
            (Write::Content(format, _, Some(_)), _) if !matches!(format, Format::Csv | Format::Tsv) => {
                return Err(Problem::invalid("only CSV and TSV take the name of a sheet"));
            }
            (Write::Content(Format::Yjs, update, _) | Write::Revert(update), _) => {
                made.add(vec![self.take(&update)?])?;
                json!({})
            }
            (Write::Content(Format::Text | Format::Markdown, bytes, _), Content::Text(text)) => {
                text.replace(&bytes, is_conditional, &mut made)?;
                json!({})
            }
            (
                Write::Content(format @ (Format::Csv | Format::Tsv | Format::Xlsx), file, sheet),
                Content::Workbook(workbook),
            ) => workbook.replace(user, format, &file, sheet.as_deref().unwrap_or_default(), &mut made)?,
            (Write::Content(..), _) => {
                let words =
                    "a text is replaced by text/plain or text/markdown, and a sheet by CSV, TSV or xlsx";
                return Err(Problem::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, "format", words));
            }
            (Write::Restore(state), _) => self.restore(&state, &mut made).map(|()| json!({}))?,
            (Write::Suggestion(anchor, words), Content::Text(text)) => {
                made.add(anchors::replace(&mut text.document, &anchor, words)?)?;
                json!({})
            }
            (Write::Suggestion(..), _) => return Err(Problem::invalid("only texts take suggestions")),
            (Write::Commands(commands), Content::Text(text)) => text.run(commands, &mut made)?,
            (Write::Commands(commands), Content::Workbook(workbook)) => {
                workbook.run(&mut user, commands, &mut made)?
            }
            (Write::Values(range, body), Content::Workbook(workbook)) => {
                workbook.enter(&mut user, Some(&range), body, &mut made)?
            }
            (Write::Rows(body), Content::Workbook(workbook)) => {
                workbook.enter(&mut user, None, body, &mut made)?
            }
            (Write::Values(..) | Write::Rows(_), Content::Text(_)) => return Err(no_cells()),
        };
        Ok((answer, made))
    }

    fn formats(&self) -> &'static str {
        match self.content {
            Content::Text(_) => "texts are read as text, markdown, json or yjs, and rich texts as html too",
            Content::Workbook(_) => {
                "sheets are read as csv, tsv, xlsx, json or yjs; only csv and tsv take a sheet"
            }
        }
    }
}

impl Made {
    /// Adds updates, unless the edit gets too long for the room.
    pub(super) fn add(&mut self, updates: Vec<Vec<u8>>) -> Result<(), Problem> {
        self.bytes += updates.iter().map(Vec::len).sum::<usize>();
        self.updates.extend(updates);
        let too_long = || Problem::too_large(format!("an edit has at most {LONG_MESSAGE_BYTES_MAX} bytes"));
        (self.bytes <= LONG_MESSAGE_BYTES_MAX).then_some(()).ok_or_else(too_long)
    }

    /// Refuses a further command if the request has taken too long.
    pub(super) fn check_time(&self) -> Result<(), Problem> {
        let too_slow = || Problem::too_large("the commands take too long: send fewer at a time");
        (self.begun_at.elapsed() < COMMANDS_DEADLINE).then_some(()).ok_or_else(too_slow)
    }

    /// Returns all updates as one, so that nobody sees a part of them.
    pub(super) fn update(&mut self) -> Result<Bytes, Problem> {
        match self.updates.len() {
            1 => Ok(self.updates.remove(0).into()),
            _ => yrs::merge_updates_v1(&self.updates).map(Bytes::from).map_err(Problem::damaged),
        }
    }
}

fn no_cells() -> Problem {
    Problem::new(StatusCode::CONFLICT, "not_a_sheet", "this document is a text, and has no cells")
}
