//! The desktop environment for a test, including the display, session bus, windows and keyboard.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rustidocs_runtime::testing::process::Process;
use rustidocs_runtime::testing::{binary, wait};

use crate::accessibility::{AccessibilityTree, ScreenReader};
use crate::backend::Backend;

/// Initial and maximum interval for polling a window. Each poll costs the app CPU time.
const LOOK_PAUSE: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(200));

/// GTK settings that disable animations and caret blinking. Without a GPU, the CPU would have to render every
/// frame.
const GTK_SETTINGS: &str = "[Settings]\ngtk-enable-animations=false\ngtk-cursor-blink=false\n";

/// A test's servers, display and session bus. Fields are dropped in order, so each process stops before its
/// dependencies.
pub(crate) struct Desktop {
    screen: Screen,
    pub(crate) backend: Backend,
}

/// A display with its session bus.
pub(crate) struct Screen {
    display: String,
    bus: String,
    folder: PathBuf,
    /// The file that replaces `/etc/hosts` for the app.
    hosts: Option<PathBuf>,
    /// The UI language.
    language: &'static str,
    _bus: Process,
    _screen: Process,
}

/// Types continuously in the background. Dropping it stops the typing mid-word.
pub(crate) struct BackgroundTypist {
    process: Process,
    display: String,
    /// All characters to be typed.
    letters: String,
}

/// One open window.
pub(crate) struct AppWindow {
    process: Process,
    display: String,
    reader: Mutex<ScreenReader>,
}

impl Desktop {
    /// Starts a virtual display with no windows. Apps launched on it connect to the given servers.
    pub(crate) fn new(backend: Backend) -> Desktop {
        Desktop { screen: Screen::new(backend.dir()), backend }
    }

    /// Opens a text document through the service. A user's windows share a state directory.
    pub(crate) fn window(&self, person: &str, document: &str) -> AppWindow {
        self.open(&["--server", &self.backend.url(), document], person)
    }

    /// Opens a spreadsheet through the service.
    pub(crate) fn sheet(&self, person: &str, document: &str) -> AppWindow {
        self.open(&["--server", &self.backend.url(), "--kind", "sheet", document], person)
    }

    /// Opens a window that is connected to the service but has no document open.
    pub(crate) fn window_without_document(&self, person: &str) -> AppWindow {
        self.open(&["--server", &self.backend.url()], person)
    }

    /// Sets the language for windows opened from now on.
    pub(crate) fn set_language(&mut self, language: &'static str) {
        self.screen.language = language;
    }

    /// A directory for the test's files.
    pub(crate) fn dir(&self) -> &Path {
        self.backend.dir()
    }

    /// Opens a window with these arguments.
    pub(crate) fn open(&self, arguments: &[&str], person: &str) -> AppWindow {
        self.screen.open(arguments, person)
    }

    /// Starts typing the given number of words into each window, round-robin. `word` builds a word from its
    /// number and the window's index. Words must not contain uppercase letters.
    pub(crate) fn type_round_robin(
        &self,
        windows: &[&AppWindow],
        word: impl Fn(usize, usize) -> String,
        words: usize,
    ) -> BackgroundTypist {
        let ids: Vec<String> =
            windows.iter().map(|window| window.x11_id().expect("the window is open")).collect();
        let (mut chain, mut letters): (Vec<String>, String) = Default::default();
        for number in 0..words {
            for (place, id) in ids.iter().enumerate() {
                let word = word(number, place);
                letters.extend(word.chars().filter(|letter| !letters.contains(*letter)).collect::<Vec<_>>());
                let typed = [
                    "windowfocus",
                    "--sync",
                    id,
                    "type",
                    "--delay",
                    "25",
                    "--args",
                    "1",
                    word.trim_end_matches('\n'),
                ];
                chain.extend(typed.map(str::to_owned));
                // A typed line feed does not count as Return.
                if word.ends_with('\n') {
                    chain.extend(["key", "Return"].map(str::to_owned));
                }
            }
        }
        let log = self.backend.dir().join("typing.log");
        let process = Process::spawn_with(&binary::installed_binary("xdotool"), &chain, &log, |command| {
            command.env("DISPLAY", &self.screen.display)
        });
        BackgroundTypist { process, display: self.screen.display.clone(), letters }
    }
}

impl Screen {
    /// Creates an empty screen. Logs and app files go in `folder`.
    pub(crate) fn new(folder: &Path) -> Screen {
        let settings = folder.join("config/gtk-4.0");
        std::fs::create_dir_all(&settings).expect("the directory is created");
        std::fs::write(settings.join("settings.ini"), GTK_SETTINGS).expect("the file is written");
        let (screen, display) = start_x_server(folder);
        let (bus_process, bus) = start_session_bus(folder, &display);
        Screen {
            display,
            bus,
            folder: folder.to_owned(),
            hosts: None,
            language: "en",
            _bus: bus_process,
            _screen: screen,
        }
    }

