//! Runs the engine in a separate process, with limited memory and time.
//!
//! A formula is a small program, and everybody who may edit a sheet can write one. `=A1&A1` over a chain of
//! 60 cells asks for 2⁶⁰ characters. A range times its own transposed form can ask for 4 × 10¹⁰ numbers, and
//! a LAMBDA that calls itself for the whole stack.
//!
//! No engine reports this beforehand, and none can be interrupted. A process that runs out of memory or stack
//! ends. Therefore the engine gets its own process: the same program, started with [`FLAG`]. It ends itself
//! if it needs too much, or if its parent is gone.

use std::io::{Error, ErrorKind, Read, Result, Write};
use std::path::PathBuf;
use std::process::{Child, ChildStdin, ChildStdout, Command, ExitCode, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use rustix::process::{Resource, Rlimit, setrlimit};
use rustix::time::{ClockId, clock_gettime};
use shared::limits::{CALCULATED_CELLS_MAX, CALCULATION_MEMORY_BYTES_MAX, CALCULATION_SECONDS_MAX};

use super::evaluator::{Batch, Evaluator, Outcome};
use super::{STACK_BYTES, wire};

/// Argument that starts a program as an evaluator. Two limits follow: bytes of memory, and seconds for each
/// calculation.
pub const FLAG: &str = "--evaluator";

/// Exit code after a calculation that took too long or returned too much.
const EXIT_LIMIT: u8 = 3;

/// Number of looks at the processor time while it could be used up.
const LOOKS: u32 = 20;

/// Most looks. So a calculation also ends if it gets less than a sixth of a processor.
const WAITS_MAX: u32 = 6 * LOOKS;

/// Maximum length of a message in either direction, bytes. It must fit a whole document with its formulas.
const FRAME_BYTES_MAX: u32 = 1 << 30;

const _: () = assert!(CALCULATED_CELLS_MAX * 24 < FRAME_BYTES_MAX as usize);

/// This program, if its main function supports starting it as an evaluator.
static PROGRAM: OnceLock<Program> = OnceLock::new();

/// Work of a separate process: makes what answers the requests, one after the other. The process ends when
/// there is no answer.
pub type Work = fn() -> Box<dyn FnMut(Vec<u8>) -> Option<Vec<u8>>>;

/// A program that can run as an evaluator, and its limits.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Program {
    /// Path of the program.
    pub path: PathBuf,
    /// Maximum address space, bytes. It includes [`STACK_BYTES`] and the program itself.
    pub memory_bytes: u64,
    /// Maximum processor time for one calculation, seconds.
    pub seconds: u64,
}

impl Program {
    /// Makes a program with the default limits.
    pub fn new(path: PathBuf) -> Program {
        Program { path, memory_bytes: CALCULATION_MEMORY_BYTES_MAX, seconds: CALCULATION_SECONDS_MAX }
    }

    /// Returns this program, if it has called [`serve_if_asked`].
    pub fn own() -> Option<Program> {
        PROGRAM.get().cloned()
    }
}

/// Runs this process as an evaluator if it was started as one, and returns its exit code. A program that
/// shows sheets must call this first in its main function. A program that does not call it, such as a test or
/// a benchmark, computes on its own thread without limits.
pub fn serve_if_asked() -> Option<ExitCode> {
    // This path is used instead of the program's name, because the file may be replaced by an update while
    // the program runs.
    let _ = PROGRAM.set(Program::new("/proc/self/exe".into()));
    serve_as(FLAG, || {
        let mut evaluator = Evaluator::default();
        Box::new(move |bytes| {
            let batch = wire::decode_batch(&bytes).ok()?;
            drop(bytes);
            Some(wire::encode_values(&evaluator.compute(batch).ok()?))
        })
    })
}

/// Does this work in this process if it was started with `flag`, and returns its exit code.
pub fn serve_as(flag: &str, work: Work) -> Option<ExitCode> {
    let mut args = std::env::args().skip(1);
    if args.next().as_deref() != Some(flag) {
        return None;
    }
    let mut number = || args.next().and_then(|arg| arg.parse().ok());
    let (Some(memory_bytes), Some(seconds)) = (number(), number()) else { return Some(ExitCode::FAILURE) };
    Some(serve(work, memory_bytes, Duration::from_secs(seconds)).unwrap_or(ExitCode::FAILURE))
}

