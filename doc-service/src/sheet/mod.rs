//! Spreadsheets in browsers. A browser gets what the visible cells show, and sends what the person does.
//!
//! For each sheet document with browsers there is one task. It joins the room of the document like any
//! client, and holds one replica of the document with its calculator. So a browser shows the same as a
//! window, computed by the same code.
//!
//! # Layout
//!
//! - [`socket`]: the WebSocket of one browser. [`screen`]: what waits to be sent to it.
//!   [`pages`]: the newest connection of each page.
//! - [`open`]: the sheets that are open in browsers. [`actor`]: the task of one sheet.
//! - [`live`]: the state of one sheet: requests go in, edits and frames come out. It has no socket.
//!   `live::acting`: the actions of people.
//! - [`viewer`]: the state of one browser. [`request`]: messages from it. [`frame`]: messages to it.
//! - [`people`]: the selections of others. [`summary`]: sums of a selection. [`search`]: finds cells.
//! - [`tables`]: messages about sorting, filters and lines. [`charts`]: pictures of charts.
//! - [`link`]: the membership in the room of the document.
//!
//! # The protocol
//!
//! The address is `/sheets/ID`. All messages are JSON objects in text frames. Rows, columns and sheets have
//! ids, which stay the same when somebody inserts a row above. A cell is `[row, column]`. Each of both is
//! an id, or a position from 0 for lines that the browser does not know. An area is a list of two opposite
//! cells, with the active one first.
//!
//! The query may have `token`, [`pulse=1`](shared::protocol::pulse), and the id of the [`page`](pages).
//!
//! ## From the browser
//!
//! | `do` | other fields |
//! |---|---|
//! | `person` | `name`, `color`, `locale` (`es_ES`), `year`: numbers and dates are read in this way. `dark` |
//! | `look` | `sheet`, `rows`, `cols`: the visible positions, each `[first, end]` |
//! | `select` | `sheet`, `area`. The answer has the content of the active cell, and `summary` |
//! | `find` | `text`, `back`, `here`: the next cell that shows it. The answer is a selection and `found` |
//! | `replace` | `sheet`, `text`, `with`, and `at` for only one cell. The answer is `replaced` |
//! | `go` | `name`: of a cell (`B7`, `Sheet2!B7`), or a name for cells. The answer is a selection |
//! | `name_cells`, `define_name` | `sheet`, `name`, and `area` or `formula`. An empty formula removes it |
//! | `jump` | `way` (`up`, `down`, `left`, `right`), `extend`. The answer is a selection |
//! | `type` | `sheet`, `at`, `text` |
//! | `clear`, `bold`, `italic`, `underline`, `strike` | `sheet`, `area` |
//! | `merge`, `unmerge` | `sheet`, `area`. A note tells if cells were emptied |
//! | `format` | `sheet`, `area`, `change`: a `StyleChange`, such as `{"fill":"#fbd3d3"}` |
//! | `add_rule` | `sheet`, `area`, `test`, `values` as they are typed, `style`: a conditional format |
//! | `remove_rule` | `sheet`, `rule` |
//! | `fill` | `sheet`, `area`, `axis`: copies the first of the `rows` or `cols` into the others |
//! | `insert`, `delete`, `hide`, `show` | `sheet`, `area`, `axis`: its `rows` or `cols` |
//! | `resize` | `sheet`, `area`, `axis`, `pixels` |
//! | `note`, `delete_notes` | `sheet`, and `at`, `text` or `area`. Everybody writes a part of their own |
//! | `choices` | `sheet`, `area`, `source`: words with commas, or `=A1:A9`; `strict` refuses other content |
//! | `add_sheet`, `delete_sheet` | `sheet` |
//! | `rename_sheet` | `sheet`, `name` |
//! | `insert_chart` | `sheet`, `area`: the cells that it draws |
//! | `change_chart` | `sheet`, `chart`, and what changes: `kind`, `title`, `area`, `layout`, `at`, `size` |
//! | `delete_chart` | `sheet`, `chart` |
//! | `undo`, `redo` | for one's own last action |
//! | `copy` | `sheet`, `area`, `cut`. The answer has the forms for the clipboard, or for paper with `print` |
//! | `paste` | `sheet`, `area`, `text`, `html`: the forms that the clipboard has |
//! | `table` | sorting, filters, series, and more about lines: see [`tables`] |
//! | `sync` | `mark`. The answer is `synced`, when everything before it is answered |
//!
//! `find` and `replace` may have `match_case`, `whole_cell`, `formulas` and `all_sheets`, which are true or
//! false.
//!
//! An action has a number `n`, which grows. The service answers with `done` and `saved`.
//!
//! Messages are carried out in their order. Copying, sorting and filtering wait until the formulas are
//! computed.
//!
//! ## To the browser
//!
//! There is one kind of message. It has only the fields that have changed, see [`frame::Frame`]. The service
//! makes the next one when the last one was sent. So a slow browser gets the latest state, and not a queue.
//!
//! `done` is the number of the last action that was carried out or refused. `saved` is the number of the last
//! one that is saved: on the disk of every server that could take over.

mod actor;
mod bounds;
pub mod charts;
pub mod frame;
mod link;
pub mod live;
pub mod open;
pub mod pages;
mod people;
pub mod request;
pub mod screen;
mod search;
pub mod socket;
mod summary;
pub mod tables;
pub mod viewer;

pub use open::OpenSheets;
