//! Figures that are rendered in place of their Markdown source: images, spreadsheet ranges, charts and the
//! table of contents. Figures near the viewport are loaded and kept up to date.

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::rc::Rc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use gtk::gdk_pixbuf::PixbufLoader;
use gtk::prelude::*;
use gtk::{gio, glib};
use hyper::Method;
use relm4::{adw, gtk};
use rustidocs_markdown::{Embed, outline};

use super::drawing::{Drawing, Figure};
use super::input::BufferBinding;
use super::view::{COLUMN_WIDTH_MAX, DocumentView};
use crate::convert::locale_name;
use crate::i18n::tr;
use crate::session::changes::ChangeTopic;
use crate::session::url::path_segment;
use crate::session::{Body, DirectoryError};
use crate::ui::pixels::Pixels;
use crate::ui::watch::Watch;

/// Interval for reloading stale figures and refreshing the table of contents.
const TICK: Duration = Duration::from_millis(500);
/// Retry delay when the service is unreachable.
const RECONNECT: Duration = Duration::from_secs(2);
/// Maximum retry delay after a rejection. It starts short, because a pasted image arrives after its markup.
const RETRY: Duration = Duration::from_secs(15);
/// Maximum number of concurrent requests. They share a queue with the user's edits.
const LOADING_MAX: usize = 4;
/// Maximum number of cached figures, not counting figures near the viewport.
const KEPT_MAX: usize = 40;
/// Maximum image height in pixels.
const PICTURE_HEIGHT_MAX: i32 = 900;

/// The source of a figure's content.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum FigureSource {
    /// An embed and its requested width in pixels.
    Embed(Embed, Option<u16>),
    Contents,
}

impl FigureSource {
    fn workbook(&self) -> Option<&String> {
        match self {
            FigureSource::Embed(Embed::Range { document, .. } | Embed::Chart { document, .. }, _) => {
                Some(document)
            }
            _ => None,
        }
    }
}

/// Manages the figures in a text view.
pub(super) struct Figures {
    view: DocumentView,
    input: Rc<BufferBinding>,
    known: RefCell<HashMap<FigureSource, CachedFigure>>,
    /// True if the text has changed since the table of contents was built.
    is_edited: Cell<bool>,
    loading: Cell<usize>,
    /// The workbooks referenced by figures near the viewport, keyed by id.
    watched: RefCell<HashMap<String, Watch>>,
    is_dark: Cell<bool>,
    changed: Box<dyn Fn()>,
}

struct CachedFigure {
    figure: Figure,
    /// The response that the figure was built from. Later identical responses are ignored.
    answer: Bytes,
    /// True if the figure may be out of date because the service is not responding.
    is_stale: bool,
    is_near: bool,
    /// True if the figure has been requested since its workbook last changed.
    is_current: bool,
    /// The earliest time for the next request. `None` while a request is in flight, or once an image has
    /// loaded.
    due: Option<Instant>,
    created: Instant,
    /// The figure's layout, and the width it was computed for.
    drawing: Option<(i32, Rc<Drawing>)>,
}

impl Figures {
    /// Creates an empty set of figures. `changed` is called when a figure needs to be redrawn.
    pub(super) fn new(
        view: &DocumentView,
        input: &Rc<BufferBinding>,
        changed: impl Fn() + 'static,
    ) -> Rc<Figures> {
        let (known, is_edited, loading, watched, is_dark) = Default::default();
        let (view, input, changed) = (view.clone(), Rc::clone(input), Box::new(changed));
        let figures = Rc::new(Figures { view, input, known, is_edited, loading, watched, is_dark, changed });
        let weak = Rc::downgrade(&figures);
        figures.view.buffer().connect_changed(move |_| _ = weak.upgrade().map(|it| it.is_edited.set(true)));
        let weak = Rc::downgrade(&figures);
        glib::timeout_add_local(TICK, move || weak.upgrade().map(|it| it.refresh_stale()).is_some().into());
        figures
    }

    /// Resets the list of figures near the viewport.
    pub(super) fn clear_nearby(&self) {
        let mut known = self.known.borrow_mut();
        if known.values().filter(|it| !it.is_near).count() > KEPT_MAX {
            known.retain(|_, it| it.is_near);
        }
        known.values_mut().for_each(|it| it.is_near = false);
    }

