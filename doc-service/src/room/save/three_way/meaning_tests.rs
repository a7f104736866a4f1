//! Merges generated changes to a list of invoices, and checks the result against what both sides meant.

use rustidocs_document::TextDocument;
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::test_seed;

use super::*;
use crate::room::save::changes;

const CASES: usize = 600;
const NAMES: [&str; 8] = ["Ana", "Ben", "Carl", "Dora", "Eve", "Finn", "Gus", "Hana"];
const FEES: [&str; 3] = ["100", "175", "250"];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Invoice {
    name: &'static str,
    status: &'static str,
    fee: &'static str,
}

/// Ways to write the same list, with as much repetition as possible.
#[derive(Debug, Clone, Copy)]
enum Layout {
    Table,
    NumberedTable,
    Checklist,
    Sections,
    Paragraphs,
    OneLine,
}

impl Layout {
    const ALL: [Layout; 6] = [
        Layout::Table,
        Layout::NumberedTable,
        Layout::Checklist,
        Layout::Sections,
        Layout::Paragraphs,
        Layout::OneLine,
    ];

    fn format(self, invoices: &[Invoice]) -> String {
        let format = |(number, Invoice { name, status, fee }): (usize, &Invoice)| match self {
            Layout::Table => format!("| {name} | {status} | {fee} |\n"),
            Layout::NumberedTable => format!("| {number} | {name} | {status} | {fee} |\n"),
            Layout::Checklist => format!("- [{status}] {name} owes {fee}\n"),
            Layout::Sections => format!("## {name}\nstatus: {status}\nfee: {fee}\n"),
            Layout::Paragraphs => {
                format!("## {name}\n\nThe invoice is {status} now.\n\nIt is for {fee} euros.\n\n")
            }
            Layout::OneLine => format!("{name} is {status} with {fee} euros; "),
        };
        String::from_iter((1..).zip(invoices).map(format))
    }

    /// Reads the invoices back. Returns `None` if the text is not a well-formed list.
    fn parse(self, text: &str) -> Option<Vec<Invoice>> {
        let find_all = |known: &[&'static str]| {
            Vec::from_iter(
                lines::terms(text).filter_map(|term| known.iter().copied().find(|word| *word == term)),
            )
        };
        let fields = find_all(&NAMES).into_iter().zip(find_all(&["open", "paid"])).zip(find_all(&FEES));
        let invoices = Vec::from_iter(fields.map(|((name, status), fee)| Invoice { name, status, fee }));
        let words =
            |text: &str| Vec::from_iter(lines::terms(text).filter(|term| term.len() > 1).map(str::to_owned));
        (words(&self.format(&invoices)) == words(text)).then_some(invoices)
    }
}

fn pick(rng: &mut Rng, count: usize) -> usize {
    rng.below(count as u64) as usize
}

/// Makes one or two changes. `newcomer` is the name that this side can add.
fn change(rng: &mut Rng, base: &[Invoice], newcomer: &'static str) -> Vec<Invoice> {
    let mut list = base.to_vec();
    let mut unused = Some(newcomer);
    for _ in 0..=pick(rng, 2) {
        let at = pick(rng, list.len());
        match pick(rng, 9) {
            0..=2 => list[at].status = "paid",
            3 => list[at].fee = FEES[pick(rng, FEES.len())],
            4 => list.reverse(),
            5 => list.sort_by_key(|invoice| (invoice.fee, invoice.status)),
            6 => {
                let moved = list.remove(at);
                list.insert(pick(rng, list.len() + 1), moved);
            }
            // Replacing one invoice with another is indistinguishable from correcting its name.
            7 if list.len() == base.len() && unused.take().is_some() => _ = list.remove(at),
            _ => {
                if let Some(name) = unused.take() {
                    list.insert(at, Invoice { name, status: "open", fee: FEES[0] });
                }
            }
        }
    }
    list
}

/// Returns the invoices that both sides meant, sorted by name, or `None` if they contradict each other.
fn intended(base: &[Invoice], current: &[Invoice], written: &[Invoice]) -> Option<Vec<Invoice>> {
    fn either<T: PartialEq>(base: T, current: T, written: T) -> Option<T> {
        if current == base || current == written {
            Some(written)
        } else {
            (written == base).then_some(current)
        }
    }

    let mut invoices = Vec::new();
    for name in NAMES {
        match [base, current, written].map(|list| list.iter().copied().find(|invoice| invoice.name == name)) {
            [Some(base), Some(current), Some(written)] => invoices.push(Invoice {
                name,
                status: either(base.status, current.status, written.status)?,
                fee: either(base.fee, current.fee, written.fee)?,
            }),
            [base, current, written] => invoices.extend(either(base, current, written)?),
        }
    }
    Some(invoices)
}

