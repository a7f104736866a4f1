//! Runs every pair of commands concurrently, in Rust and TypeScript, and checks that user intent is
//! preserved.
//!
//! Every word in a test document is unique. Each user's expected result is taken from how their replica
//! rendered the words before syncing. After syncing, every word must appear exactly once, every changed
//! property must have a value set by one of the users, all other properties must be unchanged, and no markup
//! may be visible. If an edit conflicts with a move or deletion of its table row or column, that row or
//! column is allowed to remain. It may be duplicated only if a conflict marks it.

use std::collections::BTreeSet;

use rustidocs_document::TextDocument;
use rustidocs_document::text::{Delta, VisibleText};
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::{cases, test_seed, test_seeds};

use super::appearance::{Appearance, appearance};
use super::*;

const DOCUMENTS: [&str; 6] = [
    "ant bee cat",
    "## ant bee\n\n**cat** dog",
    "1. ant\n2. bee cat",
    "- [x] ant\n- [ ] bee",
    "> ant bee",
    TABLE,
];

pub(super) const TABLE: &str =
    "| ant | bee | cat |\n| --- | --- | --- |\n| dog | elk | fox |\n| gnu | hen | jay |\n| owl | pig | ram |";

/// A user action, consisting of the selection's anchor and head, a command name, and the text to type after
/// the selection. If there is no command, the text replaces the selection.
type Action = (usize, usize, &'static str, String);

const FORMATS: [&str; 5] = ["bold", "italic", "strike", "code", "link"];

#[derive(Debug)]
struct Round {
    text: &'static str,
    /// Each user's actions. The last user is offline.
    users: Vec<Vec<Action>>,
    /// The users who undo their actions afterward, in the order in which they do so.
    undoing: Vec<usize>,
}

/// The converged text, and whether each user sees a conflict.
type Outcome = (String, Vec<bool>);

struct User {
    document: TextDocument,
    outbox: Vec<Vec<u8>>,
    memory: TableRepairState,
}

/// Returns the changes made by an action, or `None` if the action is not applicable.
fn perform(text: &str, (anchor, head, name, typed): &Action) -> Option<MarkdownEdit> {
    let selection = Selection { anchor: *anchor, head: *head };
    let mut edit = match COMMANDS.iter().find(|(known, _)| known == name) {
        Some((_, command)) => edit(text, selection, *command)?,
        None => MarkdownEdit { text: text.to_owned(), selection, splices: Vec::new() },
    };
    let selected = edit.selection.range();
    edit.replace(if name.is_empty() { selected } else { selected.end..selected.end }, typed);
    Some(edit)
}

/// Returns true if a command moves or deletes cells.
fn moves_or_deletes_cells(name: &str) -> bool {
    name.starts_with("move") || ["deleteRow", "deleteColumn"].contains(&name)
}

impl User {
    fn repair(&mut self, before: &VisibleText, steps: &[Delta], cause: ChangeCause) {
        self.outbox.extend(
            repair(&mut self.document, before, steps, cause, &mut self.memory).unwrap().map(|it| it.update),
        );
        self.outbox.extend(self.document.add_conflicts(self.memory.take_duplicates()).unwrap());
    }
}

/// Brings the last user online, once the others are in sync.
fn reconnect(users: &mut [User]) {
    let [online @ .., offline] = users else { return };
    synchronize(online);
    let before = offline.document.visible().clone();
    let (steps, _) = offline.document.apply(&[&online[0].document.document().snapshot().unwrap()]);
    offline.outbox = vec![yrs::merge_updates_v1(&offline.outbox).unwrap()];
    offline.repair(&before, &steps, ChangeCause::Reconnect);
    synchronize(users);
}

fn synchronize(users: &mut [User]) {
    while users.iter().any(|user| !user.outbox.is_empty()) {
        for sender in 0..users.len() {
            let updates = std::mem::take(&mut users[sender].outbox);
            for update in &updates {
                for (_, user) in users.iter_mut().enumerate().filter(|(index, _)| *index != sender) {
                    let before = user.document.visible().clone();
                    let (steps, _) = user.document.apply(&[update]);
                    user.repair(&before, &steps, ChangeCause::Remote);
                }
            }
        }
    }
}

impl Round {
    /// Returns each user's final text, and whether they see a conflict.
    fn play(&self) -> Vec<(String, bool)> {
        let initial = TextDocument::new(99).unwrap().splice(0, 0, self.text, 0).unwrap().unwrap();
        let mut users = Vec::new();
        for (client, actions) in (1..).zip(&self.users) {
            let mut user = User {
                document: TextDocument::load(client, &initial).unwrap(),
                outbox: Vec::new(),
                memory: TableRepairState::default(),
            };
            for action in actions {
                let edit = perform(&user.document.visible().to_string(), action).unwrap();
                user.memory.record(&user.document, &edit.splices);
                let splices = edit.splices.iter().map(|it| (it.chars.clone(), &it.text[..]));
                user.outbox.extend(user.document.splice_all(splices).unwrap());
            }
            users.push(user);
        }
        reconnect(&mut users);
        for index in &self.undoing {
            let (before, user) = (users[*index].document.visible().clone(), &mut users[*index]);
            if let Some(undone) = user.document.undo().unwrap() {
                user.outbox.push(undone.update);
                user.repair(
                    &before,
                    &undone.steps,
                    ChangeCause::Undo { had_insertions: undone.had_insertions },
                );
                user.outbox = vec![yrs::merge_updates_v1(&user.outbox).unwrap()];
            }
            synchronize(&mut users);
        }
        users
            .iter()
            .map(|it| (it.document.visible().to_string(), !it.document.conflicts().is_empty()))
            .collect()
    }

    fn indents_numbered_item(&self) -> bool {
        self.text.starts_with("1.") && self.users.iter().flatten().any(|action| action.2 == "tab")
    }

    fn restores_removed_heading(&self) -> bool {
        let mut undone = self.undoing.iter().flat_map(|user| &self.users[*user]);
        undone.any(|action| action.2 == "heading2" && lines::at(self.text, action.1).start == 0)
            && self.text.starts_with("## ")
    }

    fn check(&self, (result, has_conflict): &Outcome) -> Result<(), String> {
        let initial = appearance(self.text)?;
        // A heading that is restored before another user's list number shows both changes. No repair can tell
        // it from a numbered heading that was typed on purpose.
        let actual = if self.restores_removed_heading() {
            appearance(&result.replacen("## 1. ", "## ", 1))?
        } else {
            appearance(result)?
        };
        let own_view = |actions: &[Action]| {
            appearance(
                &actions.iter().fold(self.text.to_owned(), |text, it| perform(&text, it).unwrap().text),
            )
        };
        let views = self.users.iter().map(|it| own_view(it)).collect::<Result<Vec<_>, _>>()?;
        // Toggling a property off and back on also counts as a deliberate change.
        let halfway =
            self.users.iter().map(|it| own_view(&it[..it.len() / 2])).collect::<Result<Vec<_>, _>>()?;
        let keys: BTreeSet<_> = views.iter().chain([&initial, &actual]).flat_map(Appearance::keys).collect();
        let actions = || self.users.iter().flatten();
        let cuts = actions().filter(|it| moves_or_deletes_cells(it.2)).count();
        if cuts == 0 && has_conflict.contains(&true) {
            return Err("a conflict was stored".into());
        }
        let may_repeat =
            (actions().count() > 2 || !self.undoing.is_empty()) && !has_conflict.contains(&false);
        for key in keys {
            let exists = (key.0.clone(), "exists");
            let is_deleted =
                initial.contains_key(&exists) && views.iter().any(|it| !it.contains_key(&exists));
            let is_repeated = may_repeat && actual.contains_key(&(key.0.clone(), "repeated"));
            if is_repeated && ["repeated", "align"].contains(&key.1)
                || is_deleted && !actual.contains_key(&exists)
            {
                continue;
            }
            let changers: Vec<_> = (0..views.len())
                .filter(|it| [views[*it].get(key), halfway[*it].get(key)] != [initial.get(key); 2])
                .collect();
            let mut meant: Vec<_> = changers
                .iter()
                // Undoing a move reinserts other users' text as a copy, so those users can no longer undo
                // their edits.
                .filter(|it| !self.undoing.contains(it) || cuts > 0 && **it != self.undoing[0])
                .map(|it| views[*it].get(key))
                .collect();
            // Indenting a numbered item also rewrites its marker, which may override another user's change.
            let is_renumbered = key.1 == "block" && self.indents_numbered_item();
            if changers.is_empty()
                || changers.iter().any(|it| self.undoing.contains(it))
                || is_renumbered
                || is_deleted
            {
                meant.push(initial.get(key));
            }
            // A new word may inherit formatting that another user applied around it.
            let inherits =
                key.0.starts_with('w') && !["exists", "column", "row", "repeated"].contains(&key.1);
            let is_in_code =
                FORMATS.contains(&key.1) && key.1 != "code" && actual.contains_key(&(key.0.clone(), "code"));
            if !inherits && !is_in_code && !meant.contains(&actual.get(key)) {
                return Err(format!("{key:?} is {:?}, not one of {meant:?}", actual.get(key)));
            }
        }
        Ok(())
    }
}

/// Picks a position where the command has an effect and a real user might plausibly run it.
fn action(text: &str, name: &'static str, word: &str, random: &mut Rng) -> Option<(Action, String)> {
    let starts: Vec<_> = appearance(text)
        .ok()?
        .keys()
        .filter(|it| it.1 == "exists")
        .filter_map(|it| text.find(&it.0))
        .collect();
    let start = starts[random.below(starts.len() as u64) as usize];
    let (end, line) = (start + 3, lines::at(text, start));
    let action = match name {
        "tick" => {
            let at = line.start + text[line].find("] ")? - 1;
            (at, at + 1, "", if &text[at..=at] == "x" { " " } else { "x" }.to_owned())
        }
        "type" if random.below(2) == 0 => (start, start, "", format!("{word} ")),
        "type" => (end, end, "", format!(" {word}")),
        _ if FORMATS.contains(&name) => (start, end, name, String::new()),
        _ if moves_or_deletes_cells(name) => (end, end, name, String::new()),
        _ if tables::is_row(&text[line.clone()]) => (end, end, name, format!(" {word}")),
        "enter" | "table" => (line.end, line.end, name, word.to_owned()),
        _ => (end, end, name, String::new()),
    };
    let result = perform(text, &action)?.text;
    appearance(&result).is_ok().then_some((action, result))
}

fn round(seed: u64, names: &[&'static str], documents: &[&'static str]) -> Round {
    let (mut random, count) = (Rng::from_seed(seed), names.len() as u64);
    let text = documents[(seed / count / count) as usize % documents.len()];
    let mut plans = [vec![seed % count], vec![seed / count % count], Vec::new()];
    let mode = random.below(4);
    if mode == 0 {
        plans.swap(1, 2);
        plans[2].push(random.below(count));
    }
    let mut users = Vec::new();
    for (user, plan) in plans.iter().enumerate() {
        let (mut own, mut actions) = (text.to_owned(), Vec::new());
        for (step, name) in plan.iter().enumerate() {
            if let Some((action, result)) =
                action(&own, names[*name as usize], &format!("w{user}{step}"), &mut random)
            {
                own = result;
                actions.push(action);
            }
        }
        users.push(actions);
    }
    let undoing = [&[0][..], &[1], &[0, 1], &[1, 0]][random.below(4) as usize];
    Round { text, users, undoing: if mode == 1 { undoing.to_vec() } else { Vec::new() } }
}

/// Runs the rounds in both apps. Returns the outcomes in Rust and in TypeScript.
fn play_all(rounds: &[Round]) -> Vec<[Outcome; 2]> {
    let inputs = rounds.iter().map(|it| json!({ "text": it.text, "users": it.users, "undoing": it.undoing }));
    let web: Vec<Vec<(String, bool)>> =
        serde_json::from_value(run_in_web_app("play", inputs.collect::<Value>())).unwrap();
    let common = |round: &Round, users: Vec<(String, bool)>| {
        let (mut texts, has_conflict): (Vec<_>, _) = users.into_iter().unzip();
        texts.dedup();
        assert_eq!(texts.len(), 1, "{round:?} diverges: {texts:?}");
        (texts.remove(0), has_conflict)
    };
    rounds.iter().zip(web).map(|(round, web)| [common(round, round.play()), common(round, web)]).collect()
}

#[test]
fn only_conflicting_markup_is_repaired() {
    let at = |at, name, typed: &str| (at, at, name, typed.to_owned());
    let over = |start, end, name, typed: &str| vec![(start, end, name, typed.to_owned())];
    let (rounds, expected): (Vec<_>, Vec<_>) = [
        ("- [ ] a", vec![over(3, 4, "", "x"); 3], "- [x] a"),
        ("Title", vec![vec![at(0, "heading2", "")]; 3], "## Title"),
        ("a b", vec![over(0, 1, "italic", ""); 3], "*a* b"),
        ("a b", vec![over(0, 1, "strike", ""), over(0, 3, "strike", "")], "~~a b~~"),
        ("**a b**", vec![over(2, 3, "bold", ""); 2], "a **b**"),
        ("a\nb", vec![over(0, 3, "code", ""); 2], "```\na\nb\n```"),
        ("- a\n- b", vec![vec![at(7, "tab", "")]; 3], "- a\n  - b"),
        ("1. a\n2. b", vec![vec![at(4, "enter", "c")], vec![at(4, "enter", "d")]], "1. a\n2. c\n2. d\n2. b"),
        (
            "|a|b|\n|-|-|\n|c|d|\n|e|f|",
            vec![vec![at(14, "", "at"), at(16, "tab", "")], vec![at(20, "", "agle"), at(24, "tab", "")]],
            "|a|b|\n|-|-|\n|cat|d|\n|eagle|f|",
        ),
        ("a b c", vec![over(0, 3, "bold", ""), over(2, 5, "strike", "")], "**a ~~b~~** ~~c~~"),
        ("a", vec![over(0, 1, "bold", ""), over(0, 1, "strike", "")], "**~~a~~**"),
        (
            "a",
            vec![over(0, 1, "bold", ""), [over(0, 1, "strike", ""), over(2, 3, "link", "")].concat()],
            "~~[**a**](https://)~~",
        ),
        (
            "|a|b|\n|-|-|\n|-|-|",
            vec![vec![at(1, "columnRight", "")], vec![at(15, "enter", "c")]],
            "|a|  |b|\n|-| --- |-|\n|-|  |-|\n|  |  | c |",
        ),
        ("|a|b|c|\n|-|-|-|\n|d| |e|", vec![over(10, 11, "", ""), vec![]], "|a|b|c|\n|--|-|\n|d| |e|"),
        (
            "|a|b|\n|-|-|\n|c|d|\n|e|f|",
            vec![vec![at(20, "", "😀")], vec![at(20, "moveRowUp", "")]],
            "|a|b|\n|-|-|\n|e😀|f|\n|c|d|",
        ),
        (
            "|a|b|\n|-|-|\n|c|d|",
            vec![vec![at(14, "deleteRow", "")], vec![at(14, "", "at")]],
            "|a|b|\n|-|-|\n|cat|d|",
        ),
        (
            "| a |\n|-|\n| 5 |\n| 10 |",
            vec![vec![at(19, "moveRowUp", "")], over(18, 20, "", "20")],
            "| a |\n|-|\n| 10 |\n| 5 |\n| 20 |",
        ),
        ("|a|b|\n|-|-|", vec![vec![at(2, "deleteColumn", "")], vec![at(4, "deleteColumn", "")]], "\n"),
        ("a b c", vec![over(0, 3, "bold", ""), over(2, 5, "link", "")], "**a** [b c](https://)"),
        ("a b c", vec![over(0, 3, "code", ""), over(2, 5, "bold", "")], "`a b` **c**"),
        ("a b c", vec![over(0, 3, "link", ""), over(2, 5, "link", "")], "[a b](https://) [c](https://)"),
        ("a b", vec![over(0, 1, "italic", ""), over(0, 3, "code", "")], "`a b`"),
        ("a b", vec![over(0, 3, "code", ""), over(0, 1, "link", "")], "`a b`"),
        (
            "1. a\n2. b",
            vec![vec![at(4, "table", "")], vec![at(4, "", "c")]],
            "1. a\n\n|  |  |  |\n| --- | --- | --- |\n|  |  |  |\n\nc\n\n2. b",
        ),
        ("1. a", vec![vec![at(4, "enter", "b")], vec![at(4, "numbers", "")]], "a\n\n2. b"),
        ("1. a\n2. b", vec![vec![at(9, "enter", "c")], vec![at(9, "numbers", "")]], "1. a\nb\n3. c"),
        (
            "- a",
            vec![vec![at(3, "enter", "b")], [over(2, 3, "strike", ""), over(4, 5, "code", "")].concat()],
            "- ~~`a`~~\n- b",
        ),
        (
            "a",
            vec![over(0, 1, "italic", ""), [over(0, 1, "italic", ""), over(1, 2, "link", "")].concat()],
            "*[a](https://)*",
        ),
        (
            "|a|\n|-|\n|b|",
            vec![vec![at(1, "pageBreak", "c")], vec![at(10, "enter", "d")]],
            "|a|\n|-|\n|b|\n| d |\n\n<div style=\"page-break-after: always\"></div>\n\nc",
        ),
        (
            "|a|\n|-|\n|b|",
            vec![vec![at(1, "pageBreak", "c")], vec![at(10, "enter", "d"), at(15, "enter", "e")]],
            "|a|\n|-|\n|b|\n| d |\n| e |\n\n<div style=\"page-break-after: always\"></div>\n\nc",
        ),
        (
            "- a",
            vec![vec![at(3, "enter", "b")], [over(2, 3, "italic", ""), vec![at(4, "", " é")]].concat()],
            "- *a é*\n- b",
        ),
        (
            "a",
            vec![over(0, 1, "strike", ""), [vec![at(0, "", "b ")], over(2, 3, "link", "")].concat()],
            "b [~~a~~](https://)",
        ),
        (
            "**a**",
            vec![
                vec![at(3, "heading3", "")],
                vec![],
                [over(2, 3, "bold", ""), vec![at(1, "heading3", "")]].concat(),
            ],
            "### a",
        ),
        (
            "1. a\n2. b",
            vec![over(8, 9, "strike", ""), vec![], vec![at(9, "list", ""), at(8, "tab", "")]],
            "1. a\n   - ~~b~~",
        ),
        (
            "- a\n- [ ] b",
            vec![over(10, 11, "italic", ""), vec![], vec![at(11, "list", ""), at(7, "tab", "")]],
            "- a\n  - *b*",
        ),
        (
            "a",
            vec![over(0, 1, "link", ""), vec![], [over(0, 1, "bold", ""), over(2, 3, "italic", "")].concat()],
            "**[*a*](https://)**",
        ),
        (".", vec![vec![at(0, "", "**a**")]; 2], "**a****a**."),
        ("## 1. Intro", vec![vec![at(6, "heading3", "")], vec![]], "### 1. Intro"),
        ("## Intro", vec![vec![at(3, "", "1. ")], vec![]], "## 1. Intro"),
        ("- [x] a", vec![vec![at(3, "", "x")], vec![]], "- [xx] a"),
        ("*a*", vec![vec![at(3, "", "*"), at(0, "", "*")], vec![]], "**a**"),
    ]
    .into_iter()
    .map(|(text, users, expected)| (Round { text, users, undoing: Vec::new() }, expected))
    .unzip();
    for (results, expected) in play_all(&rounds).into_iter().zip(expected) {
        assert_eq!(results.map(|(text, _)| text), [expected; 2]);
    }
}

#[test]
fn undoing_an_alignment_keeps_a_concurrent_centering() {
    let align = |name| vec![(1, 1, name, String::new())];
    let orders = [
        (vec![align("alignRight"), align("alignCenter"), vec![]], vec![0]),
        (vec![align("alignCenter"), align("alignRight"), vec![]], vec![1]),
        (vec![align("alignRight"), vec![], align("alignCenter")], vec![0]),
        (vec![align("alignRight"), align("alignRight"), align("alignCenter")], vec![0, 1]),
    ];
    let rounds = orders.map(|(users, undoing)| Round { text: "|a|\n|---|", users, undoing });
    for (round, results) in rounds.iter().zip(play_all(&rounds)) {
        assert_eq!(results.map(|(text, _)| text), ["|a|\n|:---:|"; 2], "{round:?}");
    }
}

#[test]
fn long_text_is_not_moved_with_a_delimiter() {
    let rounds = [200, 201].map(|length| Round {
        text: "- a",
        users: vec![
            vec![(3, 3, "enter", "b".into())],
            vec![(2, 3, "italic", String::new()), (4, 4, "", "c".repeat(length))],
        ],
        undoing: Vec::new(),
    });
    let [short, long] = &play_all(&rounds)[..] else { panic!("expected two rounds") };
    for app in 0..2 {
        assert_eq!(short[app].0, format!("- *a{}*\n- b", "c".repeat(200)));
        assert_eq!(long[app].0, format!("- *a\n- b{}*", "c".repeat(201)));
    }
}

fn command_names() -> Vec<&'static str> {
    COMMANDS.iter().map(|(name, _)| *name).chain(["type", "tick"]).collect()
}

