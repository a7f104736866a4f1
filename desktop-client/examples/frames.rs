//! Measures the desktop app's frame times while it scrolls a large sheet or opens a large document. Prints
//! the results as a JSON object.
//!
//! ```text
//! GSK_RENDERER=cairo cargo run --release -p desktop-client --example frames -- scroll
//! GSK_RENDERER=cairo cargo run --release -p desktop-client --example frames -- open
//! ```

// The benchmark aborts with an error message if it cannot continue.
#![allow(clippy::expect_used, clippy::unwrap_used, clippy::panic)]

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Instant;

use adw::prelude::*;
use bytes::Bytes;
use desktop_client::page::PageInput;
use desktop_client::session::replica::{SheetReplica, TextReplica};
use desktop_client::session::{Collaborator, DocumentHandle, SessionHandle, SessionSettings};
use desktop_client::sheet::page::{SheetInit, SheetPage};
use desktop_client::text::{TextInit, TextPage};
use gtk::glib;
use relm4::prelude::*;
use relm4::{adw, gtk};
use rustidocs_document::DocumentKind;
use rustidocs_document::text::long_text;
use rustidocs_sheet::{Position, SheetDocument};

/// Size of the scrolled sheet.
const ROWS: usize = 10_000;
const COLS: usize = 200;
/// Number of measured frames.
const FRAMES: usize = 600;
/// Distance scrolled per frame, down and right, in pixels.
const SCROLL: (f64, f64) = (137.0, 23.0);
/// The number of edits in the benchmark document, and the number of times that the document is opened.
const EDITS: usize = 260_000;
const OPENINGS: usize = 5;

/// The same allocator as the desktop app.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() {
    let what = std::env::args().nth(1).unwrap_or_default();
    let app = adw::Application::builder().application_id("org.rustidocs.Frames").build();
    app.connect_activate(move |app| match what.as_str() {
        "scroll" => scroll(app),
        "open" => open(app),
        _ => panic!("expected scroll or open"),
    });
    app.run_with_args::<&str>(&[]);
}

/// Creates a window containing `page`.
fn window(app: &adw::Application, page: &impl IsA<gtk::Widget>) -> adw::ApplicationWindow {
    let window = adw::ApplicationWindow::builder()
        .application(app)
        .default_width(1280)
        .default_height(800)
        .content(page)
        .build();
    window.present();
    window
}

/// Opens a document in a session that has no server.
fn document(kind: DocumentKind) -> (SessionHandle, DocumentHandle) {
    let settings = SessionSettings {
        server: "ws://127.0.0.1:9".parse().expect("an address"),
        person: Collaborator::new("Ana", None),
        state: std::env::temp_dir().join(format!("rustidocs-frames-{}", std::process::id())),
    };
    let mut session = SessionHandle::start(settings, || {}).expect("a session");
    let handle = session.open("measured".parse().expect("an id"), kind, false).expect("a document");
    (session, handle)
}

fn scroll(app: &adw::Application) {
    let snapshot = filled_sheet();
    let (session, handle) = document(DocumentKind::Sheet);
    let replica = SheetReplica::new(handle.client).expect("a replica");
    let page = SheetPage::builder().launch(SheetInit { handle, replica }).detach();
    page.emit(PageInput::Updates(vec![snapshot]));
    let window = window(app, page.widget());
    let scroller = find::<gtk::ScrolledWindow>(page.widget().upcast_ref()).expect("a scrolled grid");
    let times: Rc<RefCell<Vec<f64>>> = Rc::default();
    let began = Rc::new(Cell::new(Instant::now()));
    let clock = window.frame_clock().expect("a frame clock");
    clock.connect_before_paint(glib::clone!(
        #[strong]
        began,
        move |_| began.set(Instant::now())
    ));
    let app = app.clone();
    // Keep these alive for the whole benchmark.
    let kept = (page, session);
    clock.connect_after_paint(move |_| {
        let _ = &kept;
        let mut times = times.borrow_mut();
        times.push(began.get().elapsed().as_secs_f64() * 1e3);
        if times.len() == FRAMES {
            // Skip the first frames, which measure the initial window rendering rather than scrolling.
            let mut measured = times.split_off(30);
            measured.sort_by(f64::total_cmp);
            let at = |share: f64| measured[(measured.len() as f64 * share) as usize];
            println!(
                "{{\"frames\":{},\"p50\":{:.2},\"p95\":{:.2},\"p99\":{:.2}}}",
                measured.len(),
                at(0.5),
                at(0.95),
                at(0.99)
            );
            app.quit();
        }
    });
    window.add_tick_callback(move |_, _| {
        for (adjustment, by) in [(scroller.vadjustment(), SCROLL.0), (scroller.hadjustment(), SCROLL.1)] {
            let end = adjustment.upper() - adjustment.page_size();
            let next = adjustment.value() + by;
            adjustment.set_value(if next > end { 0.0 } else { next });
        }
        glib::ControlFlow::Continue
    });
}