    /// Invalidates the layouts after a font change.
    pub(super) fn invalidate_layouts(&self) {
        self.known.borrow_mut().values_mut().for_each(|it| it.drawing = None);
    }

    /// Returns a figure's current drawing for the given column width, and marks the figure as being near the
    /// viewport.
    pub(super) fn drawing(&self, subject: FigureSource, width: i32) -> Rc<Drawing> {
        let mut known = self.known.borrow_mut();
        let known = known.entry(subject).or_insert_with(|| CachedFigure {
            figure: Figure::Message(tr("Loading…").into()),
            answer: Bytes::new(),
            is_stale: false,
            is_near: true,
            is_current: false,
            due: Some(Instant::now()),
            created: Instant::now(),
            drawing: None,
        });
        known.is_near = true;
        known.drawing.take_if(|(made_for, _)| *made_for != width);
        let make = || {
            (
                width,
                Rc::new(Drawing::for_figure(&known.figure, known.is_stale, self.view.upcast_ref(), width)),
            )
        };
        Rc::clone(&known.drawing.get_or_insert_with(make).1)
    }

    /// Loads the figures near the viewport that are due for a refresh.
    pub(super) fn refresh_stale(self: &Rc<Self>) {
        self.watch_nearby();
        let now = Instant::now();
        for (subject, known) in self.known.borrow_mut().iter_mut().filter(|(_, it)| it.is_near) {
            let is_current = match subject {
                FigureSource::Contents => {
                    !self.is_edited.get() && matches!(known.figure, Figure::Contents(_))
                }
                FigureSource::Embed(..) => known.is_current,
            };
            if is_current
                || self.loading.get() == LOADING_MAX
                || known.due.take_if(|due| *due <= now).is_none()
            {
                continue;
            }
            known.is_current = true;
            self.loading.set(self.loading.get() + 1);
            let (figures, subject, before) = (Rc::clone(self), subject.clone(), known.answer.clone());
            relm4::spawn_local(async move {
                let loaded = figures.load(&subject, before).await;
                figures.loading.set(figures.loading.get() - 1);
                figures.store_result(&subject, loaded);
            });
        }
    }

    /// Subscribes to changes in the workbooks used by figures near the viewport. Each new subscription fires
    /// an initial notification.
    fn watch_nearby(self: &Rc<Self>) {
        let (known, mut watched) = (self.known.borrow(), self.watched.borrow_mut());
        // A hidden page catches up when it is shown again.
        let is_shown = self.view.root().is_some();
        let near = known.iter().filter(|(_, it)| is_shown && it.is_near && !it.answer.is_empty());
        let workbooks: Vec<&String> = near.filter_map(|(subject, _)| subject.workbook()).collect();
        let is_dark = adw::StyleManager::default().is_dark();
        let is_same_theme = self.is_dark.replace(is_dark) == is_dark;
        watched.retain(|id, _| is_same_theme && workbooks.contains(&id));
        for id in workbooks {
            watched.entry(id.clone()).or_insert_with(|| {
                let (figures, id) = (Rc::downgrade(self), id.clone());
                Watch::new(self.input.handle.api(), ChangeTopic::Content(id.clone()), move || {
                    let Some(figures) = figures.upgrade() else { return };
                    for (subject, known) in figures.known.borrow_mut().iter_mut() {
                        known.is_current &= subject.workbook() != Some(&id);
                    }
                })
            });
        }
    }

