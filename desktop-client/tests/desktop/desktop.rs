//! The desktop of one test: a display, a session bus, windows and keys.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rustidocs_runtime::testing::process::Process;
use rustidocs_runtime::testing::{binary, wait};

use crate::backend::Backend;
use crate::sight::{ScreenReader, Sight};

/// The first and the longest pause between two looks at a window. Each look takes CPU time from the app.
const LOOK_PAUSE: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(200));

/// Without a GPU, every frame of an animation or a blinking caret is drawn by the CPU.
const GTK_SETTINGS: &str = "[Settings]\ngtk-enable-animations=false\ngtk-cursor-blink=false\n";

/// Servers, display and bus of one test. Fields are dropped from the top, so each program ends before those
/// that it needs.
pub(crate) struct Desktop {
    screen: Screen,
    pub(crate) backend: Backend,
}

/// A display with its session bus.
pub(crate) struct Screen {
    display: String,
    bus: String,
    folder: PathBuf,
    /// The file that windows see as `/etc/hosts`.
    hosts: Option<PathBuf>,
    /// The language of the windows.
    language: &'static str,
    _bus: Process,
    _screen: Process,
}

/// Somebody who types without a pause. Dropping this value stops the typing in the middle of a word.
pub(crate) struct Typist {
    process: Process,
    display: String,
    /// Every letter that is typed.
    letters: String,
}

/// One open window.
pub(crate) struct Window {
    process: Process,
    display: String,
    reader: Mutex<ScreenReader>,
}

impl Desktop {
    /// Starts an empty screen for windows that use these servers.
    pub(crate) fn new(backend: Backend) -> Desktop {
        Desktop { screen: Screen::new(backend.folder()), backend }
    }

    /// Opens a window on a text, through the service. All windows of a user share a state directory.
    pub(crate) fn window(&self, person: &str, document: &str) -> Window {
        self.open(&["--server", &self.backend.url(), document], person)
    }

    /// Opens a window on a sheet, through the service.
    pub(crate) fn sheet(&self, person: &str, document: &str) -> Window {
        self.open(&["--server", &self.backend.url(), "--kind", "sheet", document], person)
    }

    /// Opens a window without a document, through the service.
    pub(crate) fn window_without_document(&self, person: &str) -> Window {
        self.open(&["--server", &self.backend.url()], person)
    }

    /// Lets the next windows speak this language.
    pub(crate) fn speaks(&mut self, language: &'static str) {
        self.screen.language = language;
    }

    /// A folder for files of the test.
    pub(crate) fn folder(&self) -> &Path {
        self.backend.folder()
    }

    /// Opens a window with these arguments.
    pub(crate) fn open(&self, arguments: &[&str], person: &str) -> Window {
        self.screen.open(arguments, person)
    }

    /// Begins to type this number of words into each of these windows, one word into each in turn. `word`
    /// makes a word from its number and the position of the window. The words must have no capital letters.
    pub(crate) fn types_in_turn(
        &self,
        windows: &[&Window],
        word: impl Fn(usize, usize) -> String,
        words: usize,
    ) -> Typist {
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
        let log = self.backend.folder().join("typing.log");
        let process = Process::spawn_with(&binary::installed("xdotool"), &chain, &log, |command| {
            command.env("DISPLAY", &self.screen.display)
        });
        Typist { process, display: self.screen.display.clone(), letters }
    }
}

