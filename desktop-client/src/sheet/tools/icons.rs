//! Icons missing from the desktop theme, drawn as lines in a 16-unit square in the text color.

use std::cell::Cell;
use std::rc::Rc;

use relm4::gtk;
use relm4::gtk::prelude::*;
use relm4::gtk::{cairo, gdk};

/// An icon.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Icon {
    /// The letter A with a color bar under it.
    Letters,
    /// A paint bucket with a color bar under it.
    Fill,
    Wrap,
    Merge,
    Conditions,
    Filter,
    Freeze,
    Chart,
    Table,
    /// Borders, with the ones the button sets emphasized.
    All,
    Outer,
    Inner,
    NoBorders,
    Top,
    Right,
    Bottom,
    Left,
    /// Vertical alignment.
    AtTop,
    InMiddle,
    AtBottom,
}

type Polyline = &'static [(f64, f64)];

const TOP: Polyline = &[(2.0, 2.5), (14.0, 2.5)];
const MIDDLE: Polyline = &[(2.0, 8.0), (14.0, 8.0)];
const BOTTOM: Polyline = &[(2.0, 13.5), (14.0, 13.5)];
const LEFT: Polyline = &[(2.5, 2.0), (2.5, 14.0)];
const CENTER: Polyline = &[(8.0, 2.0), (8.0, 14.0)];
const RIGHT: Polyline = &[(13.5, 2.0), (13.5, 14.0)];
/// The gridlines of the border icons.
const GRID: [Polyline; 6] = [TOP, MIDDLE, BOTTOM, LEFT, CENTER, RIGHT];

impl Icon {
    fn lines(self) -> &'static [Polyline] {
        match self {
            Icon::Letters => &[&[(4.0, 11.0), (8.0, 1.5), (12.0, 11.0)], &[(5.5, 8.0), (10.5, 8.0)]],
            Icon::Fill => &[
                &[(5.5, 0.5), (11.5, 6.5), (7.0, 11.0), (2.5, 6.5), (7.0, 2.0)],
                &[(2.5, 6.5), (11.5, 6.5)],
                &[(13.5, 8.0), (13.5, 11.0)],
            ],
            Icon::Wrap => &[
                &[(2.0, 3.5), (14.0, 3.5)],
                &[(2.0, 8.0), (12.0, 8.0), (13.5, 9.0), (13.5, 11.5), (12.0, 12.5), (8.0, 12.5)],
                &[(10.0, 10.5), (8.0, 12.5), (10.0, 14.5)],
                &[(2.0, 12.5), (5.0, 12.5)],
            ],
            Icon::Merge => &[
                &[(2.0, 3.5), (14.0, 3.5), (14.0, 12.5), (2.0, 12.5), (2.0, 3.5)],
                &[(3.5, 8.0), (6.5, 8.0)],
                &[(5.0, 6.5), (6.5, 8.0), (5.0, 9.5)],
                &[(12.5, 8.0), (9.5, 8.0)],
                &[(11.0, 6.5), (9.5, 8.0), (11.0, 9.5)],
            ],
            Icon::Conditions => &[
                &[(2.0, 2.5), (14.0, 2.5), (14.0, 13.5), (2.0, 13.5), (2.0, 2.5)],
                &[(2.0, 8.0), (14.0, 8.0)],
                &[(4.5, 5.2), (8.5, 5.2)],
                &[(4.5, 10.8), (6.0, 12.0), (9.0, 9.3)],
            ],
            Icon::Filter => {
                &[&[(2.0, 2.5), (14.0, 2.5), (9.5, 8.0), (9.5, 12.5), (6.5, 14.0), (6.5, 8.0), (2.0, 2.5)]]
            }
            Icon::Freeze => &[
                TOP,
                LEFT,
                &[(2.0, 5.5), (14.0, 5.5)],
                &[(5.5, 2.0), (5.5, 14.0)],
                &[(8.5, 8.5), (13.5, 13.5)],
                &[(13.5, 8.5), (8.5, 13.5)],
            ],
            Icon::Chart => &[
                BOTTOM,
                LEFT,
                &[(6.0, 8.0), (6.0, 13.0)],
                &[(9.5, 3.5), (9.5, 13.0)],
                &[(13.0, 6.0), (13.0, 13.0)],
            ],
            Icon::Table => &[
                TOP,
                RIGHT,
                BOTTOM,
                LEFT,
                &[(2.0, 4.0), (14.0, 4.0)],
                &[(2.0, 5.5), (14.0, 5.5)],
                &[(2.0, 9.5), (14.0, 9.5)],
                &[(8.0, 5.5), (8.0, 14.0)],
            ],
            Icon::All => &GRID,
            Icon::Outer => &[TOP, RIGHT, BOTTOM, LEFT],
            Icon::Inner => &[MIDDLE, CENTER],
            Icon::NoBorders => &[],
            Icon::Top => &[TOP],
            Icon::Right => &[RIGHT],
            Icon::Bottom => &[BOTTOM],
            Icon::Left => &[LEFT],
            Icon::AtTop => &[TOP, &[(4.0, 5.5), (12.0, 5.5)], &[(4.0, 8.0), (9.0, 8.0)]],
            Icon::InMiddle => &[&[(4.0, 7.0), (12.0, 7.0)], &[(4.0, 9.5), (9.0, 9.5)]],
            Icon::AtBottom => &[BOTTOM, &[(4.0, 8.0), (12.0, 8.0)], &[(4.0, 10.5), (9.0, 10.5)]],
        }
    }

    fn is_border(self) -> bool {
        use Icon::{All, Bottom, Inner, Left, NoBorders, Outer, Right, Top};
        matches!(self, All | Outer | Inner | NoBorders | Top | Right | Bottom | Left)
    }

    fn draw(self, context: &cairo::Context, color: &gdk::RGBA) {
        let strokes = |lines: &[Polyline], alpha: f64| {
            let (red, green, blue) = (color.red(), color.green(), color.blue());
            context.set_source_rgba(red.into(), green.into(), blue.into(), alpha * f64::from(color.alpha()));
            for line in lines {
                line.iter().for_each(|(x, y)| context.line_to(*x, *y));
                // If drawing fails, the icon is simply blank.
                let _ = context.stroke();
            }
        };
        context.set_line_width(1.4);
        if self.is_border() && self != Icon::All {
            strokes(&GRID, 0.25);
        }
        strokes(self.lines(), 1.0);
    }
}

