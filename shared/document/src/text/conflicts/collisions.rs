//! Decides which of a merge's changes conflict.
//!
//! Changes that touch each other, or the same word, form a *cluster*. It is a conflict if its merged text is
//! neither user's version, and either both changed one word, or one edited what the other deleted or moved,
//! or both moved it. Users who only insert text never conflict.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::weave::{Character, MINE, THEIRS};
use super::{StoredConflict, StoredPlace, TEXT_CONFLICTS_MAX, TextConflictKind};
use crate::text::Anchor;
use crate::text::anchor::AnchorSide;
use crate::update::parser::Id;

/// A shorter passage may have been typed again by chance, rather than moved.
const MOVED_CHARS_MIN: usize = 8;

/// Scripts from this character on have no spaces, so each character counts as a word.
const FIRST_IDEOGRAPH: char = '\u{2e80}';

/// Returns the conflicts by id. `author` is the local user's name.
pub(super) fn find(weave: &[Character], author: &str) -> BTreeMap<String, StoredConflict> {
    let mut conflicts = BTreeMap::new();
    let mut start = 0;
    while start < weave.len() && conflicts.len() < TEXT_CONFLICTS_MAX {
        let is_inside = |at: &usize| !weave[*at].is_unchanged() || continues_word(weave, *at);
        let end = (start..weave.len()).find(|at| !is_inside(at)).unwrap_or(weave.len());
        let cluster = Cluster { weave, characters: &weave[start..end], start };
        if let Some(conflict) = cluster.conflict(author).and_then(StoredConflict::within_limits) {
            // A table repair that finds the same copies chooses the same id.
            let copy = conflict.places[0]
                .start
                .character()
                .filter(|_| conflict.kind == TextConflictKind::Duplicated);
            let first =
                copy.unwrap_or(cluster.characters.iter().find(|it| it.is_base).unwrap_or(&weave[start]).id);
            conflicts.insert(format!("{}-{}", first.client, first.clock), conflict);
        }
        start = end + 1;
    }
    conflicts
}

/// Returns true for a letter or digit, and for the separator in a number such as `1,200`.
fn is_word_part(weave: &[Character], at: usize) -> bool {
    let is_digit = |at: usize| weave.get(at).is_some_and(|it| it.value.is_none_or(char::is_numeric));
    match weave[at].value {
        Some('.' | ',') => at > 0 && is_digit(at - 1) && is_digit(at + 1),
        value => value.is_none_or(char::is_alphanumeric),
    }
}

/// Like [`is_word_part`], but false for a character that is a word by itself.
fn continues_word(weave: &[Character], at: usize) -> bool {
    is_word_part(weave, at) && weave[at].value.is_none_or(|value| value < FIRST_IDEOGRAPH)
}

fn is_line_break(character: &Character) -> bool {
    character.value == Some('\n')
}

/// Returns the name of each side. Only the local user's is known.
fn names(sides: [usize; 2], author: &str) -> [String; 2] {
    sides.map(|side| if side == MINE { author.to_owned() } else { String::new() })
}

/// Returns the text of some characters, or `None` if any of them has been discarded.
fn text_of<'c>(characters: impl IntoIterator<Item = &'c Character>) -> Option<String> {
    characters.into_iter().map(|character| character.value).collect()
}

struct Cluster<'w> {
    weave: &'w [Character],
    characters: &'w [Character],
    /// The index of the first character in the weave.
    start: usize,
}

/// What one user has inserted between two characters of the base.
struct Insertion {
    /// The indexes in the weave of the first and the last inserted character.
    first: usize,
    last: usize,
    /// The indexes of the neighbors in the base, if they are in the cluster.
    previous: Option<usize>,
    next: Option<usize>,
}