#[test]
fn every_pair_of_concurrent_commands_preserves_user_intent() {
    check_rounds(&command_names(), &DOCUMENTS, cases(None, Some(30_000)));
}

#[test]
fn table_commands_keep_cells_aligned() {
    let mut names = command_names();
    names.retain(|it| {
        moves_or_deletes_cells(it)
            || it.starts_with("row")
            || it.starts_with("column")
            || ["type", "tab", "bold"].contains(it)
    });
    check_rounds(&names, &[TABLE], Some(cases(300, 30_000)));
}

/// Runs `count` rounds of concurrent edits by two users. If `count` is omitted, tests every pair of commands
/// once per document.
fn check_rounds(names: &[&'static str], documents: &[&'static str], count: Option<usize>) {
    let first = test_seed();
    let pairs = (names.len().pow(2) * documents.len()) as u64;
    let seeds = first..if count.is_some() { u64::MAX } else { first + pairs };
    let rounds: Vec<_> = seeds
        .map(|seed| round(seed, names, documents))
        .filter(|it| it.users.iter().filter(|it| !it.is_empty()).count() > 1)
        .take(count.unwrap_or(usize::MAX))
        .collect();
    check_all(&rounds);
}

#[test]
fn concurrent_repairs_converge() {
    let at = |at, name, typed: &str| (at, at, name, typed.to_owned());
    let rounds = [
        [at(5, "", " w00"), at(5, "deleteColumn", ""), at(33, "rowBelow", " w21")],
        [at(71, "columnLeft", " w00"), at(77, "moveRowUp", ""), at(71, "deleteRow", "")],
        [at(71, "moveRowUp", ""), at(57, "deleteRow", ""), at(57, "columnLeft", " w21")],
        [at(65, "moveRowDown", ""), at(77, "deleteRow", ""), at(11, "columnRight", " w21")],
        [at(51, "columnLeft", " w00"), at(77, "rowAbove", " w20"), at(86, "deleteRow", "")],
        [at(97, "moveRowUp", ""), at(91, "columnRight", " w20"), at(77, "moveRowUp", "")],
        [at(97, "columnRight", " w00"), at(91, "moveRowUp", ""), at(57, "deleteRow", "")],
        [at(97, "columnRight", " w00"), at(57, "deleteRow", ""), at(51, "moveRowDown", "")],
    ];
    check_all(&rounds.map(|[online, offline @ ..]| Round {
        text: TABLE,
        users: vec![vec![online], vec![], offline.into()],
        undoing: vec![],
    }));
}

