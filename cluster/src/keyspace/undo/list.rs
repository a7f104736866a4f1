//! Reversible list operations.

use super::Edit;
use crate::keyspace::value::List;
use crate::keyspace::value::list::ListEnd;

impl Edit<'_, List> {
    /// See [`List::push`].
    pub fn push(&mut self, end: ListEnd, element: &[u8]) {
        self.save(|_| (0, move |list: &mut List| list.drop_from_end(end, 1)));
        self.value.push(end, element);
    }

    /// See [`List::pop`].
    pub fn pop(&mut self, end: ListEnd) -> Option<Vec<u8>> {
        self.save_end(end, 1);
        self.value.pop(end)
    }

    /// See [`List::drop_from_end`].
    pub fn drop_from_end(&mut self, end: ListEnd, count: usize) {
        self.save_end(end, count);
        self.value.drop_from_end(end, count);
    }

    /// See [`List::set`].
    pub fn set(&mut self, index: usize, element: &[u8]) -> bool {
        self.save(|list| {
            let old = list.get(index).unwrap_or_default().to_vec();
            (old.len(), move |list: &mut List| _ = list.set(index, &old))
        });
        self.value.set(index, element)
    }

    /// See [`List::insert`].
    pub fn insert(&mut self, index: usize, element: &[u8]) {
        self.save(|list| {
            let index = index.min(list.len());
            (0, move |list: &mut List| list.remove(index))
        });
        self.value.insert(index, element);
    }

    /// See [`List::remove_matching`].
    pub fn remove_matching(&mut self, wanted: &[u8], limit: usize, from: ListEnd) -> usize {
        self.save(|list| {
            let matches = |(distance, element)| (element == wanted).then_some(distance);
            let distances: Vec<usize> = match from {
                ListEnd::Left => list.iter_from(0).enumerate().filter_map(matches).take(limit).collect(),
                ListEnd::Right => list.iter_rev().enumerate().filter_map(matches).take(limit).collect(),
            };
            let wanted = wanted.to_vec();
            (wanted.len() + size_of_val(&distances[..]), move |list: &mut List| {
                for distance in distances {
                    let from_right = list.len().saturating_sub(distance);
                    list.insert(if from == ListEnd::Left { distance } else { from_right }, &wanted);
                }
            })
        });
        self.value.remove_matching(wanted, limit, from)
    }

    /// Saves the `count` elements at one end, which are about to be removed.
    fn save_end(&mut self, end: ListEnd, count: usize) {
        self.save(|list| {
            let mut saved = List::default();
            let save = |element| saved.push(ListEnd::Left, element);
            match end {
                ListEnd::Left => list.iter_from(0).take(count).for_each(save),
                ListEnd::Right => list.iter_rev().take(count).for_each(save),
            }
            (saved.memory_bytes(), move |list: &mut List| {
                saved.iter_from(0).for_each(|element| list.push(end, element));
            })
        });
    }
}