impl Screen {
    /// An empty screen. Logs and the files of windows lie in `folder`.
    pub(crate) fn new(folder: &Path) -> Screen {
        let settings = folder.join("config/gtk-4.0");
        std::fs::create_dir_all(&settings).expect("a directory");
        std::fs::write(settings.join("settings.ini"), GTK_SETTINGS).expect("a file");
        let (screen, display) = screen(folder);
        let (bus_process, bus) = bus(folder, &display);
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

    /// Makes windows find this machine under a host name. The test must be `isolated`.
    pub(crate) fn knowing(mut self, name: &str) -> Screen {
        let hosts = self.folder.join("hosts");
        std::fs::write(&hosts, format!("127.0.0.1 localhost {name}\n")).expect("a file");
        self.hosts = Some(hosts);
        self
    }

    /// Opens a window with these arguments.
    pub(crate) fn open(&self, arguments: &[&str], person: &str) -> Window {
        let state = self.folder.join(format!("state-{person}"));
        let log = self.folder.join(format!("window-{person}.log"));
        let mut words = vec![binary::ours(binary::DESKTOP)];
        words.extend([&["--name", person], arguments].concat().into_iter().map(PathBuf::from));
        if let Some(hosts) = &self.hosts {
            let mount = ["unshare", "--mount", "sh", "-c", r#"mount --bind "$0" /etc/hosts && exec "$@""#];
            words.splice(..0, mount.map(PathBuf::from).into_iter().chain([hosts.clone()]));
        }
        let process = Process::spawn_with(&words[0], &words[1..], &log, |command| {
            prepared(command, &self.folder, &self.display, &self.bus)
                .env("GTK_IM_MODULE", "gtk-im-context-simple")
                .env("LANGUAGE", self.language)
                .env("DICPATH", &self.folder)
                .env("XDG_STATE_HOME", state)
                .env("RUSTIDOCS_LOG", "info")
        });
        let reader = Mutex::new(ScreenReader::start(process.id(), &self.bus));
        let window = Window { process, display: self.display.clone(), reader };
        // Waiting on the bus is cheaper than searching the display over and over.
        window.look();
        wait::until(&format!("{person}'s window is open"), || window.x11_id().is_some());
        window
    }
}

impl Drop for Typist {
    fn drop(&mut self) {
        self.process.kill();
        // The kill leaves a key pressed. The next window must not find it so.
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

impl Window {
    /// The view of assistive technologies on this window now.
    pub(crate) fn look(&self) -> Sight {
        self.wait_for("the window", |_| true)
    }

    /// Waits for the widget with this name. Returns its area in the window, pixels: left, top, width, height.
    #[track_caller]
    fn area(&self, name: &str) -> [i32; 4] {
        // A new widget is listed before it has been laid out.
        let mut last = None;
        let sight = self.watch(name, &[name], |sight| {
            let area = sight.area(name).filter(|[.., width, height]| *width > 0 && *height > 0);
            std::mem::replace(&mut last, area) == area && area.is_some()
        });
        sight.area(name).expect("an area")
    }

    /// Waits until the window looks as wanted. Panics with the last view if that takes too long.
    #[track_caller]
    pub(crate) fn wait_for(&self, what: &str, wanted: impl Fn(&Sight) -> bool) -> Sight {
        self.watch(what, &[], wanted)
    }

    #[track_caller]
    fn watch(&self, what: &str, measured: &[&str], mut wanted: impl FnMut(&Sight) -> bool) -> Sight {
        let (mut last, mut pause) = (None, LOOK_PAUSE.0);
        let deadline = Instant::now() + wait::TIMEOUT;
        while Instant::now() < deadline {
            match self.reader.lock().look(measured) {
                Some(sight) if wanted(&sight) => return sight,
                sight => last = sight.or(last),
            }
            std::thread::sleep(pause);
            pause = LOOK_PAUSE.1.min(pause * 2);
        }
        panic!("not seen: {what}\nseen instead: {last:#?}");
    }

    /// Waits until the text view has this text.
    #[track_caller]
    pub(crate) fn wait_text(&self, text: &str) {
        self.wait_for(&format!("the text {text:?}"), |sight| sight.text().as_deref() == Some(text));
    }

    /// Waits until the grid has this [description](Sight::sheet).
    #[track_caller]
    pub(crate) fn wait_sheet(&self, description: &str) {
        self.wait_for(description, |sight| sight.sheet().as_deref() == Some(description));
    }

    /// Waits until a label has this text.
    #[track_caller]
    pub(crate) fn wait_says(&self, words: &str) {
        self.wait_for(words, |sight| sight.says(words));
    }

    /// Stops the window for some work, as a closed laptop does.
    pub(crate) fn while_asleep(&self, work: impl FnOnce()) {
        self.process.pause();
        work();
        self.process.resume();
    }

    /// Asks the window's process for windows that it does not have.
    pub(crate) fn is_asked_for_gone_windows(&self) {
        self.reader.lock().ask_for_closed_windows();
    }

    /// Types letters into the text.
    pub(crate) fn types(&self, letters: &str) {
        self.focus();
        self.xdotool(&["type", "--delay", "12", letters]);
    }

    /// Presses keys, such as `ctrl+z`.
    pub(crate) fn presses(&self, keys: &[&str]) {
        self.focus();
        self.xdotool(&[&["key", "--delay", "30"], keys].concat());
    }

    /// Clicks in the middle of the widget with this name.
    pub(crate) fn clicks(&self, name: &str) {
        let [.., width, height] = self.area(name);
        let middle = (f64::from(width) / 2.0, f64::from(height) / 2.0);
        self.drags(name, middle, middle);
    }

    /// Presses the pointer at one point of the widget with this name, and releases it at another. The points
    /// are pixels from its corner.
    pub(crate) fn drags(&self, name: &str, from: (f64, f64), to: (f64, f64)) {
        let [left, top, ..] = self.area(name);
        let place = |(x, y): (f64, f64)| {
            [f64::from(left) + x, f64::from(top) + y].map(|pixels| format!("{pixels:.0}"))
        };
        let (from, to) = (place(from), place(to));
        self.focus();
        let id = self.x11_id().expect("the window is open");
        let pointer =
            |[x, y]: &[String; 2]| ["mousemove", "--sync", "--window", &id, x, y].map(str::to_owned);
        // All windows are at the same place on the screen.
        let mut chain: Vec<String> = ["windowraise", &id].map(str::to_owned).into();
        chain.extend(pointer(&from));
        chain.extend(["mousedown", "1"].map(str::to_owned));
        if to != from {
            chain.extend(pointer(&to));
        }
        // A tooltip would open where the pointer rests. It is a window of its own, and would take the keys.
        chain.extend(["mouseup", "1", "mousemove", "--window", &id, "1", "1"].map(str::to_owned));
        self.xdotool(&chain.iter().map(String::as_str).collect::<Vec<_>>());
    }

    /// Gives the window a size, and waits until it has that. GTK grows again if its content does not fit.
    #[track_caller]
    pub(crate) fn takes_size(&self, width: u32, height: u32) {
        let id = self.x11_id().expect("the window is open");
        self.xdotool(&["windowsize", &id, &width.to_string(), &height.to_string()]);
        self.wait_size(width, height);
    }

    /// Waits until the window has this size, and its content fits.
    #[track_caller]
    pub(crate) fn wait_size(&self, width: u32, height: u32) {
        let id = self.x11_id().expect("the window is open");
        wait::until(&format!("a window of {width} × {height}"), || {
            let mut ask = Command::new("xdotool");
            let told = ask.env("DISPLAY", &self.display).args(["getwindowgeometry", &id]).output();
            String::from_utf8_lossy(&told.expect("xdotool").stdout).contains(&format!(" {width}x{height}"))
                && self.area("Main menu")[0].cast_unsigned() < width
        });
    }

    /// Goes to a cell of the sheet by its name.
    #[track_caller]
    pub(crate) fn goes_to(&self, cell: &str) {
        self.presses(&["ctrl+g"]);
        self.types(cell);
        self.presses(&["Return"]);
        let there = format!("{cell}: ");
        self.wait_for(cell, |sight| sight.sheet().is_some_and(|words| words.starts_with(&there)));
    }

    /// Closes the window with its key, and checks that the process ends without an error.
    pub(crate) fn close(mut self) {
        self.presses(&["ctrl+w"]);
        let ended = self.process.wait();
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
        // Ids grow, so a dialog has a higher one than its window.
        let ids =
            String::from_utf8_lossy(&found.stdout).lines().filter_map(|id| id.parse::<u64>().ok()).max();
        ids.map(|id| id.to_string())
    }

    fn xdotool(&self, arguments: &[&str]) {
        // In another locale, it cannot read letters such as `€`.
        let status = Command::new("xdotool")
            .env("DISPLAY", &self.display)
            .env("LC_ALL", "C.UTF-8")
            .args(arguments)
            .status();
        assert!(status.expect("xdotool is installed").success(), "xdotool {arguments:?}");
    }
}

/// A screen. The X server chooses its number.
fn screen(folder: &Path) -> (Process, String) {
    let log = folder.join("screen.log");
    // Without -noreset the server restarts when its last client leaves, and refuses the next one meanwhile.
    // Even a search for windows is a client. With -r no key repeats: on a busy machine the screen hears late
    // that a key was let go.
    let arguments = ["-displayfd", "1", "-screen", "0", "1400x900x24", "-nolisten", "tcp", "-noreset", "-r"];
    let arguments = [&arguments[..], &["-extension", "GLX"]].concat();
    let process = Process::spawn(&binary::installed("Xvfb"), &arguments, &log);
    let number = wait::until_some("the screen has a number", || {
        process.log().lines().find_map(|line| line.trim().parse::<u32>().ok())
    });
    (process, format!(":{number}"))
}

/// A session bus. The first program that asks for assistive technologies starts them on it.
fn bus(folder: &Path, display: &str) -> (Process, String) {
    let log = folder.join("bus.log");
    let arguments = ["--session", "--nofork", "--print-address"];
    let process = Process::spawn_with(&binary::installed("dbus-daemon"), &arguments, &log, |command| {
        prepared(command, folder, display, "")
    });
    let address = wait::until_some("the bus has an address", || {
        process.log().lines().find(|line| line.starts_with("unix:")).map(str::to_owned)
    });
    (process, address)
}

/// An environment without the files and settings of the person at this computer.
fn prepared<'a>(command: &'a mut Command, folder: &Path, display: &str, bus: &str) -> &'a mut Command {
    let runtime: PathBuf = folder.join("run");
    std::fs::create_dir_all(&runtime).expect("a runtime folder");
    let private = std::fs::Permissions::from_mode(0o700);
    std::fs::set_permissions(&runtime, private).expect("a private runtime folder");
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
