//! Benchmarks the desktop app while a user pastes 50,000 rows of 4 columns, undoes, redoes, and types into a
//! cell, and while a second user opens the spreadsheet and scrolls. Prints one line per step: its duration,
//! the longest UI stall, and memory use afterward.
//!
//! ```text
//! GSK_RENDERER=cairo cargo run --release -p desktop-client --example long_work
//! ```

// The benchmark aborts with an error message if it cannot continue.
#![allow(clippy::expect_used)]

use std::cell::{Cell, RefCell};
use std::fmt::Write;
use std::rc::Rc;
use std::time::{Duration, Instant};

use adw::prelude::*;
use desktop_client::page::{PageInput, PageOutput};
use desktop_client::session::replica::SheetReplica;
use desktop_client::session::{Collaborator, SessionHandle, SessionSettings};
use desktop_client::sheet::page::{SheetInit, SheetPage};
use gtk::glib::translate::IntoGlib;
use gtk::{gdk, glib};
use relm4::prelude::*;
use relm4::{adw, gtk};
use rustidocs_document::DocumentKind;
use rustidocs_sheet::{CellRange, Position, SheetDocument};

/// How long to wait after each step for the app to finish any remaining work.
const AFTERWARDS: Duration = Duration::from_millis(1500);

/// The same allocator as the desktop app.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() {
    let rows = std::env::args().nth(1).map_or(50_000, |rows| rows.parse().expect("a number of rows"));
    let app = adw::Application::builder().application_id("org.rustidocs.LongWork").build();
    app.connect_activate(move |app| {
        let (app, running) = (app.clone(), app.hold());
        glib::spawn_future_local(async move {
            measure(&app, rows).await;
            drop(running);
            app.quit();
        });
    });
    app.run_with_args::<&str>(&[]);
}

async fn measure(app: &adw::Application, rows: usize) {
    let settings = SessionSettings {
        server: "ws://127.0.0.1:9".parse().expect("an address"),
        person: Collaborator::new("Ana", None),
        state: std::env::temp_dir().join(format!("rustidocs-long-work-{}", std::process::id())),
    };
    let mut session = SessionHandle::start(settings, || {}).expect("a session");
    let handle =
        session.open("measured".parse().expect("an id"), DocumentKind::Sheet, false).expect("a document");
    let gaps = StallMonitor::watch();
    let undo: Rc<Cell<(bool, bool)>> = Rc::default();
    let reported = undo.clone();
    let replica = SheetReplica::new(handle.client).expect("a replica");
    let init = SheetInit { handle: handle.clone(), replica };
    let page = SheetPage::builder().launch(init).connect_receiver(move |_, output| {
        if let PageOutput::UndoState { can_undo, can_redo } = output {
            reported.set((can_undo, can_redo));
        }
    });
    let window = adw::ApplicationWindow::builder().application(app).default_width(1280).default_height(800);
    let window = window.content(page.widget()).build();
    window.present();
    page.emit(PageInput::Editable(true));
    page.emit(PageInput::Arrived);
    page.emit(PageInput::Focus);
    glib::timeout_future(AFTERWARDS).await;
    gaps.report("start", None);

    let text = generate_table(rows);
    window.clipboard().set_text(&text);
    let grid = find(page.widget().upcast_ref(), "RustiDocsGrid").expect("the grid");
    press(&grid, gdk::Key::v);
    let pasted = async |state: (bool, bool)| {
        let began = Instant::now();
        while undo.get() != state {
            glib::timeout_future(Duration::from_millis(1)).await;
        }
        began.elapsed()
    };
    let took = pasted((true, false)).await;
    glib::timeout_future(AFTERWARDS).await;
    gaps.report("paste", Some(took));
    for (name, key, state) in [("undo", gdk::Key::z, (false, true)), ("redo", gdk::Key::y, (true, false))] {
        press(&grid, key);
        let took = pasted(state).await;
        glib::timeout_future(AFTERWARDS).await;
        gaps.report(name, Some(took));
    }
    press_with(&grid, gdk::Key::F2, gdk::ModifierType::empty());
    GtkWindowExt::focus(&window).and_downcast::<gtk::Text>().expect("the editor").set_text("7");
    press(&grid, gdk::Key::Home);
    glib::timeout_future(AFTERWARDS).await;
    gaps.report("type", None);

    window.set_content(None::<&gtk::Widget>);
    drop((grid, page));
    glib::timeout_future(2 * AFTERWARDS).await;
    gaps.report("close", None);

    // A second user opens the document.
    let mut ben = SheetDocument::new(8).expect("a sheet");
    let sheet = ben.workbook().sheets()[0].id().clone();
    let _ = ben.paste_text(&sheet, CellRange::cell(Position::default()), &text).expect("the paste succeeds");
    let snapshot = ben.document().snapshot().expect("a snapshot");
    drop((ben, text));
    let replica = SheetReplica::new(handle.client).expect("a replica");
    glib::timeout_future(Duration::from_millis(10)).await;
    gaps.report("(prepared)", None);
    let began = Instant::now();
    let page = SheetPage::builder().launch(SheetInit { handle, replica }).detach();
    page.emit(PageInput::Updates(vec![snapshot.into()]));
    page.emit(PageInput::Editable(true));
    page.emit(PageInput::Arrived);
    page.emit(PageInput::Focus);
    window.set_content(Some(page.widget()));
    let grid = find(page.widget().upcast_ref(), "RustiDocsGrid").expect("the grid");
    let sheet = grid.downcast_ref::<desktop_client::sheet::grid::Grid>().expect("the grid");
    while !sheet.read(|model| model.spoken.contains("first")) {
        glib::timeout_future(Duration::from_millis(1)).await;
    }
    let took = began.elapsed();
    glib::timeout_future(AFTERWARDS).await;
    gaps.report("open", Some(took));
    println!("{:>10} {:.1} ms per frame (p95)", "scroll", scroll(&grid).await);
    drop(session);
}

