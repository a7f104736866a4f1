//! What the API clients do. Each workload repeats a round in which two clients write at once, or one client
//! writes from an outdated base.

use std::sync::Barrier;
use std::sync::atomic::Ordering;
use std::thread;

use rustidocs_runtime::rng::{Rng, random_id};
use rustidocs_runtime::time::Instant;

use super::Clause;
use super::client::Client;
use super::document::{Document, Sheet, values};
use super::edit::{Base, Change, Edit, Locate, offset_of};
use super::run::{Phase, Run, Stuck, pick};
use super::subscriber::SOCKET_SUBSCRIBER;
use super::transport::{Answer, Transport, set};

/// Number of rounds that each workload must complete in each document. A round only counts if its writes
/// really collided, and all of them were answered.
const ROUNDS_MIN: usize = 3;
/// Number of attempts that a workload has to complete these rounds once there are no more faults.
const CALM_ROUNDS_MAX: usize = 30;
/// Number of edits that a client sends without waiting for an answer.
const PIPELINE_DEPTH: usize = 6;
/// Maximum number of words in the list that is edited by offset.
const LIST_WORDS_MAX: usize = 4;
/// The error codes that tell a client that someone else has changed its word.
const CONFLICT_CODES: [&str; 2] = ["edit_conflict", "no_match"];

#[derive(Debug, Clone, Copy)]
pub(super) enum Workload {
    /// Two clients pipeline appends with the same ids.
    Pipelines,
    /// A client pipelines identical appends without an id or a key.
    IdenticalMessages,
    /// Two clients replace the same word with different words.
    Replaces,
    /// Two clients increment the same number.
    Increments,
    /// A client edits by offset after users have typed earlier in the text.
    Offsets,
    /// Two clients upsert the same record.
    Upserts,
}

/// Returns the workloads that the document's transports can run.
pub(super) fn for_document(document: &Document) -> Vec<Workload> {
    let mut workloads =
        vec![Workload::Pipelines, Workload::Replaces, Workload::Increments, Workload::Offsets];
    if document.transports.iter().any(|transport| transport.has_commands()) {
        workloads.extend([Workload::IdenticalMessages, Workload::Upserts]);
    }
    workloads
}

impl Workload {
    /// Runs rounds until the faults are over and enough rounds have counted.
    pub(super) fn run(self, run: &Run, document: &Document, sheet: &Sheet, rng: Rng) {
        let (event, initial) = match self {
            Workload::Pipelines => ("colliding pipelines", ""),
            Workload::IdenticalMessages => ("repeated messages", ""),
            Workload::Replaces => ("colliding replaces", "$0000a"),
            Workload::Increments => ("colliding increments", "#0000"),
            Workload::Offsets => ("shifted offsets", "@0000 ;"),
            Workload::Upserts => ("colliding upserts", ""),
        };
        let mut writer = Writer { run, document, sheet, rng, round: 0, current: initial.to_owned() };
        let mut calm_rounds = 0;

        while run.phase() == Phase::Faults || run.counted(event, &document.id) < ROUNDS_MIN {
            calm_rounds += usize::from(run.phase() != Phase::Faults);
            if calm_rounds > CALM_ROUNDS_MAX || run.phase() == Phase::Over {
                return run.report(Clause::Coverage, &document.id, format!("too few {event}"));
            }
            run.pause(&mut writer.rng);
            match writer.run_round(self) {
                Ok(counts) => run.count(event, &document.id, usize::from(counts)),
                Err(Stuck(clause, detail)) => return run.report(clause, &document.id, detail),
            }
        }
    }
}

/// The state of one workload in one document.
struct Writer<'a> {
    run: &'a Run,
    document: &'a Document,
    sheet: &'a Sheet,
    rng: Rng,
    round: usize,
    /// The word or list that the workload changes, as it should be now.
    current: String,
}