/// A sheet with a million filled cells: numbers, words, and columns of formulas.
fn filled_sheet() -> Bytes {
    const CHUNK: usize = 250;
    let mut document = SheetDocument::new(7).expect("a sheet");
    let id = document.workbook().sheets()[0].id().clone();
    for start in (0..ROWS).step_by(CHUNK) {
        let typed: Vec<(Position, String)> = (start..start + CHUNK)
            .flat_map(|row| {
                // Fill every other cell, because a sheet is limited to a million filled cells.
                (row % 2..COLS).step_by(2).map(move |col| {
                    let text = match col % 10 {
                        0 => format!("Item {row}"),
                        9 if col < 20 => format!("=B{0}+C{0}", row + 1),
                        _ => format!("{}", row * col),
                    };
                    (Position { row, col }, text)
                })
            })
            .collect();
        let typed: Vec<(Position, &str)> = typed.iter().map(|(at, text)| (*at, text.as_str())).collect();
        document.enter_inputs(&id, &typed).expect("cells");
    }
    document.document().snapshot().expect("a snapshot").into()
}

fn open(app: &adw::Application) {
    let mut rng = rustidocs_runtime::rng::Rng::from_seed(7);
    let snapshot = long_text::generate(EDITS, |bound| rng.below(bound));
    let (session, handle) = document(DocumentKind::Text);
    let window = window(app, &gtk::Box::new(gtk::Orientation::Vertical, 0));
    let clock = window.frame_clock().expect("a frame clock");
    let times: Rc<RefCell<Vec<f64>>> = Rc::default();
    let began = Rc::new(Cell::new(Instant::now()));
    let page: Rc<RefCell<Option<Controller<TextPage>>>> = Rc::default();
    let opening: Rc<dyn Fn()> = {
        let (window, page, began) = (window.clone(), page.clone(), began.clone());
        Rc::new(move || {
            began.set(Instant::now());
            let replica = TextReplica::new(handle.client).expect("a replica");
            let opened = TextPage::builder().launch(TextInit { handle: handle.clone(), replica }).detach();
            opened.emit(PageInput::Updates(vec![snapshot.clone()]));
            window.set_content(Some(opened.widget()));
            page.replace(Some(opened));
        })
    };
    let begin = opening.clone();
    let app = app.clone();
    let (watched, session) = (page.clone(), RefCell::new(Some(session)));
    clock.connect_after_paint(move |_| {
        let shown = watched.borrow().as_ref().is_some_and(|page| {
            let view = find::<gtk::TextView>(page.widget().upcast_ref());
            view.is_some_and(|view| view.buffer().char_count() > 0 && view.height() > 100)
        });
        if !shown {
            return;
        }
        watched.replace(None);
        times.borrow_mut().push(began.get().elapsed().as_secs_f64() * 1e3);
        if times.borrow().len() < OPENINGS {
            let opening = opening.clone();
            glib::idle_add_local_once(move || opening());
        } else {
            let mut times = times.take();
            times.sort_by(f64::total_cmp);
            println!(
                "{{\"edits\":{EDITS},\"median\":{:.1},\"max\":{:.1}}}",
                times[times.len() / 2],
                times[times.len() - 1]
            );
            session.take();
            app.quit();
        }
    });
    begin();
}

/// Finds the first widget of this type in a subtree, including its root.
fn find<T: IsA<gtk::Widget>>(widget: &gtk::Widget) -> Option<T> {
    if let Some(found) = widget.downcast_ref::<T>() {
        return Some(found.clone());
    }
    let mut child = widget.first_child();
    while let Some(widget) = child {
        if let Some(found) = find(&widget) {
            return Some(found);
        }
        child = widget.next_sibling();
    }
    None
}