impl Cluster<'_> {
    fn conflict(&self, author: &str) -> Option<StoredConflict> {
        let has_changed = |side| self.characters.iter().any(|it| it.is_base != it.is_in[side]);
        if !has_changed(MINE) || !has_changed(THEIRS) {
            return None;
        }
        let typists = [MINE, THEIRS].map(|side| !self.insertions(side).is_empty());
        if typists == [false; 2]
            && let Some(conflict) = self.doubled_passage()
        {
            return Some(conflict);
        }
        if self.rearranges_table() {
            return None;
        }
        if typists == [false; 2] {
            return [[MINE, THEIRS], [THEIRS, MINE]]
                .into_iter()
                .find_map(|it| self.lost_deletion(it, author));
        }
        let is_collision =
            self.changes_same_word() || self.types_into_deletion(MINE) || self.types_into_deletion(THEIRS);

        // The user who typed comes first.
        let sides = if typists[MINE] { [MINE, THEIRS] } else { [THEIRS, MINE] };
        let versions = sides.map(|side| text_of(self.characters.iter().filter(|it| it.is_in[side])));
        let merged = place(self.characters.iter().filter(|it| it.is_merged()), versions.clone())?;
        if !is_collision || versions.iter().flatten().any(|version| *version == merged.text) {
            return None;
        }

        let typed = |side| text_of(self.characters.iter().filter(|it| it.is_inserted_by(side)));
        let authors = names(sides, author);
        if typists == [true; 2] {
            let values =
                [0, 1].map(|it| versions[it].clone().or_else(|| typed(sides[it])).unwrap_or_default());
            return Some(StoredConflict {
                kind: TextConflictKind::Replaced,
                places: vec![merged],
                values,
                authors,
            });
        }

        let values = [typed(sides[0]).unwrap_or_default(), String::new()];
        let Some((index, destination)) = self.destination(sides) else {
            return Some(StoredConflict {
                kind: TextConflictKind::Deleted,
                places: vec![merged],
                values,
                authors,
            });
        };
        let source = StoredPlace { versions: [versions[1].clone(), versions[1].clone()], ..merged };
        let places = if index < self.start { vec![destination, source] } else { vec![source, destination] };
        Some(StoredConflict { kind: TextConflictKind::Moved, places, values, authors })
    }

    /// Returns a conflict if both users have moved a passage, which leaves two copies of it.
    fn doubled_passage(&self) -> Option<StoredConflict> {
        let passage = text_of(self.characters.iter().filter(|it| it.is_base && it.is_in == [false; 2]))?;
        let passage = passage.trim();
        let mut copies = [self.pasted(passage, MINE)?, self.pasted(passage, THEIRS)?];
        copies.sort_by_key(|copy| copy.start);

        let mut places = Vec::new();
        for (index, copy) in copies.into_iter().enumerate() {
            // A whole line is removed with its line break.
            let previous = self.weave[..copy.start].iter().rfind(|it| it.is_merged());
            let next = self.weave[copy.end..].iter().find(|it| it.is_merged());
            let line_break = previous.filter(|it| is_line_break(it) && next.is_none_or(is_line_break));
            let mut place = place(line_break.into_iter().chain(&self.weave[copy]), [None, None])?;
            place.versions =
                [0, 1].map(|kept| Some(if kept == index { place.text.clone() } else { String::new() }));
            places.push(place);
        }
        let values = [passage, passage].map(str::to_owned);
        Some(StoredConflict {
            kind: TextConflictKind::Duplicated,
            places,
            values,
            authors: Default::default(),
        })
    }

    /// Returns a conflict if the second user has moved a passage with words that the first has deleted.
    fn lost_deletion(&self, sides @ [editor, mover]: [usize; 2], author: &str) -> Option<StoredConflict> {
        let is_lost = |(at, it): (usize, &Character)| {
            it.is_deleted_by(editor) && it.is_deleted_by(mover) && is_word_part(self.weave, at)
        };
        (self.start..).zip(self.characters).find(|it| is_lost(*it))?;
        let (_, mut place) = self.destination(sides)?;
        let (kind, sides) = if place.versions[0].as_deref() == Some("") {
            place.versions.reverse();
            (TextConflictKind::Deleted, [mover, editor])
        } else {
            (TextConflictKind::Replaced, sides)
        };
        let values = place.versions.clone().map(Option::unwrap_or_default);
        Some(StoredConflict { kind, places: vec![place], values, authors: names(sides, author) })
    }

    /// Returns true if a user has moved or deleted table cells. The editors repair those merges themselves.
    fn rearranges_table(&self) -> bool {
        let deleted = self.characters.iter().filter(|it| it.is_base && !it.is_unchanged());
        let deleted = String::from_iter(deleted.filter_map(|it| it.value));
        let deletes_whole_table = deleted.contains("--") && deleted.contains("|\n|");
        deleted.contains('|') && !deletes_whole_table
    }

    /// Returns a user's insertions that contain a word.
    fn insertions(&self, side: usize) -> Vec<Insertion> {
        let mut insertions: Vec<Insertion> = Vec::new();
        let mut previous = None;
        for (at, character) in (self.start..).zip(self.characters) {
            let open = insertions.last_mut().filter(|insertion| insertion.next.is_none());
            match open {
                Some(open) if character.is_base => open.next = Some(at),
                Some(open) if character.is_in[side] => open.last = at,
                None if character.is_inserted_by(side) => {
                    insertions.push(Insertion { first: at, last: at, previous, next: None });
                }
                _ => {}
            }
            if character.is_base {
                previous = Some(at);
            }
        }
        let is_typed = |at: usize| self.weave[at].is_in[side] && is_word_part(self.weave, at);
        insertions.retain(|insertion| (insertion.first..=insertion.last).any(is_typed));
        insertions
    }

    /// Returns true if one user has deleted part of a word that the other has changed too.
    fn changes_same_word(&self) -> bool {
        // Each character of a base word, with the index of that word's first character.
        let mut words = BTreeMap::new();
        let mut current = None;
        for (at, _) in (self.start..).zip(self.characters).filter(|(_, character)| character.is_base) {
            let word = current.filter(|_| continues_word(self.weave, at)).unwrap_or(at);
            current = continues_word(self.weave, at).then_some(word);
            words.extend(is_word_part(self.weave, at).then_some((at, word)));
        }

        let deleted = [MINE, THEIRS].map(|side| {
            let deleted = words.iter().filter(|(at, _)| self.weave[**at].is_deleted_by(side));
            BTreeSet::from_iter(deleted.map(|(_, word)| *word))
        });
        let extended = [MINE, THEIRS].map(|side| {
            let insertions = self.insertions(side);
            let ends = insertions.iter().flat_map(|it| [(it.first, it.previous), (it.last, it.next)]);
            let joined = ends.filter(|(end, _)| continues_word(self.weave, *end));
            BTreeSet::from_iter(joined.filter_map(|(_, neighbor)| words.get(&neighbor?).copied()))
        });
        !deleted[MINE].is_disjoint(&deleted[THEIRS])
            || !deleted[MINE].is_disjoint(&extended[THEIRS])
            || !deleted[THEIRS].is_disjoint(&extended[MINE])
    }

    /// Returns true if a user has typed inside a passage that the other user has deleted, or at the end of a
    /// line that the other user has deleted.
    fn types_into_deletion(&self, side: usize) -> bool {
        let other = 1 - side;
        let is_deleted = |at: Option<usize>| at.is_some_and(|at| self.weave[at].is_deleted_by(other));
        self.insertions(side).iter().any(|insertion| {
            let before = &self.weave[self.start..insertion.first];
            let ends_deleted_line = || {
                !is_line_break(&self.weave[insertion.first])
                    && insertion.previous.is_some_and(|at| !is_line_break(&self.weave[at]))
                    && self.weave.get(self.start + self.characters.len()).is_none_or(is_line_break)
                    && before.iter().any(|it| is_line_break(it) && it.is_deleted_by(other))
            };
            is_deleted(insertion.previous)
                && (is_deleted(insertion.next) || insertion.next.is_none() && ends_deleted_line())
        })
    }

    /// Returns the place to which the second user has moved the passage, and its index in the weave.
    fn destination(&self, [typist, mover]: [usize; 2]) -> Option<(usize, StoredPlace)> {
        let passage = text_of(self.characters.iter().filter(|it| it.is_deleted_by(mover)))?;
        let edited = text_of(self.characters.iter().filter(|it| it.is_in[typist] && !it.is_unchanged()))?;
        let passage = passage.trim();
        let copy = self.pasted(passage, mover)?;
        let versions = [edited.trim(), passage].map(|version| Some(version.to_owned()));
        Some((copy.start, place(&self.weave[copy], versions)?))
    }

    /// Returns the indexes in the weave at which a user has inserted a passage, if they did so exactly once.
    fn pasted(&self, passage: &str, mover: usize) -> Option<Range<usize>> {
        let length = passage.chars().count();
        if length < MOVED_CHARS_MIN {
            return None;
        }

        // Each character that the mover has inserted keeps its index, and all others become NUL.
        let pasted =
            self.weave.iter().map(|it| it.value.filter(|_| it.is_inserted_by(mover)).unwrap_or('\0'));
        let pasted = String::from_iter(pasted);
        let byte = pasted.find(passage).filter(|byte| pasted.rfind(passage) == Some(*byte))?;
        let index = pasted[..byte].chars().count();
        Some(index..index + length)
    }
}

/// Marks characters of the merged text. Returns `None` if there are none.
fn place<'c>(
    characters: impl IntoIterator<Item = &'c Character>,
    versions: [Option<String>; 2],
) -> Option<StoredPlace> {
    let characters = Vec::from_iter(characters);
    let last = characters.last()?;
    let last_unit = Id { clock: last.id.clock + last.value?.len_utf16() as u32 - 1, ..last.id };
    Some(StoredPlace {
        start: Anchor::attached_to(characters[0].id, AnchorSide::After),
        end: Anchor::attached_to(last_unit, AnchorSide::Before),
        text: text_of(characters)?,
        versions,
    })
}
