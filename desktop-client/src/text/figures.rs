//! What is drawn in the place of a source: pictures, ranges and charts of sheets, and the table of contents.
//! Those near the screen are loaded, and kept up to date.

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
use super::input::Input;
use super::view::{COLUMN_WIDTH_MAX, DocumentView};
use crate::convert::locale_name;
use crate::i18n::tr;
use crate::session::changes::Topic;
use crate::session::url::path_segment;
use crate::session::{Body, DirectoryError};
use crate::ui::pixels::Pixels;
use crate::ui::watch::Watch;

/// Interval at which due figures are looked for, and the table of contents follows the text.
const TICK: Duration = Duration::from_millis(500);
/// Time before a request is retried if the service was unreachable.
const RECONNECT: Duration = Duration::from_secs(2);
/// The same after a refusal.
const RETRY: Duration = Duration::from_secs(15);
/// Most requests at the same time. They share their queue with the person's edits.
const LOADING_MAX: usize = 4;
/// Most figures that are kept, besides those near the screen.
const KEPT_MAX: usize = 40;
/// Height of the highest picture, pixels.
const PICTURE_HEIGHT_MAX: i32 = 900;

/// The thing that a figure shows.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum Subject {
    Embed(Embed),
    Contents,
}

impl Subject {
    fn workbook(&self) -> Option<&String> {
        match self {
            Subject::Embed(Embed::Range { document, .. } | Embed::Chart { document, .. }) => Some(document),
            _ => None,
        }
    }
}

/// The figures of one view.
pub(super) struct Figures {
    view: DocumentView,
    input: Rc<Input>,
    known: RefCell<HashMap<Subject, Known>>,
    /// True if the text has changed since the table of contents was made.
    is_edited: Cell<bool>,
    loading: Cell<usize>,
    /// The workbooks that have a figure near the screen, by id.
    watched: RefCell<HashMap<String, Watch>>,
    is_dark: Cell<bool>,
    changed: Box<dyn Fn()>,
}

struct Known {
    figure: Figure,
    /// The answer that it was made of. An equal one changes nothing.
    answer: Bytes,
    /// True if it may be out of date, because the service does not answer.
    is_stale: bool,
    is_near: bool,
    /// True if it has been requested since its workbook last changed.
    is_current: bool,
    /// The earliest time of the next request. `None` during one, and for a picture that has come.
    due: Option<Instant>,
    /// Its layout, and the width that this is for.
    drawing: Option<(i32, Rc<Drawing>)>,
}

impl Figures {
    /// `changed` is called when a figure must be drawn anew.
    pub(super) fn new(view: &DocumentView, input: &Rc<Input>, changed: impl Fn() + 'static) -> Rc<Figures> {
        let (known, is_edited, loading, watched, is_dark) = Default::default();
        let (view, input, changed) = (view.clone(), Rc::clone(input), Box::new(changed));
        let figures = Rc::new(Figures { view, input, known, is_edited, loading, watched, is_dark, changed });
        let weak = Rc::downgrade(&figures);
        figures.view.buffer().connect_changed(move |_| _ = weak.upgrade().map(|it| it.is_edited.set(true)));
        let weak = Rc::downgrade(&figures);
        glib::timeout_add_local(TICK, move || weak.upgrade().map(|it| it.load_due()).is_some().into());
        figures
    }

    /// Begins a new list of the figures that are near the screen.
    pub(super) fn forget_near(&self) {
        let mut known = self.known.borrow_mut();
        if known.values().filter(|it| !it.is_near).count() > KEPT_MAX {
            known.retain(|_, it| it.is_near);
        }
        known.values_mut().for_each(|it| it.is_near = false);
    }

    /// Forgets the layouts, because the letters have changed.
    pub(super) fn forget_layouts(&self) {
        self.known.borrow_mut().values_mut().for_each(|it| it.drawing = None);
    }

    /// Returns a figure as far as it is known, for a column of this width. From now on it is near.
    pub(super) fn drawing(&self, subject: Subject, width: i32) -> Rc<Drawing> {
        let mut known = self.known.borrow_mut();
        let known = known.entry(subject).or_insert_with(|| Known {
            figure: Figure::Words(tr("Loading…").into()),
            answer: Bytes::new(),
            is_stale: false,
            is_near: true,
            is_current: false,
            due: Some(Instant::now()),
            drawing: None,
        });
        known.is_near = true;
        known.drawing.take_if(|(made_for, _)| *made_for != width);
        let make =
            || (width, Rc::new(Drawing::of(&known.figure, known.is_stale, self.view.upcast_ref(), width)));
        Rc::clone(&known.drawing.get_or_insert_with(make).1)
    }