impl<'a> Writer<'a> {
    /// Returns true if the round counts.
    fn run_round(&mut self, workload: Workload) -> Result<bool, Stuck> {
        self.round += 1;
        match workload {
            Workload::Pipelines => self.send_pipelines(),
            Workload::IdenticalMessages => self.send_identical_messages(),
            Workload::Replaces => {
                let words = ["a", "b"].map(|side| format!("${:04}{side}", self.round));
                let locate = [Locate::Find, Locate::FindInBase, Locate::OffsetInBase][self.round % 3];
                self.compete(Clause::CompetingReplaces, words, locate)
            }
            Workload::Increments => {
                let number: usize = self.current[1..5].parse().unwrap();
                let locate = [Locate::FindInBase, Locate::OffsetInBase][self.round % 2];
                // A whole text does not say what its writer did. Equal changes to it merge into one, as in
                // git, so such writers sign their numbers.
                let has_commands = self.document.transports.iter().all(|transport| transport.has_commands());
                let signatures = if has_commands { ["", ""] } else { ["a", "b"] };
                let numbers = signatures.map(|signature| format!("#{:04}{signature}", number + 1));
                self.compete(Clause::Counter, numbers, locate)
            }
            Workload::Offsets => self.edit_by_offset(),
            Workload::Upserts => self.upsert(),
        }
    }

    fn send_pipelines(&mut self) -> Result<bool, Stuck> {
        let clients = [0, 1].map(|service| self.client(service, |_| true));
        let mut pipelines = Vec::new();
        for (client, side) in clients.iter().zip(["a", "b"]) {
            let base = client.read(Clause::Order, |_| true)?;
            let failing = self.rng.below(PIPELINE_DEPTH as u64) as usize;
            let edits = (0..PIPELINE_DEPTH).map(|number| {
                let word = format!("{side}{}.{number}", self.round);
                let fails = number == failing && client.transport.has_commands();
                Edit {
                    change: if fails { Change::AppendAndFail(word) } else { Change::Append(word) },
                    locate: Locate::Find,
                    base: base.clone(),
                    id: Some(number.to_string()),
                    idempotency_key: self.run.has_faults.then(random_id),
                }
            });
            pipelines.push(Vec::from_iter(edits));
        }

        let (outcomes, mut counts) = at_once(|side| clients[side].write(&pipelines[side]));
        for (side, outcomes) in outcomes.into_iter().enumerate() {
            let mut in_order = Vec::new();
            for (edit, outcome) in pipelines[side].iter().zip(outcomes?) {
                match (&edit.change, &outcome.answer) {
                    // A retry comes after the edits that followed its first attempt.
                    (Change::Append(_), Answer::Applied) if outcome.was_retried => {}
                    (Change::Append(word), Answer::Applied | Answer::Stored) => in_order.push(word.clone()),
                    (Change::AppendAndFail(_), Answer::Rejected(code)) if code == "no_match" => {}
                    (_, Answer::Unavailable(_) | Answer::Unknown) => counts = false,
                    (change, answer) => {
                        self.report_answer(Clause::ExactlyOnce, &clients[side], change, answer)
                    }
                }
            }
            self.document.oracle.lock().expect_in_order(in_order);
        }
        Ok(counts)
    }

    fn send_identical_messages(&mut self) -> Result<bool, Stuck> {
        let client = self.client(self.round % 2, Transport::has_commands);
        let edit = Edit {
            change: Change::Append(format!("same{}", self.round)),
            locate: Locate::Find,
            base: Base::default(),
            id: None,
            idempotency_key: None,
        };

        let outcomes = client.write(&vec![edit.clone(); PIPELINE_DEPTH])?;
        for outcome in outcomes.iter().filter(|outcome| matches!(outcome.answer, Answer::Rejected(_))) {
            self.report_answer(Clause::ExactlyOnce, &client, &edit.change, &outcome.answer);
        }
        Ok(outcomes.iter().all(|outcome| outcome.answer == Answer::Applied))
    }