    /// Makes the app resolve a host name to this machine. The test must be `isolated`.
    pub(crate) fn with_host_alias(mut self, name: &str) -> Screen {
        let hosts = self.folder.join("hosts");
        std::fs::write(&hosts, format!("127.0.0.1 localhost {name}\n")).expect("the file is written");
        self.hosts = Some(hosts);
        self
    }

    /// Opens a window with these arguments.
    pub(crate) fn open(&self, arguments: &[&str], person: &str) -> AppWindow {
        let state = self.folder.join(format!("state-{person}"));
        let log = self.folder.join(format!("window-{person}.log"));
        let mut words = vec![binary::workspace_binary(binary::DESKTOP)];
        words.extend([&["--name", person], arguments].concat().into_iter().map(PathBuf::from));
        if let Some(hosts) = &self.hosts {
            let mount = ["unshare", "--mount", "sh", "-c", r#"mount --bind "$0" /etc/hosts && exec "$@""#];
            words.splice(..0, mount.map(PathBuf::from).into_iter().chain([hosts.clone()]));
        }
        let process = Process::spawn_with(&words[0], &words[1..], &log, |command| {
            with_clean_env(command, &self.folder, &self.display, &self.bus)
                .env("GTK_IM_MODULE", "gtk-im-context-simple")
                .env("LANGUAGE", self.language)
                .env("DICPATH", &self.folder)
                .env("XDG_STATE_HOME", state)
                .env("RUSTIDOCS_LOG", "info")
        });
        let reader = Mutex::new(ScreenReader::start(process.id(), &self.bus));
        let window = AppWindow { process, display: self.display.clone(), reader };
        // Waiting on the accessibility bus is cheaper than repeatedly searching the X display for the window.
        window.accessibility_tree();
        wait::until(&format!("{person}'s window is open"), || window.x11_id().is_some());
        window
    }
}

impl Drop for BackgroundTypist {
    fn drop(&mut self) {
        self.process.kill();
        // Killing the process leaves a key held down. Release it before the next window opens.
        let key = |letter| match letter {
            '\n' => "Return".to_owned(),
            letter => format!("U{:04X}", u32::from(letter)),
        };
        let keys = self.letters.chars().map(key);
        let mut release = Command::new("xdotool");
        release.env("DISPLAY", &self.display).arg("keyup").args(keys);
        if let Err(error) = release.status() {
            eprintln!("no key was released: {error}");
        }
    }
}

impl AppWindow {
    /// Reads the window's current accessibility tree.
    pub(crate) fn accessibility_tree(&self) -> AccessibilityTree {
        self.wait_for("the window appears", |_| true)
    }

    /// Waits for the named widget. Returns its bounds within the window, in pixels: left, top, width, height.
    #[track_caller]
    fn area(&self, name: &str) -> [i32; 4] {
        // A new widget is listed before it has been laid out.
        let mut last = None;
        let screen = self.poll_until(name, &[name], |screen| {
            let area = screen.area(name).filter(|[.., width, height]| *width > 0 && *height > 0);
            std::mem::replace(&mut last, area) == area && area.is_some()
        });
        screen.area(name).expect("the widget has bounds")
    }

    /// Waits until the window satisfies the predicate. On timeout, panics with the last observed state.
    #[track_caller]
    pub(crate) fn wait_for(
        &self,
        what: &str,
        wanted: impl Fn(&AccessibilityTree) -> bool,
    ) -> AccessibilityTree {
        self.poll_until(what, &[], wanted)
    }

    #[track_caller]
    fn poll_until(
        &self,
        what: &str,
        measured: &[&str],
        mut wanted: impl FnMut(&AccessibilityTree) -> bool,
    ) -> AccessibilityTree {
        let (mut last, mut pause) = (None, LOOK_PAUSE.0);
        let deadline = Instant::now() + wait::TIMEOUT;
        while Instant::now() < deadline {
            match self.reader.lock().read_tree(measured) {
                Some(screen) if wanted(&screen) => return screen,
                screen => last = screen.or(last),
            }
            std::thread::sleep(pause);
            pause = LOOK_PAUSE.1.min(pause * 2);
        }
        panic!("timed out waiting until {what}\nseen instead: {last:#?}");
    }

    /// Waits until the text view has this text.
    #[track_caller]
    pub(crate) fn wait_for_text(&self, text: &str) {
        self.wait_for(&format!("the text {text:?}"), |screen| screen.text().as_deref() == Some(text));
    }