    /// Loads the near figures whose time has come.
    pub(super) fn load_due(self: &Rc<Self>) {
        self.watch_near();
        let now = Instant::now();
        for (subject, known) in self.known.borrow_mut().iter_mut().filter(|(_, it)| it.is_near) {
            let is_current = match subject {
                Subject::Contents => !self.is_edited.get() && matches!(known.figure, Figure::Contents(_)),
                Subject::Embed(_) => known.is_current,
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
                figures.take(&subject, loaded);
            });
        }
    }

    /// Watches the workbooks of the near figures. Each new watch starts with a notification.
    fn watch_near(self: &Rc<Self>) {
        let (known, mut watched) = (self.known.borrow(), self.watched.borrow_mut());
        let near = known.iter().filter(|(_, it)| it.is_near && !it.answer.is_empty());
        let workbooks: Vec<&String> = near.filter_map(|(subject, _)| subject.workbook()).collect();
        let is_dark = adw::StyleManager::default().is_dark();
        let is_same_theme = self.is_dark.replace(is_dark) == is_dark;
        watched.retain(|id, _| is_same_theme && workbooks.contains(&id));
        for id in workbooks {
            watched.entry(id.clone()).or_insert_with(|| {
                let (figures, id) = (Rc::downgrade(self), id.clone());
                Watch::new(self.input.handle.api(), Topic::Content(id.clone()), move || {
                    let Some(figures) = figures.upgrade() else { return };
                    for (subject, known) in figures.known.borrow_mut().iter_mut() {
                        known.is_current &= subject.workbook() != Some(&id);
                    }
                })
            });
        }
    }

    /// Returns the answer and its figure, or `None` if the answer is as `before`.
    async fn load(
        &self,
        subject: &Subject,
        before: Bytes,
    ) -> Result<Option<(Bytes, Figure)>, DirectoryError> {
        let Subject::Embed(embed) = subject else {
            self.is_edited.set(false);
            let text = self.input.text();
            let headings = gio::spawn_blocking(move || outline(&text.to_string())).await.unwrap_or_default();
            let headings: Vec<_> = headings.into_iter().map(|it| (it.level, it.words)).collect();
            let answer = Bytes::from(format!("{headings:?}"));
            return Ok((answer != before).then_some((answer, Figure::Contents(headings))));
        };
        let (handle, is_picture) = (&self.input.handle, matches!(embed, Embed::Picture(_)));
        let mut path = embed.path(handle.document.as_str());
        if !is_picture {
            let locale = path_segment(&locale_name(|name| std::env::var(name).ok()));
            path += &format!("?locale={locale}&dark={}", u8::from(adw::StyleManager::default().is_dark()));
        }
        let answer = handle.api().bytes(Method::GET, &path, Body::Empty).await?;
        if answer == before {
            return Ok(None);
        }
        let figure = if matches!(embed, Embed::Range { .. }) {
            serde_json::from_slice(&answer).ok().map(Figure::Cells)
        } else {
            let (file, scale) = (answer.clone(), self.view.scale_factor());
            let unpacked = gio::spawn_blocking(move || unpack(&file, scale)).await.ok().flatten();
            unpacked.map(|(pixels, size)| Figure::Picture(pixels.texture(), size))
        };
        let figure = figure.unwrap_or_else(|| Figure::Words(tr("This system cannot show this.").into()));
        // A picture is not asked for again.
        Ok(Some((if is_picture { Bytes::new() } else { answer }, figure)))
    }

    fn take(&self, subject: &Subject, loaded: Result<Option<(Bytes, Figure)>, DirectoryError>) {
        let mut all = self.known.borrow_mut();
        let Some(known) = all.get_mut(subject) else { return };
        let is_picture = matches!(subject, Subject::Embed(Embed::Picture(_)));
        let wait = match &loaded {
            Ok(_) => (!is_picture).then_some(Duration::ZERO),
            Err(DirectoryError::Unreachable) => Some(RECONNECT),
            Err(_) => Some(RETRY),
        };
        known.is_current &= loaded.is_ok();
        known.due = wait.map(|wait| Instant::now() + wait);
        let is_stale =
            loaded.as_ref().is_err_and(|it| *it == DirectoryError::Unreachable) && !known.answer.is_empty();
        let new = match loaded {
            Ok(new) => new,
            Err(_) if is_stale => None,
            Err(DirectoryError::Barred(_)) if !is_picture => Some((
                Bytes::new(),
                Figure::Words(tr("This comes from a sheet that you may not see.").into()),
            )),
            Err(error) => Some((Bytes::new(), Figure::Words(error.to_string()))),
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

/// Unpacks a picture with no more pixels than the screen can show. Returns it with its width and height.
fn unpack(file: &[u8], scale: i32) -> Option<(Pixels, [f32; 2])> {
    let (loader, factor) = (PixbufLoader::new(), Rc::new(Cell::new(1.0)));
    let (told, is_svg) = (Rc::clone(&factor), file.starts_with(b"<svg"));
    loader.connect_size_prepared(move |loader, width, height| {
        // A photo may be turned afterwards.
        let (short, long) = (width.min(height) as f32, width.max(height) as f32);
        let fit = (COLUMN_WIDTH_MAX as f32 / short).min(2.0 * PICTURE_HEIGHT_MAX as f32 / long).min(1.0);
        told.set(if is_svg { fit * scale as f32 } else { (fit * scale as f32).min(1.0) });
        let [width, height] = [width, height].map(|side| ((side as f32 * told.get()).round() as i32).max(1));
        loader.set_size(width, height);
    });
    let written = loader.write(file);
    written
        .and(loader.close())
        .inspect_err(|error| tracing::warn!(%error, "a picture cannot be shown"))
        .ok()?;
    let picture = loader.pixbuf()?.apply_embedded_orientation()?;
    let [width, height] = [picture.width(), picture.height()].map(|side| side as f32 / factor.get());
    let fit = (PICTURE_HEIGHT_MAX as f32 / height).min(1.0);
    Some((Pixels::of(&picture), [width * fit, height * fit]))
}