    /// Two clients read the current word, and each replaces it with one of `words`.
    fn compete(&mut self, clause: Clause, words: [String; 2], locate: Locate) -> Result<bool, Stuck> {
        let old = self.current.clone();
        let clients = [0, 1].map(|service| self.client(service, |_| true));
        let has_old = |text: &str| text.contains(&format!(" {old} "));
        let bases = [clients[0].read(clause, has_old)?, clients[1].read(clause, has_old)?];
        let started_at = Instant::now();
        let conflicts_before = self.document.reported_conflicts.load(Ordering::Relaxed);

        let ([first, second], did_overlap) = at_once(|side| {
            let change = Change::Replace { old: old.clone(), new: words[side].clone() };
            clients[side].write_one(change, locate, bases[side].clone())
        });
        let answers = [first?, second?];
        let transports = clients.each_ref().map(|client| client.transport);
        let story = format!("{old} to {words:?} through {transports:?} by {locate:?}: {answers:?}");

        let is_conflict = |code: &String| CONFLICT_CODES.contains(&code.as_str());
        let was_loser_notified = match &answers {
            [Answer::Applied, Answer::Applied] | [Answer::Rejected(_), Answer::Rejected(_)] => false,
            [Answer::Rejected(code), _] | [_, Answer::Rejected(code)] => is_conflict(code),
            [Answer::Applied | Answer::Stored, Answer::Applied | Answer::Stored] => {
                self.wait_for_conflict_event(conflicts_before, started_at)
            }
            _ => true,
        };
        if !was_loser_notified {
            self.run.report(clause, &self.document.id, format!("expected one conflict for {story}"));
        }

        self.current = self.find_winner(clause, &old, &words, &answers)?;
        let is_decided = |answer: &Answer| !matches!(answer, Answer::Unavailable(_) | Answer::Unknown);
        Ok(did_overlap && answers.iter().all(is_decided))
    }

    /// Waits for the event that is the only answer to a `SET` that lost.
    fn wait_for_conflict_event(&self, conflicts_before: usize, started_at: Instant) -> bool {
        let reported = self.run.poll(Clause::Answered, || {
            let is_reported = self.document.reported_conflicts.load(Ordering::Relaxed) > conflicts_before;
            if is_reported || self.run.has_node_failed_since(started_at) {
                Ok(())
            } else {
                Err(String::new())
            }
        });
        reported.is_ok()
    }

    /// Returns the word that has replaced `old`, or `old` if none has, and updates the oracle.
    fn find_winner(
        &self,
        clause: Clause,
        old: &str,
        words: &[String; 2],
        answers: &[Answer; 2],
    ) -> Result<String, Stuck> {
        let mut applied = None;
        let mut written_by_set = Vec::new();
        for (word, answer) in words.iter().zip(answers) {
            match answer {
                Answer::Applied => applied = Some(word.as_str()),
                Answer::Stored | Answer::Unknown => written_by_set.push(word.as_str()),
                _ => {}
            }
        }

        let mut winner = applied;
        if winner.is_none() && !written_by_set.is_empty() {
            let snapshot = self.read_snapshot(clause)?;
            winner = written_by_set.iter().copied().find(|word| snapshot.contains(word));
            if winner.is_none() && answers.contains(&Answer::Stored) {
                return Err(Stuck(clause, format!("none of {written_by_set:?} has replaced {old}")));
            }
        }

        let mut oracle = self.document.oracle.lock();
        // The word of a `SET` that lost may be kept beside the winner.
        for word in written_by_set {
            oracle.expect(word, 0..=1);
        }
        let winner = winner.unwrap_or(old);
        oracle.expect(old, 0..=0);
        oracle.expect(winner, 1..=1);
        Ok(winner.to_owned())
    }

