//! Measures the cost of a keystroke, a cell entry and a sort, for the author and for one other user.
//!
//!     cargo run --release -p rustidocs-editor --example edit_cost
//!
//! Prints the elapsed times as JSON. The program has one thread and never waits, so on an idle machine they
//! equal its CPU time. Recalculation and drawing are not included.

use std::error::Error;
use std::time::{Duration, Instant};

use rustidocs_document::TextDocument;
use rustidocs_editor::{Command, EditorUser, apply};
use rustidocs_sheet::SheetDocument;
use serde_json::{Value, json};

const KEYSTROKES: u32 = 10_000;
const ENTRIES: u32 = 5_000;
const ROWS: u32 = 50_000;
const ROWS_PER_PASTE: u32 = 10_000;

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// Two replicas of a workbook.
struct Users {
    author: SheetDocument,
    other: SheetDocument,
    user: EditorUser,
}

fn main() -> Result<()> {
    let keystroke = type_text()? / KEYSTROKES;

    let mut users = Users::with_list()?;
    let sort = users.run(json!({"do": "sort", "range": "A1", "by": [{"column": "B"}], "header": false}))?;
    let mut entries = Duration::ZERO;
    for row in 1..=ENTRIES {
        entries += users.run(json!({"do": "type", "cell": format!("C{row}"), "text": "17"}))?;
    }

    let microseconds = |time: Duration| time.as_secs_f64() * 1e6;
    let times = json!({
        "keystroke_us": microseconds(keystroke),
        "cell_entry_us": microseconds(entries / ENTRIES),
        "sort_us": microseconds(sort),
    });
    println!("{times}");
    Ok(())
}

/// Types a long text, and deletes every tenth character.
fn type_text() -> Result<Duration> {
    let mut author = TextDocument::new(1)?;
    let mut other = TextDocument::new(2)?;
    let started = Instant::now();
    for count in 1..=KEYSTROKES {
        let end = author.visible().len();
        let now_ms = u64::from(count) * 100;
        let update = if count.is_multiple_of(10) {
            author.splice(end - 1, 1, "", now_ms)?
        } else {
            author.splice(end, 0, if count.is_multiple_of(6) { " " } else { "x" }, now_ms)?
        };
        other.apply(&[&update.ok_or("the keystroke changed nothing")?]).1.remove(0)?;
    }
    Ok(started.elapsed())
}

impl Users {
    /// Creates a list with a name and three numbers in each row.
    fn with_list() -> Result<Users> {
        let author = SheetDocument::new(1)?;
        let other = SheetDocument::load(2, &author.document().snapshot()?)?;
        let mut users = Users { author, other, user: EditorUser::writer("Ana") };
        for first in (0..ROWS).step_by(ROWS_PER_PASTE as usize) {
            let record = |row: u32| format!("item {row}\t{}\t{}\t{row}\n", row * 7919 % ROWS, row % 100);
            let text: String = (first..first + ROWS_PER_PASTE).map(record).collect();
            users.run(json!({"do": "paste", "range": format!("A{}", first + 1), "text": text}))?;
        }
        Ok(users)
    }

    /// Runs a command and sends it to the other replica. Returns the time that both took.
    fn run(&mut self, command: Value) -> Result<Duration> {
        let command = Command::from_app(&command)?;
        let started = Instant::now();
        let outcome = apply(&mut self.author, &Default::default(), &mut self.user, command)?;
        for update in &outcome.edit.updates {
            self.other.apply(&[update]).1.remove(0)?;
        }
        Ok(started.elapsed())
    }
}
