//! Reads files in a separate process with memory and time limits. This protects the caller from parser bugs
//! and from files that decompress to many times their size.

use rustidocs_calc::ImportedValues;
use rustidocs_calc::process::{EngineProcess, Program, serve_if_flag_set};
use shared::limits::{FILE_BYTES_MAX, FILE_MEMORY_BYTES_MAX, FILE_SECONDS_MAX};
use shared::protocol::lib0::{Lib0Error, Lib0Reader, write_byte_string, write_number};
use shared::protocol::state_vector::ClientId;

use super::FileError;
use super::import::{ImportOptions, ImportedSpreadsheet, import, import_with_values};
use super::losses::Losses;
use super::prose::{self, Notes};

/// The command-line flag that starts a binary in file reader mode. The resource limits follow as arguments.
const FLAG: &str = "--file-reader";

/// The tag at the start of a request, which identifies the payload type.
const SHEET: u64 = 0;
const TEXTS: u64 = 1;
const CLIPBOARD: u64 = 2;

/// If this process was started in file reader mode, runs the reader and returns its exit code. Every binary
/// that imports files must call this at the start of main.
pub fn serve_if_requested() -> Option<std::process::ExitCode> {
    serve_if_flag_set(FLAG, || Box::new(|request| handle_request(&request).ok()))
}

/// Reads a file in a separate process and waits for the result. If the binary never called the engine's
/// `serve_if_requested`, as in tests, the file is read on the current thread instead.
///
/// # Errors
///
/// Returns [`FileError::TooLarge`] if the file exceeds [`FILE_BYTES_MAX`] bytes, and otherwise any error from
/// [`read_with`].
pub fn read(
    file: &[u8],
    options: &ImportOptions,
    client: ClientId,
) -> Result<ImportedSpreadsheet, FileError> {
    match reader_program(file)? {
        Some(program) => read_with(&program, file, options, client),
        None => import(file, options, client),
    }
}

/// Like [`read`], but imports text documents from the named file.
///
/// # Errors
///
/// Fails if the file is too large, is corrupt or contains no text, or if the reader process terminates
/// unexpectedly.
pub fn read_documents(file: &[u8], name: &str) -> Result<Notes, FileError> {
    match reader_program(file)? {
        Some(program) => request_notes(&program, TEXTS, name, file),
        None => prose::read(file, name),
    }
}

/// Converts clipboard HTML in a separate process. Returns a single document, or nothing if the HTML is
/// equivalent to the clipboard's plain text.
///
/// # Errors
///
/// Fails if the HTML is too large or too deeply nested, or if the reader process terminates unexpectedly.
pub fn read_clipboard(html: &[u8]) -> Result<Notes, FileError> {
    match reader_program(html)? {
        Some(program) => request_notes(&program, CLIPBOARD, "", html),
        None => prose::read_clipboard(html),
    }
}

/// Returns the current executable with the file reader's resource limits, if it supports file reader mode.
fn reader_program(file: &[u8]) -> Result<Option<Program>, FileError> {
    if file.len() > FILE_BYTES_MAX {
        return Err(FileError::TooLarge(format!("the limit is {} MB", FILE_BYTES_MAX >> 20)));
    }
    let (memory_bytes, seconds) = (FILE_MEMORY_BYTES_MAX, FILE_SECONDS_MAX);
    Ok(Program::current().map(|Program { path, .. }| Program { path, memory_bytes, seconds }))
}

/// Reads a file in a child process that runs the given program with its configured resource limits.
///
/// # Errors
///
/// Returns [`FileError::Limit`] if the process cannot start or exits without a valid response. Otherwise,
/// returns the same errors as [`import()`].
pub fn read_with(
    program: &Program,
    file: &[u8],
    options: &ImportOptions,
    client: ClientId,
) -> Result<ImportedSpreadsheet, FileError> {
    let mut request = Vec::with_capacity(file.len() + 100);
    write_number(&mut request, SHEET);
    write_number(&mut request, client);
    write_byte_string(&mut request, &serde_json::to_vec(options).unwrap_or_default());
    write_byte_string(&mut request, file);
    decode_import_response(&send_request(program, &request)?).map_err(|_| FileError::Limit)?
}

fn send_request(program: &Program, request: &[u8]) -> Result<Vec<u8>, FileError> {
    EngineProcess::start_with_flag(FLAG, program)
        .and_then(|mut process| process.call(request))
        .map_err(|_| FileError::Limit)
}

fn request_notes(program: &Program, kind: u64, name: &str, file: &[u8]) -> Result<Notes, FileError> {
    let mut request = Vec::with_capacity(file.len() + 100);
    write_number(&mut request, kind);
    write_byte_string(&mut request, name.as_bytes());
    write_byte_string(&mut request, file);
    let answer = send_request(program, &request)?;
    let (mut reader, ended) = (Lib0Reader::new(&answer), |_: Lib0Error| FileError::Limit);
    let mut notes: Notes =
        serde_json::from_slice(reader.byte_string().map_err(ended)?).unwrap_or(Err(FileError::Limit))?;
    for _ in 0..reader.count(1).map_err(ended)? {
        notes.store(reader.byte_string().map_err(ended)?.to_vec());
    }
    Ok(notes)
}

fn handle_request(request: &[u8]) -> Result<Vec<u8>, Lib0Error> {
    let mut reader = Lib0Reader::new(request);
    let kind = reader.number()?;
    if kind == SHEET {
        return handle_sheet_request(reader);
    }
    let (name, file) = (String::from_utf8_lossy(reader.byte_string()?), reader.byte_string()?);
    let notes = if kind == TEXTS { prose::read(file, &name) } else { prose::read_clipboard(file) };
    let mut out = Vec::new();
    write_byte_string(&mut out, &serde_json::to_vec(&notes).unwrap_or_default());
    let pictures = notes.map(|notes| notes.pictures).unwrap_or_default();
    write_number(&mut out, pictures.len() as u64);
    pictures.values().for_each(|bytes| write_byte_string(&mut out, bytes));
    Ok(out)
}

fn handle_sheet_request(mut reader: Lib0Reader<'_>) -> Result<Vec<u8>, Lib0Error> {
    let client = reader.number()?;
    let options = serde_json::from_slice(reader.byte_string()?).unwrap_or_default();
    let (head, updates, values) = match import_with_values(reader.byte_string()?, &options, client) {
        Ok((ImportedSpreadsheet { updates, losses }, values)) => (Ok(losses), updates, values),
        Err(error) => (Err(error), Vec::new(), ImportedValues::default()),
    };
    let mut out = Vec::new();
    write_byte_string(&mut out, &serde_json::to_vec(&head).unwrap_or_default());
    write_number(&mut out, updates.len() as u64);
    updates.iter().chain([&values.input, &values.values]).for_each(|part| write_byte_string(&mut out, part));
    Ok(out)
}

fn decode_import_response(answer: &[u8]) -> Result<Result<ImportedSpreadsheet, FileError>, Lib0Error> {
    let mut reader = Lib0Reader::new(answer);
    let Ok(head) = serde_json::from_slice::<Result<Losses, FileError>>(reader.byte_string()?) else {
        return Ok(Err(FileError::Limit));
    };
    let updates = (0..reader.count(1)?).map(|_| Ok(reader.byte_string()?.to_vec()));
    let updates = updates.collect::<Result<_, Lib0Error>>()?;
    ImportedValues { input: reader.byte_string()?.to_vec(), values: reader.byte_string()?.to_vec() }
        .remember();
    Ok(head.map(|losses| ImportedSpreadsheet { updates, losses }))
}