/// Reads requests and writes answers until the input ends.
fn serve(work: Work, memory_bytes: u64, at_most: Duration) -> Result<ExitCode> {
    let limit = |bytes| Rlimit { current: Some(bytes), maximum: Some(bytes) };
    setrlimit(Resource::As, limit(memory_bytes))?;
    setrlimit(Resource::Core, limit(0))?;
    let (to_engine, batches) = sync_channel::<Vec<u8>>(0);
    let (to_main, values) = sync_channel::<Vec<u8>>(0);
    let engine = std::thread::Builder::new().name("engine".to_owned()).stack_size(STACK_BYTES);
    engine.spawn(move || answer_all(work, &batches, &to_main))?;
    let (to_us, asked) = sync_channel::<Vec<u8>>(0);
    std::thread::Builder::new().name("input".to_owned()).spawn(move || read_all(&to_us))?;
    while let Ok(batch) = asked.recv() {
        if to_engine.send(batch).is_err() {
            return Ok(ExitCode::from(EXIT_LIMIT));
        }
        match within(&values, at_most) {
            Ok(values) => write_frame(&mut std::io::stdout(), &values)?,
            Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => {
                return Ok(ExitCode::from(EXIT_LIMIT));
            }
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// Waits for an answer until this process has used so much processor time. On a busy machine, that takes
/// longer.
fn within(values: &Receiver<Vec<u8>>, at_most: Duration) -> std::result::Result<Vec<u8>, RecvTimeoutError> {
    let used = || Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default();
    let end = used() + at_most;
    for _ in 0..WAITS_MAX {
        match values.recv_timeout(at_most / LOOKS) {
            Err(RecvTimeoutError::Timeout) if used() < end => {}
            answer => return answer,
        }
    }
    Err(RecvTimeoutError::Timeout)
}

/// Runs the thread that works. It ends if the work fails or panics.
fn answer_all(work: Work, requests: &Receiver<Vec<u8>>, to_main: &SyncSender<Vec<u8>>) {
    let mut answer = work();
    while let Ok(request) = requests.recv() {
        let Some(answer) = answer(request) else { return };
        if to_main.send(answer).is_err() {
            return;
        }
    }
}

/// Reads batches. At the end of the input nobody needs the result, so the process exits at once, even during
/// a calculation.
fn read_all(to_main: &SyncSender<Vec<u8>>) {
    let mut input = std::io::stdin().lock();
    while let Ok(frame) = read_frame(&mut input) {
        if to_main.send(frame).is_err() {
            break;
        }
    }
    std::process::exit(0);
}

/// A running engine process. It ends when this is dropped.
pub struct EngineProcess {
    input: ChildStdin,
    output: ChildStdout,
    child: Arc<Mutex<Child>>,
}

/// Ends a calculation from another thread.
#[derive(Default)]
pub(crate) struct Canceller(Mutex<Watched>);

#[derive(Default)]
struct Watched {
    child: Option<Arc<Mutex<Child>>>,
    is_cancelled: bool,
}

impl EngineProcess {
    /// Starts the process.
    ///
    /// # Errors
    ///
    /// The system cannot run the program, or gives no pipes to it.
    pub fn start(program: &Program) -> Result<EngineProcess> {
        EngineProcess::start_as(FLAG, program)
    }

    /// Starts the process for the work that belongs to this flag, see [`serve_as`].
    ///
    /// # Errors
    ///
    /// The system cannot run the program, or gives no pipes to it.
    pub fn start_as(flag: &str, program: &Program) -> Result<EngineProcess> {
        let mut command = Command::new(&program.path);
        command.arg(flag).arg(program.memory_bytes.to_string()).arg(program.seconds.to_string());
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut child = command.spawn()?;
        let (input, output) = child.stdin.take().zip(child.stdout.take()).ok_or(ErrorKind::BrokenPipe)?;
        Ok(EngineProcess { input, output, child: Arc::new(Mutex::new(child)) })
    }

    /// Returns false if the process has ended.
    pub(crate) fn is_alive(&self) -> bool {
        matches!(self.child.lock().try_wait(), Ok(None))
    }

    /// Sends a batch and waits for the values. The process limits its own time.
    ///
    /// # Errors
    ///
    /// The process is gone, for example because it exceeded a limit, or its answer is malformed.
    pub fn compute(&mut self, batch: &Batch) -> Result<Outcome> {
        let values = self.ask(&wire::encode_batch(batch))?;
        wire::decode_values(&values).map_err(|bad| Error::new(ErrorKind::InvalidData, bad))
    }

    /// Sends a request and waits for the answer.
    ///
    /// # Errors
    ///
    /// The process is gone, for example because it exceeded a limit.
    pub fn ask(&mut self, request: &[u8]) -> Result<Vec<u8>> {
        write_frame(&mut self.input, request)?;
        read_frame(&mut self.output)
    }
}

impl Drop for EngineProcess {
    fn drop(&mut self) {
        let mut child = self.child.lock();
        let _ = child.kill();
        let ended = child.wait();
        tracing::debug!(?ended, "the process of an evaluator has ended");
    }
}

impl Canceller {
    /// Computes a batch, unless it is cancelled before or meanwhile. The process may have been ended then.
    pub(crate) fn compute(&self, process: &mut EngineProcess, batch: &Batch) -> Result<Outcome> {
        self.watch(Some(process.child.clone()))?;
        let outcome = process.compute(batch);
        self.watch(None).and(outcome)
    }

    /// Ends the running calculation, and refuses all later ones.
    pub(crate) fn cancel(&self) {
        let mut watched = self.0.lock();
        watched.is_cancelled = true;
        if let Some(child) = watched.child.take() {
            let _ = child.lock().kill();
        }
    }

    fn watch(&self, child: Option<Arc<Mutex<Child>>>) -> Result<()> {
        let mut watched = self.0.lock();
        watched.child = child;
        if watched.is_cancelled { Err(ErrorKind::Interrupted.into()) } else { Ok(()) }
    }
}

fn write_frame(out: &mut impl Write, bytes: &[u8]) -> Result<()> {
    let len = u32::try_from(bytes.len()).ok().filter(|len| *len <= FRAME_BYTES_MAX);
    out.write_all(&len.ok_or(ErrorKind::FileTooLarge)?.to_le_bytes())?;
    out.write_all(bytes)?;
    out.flush()
}

fn read_frame(input: &mut impl Read) -> Result<Vec<u8>> {
    let mut len = [0; 4];
    input.read_exact(&mut len)?;
    let len = u32::from_le_bytes(len);
    if len > FRAME_BYTES_MAX {
        return Err(ErrorKind::FileTooLarge.into());
    }
    let mut bytes = Vec::new();
    input.take(u64::from(len)).read_to_end(&mut bytes)?;
    if bytes.len() < len as usize { Err(ErrorKind::UnexpectedEof.into()) } else { Ok(bytes) }
}