    fn edit_by_offset(&mut self) -> Result<bool, Stuck> {
        let client = self.client(self.round % 2, |_| true);
        let mut base = client.read(Clause::Offsets, |text| values(text, "list") == self.current)?;
        // A subscriber takes its base from the last event.
        let subscribed = self.subscribed_copy();
        let is_from_event = self.round.is_multiple_of(2) && values(&subscribed.text, "list") == self.current;
        if is_from_event {
            base = subscribed;
        }

        let list: Vec<&str> = self.current.split(' ').filter(|word| *word != ";").collect();
        let old = (*pick(&mut self.rng, &list)).to_owned();
        let new = format!("@{:04}", self.round);
        let change = match self.rng.below(3) {
            0 if list.len() > 1 => Change::Delete(old.clone()),
            0 | 1 if list.len() < LIST_WORDS_MAX => Change::Insert { before: old.clone(), new },
            _ => Change::Replace { old: old.clone(), new },
        };
        self.run.poll(Clause::Events, || match offset_of(&self.subscribed_copy().text, &old) {
            Some(offset) if Some(offset) != offset_of(&base.text, &old) => Ok(()),
            _ => Err(format!("the {SOCKET_SUBSCRIBER} does not see {old} move")),
        })?;

        let changed = change.apply_to(&self.current);
        let answer = client.write_one(change.clone(), Locate::OffsetInBase, base)?;
        let is_applied = match &answer {
            Answer::Applied | Answer::Stored => true,
            Answer::Unknown => values(&self.read_snapshot(Clause::Offsets)?, "list") == changed,
            Answer::Unavailable(_) => false,
            answer => {
                self.report_answer(Clause::Offsets, &client, &change, answer);
                false
            }
        };
        if !is_applied {
            return Ok(false);
        }

        if !changed.contains(&old) {
            self.document.oracle.lock().expect(&old, 0..=0);
        }
        client.read(Clause::Offsets, |text| values(text, "list") == changed).map_err(
            |Stuck(clause, seen)| Stuck(clause, format!("{change:?} should give {changed:?}: {seen}")),
        )?;
        self.current = changed;
        Ok(true)
    }

    fn upsert(&mut self) -> Result<bool, Stuck> {
        let key = format!("{}.{}", self.document.id, self.round);
        let change = Change::Upsert(key.clone());
        let mut clients = [0, 1].map(|service| self.client(service, Transport::has_commands));
        for client in &mut clients {
            client.target.document = &self.sheet.id;
            client.oracle = &self.sheet.oracle;
        }

        let (answers, did_overlap) =
            at_once(|side| clients[side].write_one(change.clone(), Locate::Find, Base::default()));
        let mut applied = 0;
        for (client, answer) in clients.iter().zip(answers) {
            match answer? {
                Answer::Applied => applied += 1,
                Answer::Unavailable(_) => {}
                answer => self.report_answer(Clause::Upsert, client, &change, &answer),
            }
        }
        let records = applied.min(1);
        self.sheet.oracle.lock().expect(&key, records..=records);
        Ok(did_overlap && applied == 2)
    }

    /// Creates a client with one of the document's transports that `is_suitable` accepts.
    fn client(&mut self, service: usize, is_suitable: fn(Transport) -> bool) -> Client<'a> {
        let mut transports = self.document.transports.clone();
        transports.retain(|transport| is_suitable(*transport));
        let transport = *pick(&mut self.rng, &transports);
        Client::new(self.run, self.document, transport, service, &mut self.rng)
    }

    fn subscribed_copy(&self) -> Base {
        self.document.copies.lock().get(SOCKET_SUBSCRIBER).cloned().unwrap_or_default()
    }

    fn read_snapshot(&self, clause: Clause) -> Result<String, Stuck> {
        let _no_pending_set = self.document.set_lock.lock();
        Ok(self.run.poll(clause, || set::read_snapshot(self.run, &self.document.id))?.text)
    }

    fn report_answer(&self, clause: Clause, client: &Client<'_>, change: &Change, answer: &Answer) {
        let detail = format!("{:?} gets {answer:?} for {change:?}", client.transport);
        self.run.report(clause, &self.document.id, detail);
    }
}

/// Calls `work` with 0 and 1 on two threads. Also returns whether the two calls overlapped in time.
pub(super) fn at_once<T: Send>(work: impl Fn(usize) -> T + Sync) -> ([T; 2], bool) {
    let barrier = Barrier::new(2);
    let timed = |side: usize| {
        barrier.wait();
        let started_at = Instant::now();
        let result = work(side);
        (result, started_at..Instant::now())
    };

    thread::scope(|scope| {
        let other = scope.spawn(|| timed(1));
        let (first, first_span) = timed(0);
        let (second, second_span) = other.join().expect("a client panicked");
        ([first, second], first_span.start < second_span.end && second_span.start < first_span.end)
    })
}