fn check_all(rounds: &[Round]) {
    let mut failures = Vec::new();
    for (round, results) in rounds.iter().zip(play_all(rounds)) {
        let check = |(app, result): (&str, &Outcome)| {
            Some(format!("{round:?} in {app}: {result:?}: {}\n", round.check(result).err()?))
        };
        failures.extend(["Rust", "TypeScript"].into_iter().zip(&results).find_map(check));
    }
    assert!(
        failures.is_empty(),
        "{} of {} rounds fail:\n{}",
        failures.len(),
        rounds.len(),
        failures.concat()
    );
}

#[test]
fn table_rewritten_by_a_script_is_not_modified() {
    for seed in test_seeds(500, 20_000) {
        let mut random = Rng::from_seed(seed);
        let mut pick = |count: usize| random.below(count as u64) as usize;
        let mut grid = vec![vec!["name", "size", "note"], vec!["---"; 3]];
        grid.extend((0..4).map(|_| Vec::from_iter((0..3).map(|_| ["", "1", "2", "Ann", "Ann 1"][pick(5)]))));
        let render = |grid: &[Vec<&str>]| {
            String::from_iter(grid.iter().map(|row| format!("| {} |\n", row.join(" | "))))
        };
        let mut document = TextDocument::new(1).unwrap();
        document.splice(0, 0, &render(&grid), 0).unwrap();
        for _ in 0..2 {
            let (row, column) = (2 + pick(grid.len() - 2), pick(grid[0].len()));
            match pick(6) {
                0 => drop(grid.remove(row)),
                1 => grid.iter_mut().for_each(|cells| _ = cells.remove(column)),
                2 => grid.iter_mut().for_each(|cells| cells.swap(0, column)),
                3 => grid.iter_mut().for_each(|cells| cells.insert(column + 1, cells[0])),
                4 => grid.swap(2, row),
                _ => grid[row][column] = "new",
            }
        }
        let (before, after) = (document.visible().clone(), render(&grid));
        let mut script = TextDocument::load(2, &document.document().snapshot().unwrap()).unwrap();
        let old = before.to_string();
        // The service also diffs word by word.
        let words = [&old, &after].map(|text| {
            Vec::from_iter(
                text.as_bytes().chunk_by(|a, b| a.is_ascii_whitespace() == b.is_ascii_whitespace()),
            )
        });
        let bytes = |side: usize, of: std::ops::Range<usize>| {
            words[side][..of.start].concat().len()..words[side][..of.end].concat().len()
        };
        let mut at = 0;
        let hunks = similar::capture_diff_slices(similar::Algorithm::Myers, &words[0], &words[1])
            .into_iter()
            .filter_map(|it| {
                let (range, text) =
                    (at..at + bytes(0, it.old_range()).len(), &after[bytes(1, it.new_range())]);
                at += text.len();
                (it.tag() != similar::DiffTag::Equal).then_some((range, text))
            });
        let Some(update) = script.splice_all(hunks).unwrap() else { continue };
        let (steps, _) = document.apply(&[&update]);
        repair(&mut document, &before, &steps, ChangeCause::Reconnect, &mut TableRepairState::default())
            .unwrap();
        assert_eq!(document.visible().to_string(), after, "seed {seed}: {old:?} {steps:?}");
    }
}
