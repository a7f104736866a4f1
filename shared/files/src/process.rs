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

/// Argument that starts a program as a reader of files. Its limits follow.
const FLAG: &str = "--file-reader";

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
    if file.len() > FILE_BYTES_MAX {
        return Err(FileError::TooLarge(format!("at most {} MB", FILE_BYTES_MAX >> 20)));
    }
    match Program::own() {
        Some(Program { path, .. }) => {
            let program = Program { path, memory_bytes: FILE_MEMORY_BYTES_MAX, seconds: FILE_SECONDS_MAX };
            read_with(&program, file, options, client)
        }
        None => import(file, options, client),
    }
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
    write_number(&mut request, client);
    write_byte_string(&mut request, &serde_json::to_vec(options).unwrap_or_default());
    write_byte_string(&mut request, file);
    let answer = EngineProcess::start_as(FLAG, program)
        .and_then(|mut process| process.ask(&request))
        .map_err(|_| FileError::Limit)?;
    imported(&answer).map_err(|_| FileError::Limit)?
}

fn answer(request: &[u8]) -> Result<Vec<u8>, BadEncoding> {
    let mut reader = Reader::new(request);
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
