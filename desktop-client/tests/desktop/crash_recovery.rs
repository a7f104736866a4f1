//! Kills every process, including the desktop apps, while users are typing, and then restarts everything.
//!
//! The test records the words that appeared in each user's window. If the window reported them as *saved*,
//! they must be in the cluster. Unsaved words must be recovered from the killed window's journal when the
//! user reopens the document.

use std::collections::BTreeSet;

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::{cases, test_seed, wait};

use crate::accessibility::AccessibilityTree;
use crate::backend::Backend;
use crate::desktop::{AppWindow, Desktop};

/// Number of rounds in an extended test run. Each round kills all processes once.
const ROUNDS_MAX: usize = 10;
/// Number of rounds in a normal run: one per kill mode.
const ROUNDS: usize = 2;
/// Number of words each user types before waiting for a save.
const BURST: usize = 3;
/// Maximum number of words typed after the initial burst. The processes are killed before the last word.
const WORDS_MAX: usize = 300;

/// The document's authors, in window order.
const PEOPLE: [&str; 2] = ["ana", "ben"];
/// The user who edits a spreadsheet concurrently.
const CLERK: &str = "carl";
/// The column that the spreadsheet user fills in each round.
const COLUMNS: [&str; ROUNDS_MAX] = ["A", "B", "C", "D", "E", "F", "G", "H", "I", "J"];
const NODES: usize = 3;

/// The words that a user typed and that appeared in their window.
#[derive(Default)]
struct ObservedWords {
    /// Words visible when the window reported all changes saved.
    saved: BTreeSet<String>,
    /// Words that were visible for a while before the processes were killed, whether or not they were saved.
    kept: BTreeSet<String>,
}

#[test]
fn edits_are_recovered_after_killing_everything() {
    let seed = test_seed();
    println!("seed {seed}");
    let mut rng = Rng::from_seed(seed);
    let mut desktop = Desktop::new(Backend::with_nodes(NODES));
    let mut seen = PEOPLE.map(|_| ObservedWords::default());
    let (mut filled, mut by_journal) = (BTreeSet::new(), 0);
    for round in 0..cases(ROUNDS, ROUNDS_MAX) {
        let windows = PEOPLE.map(|person| desktop.window(person, "minutes"));
        let clerk = desktop.sheet(CLERK, "ledger");
        for window in &windows {
            window.wait_for("every user's text appears", |screen| {
                seen.iter().all(|seen| contains_all(screen, &seen.kept))
            });
            window.wait_for_label("All changes saved");
        }
        type_burst(&windows, round, &mut seen);
        fill_some_cells(&clerk, round, &mut filled);

        let word = |number: usize, place: usize| match PEOPLE.get(place) {
            Some(person) => format!("{} ", word(person, round, BURST + number)),
            None => format!("{}\n", word(CLERK, round, BURST + number)),
        };
        let typing = desktop.type_round_robin(&[&windows[0], &windows[1], &clerk], word, WORDS_MAX);
        observe_typing(&windows, round, &mut seen);
        kill_everything(&mut desktop, windows, clerk, round, &mut seen, &mut rng);
        drop(typing);

        start_servers(&mut desktop, &mut rng);
        // No window is open yet, so none can resend data that the cluster lost.
        let text = read(&desktop, "minutes/content?as=text");
        let cells = read(&desktop, "ledger/content?as=csv");
        let lost = missing_words(&cells, &filled);
        assert!(lost.is_empty(), "seed {seed}, round {round}: saved, and gone: {lost:?}\n{cells}");
        for seen in &seen {
            let lost = missing_words(&text, &seen.saved);
            assert!(lost.is_empty(), "seed {seed}, round {round}: saved, and gone: {lost:?}\n{text}");
            by_journal += missing_words(&text, &seen.kept).len();
        }
    }
    let windows = PEOPLE.map(|person| desktop.window(person, "minutes"));
    for window in &windows {
        window.wait_for("every user's text appears", |screen| {
            seen.iter().all(|seen| contains_all(screen, &seen.kept))
        });
        window.wait_for_label("All changes saved");
    }
    let counts = seen.each_ref().map(|seen| (seen.saved.len(), seen.kept.len()));
    println!("words saved and seen: {counts:?}; of these only in a journal after a kill: {by_journal}");
    assert!(by_journal > 0, "no kill happened while an edit was unsent");
}

/// Has each user type a few words and wait until they are saved. The users take turns, because otherwise
/// remote characters could arrive at the end of the text and the new input would start in the middle of a
/// word.
fn type_burst(windows: &[AppWindow], round: usize, seen: &mut [ObservedWords]) {
    for (place, (window, person)) in windows.iter().zip(PEOPLE).enumerate() {
        window.wait_for("every user's text appears", |screen| {
            seen.iter().all(|seen| contains_all(screen, &seen.kept))
        });
        window.press(&["ctrl+End"]);
        let burst: BTreeSet<String> = (0..BURST).map(|number| word(person, round, number)).collect();
        window.type_text(&burst.iter().map(|word| format!("{word} ")).collect::<String>());
        window.wait_for("the burst of text appears", |screen| contains_all(screen, &burst));
        // The status label is checked after the words appear, so it confirms that they are saved.
        window.wait_for_label("All changes saved");
        seen[place].saved.extend(burst.iter().cloned());
        seen[place].kept.extend(burst);
    }
}