    /// Returns the response and its figure, or `None` if the response equals `before`.
    async fn load(
        &self,
        subject: &FigureSource,
        before: Bytes,
    ) -> Result<Option<(Bytes, Figure)>, DirectoryError> {
        let FigureSource::Embed(embed, width) = subject else {
            self.is_edited.set(false);
            let text = self.input.text();
            let headings = gio::spawn_blocking(move || outline(&text.to_string())).await.unwrap_or_default();
            let headings: Vec<_> = headings.into_iter().map(|it| (it.level, it.title)).collect();
            let answer = Bytes::from(format!("{headings:?}"));
            return Ok((answer != before).then_some((answer, Figure::Contents(headings))));
        };
        let (handle, is_picture) = (&self.input.handle, matches!(embed, Embed::Picture(_)));
        let mut path = embed.path(handle.document.as_str());
        if !is_picture {
            let locale = path_segment(&locale_name(|name| std::env::var(name).ok()));
            path += &format!("?locale={locale}&dark={}", u8::from(adw::StyleManager::default().is_dark()));
        }
        let answer = handle.api().fetch_bytes(Method::GET, &path, Body::Empty).await?;
        if answer == before {
            return Ok(None);
        }
        let figure = if matches!(embed, Embed::Range { .. }) {
            serde_json::from_slice(&answer).ok().map(Figure::Cells)
        } else {
            let (file, scale) = (answer.clone(), self.view.scale_factor());
            let unpacked = gio::spawn_blocking(move || decode_image(&file, scale)).await.ok().flatten();
            let resize =
                |[x, y]: [f32; 2]| width.map(f32::from).map_or([x, y], |width| [width, y * width / x]);
            unpacked.map(|(pixels, size)| Figure::Picture(pixels.texture(), resize(size)))
        };
        let figure = figure
            .unwrap_or_else(|| Figure::Message(tr("This content can’t be displayed on your system.").into()));
        // Images are never refetched.
        Ok(Some((if is_picture { Bytes::new() } else { answer }, figure)))
    }

    fn store_result(&self, subject: &FigureSource, loaded: Result<Option<(Bytes, Figure)>, DirectoryError>) {
        let mut all = self.known.borrow_mut();
        let Some(known) = all.get_mut(subject) else { return };
        let is_picture = matches!(subject, FigureSource::Embed(Embed::Picture(_), _));
        let wait = match &loaded {
            Ok(_) => (!is_picture).then_some(Duration::ZERO),
            Err(DirectoryError::Unreachable) => Some(RECONNECT),
            Err(_) => Some(known.created.elapsed().min(RETRY)),
        };
        known.is_current &= loaded.is_ok();
        known.due = wait.map(|wait| Instant::now() + wait);
        let is_stale =
            loaded.as_ref().is_err_and(|it| *it == DirectoryError::Unreachable) && !known.answer.is_empty();
        let new = match loaded {
            Ok(new) => new,
            Err(_) if is_stale => None,
            Err(DirectoryError::AccessDenied(_)) if !is_picture => Some((
                Bytes::new(),
                Figure::Message(tr("You don’t have access to the linked spreadsheet.").into()),
            )),
            Err(error) => Some((Bytes::new(), Figure::Message(error.to_string()))),
        };
        if new.is_some() || known.is_stale != is_stale {
            (known.is_stale, known.drawing) = (is_stale, None);
            if let Some(new) = new {
                (known.answer, known.figure) = new;
            }
            drop(all);
            (self.changed)();
        }
    }
}

/// Decodes an image, limiting it to the screen resolution. Returns the image with its width and height.
fn decode_image(file: &[u8], scale: i32) -> Option<(Pixels, [f32; 2])> {
    let (loader, factor) = (PixbufLoader::new(), Rc::new(Cell::new(1.0)));
    let (shared_factor, is_svg) = (Rc::clone(&factor), file.starts_with(b"<svg"));
    loader.connect_size_prepared(move |loader, width, height| {
        // Use the shorter and longer sides, because a photo may be rotated after decoding.
        let (short, long) = (width.min(height) as f32, width.max(height) as f32);
        let fit = (COLUMN_WIDTH_MAX as f32 / short).min(2.0 * PICTURE_HEIGHT_MAX as f32 / long).min(1.0);
        shared_factor.set(if is_svg { fit * scale as f32 } else { (fit * scale as f32).min(1.0) });
        let [width, height] =
            [width, height].map(|side| ((side as f32 * shared_factor.get()).round() as i32).max(1));
        loader.set_size(width, height);
    });
    let written = loader.write(file);
    written
        .and(loader.close())
        .inspect_err(|error| tracing::warn!(%error, "failed to display an image"))
        .ok()?;
    let picture = loader.pixbuf()?.apply_embedded_orientation()?;
    let [width, height] = [picture.width(), picture.height()].map(|side| side as f32 / factor.get());
    let fit = (PICTURE_HEIGHT_MAX as f32 / height).min(1.0);
    Some((Pixels::from_pixbuf(&picture), [width * fit, height * fit]))
}