/// Creates an icon widget.
pub(super) fn icon(icon: Icon) -> gtk::DrawingArea {
    drawing_area(16, 16, move |context, color| icon.draw(context, color))
}

/// An icon that shows the active cell's color.
pub(super) struct ColorIcon {
    area: gtk::DrawingArea,
    color: Rc<Cell<Option<gdk::RGBA>>>,
}

impl ColorIcon {
    pub(super) fn new(icon: Icon) -> ColorIcon {
        let color: Rc<Cell<Option<gdk::RGBA>>> = Rc::default();
        let shown = Rc::clone(&color);
        let area = drawing_area(16, 16, move |context, text| {
            icon.draw(context, text);
            paint(context, &shown.get().unwrap_or(*text), (2.0, 12.5, 12.0, 3.0));
        });
        ColorIcon { area, color }
    }

    pub(super) fn widget(&self) -> &gtk::DrawingArea {
        &self.area
    }

    pub(super) fn show(&self, color: Option<gdk::RGBA>) {
        self.color.set(color);
        self.area.queue_draw();
    }
}

/// Creates a color swatch.
pub(super) fn swatch(color: gdk::RGBA) -> gtk::DrawingArea {
    drawing_area(22, 22, move |context, text| {
        paint(context, text, (0.0, 0.0, 22.0, 22.0));
        paint(context, &color, (1.0, 1.0, 20.0, 20.0));
    })
}

/// Creates a widget of this size in pixels. `draw` receives the text color.
pub(crate) fn drawing_area(
    width: i32,
    height: i32,
    draw: impl Fn(&cairo::Context, &gdk::RGBA) + 'static,
) -> gtk::DrawingArea {
    let area = gtk::DrawingArea::builder()
        .content_width(width)
        .content_height(height)
        .halign(gtk::Align::Center)
        .valign(gtk::Align::Center)
        .build();
    area.set_draw_func(move |area, context, _, _| draw(context, &area.style_context().color()));
    area
}

pub(super) fn paint(
    context: &cairo::Context,
    color: &gdk::RGBA,
    (x, y, width, height): (f64, f64, f64, f64),
) {
    context.set_source_rgba(
        color.red().into(),
        color.green().into(),
        color.blue().into(),
        color.alpha().into(),
    );
    context.rectangle(x, y, width, height);
    let _ = context.fill();
}