#[test]
fn merge_without_a_conflict_is_what_both_sides_meant() {
    let mut rng = Rng::from_seed(test_seed());
    let mut wrong = Vec::new();
    for layout in Layout::ALL {
        let mut merged_count = 0;
        for _ in 0..CASES {
            let invoice = |name: &&'static str| Invoice {
                name,
                status: ["open", "open", "paid"][pick(&mut rng, 3)],
                fee: FEES[pick(&mut rng, FEES.len())],
            };
            let base = Vec::from_iter(NAMES[..5].iter().map(invoice));
            let current = change(&mut rng, &base, "Gus");
            let written = change(&mut rng, &base, "Hana");

            let texts = [&base, &current, &written].map(|list| layout.format(list));
            let merged = merge(&texts[0], &texts[1], &texts[2]);
            if !merged.conflicts.is_empty() {
                continue;
            }
            merged_count += usize::from(current != base && written != base);
            let mut found = layout.parse(&merged.text);
            found.iter_mut().for_each(|invoices| invoices.sort());
            if found.is_none() || found != intended(&base, &current, &written) {
                wrong.push(format!("{texts:?} became {:?}", merged.text));
            }
        }
        println!("{layout:?}: merged {merged_count} of {CASES}");
        assert!(merged_count > CASES / 15, "{layout:?}: only {merged_count} merges had no conflict");
    }
    let samples = Vec::from_iter(wrong.iter().step_by(wrong.len() / 20 + 1).cloned());
    assert!(wrong.is_empty(), "{} wrong merges, such as:\n{}", wrong.len(), samples.join("\n"));
}

#[test]
fn edit_follows_its_line_in_every_order() {
    let base = Vec::from_iter(NAMES[..4].iter().map(|name| Invoice { name, status: "open", fee: "100" }));
    let mut paid = base.clone();
    paid[1].status = "paid";
    for layout in [Layout::Table, Layout::Checklist, Layout::Sections, Layout::Paragraphs] {
        for order in [[3, 2, 1, 0], [0, 3, 2, 1], [1, 0, 2, 3], [1, 2, 3, 0], [3, 0, 1, 2], [2, 3, 0, 1]] {
            let reorder = |list: &[Invoice]| layout.format(&order.map(|at| list[at]));
            let sides = [layout.format(&paid), reorder(&base)];
            for [current, written] in [[&sides[0], &sides[1]], [&sides[1], &sides[0]]] {
                let merged = merge(&layout.format(&base), current, written);
                assert_eq!((merged.text, merged.conflicts), (reorder(&paid), vec![]), "{layout:?} {order:?}");
            }
        }
    }
}

#[test]
fn keystroke_in_flight_never_lands_in_another_row() {
    let base = "| Ana | open |\n| Ben | open |\n| Carl | open |\n| Dora | open |\n";
    let written = "| Ana | open |\n| Dora | open |\n| Carl | open |\n| Ben | open |\n";
    for typed in ["open", "pai"] {
        let current = base.replace("Ben | open", &format!("Ben | {typed}"));
        let mut user = TextDocument::new(1).unwrap();
        user.splice(0, 0, &current, 0).unwrap();
        let mut service = TextDocument::load(2, &user.document().snapshot().unwrap()).unwrap();

        let Merged { text, hunks, .. } = merge(base, &current, written);
        let update = changes::apply(&mut service, &text, &hunks).unwrap().unwrap();
        user.splice(current.find("Ben").unwrap() + "Ben | ".len() + typed.len(), 0, "d", 0).unwrap();
        user.apply(&[&update]);

        let result = user.visible().to_string();
        for row in ["| Ana | open |", "| Carl | open |", "| Dora | open |"] {
            assert!(result.contains(row), "{result}");
        }
        // The row that the user is known to be editing stays in place.
        assert!(typed == "open" || result.contains("| Ben | paid |"), "{result}");
    }
}
