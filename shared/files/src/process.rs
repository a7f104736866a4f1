//! Reads files in a separate process, with limited memory and time. A file may unpack to much more than its
//! own size, and a defect of a reader ends only that process.

use rustidocs_calc::process::{EngineProcess, Program, serve_as};
use serde::{Deserialize, Serialize};
use shared::limits::{FILE_BYTES_MAX, FILE_MEMORY_BYTES_MAX, FILE_SECONDS_MAX};
use shared::protocol::lib0::{BadEncoding, Reader, write_byte_string, write_number};
use shared::protocol::state_vector::ClientId;

use super::FileError;
use super::import::{Imported, Options, import};
use super::losses::Losses;
use super::prose::{self, Notes};

/// Argument that starts a program as a reader of files. Its limits follow.
const FLAG: &str = "--file-reader";

/// The first number of a request: what its bytes are.
const SHEET: u64 = 0;
const TEXTS: u64 = 1;
const CLIPBOARD: u64 = 2;

/// The answer before the updates.
#[derive(Serialize, Deserialize)]
struct Head(Result<Losses, FileError>);

/// Runs this process as a reader of files if it was started as one, and returns its exit code. Every program
/// that imports files must call this first in its main function.
pub fn serve_if_asked() -> Option<std::process::ExitCode> {
    serve_as(FLAG, || Box::new(|request| answer(&request).ok()))
}

/// Reads a file in a separate process, and waits for it. A program that never called the `serve_if_asked` of
/// the engine, such as a test, reads it on this thread.
///
/// # Errors
///
/// [`FileError::TooLarge`] if the file has more than [`FILE_BYTES_MAX`] bytes, and the errors of
/// [`read_with`].
pub fn read(file: &[u8], options: &Options, client: ClientId) -> Result<Imported, FileError> {
    match reader_for(file)? {
        Some(program) => read_with(&program, file, options, client),
        None => import(file, options, client),
    }
}

/// Reads the texts in a file with this name, as [`read`] does for a sheet.
///
/// # Errors
///
/// The file is too large, has no text, is damaged, or its process ends.
pub fn read_texts(file: &[u8], name: &str) -> Result<Notes, FileError> {
    match reader_for(file)? {
        Some(program) => ask_for_notes(&program, TEXTS, name, file),
        None => prose::read(file, name),
    }
}

/// Reads the HTML of a clipboard in the same way. The answer has one note, or none if the plain text of the
/// clipboard says as much.
///
/// # Errors
///
/// The HTML is too large or too deep, or its process ends.
pub fn read_clipboard(html: &[u8]) -> Result<Notes, FileError> {
    match reader_for(html)? {
        Some(program) => ask_for_notes(&program, CLIPBOARD, "", html),
        None => prose::read_clipboard(html),
    }
}

/// Returns this program with the limits of a reader, if it can be one.
fn reader_for(file: &[u8]) -> Result<Option<Program>, FileError> {
    if file.len() > FILE_BYTES_MAX {
        return Err(FileError::TooLarge(format!("at most {} MB", FILE_BYTES_MAX >> 20)));
    }
    let (memory_bytes, seconds) = (FILE_MEMORY_BYTES_MAX, FILE_SECONDS_MAX);
    Ok(Program::own().map(|Program { path, .. }| Program { path, memory_bytes, seconds }))
}

/// Reads a file in a process of this program, with the limits of the program.
///
/// # Errors
///
/// [`FileError::Limit`] if the process cannot start, or ends without a valid answer. Otherwise the reason why
/// it refused the file, as for [`import()`].
pub fn read_with(
    program: &Program,
    file: &[u8],
    options: &Options,
    client: ClientId,
) -> Result<Imported, FileError> {
    let mut request = Vec::with_capacity(file.len() + 100);
    write_number(&mut request, SHEET);
    write_number(&mut request, client);
    write_byte_string(&mut request, &serde_json::to_vec(options).unwrap_or_default());
    write_byte_string(&mut request, file);
    imported(&ask(program, &request)?).map_err(|_| FileError::Limit)?
}

fn ask(program: &Program, request: &[u8]) -> Result<Vec<u8>, FileError> {
    EngineProcess::start_as(FLAG, program)
        .and_then(|mut process| process.ask(request))
        .map_err(|_| FileError::Limit)
}

fn ask_for_notes(program: &Program, kind: u64, name: &str, file: &[u8]) -> Result<Notes, FileError> {
    let mut request = Vec::with_capacity(file.len() + 100);
    write_number(&mut request, kind);
    write_byte_string(&mut request, name.as_bytes());
    write_byte_string(&mut request, file);
    let answer = ask(program, &request)?;
    let (mut reader, ended) = (Reader::new(&answer), |_: BadEncoding| FileError::Limit);
    let mut notes: Notes =
        serde_json::from_slice(reader.byte_string().map_err(ended)?).unwrap_or(Err(FileError::Limit))?;
    for _ in 0..reader.count(1).map_err(ended)? {
        notes.keep(reader.byte_string().map_err(ended)?.to_vec()).ok_or(FileError::Limit)?;
    }
    Ok(notes)
}

fn answer(request: &[u8]) -> Result<Vec<u8>, BadEncoding> {
    let mut reader = Reader::new(request);
    let kind = reader.number()?;
    if kind == SHEET {
        return answer_with_sheet(reader);
    }
    let (name, file) = (String::from_utf8_lossy(reader.byte_string()?), reader.byte_string()?);
    let notes = if kind == TEXTS { prose::read(file, &name) } else { prose::read_clipboard(file) };
    let mut out = Vec::new();
    write_byte_string(&mut out, &serde_json::to_vec(&notes).unwrap_or_default());
    let pictures = notes.map(|notes| notes.pictures).unwrap_or_default();
    write_number(&mut out, pictures.len() as u64);
    pictures.values().for_each(|(_, bytes)| write_byte_string(&mut out, bytes));
    Ok(out)
}

fn answer_with_sheet(mut reader: Reader<'_>) -> Result<Vec<u8>, BadEncoding> {
    let client = reader.number()?;
    let options = serde_json::from_slice(reader.byte_string()?).unwrap_or_default();
    let (head, updates) = match import(reader.byte_string()?, &options, client) {
        Ok(Imported { updates, losses }) => (Head(Ok(losses)), updates),
        Err(error) => (Head(Err(error)), Vec::new()),
    };
    let mut out = Vec::new();
    write_byte_string(&mut out, &serde_json::to_vec(&head).unwrap_or_default());
    write_number(&mut out, updates.len() as u64);
    updates.iter().for_each(|update| write_byte_string(&mut out, update));
    Ok(out)
}

fn imported(answer: &[u8]) -> Result<Result<Imported, FileError>, BadEncoding> {
    let mut reader = Reader::new(answer);
    let Ok(Head(head)) = serde_json::from_slice(reader.byte_string()?) else {
        return Ok(Err(FileError::Limit));
    };
    let updates = (0..reader.count(1)?).map(|_| Ok(reader.byte_string()?.to_vec()));
    let updates = updates.collect::<Result<_, BadEncoding>>()?;
    Ok(head.map(|losses| Imported { updates, losses }))
}