    /// Waits until the grid has this [description](AccessibilityTree::sheet).
    #[track_caller]
    pub(crate) fn wait_for_sheet(&self, description: &str) {
        self.wait_for(description, |screen| screen.sheet().as_deref() == Some(description));
    }

    /// Waits until a label has this text.
    #[track_caller]
    pub(crate) fn wait_for_label(&self, words: &str) {
        self.wait_for(words, |screen| screen.has_text(words));
    }

    /// Presses a key, and waits until the app tells screen readers to speak this text.
    #[track_caller]
    pub(crate) fn press_and_hear(&self, key: &str, words: &str) {
        self.reader.lock().announcements();
        self.press(&[key]);
        wait::until_some(words, || self.reader.lock().announcements().filter(|heard| heard.has_text(words)));
    }

    /// Suspends the app while `work` runs, to simulate closing a laptop lid.
    pub(crate) fn while_suspended(&self, work: impl FnOnce()) {
        self.process.pause();
        work();
        self.process.resume();
    }

    /// Queries the app's process for nonexistent windows.
    pub(crate) fn query_closed_windows(&self) {
        self.reader.lock().query_closed_windows();
    }

    /// Saves a screenshot if `RUSTIDOCS_SCREENSHOTS` names a directory.
    pub(crate) fn shot(&self, name: &str) {
        if let Ok(dir) = std::env::var("RUSTIDOCS_SCREENSHOTS") {
            self.focus();
            let mut import = Command::new("import");
            import.env("DISPLAY", &self.display).args(["-pause", "1", "-window", "root"]);
            import.arg(format!("{dir}/desktop-{name}.png")).status().expect("ImageMagick is installed");
        }
    }

    /// Types text into the document.
    pub(crate) fn type_text(&self, letters: &str) {
        self.focus();
        self.xdotool(&["type", "--delay", "12", letters]);
    }

    /// Presses keys, such as `ctrl+z`.
    pub(crate) fn press(&self, keys: &[&str]) {
        self.focus();
        self.xdotool(&[&["key", "--delay", "30"], keys].concat());
    }

    /// Clicks the center of the named widget.
    pub(crate) fn click(&self, name: &str) {
        let [.., width, height] = self.area(name);
        let middle = (f64::from(width) / 2.0, f64::from(height) / 2.0);
        self.drag(name, middle, middle);
    }

    /// Drags between two points in the named widget, given in pixels from its corner.
    pub(crate) fn drag(&self, name: &str, from: (f64, f64), to: (f64, f64)) {
        let [left, top, ..] = self.area(name);
        let place = |(x, y): (f64, f64)| {
            [f64::from(left) + x, f64::from(top) + y].map(|pixels| format!("{pixels:.0}"))
        };
        let (from, to) = (place(from), place(to));
        self.focus();
        let id = self.x11_id().expect("the window is open");
        let pointer =
            |[x, y]: &[String; 2]| ["mousemove", "--sync", "--window", &id, x, y].map(str::to_owned);
        // All windows share the same screen position.
        let mut chain: Vec<String> = ["windowraise", &id].map(str::to_owned).into();
        chain.extend(pointer(&from));
        chain.extend(["mousedown", "1"].map(str::to_owned));
        if to != from {
            chain.extend(pointer(&to));
        }
        // A tooltip would open under the idle pointer. It is a separate window and would steal keystrokes.
        // The click may close the window, so the last position is relative to the screen.
        chain.extend(["mouseup", "1", "mousemove", "1", "1"].map(str::to_owned));
        self.xdotool(&chain.iter().map(String::as_str).collect::<Vec<_>>());
    }

    /// Resizes the window and waits for the new size. GTK enlarges it again if the content does not fit.
    #[track_caller]
    pub(crate) fn resize(&self, width: u32, height: u32) {
        let id = self.x11_id().expect("the window is open");
        self.xdotool(&["windowsize", &id, &width.to_string(), &height.to_string()]);
        self.wait_for_size(width, height);
    }

    /// Waits until the window has the given size and its content fits.
    #[track_caller]
    pub(crate) fn wait_for_size(&self, width: u32, height: u32) {
        let id = self.x11_id().expect("the window is open");
        wait::until(&format!("a window of {width} × {height}"), || {
            let mut ask = Command::new("xdotool");
            let reported = ask.env("DISPLAY", &self.display).args(["getwindowgeometry", &id]).output();
            String::from_utf8_lossy(&reported.expect("xdotool").stdout)
                .contains(&format!(" {width}x{height}"))
                && self.area("Main menu")[0].cast_unsigned() < width
        });
    }