/// Scrolls through the sheet. Returns the 95th percentile frame time in milliseconds.
async fn scroll(grid: &gtk::Widget) -> f64 {
    let view = grid.ancestor(gtk::ScrolledWindow::static_type()).and_downcast::<gtk::ScrolledWindow>();
    let rows = view.expect("a view").vadjustment();
    let clock = grid.frame_clock().expect("a clock");
    let frames: Rc<RefCell<(Instant, Vec<f64>)>> = Rc::new(RefCell::new((Instant::now(), Vec::new())));
    let (began, ended) = (frames.clone(), frames.clone());
    clock.connect_before_paint(move |_| began.borrow_mut().0 = Instant::now());
    clock.connect_after_paint(move |_| {
        let (before, times) = &mut *ended.borrow_mut();
        times.push(before.elapsed().as_secs_f64() * 1e3);
    });
    for _ in 0..300 {
        rows.set_value(rows.value() + 300.0);
        glib::timeout_future(Duration::from_millis(10)).await;
    }
    let mut times = std::mem::take(&mut frames.borrow_mut().1);
    times.sort_by(f64::total_cmp);
    times.get(times.len() * 95 / 100).copied().expect("frames")
}

/// Generates a table of numbers and words. The first cell contains "first".
fn generate_table(rows: usize) -> String {
    let mut text = String::from("first\tItem\t0.5\t0\n");
    for row in 1..rows {
        // Writing to a string cannot fail.
        let _ = writeln!(text, "{row}\tItem {row}\t{}.5\t{}", row * 3, row % 7);
    }
    text
}

/// Simulates pressing Ctrl plus the given key in a widget.
fn press(widget: &gtk::Widget, key: gdk::Key) {
    press_with(widget, key, gdk::ModifierType::CONTROL_MASK);
}

fn press_with(widget: &gtk::Widget, key: gdk::Key, modifiers: gdk::ModifierType) {
    let controllers = widget.observe_controllers();
    let keys = (0..controllers.n_items()).filter_map(|at| controllers.item(at).and_downcast());
    for controller in keys.collect::<Vec<gtk::EventControllerKey>>() {
        let arguments: [&dyn ToValue; 3] = [&key.into_glib(), &0u32, &modifiers];
        let _: bool = controller.emit_by_name("key-pressed", &arguments);
    }
}

/// Finds the first widget of this type in a subtree, including its root.
fn find(widget: &gtk::Widget, name: &str) -> Option<gtk::Widget> {
    if widget.type_().name() == name {
        return Some(widget.clone());
    }
    let mut child = widget.first_child();
    while let Some(widget) = child {
        if let Some(found) = find(&widget, name) {
            return Some(found);
        }
        child = widget.next_sibling();
    }
    None
}

/// Tracks the gaps between main loop iterations.
struct StallMonitor(Rc<RefCell<(Instant, Duration)>>);

impl StallMonitor {
    fn watch() -> StallMonitor {
        let last = Rc::new(RefCell::new((Instant::now(), Duration::ZERO)));
        let watched = last.clone();
        glib::timeout_add_local_full(Duration::from_millis(1), glib::Priority::HIGH, move || {
            let (before, longest) = &mut *watched.borrow_mut();
            let now = Instant::now();
            *longest = (*longest).max(now - *before);
            *before = now;
            glib::ControlFlow::Continue
        });
        StallMonitor(last)
    }

    fn report(&self, step: &str, took: Option<Duration>) {
        let longest = std::mem::take(&mut self.0.borrow_mut().1);
        let took = took.map_or_else(String::new, |took| format!("{:.0} ms", took.as_secs_f64() * 1e3));
        let memory = std::fs::read_to_string("/proc/self/statm").expect("memory");
        let pages: usize = memory.split(' ').nth(1).and_then(|pages| pages.parse().ok()).expect("pages");
        println!(
            "{step:>10} {took:>9}, longest wait {:>5.0} ms, memory {:>4} MB",
            longest.as_secs_f64() * 1e3,
            pages * 4 / 1024
        );
    }
}