/// Simulates the spreadsheet user filling in the first cells of this round's column, and waits until they are
/// saved.
fn fill_some_cells(clerk: &AppWindow, round: usize, filled: &mut BTreeSet<String>) {
    clerk.wait_for_label("All changes saved");
    let column = COLUMNS[round];
    clerk.go_to(&format!("{column}1"));
    for number in 0..BURST {
        let word = word(CLERK, round, number);
        clerk.type_text(&word);
        clerk.wait_for("the cell's text appears", |screen| {
            screen.entry("Formula bar").as_deref() == Some(&word)
        });
        clerk.press(&["Return"]);
        filled.insert(word);
    }
    let next = format!("{column}{}: empty", BURST + 1);
    clerk.wait_for("the next cell is active", |screen| screen.sheet().as_deref() == Some(&next));
    clerk.wait_for_label("All changes saved");
}

fn read(desktop: &Desktop, document: &str) -> String {
    wait::until_some("the document is read", || {
        let answer = desktop.backend.service.get(&format!("/documents/{document}"))?;
        answer.starts_with("HTTP/1.1 200").then_some(answer)
    })
}

/// Waits for new words to appear in each window, and then waits for one more word. This ensures that the
/// earlier words have been passed to the journal.
fn observe_typing(windows: &[AppWindow], round: usize, seen: &mut [ObservedWords]) {
    for ((window, seen), person) in windows.iter().zip(seen).zip(PEOPLE) {
        let typed = |screen: &AccessibilityTree| {
            let text = screen.text().unwrap_or_default();
            let words = (0..BURST + WORDS_MAX).map(|number| word(person, round, number));
            words.filter(|word| text.contains(word.as_str())).collect::<BTreeSet<_>>()
        };
        let words =
            typed(&window.wait_for("more words appear", |screen| !typed(screen).is_subset(&seen.kept)));
        seen.kept.extend(words);
        window.wait_for("another word appears", |screen| !typed(screen).is_subset(&seen.kept));
    }
}

/// Kills all processes with SIGKILL, in random order. In every other round, the servers are killed first
/// while typing continues, so the apps crash with edits that only exist locally.
fn kill_everything(
    desktop: &mut Desktop,
    windows: [AppWindow; 2],
    clerk: AppWindow,
    round: usize,
    seen: &mut [ObservedWords],
    rng: &mut Rng,
) {
    let mut servers: Vec<usize> = (0..=NODES).collect();
    if round % 2 == 1 {
        shuffle(&mut servers, rng);
        servers.drain(..).for_each(|server| kill_server(desktop, server));
        // The first words to appear may have reached the servers before the kill, but later words cannot
        // have.
        observe_typing(&windows, round, seen);
        observe_typing(&windows, round, seen);
    }
    let mut victims: Vec<Victim> = servers.into_iter().map(Victim::Server).collect();
    victims.extend(windows.into_iter().chain([clerk]).map(Victim::Window));
    shuffle(&mut victims, rng);
    for victim in victims {
        match victim {
            Victim::Server(server) => kill_server(desktop, server),
            Victim::Window(window) => window.kill(),
        }
    }
}

enum Victim {
    /// A node index, or `NODES` for the document service.
    Server(usize),
    Window(AppWindow),
}

fn kill_server(desktop: &mut Desktop, server: usize) {
    if server < NODES {
        desktop.backend.cluster.node_mut(server).kill();
    } else {
        desktop.backend.service.kill();
    }
}

fn start_servers(desktop: &mut Desktop, rng: &mut Rng) {
    let mut nodes: Vec<usize> = (0..NODES).collect();
    shuffle(&mut nodes, rng);
    for node in nodes {
        desktop.backend.cluster.node_mut(node).start();
    }
    desktop.backend.cluster.wait_until_healthy();
    desktop.backend.service.start();
}

fn shuffle<T>(items: &mut [T], rng: &mut Rng) {
    for last in (1..items.len()).rev() {
        items.swap(last, rng.below(last as u64 + 1) as usize);
    }
}

/// Generates a unique word for this user. No generated word is a substring of another.
fn word(person: &str, round: usize, number: usize) -> String {
    format!("{person}{round}-{number}.")
}

fn missing_words<'a>(text: &str, words: &'a BTreeSet<String>) -> Vec<&'a String> {
    words.iter().filter(|word| !text.contains(word.as_str())).collect()
}

fn contains_all(screen: &AccessibilityTree, words: &BTreeSet<String>) -> bool {
    screen.text().is_some_and(|text| missing_words(&text, words).is_empty())
}