    /// Jumps to a cell by name.
    #[track_caller]
    pub(crate) fn go_to(&self, cell: &str) {
        self.press(&["ctrl+g"]);
        self.type_text(cell);
        self.press(&["Return"]);
        let there = format!("{cell}: ");
        self.wait_for(cell, |screen| screen.sheet().is_some_and(|words| words.starts_with(&there)));
    }

    /// Closes the window with its shortcut, and checks that the process exits cleanly.
    pub(crate) fn close(mut self) {
        self.press(&["ctrl+w"]);
        let ended = self.process.wait();
        assert!(ended.success(), "{ended}");
    }

    /// Stops the process with SIGTERM, as a system shutdown does.
    pub(crate) fn terminate(mut self) {
        let ended = self.process.terminate();
        assert!(ended.success(), "{ended}");
    }

    /// Kills the process with SIGKILL.
    pub(crate) fn kill(mut self) {
        self.process.kill();
    }

    fn focus(&self) {
        let id = self.x11_id().expect("the window is open");
        self.xdotool(&["windowfocus", "--sync", &id]);
    }

    fn x11_id(&self) -> Option<String> {
        let pid = self.process.id().to_string();
        let mut search = Command::new("xdotool");
        search.env("DISPLAY", &self.display).args(["search", "--onlyvisible", "--pid", &pid]);
        let found = search.output().expect("xdotool is installed");
        // Window ids increase, so a dialog has a higher id than its parent window.
        let ids =
            String::from_utf8_lossy(&found.stdout).lines().filter_map(|id| id.parse::<u64>().ok()).max();
        ids.map(|id| id.to_string())
    }

    fn xdotool(&self, arguments: &[&str]) {
        // In other locales, xdotool cannot read characters such as `€`.
        let status = Command::new("xdotool")
            .env("DISPLAY", &self.display)
            .env("LC_ALL", "C.UTF-8")
            .args(arguments)
            .status();
        assert!(status.expect("xdotool is installed").success(), "xdotool {arguments:?}");
    }
}

/// Starts an X server, which picks its own display number.
fn start_x_server(folder: &Path) -> (Process, String) {
    let log = folder.join("screen.log");
    // Without -noreset, the X server restarts when its last client disconnects and rejects new clients in the
    // meantime. Even a window search counts as a client. -r disables key repeat, because key releases can
    // arrive late on a busy machine.
    let arguments = ["-displayfd", "1", "-screen", "0", "1400x900x24", "-nolisten", "tcp", "-noreset", "-r"];
    let arguments = [&arguments[..], &["-extension", "GLX"]].concat();
    let process = Process::spawn(&binary::installed_binary("Xvfb"), &arguments, &log);
    let number = wait::until_some("the screen has a number", || {
        process.log().lines().find_map(|line| line.trim().parse::<u32>().ok())
    });
    (process, format!(":{number}"))
}

/// Starts a session bus. Accessibility services start on it when first requested.
fn start_session_bus(folder: &Path, display: &str) -> (Process, String) {
    let log = folder.join("bus.log");
    let arguments = ["--session", "--nofork", "--print-address"];
    let process =
        Process::spawn_with(&binary::installed_binary("dbus-daemon"), &arguments, &log, |command| {
            with_clean_env(command, folder, display, "")
        });
    let address = wait::until_some("the bus has an address", || {
        process.log().lines().find(|line| line.starts_with("unix:")).map(str::to_owned)
    });
    (process, address)
}

/// Isolates a command from the local user's files and settings.
fn with_clean_env<'a>(command: &'a mut Command, folder: &Path, display: &str, bus: &str) -> &'a mut Command {
    let runtime: PathBuf = folder.join("run");
    std::fs::create_dir_all(&runtime).expect("a runtime directory");
    let private = std::fs::Permissions::from_mode(0o700);
    std::fs::set_permissions(&runtime, private).expect("a private runtime directory");
    if bus.is_empty() {
        command.env_remove("DBUS_SESSION_BUS_ADDRESS");
    } else {
        command.env("DBUS_SESSION_BUS_ADDRESS", bus);
    }
    command
        .env("DISPLAY", display)
        .env("HOME", folder)
        .env("LC_ALL", "C.UTF-8")
        .env("XDG_RUNTIME_DIR", &runtime)
        .env("XDG_CONFIG_HOME", folder.join("config"))
        .env("XDG_CACHE_HOME", folder.join("cache"))
        .env("GDK_BACKEND", "x11")
        .env("GDK_DEBUG", "gl-disable")
        .env("GSK_RENDERER", "cairo")
        .env("GSETTINGS_BACKEND", "memory")
        .env_remove("WAYLAND_DISPLAY")
        .env_remove("NO_AT_BRIDGE")
}
