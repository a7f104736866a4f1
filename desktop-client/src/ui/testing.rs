//! X11 displays for widget tests.
//!
//! Tests borrow X servers from a pool. Each test has exclusive use of its server, and its windows, focus and
//! clipboard contents are cleared when it exits. Because tests run in separate processes, the pool is
//! implemented as a directory of lock files. A server exits after being idle for [`IDLE_SECONDS`].

use std::fs::{self, File};
use std::io::{Read, Write};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::{Command, Stdio};

use gtk::glib;
use relm4::{adw, gtk};
use rustidocs_runtime::testing::{TestDir, binary, wait};

/// Environment variable that is set in the child process that runs on the test display.
const INSIDE: &str = "RUSTIDOCS_TEST_HAS_DISPLAY";

/// How long an X server waits for the next test.
const IDLE_SECONDS: &str = "2";

/// The X11 connection setup request: little-endian, version 11.0, no authorization.
const X11_SETUP: [u8; 12] = [b'l', 0, 11, 0, 0, 0, 0, 0, 0, 0, 0, 0];

/// Runs the calling test's body on an empty display. A process cannot safely change its own environment, so
/// the test re-executes itself with the display set.
pub(crate) fn run_on_display(body: impl FnOnce()) {
    if std::env::var_os(INSIDE).is_some() {
        adw::init().expect("a display");
        body();
        return;
    }
    let test = std::thread::current().name().expect("tests have names").to_owned();
    let folder = TestDir::new("display");
    let program = std::env::current_exe().expect("the test binary's path");
    let display = Display::acquire_from_pool(&program.with_file_name("displays"));
    let output = Command::new(program)
        .args([&test[..], "--exact", "--nocapture"])
        .env(INSIDE, "1")
        .env("DISPLAY", format!(":{}", display.number))
        .env("GDK_BACKEND", "x11")
        .env("GSK_RENDERER", "cairo")
        .env("GSETTINGS_BACKEND", "memory")
        .env("GTK_A11Y", "none")
        .env("HOME", folder.path())
        // Without an address, GTK launches a session bus, which would keep the X server alive.
        .env("DBUS_SESSION_BUS_ADDRESS", "disabled:")
        .env("GDK_DEBUG", "gl-disable")
        .output()
        .expect("the test subprocess starts");
    let message = String::from_utf8_lossy(&output.stdout);
    assert!(message.contains("1 passed"), "{message}\n{}", String::from_utf8_lossy(&output.stderr));
}

/// Runs the GTK main loop until `done` returns true.
#[track_caller]
pub(crate) fn wait_for(what: &str, mut done: impl FnMut() -> bool) {
    wait::until(what, || {
        while glib::MainContext::default().iteration(false) {}
        done()
    });
}

/// Processes all pending GTK events.
pub(crate) fn settle() {
    while glib::MainContext::default().iteration(false) {}
}

/// Exclusive use of an X server.
struct Display {
    number: u32,
    /// An open connection that keeps the X server from exiting.
    _connection: UnixStream,
    /// A file lock that prevents other tests from using the server.
    _lock: File,
}

impl Display {
    /// Acquires the first free slot in the pool and starts its X server if necessary.
    fn acquire_from_pool(pool: &Path) -> Display {
        fs::create_dir_all(pool).expect("a directory for the pool");
        let free = (0..u16::MAX).find_map(|slot| {
            let lock = File::create(pool.join(format!("{slot}.lock"))).expect("a lock file");
            lock.try_lock().is_ok().then(|| (lock, pool.join(format!("{slot}.log"))))
        });
        let (lock, log) = free.expect("a free slot");
        let (number, connection) = connect(&log).unwrap_or_else(|| {
            start_server(&log);
            wait::until_some(&format!("Xvfb starts, see {}", log.display()), || connect(&log))
        });
        Display { number, _connection: connection, _lock: lock }
    }
}

/// Starts a server that writes its display number to `log`, and keeps that file locked until it exits.
#[expect(clippy::zombie_processes, reason = "the server outlives this process")]
fn start_server(log: &Path) {
    // Create a new file, because a server that is shutting down may still have the old one open.
    let _ = fs::remove_file(log);
    let log = File::create_new(log).expect("a log file");
    log.lock().expect("a lock");
    Command::new(binary::installed_binary("Xvfb"))
        .args(["-displayfd", "1", "-screen", "0", "1000x700x24", "-nolisten", "tcp", "-extension", "GLX"])
        .args(["-terminate", IDLE_SECONDS])
        .stdin(Stdio::null())
        .stdout(log.try_clone().expect("a log file"))
        .stderr(log)
        .spawn()
        .expect("Xvfb starts");
}

/// Connects to the server that writes to `log`, if it is running. Returns the connection and the display
/// number.
fn connect(log: &Path) -> Option<(u32, UnixStream)> {
    let number = fs::read_to_string(log).ok()?.lines().find_map(|line| line.parse().ok())?;
    let mut connection = UnixStream::connect(format!("/tmp/.X11-unix/X{number}")).ok()?;
    connection.set_read_timeout(Some(wait::TIMEOUT)).ok()?;
    connection.write_all(&X11_SETUP).ok()?;
    connection.read_exact(&mut [0]).ok()?;
    // If our X server has exited, another server may have reused its display number.
    File::open(log).ok()?.try_lock().is_err().then_some((number, connection))
}
