//! Groups records by their fields, sorts the groups, and adds totals.

use std::cmp::Ordering;
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;

use foldhash::HashMap;

use super::measures::{Measure, Measures};
use crate::engine::Engine;
use crate::eval::{Call, Outcome};
use crate::functions::sorting::compare_for_sorting;
use crate::limits::STEPS_PER_READ;
use crate::value::{Array, Error, Key, Value};

/// The approximate memory for a group, without its records.
const GROUP_BYTES: usize = 160;

/// The positions of the arguments that describe an axis.
pub(super) struct AxisArguments {
    pub(super) fields: usize,
    pub(super) total_depth: usize,
    pub(super) sort_order: usize,
    /// True if groups are sorted as one list, rather than within the groups of the previous field.
    pub(super) is_flat: bool,
}

/// The records that agree in their first fields.
pub(super) struct Group {
    /// The records, in ascending order. Only a pivot table's grand total can have none.
    pub(super) records: Rc<[usize]>,
    /// The records of the next larger group.
    pub(super) parent: Rc<[usize]>,
    /// The fields in which the records agree, each spelled as in the larger groups. The grand total has none.
    pub(super) labels: Vec<Value>,
    /// The numbers of the innermost groups that this one consists of.
    leaves: Range<usize>,
}

/// The rows or the columns of a result.
pub(super) struct Axis {
    pub(super) groups: Vec<Group>,
    pub(super) fields: Arc<Array>,
    pub(super) field_count: usize,
    has_subtotals: bool,
    /// The number of each record's innermost group. Empty if there is only one.
    leaf_of_record: Vec<usize>,
}

/// The order of an axis's groups, and its totals.
pub(super) struct Arrangement {
    /// The number of levels with totals. It is negative if they precede their groups.
    pub(super) total_depth: i64,
    pub(super) sort_keys: Vec<SortKey>,
    /// See [`AxisArguments::is_flat`].
    pub(super) is_flat: bool,
}

#[derive(Clone, Default)]
pub(super) struct SortKey {
    /// A zero-based column of the result. The fields come before the measures.
    pub(super) column: usize,
    pub(super) is_descending: bool,
    /// The only field whose groups this key sorts, if it is limited to one.
    pub(super) field: Option<usize>,
    /// The positions of the labels that come before all others. If there are any, the others are ties.
    pub(super) ranks: Rc<HashMap<Key, usize>>,
}

struct AxisBuilder<'a> {
    fields: &'a Array,
    measures: &'a Measures,
    arrangement: Arrangement,
    groups: Vec<Group>,
    leaf_of_record: Vec<usize>,
    leaf_count: usize,
}

impl Group {
    fn of_all(records: &[usize]) -> Group {
        let records: Rc<[usize]> = records.into();
        Group { parent: records.clone(), records, labels: Vec::new(), leaves: 0..1 }
    }

    fn level(&self) -> usize {
        self.labels.len()
    }
}

impl Axis {
    /// Returns an axis with one group and no labels.
    pub(super) fn ungrouped(records: &[usize]) -> Axis {
        let fields = Arc::new(Array::single(Value::Empty));
        Axis {
            groups: vec![Group::of_all(records)],
            fields,
            field_count: 0,
            has_subtotals: false,
            leaf_of_record: Vec::new(),
        }
    }

    pub(super) fn new(
        call: &mut Call<'_>,
        arguments: &AxisArguments,
        records: &[usize],
        measures: &Measures,
    ) -> Outcome<Axis> {
        if !call.has(arguments.fields) {
            return Ok(Axis::ungrouped(records));
        }
        let fields = call.array(arguments.fields)?;
        let field_count = fields.shape.cols;
        let total_depth = call.integer_or(arguments.total_depth, 1)?;
        if total_depth.abs() > field_count as i64 || total_depth.abs() > 1 && arguments.is_flat {
            return Err(Error::VALUE.into());
        }

        let sort_keys = sort_keys(call, arguments.sort_order, field_count + measures.block.cols)?;
        let arrangement = Arrangement { total_depth, sort_keys, is_flat: arguments.is_flat };
        Axis::grouped(call.engine, fields, arrangement, records, measures)
    }

    /// Groups records by the columns of `fields`.
    pub(super) fn grouped(
        engine: &mut Engine,
        fields: Arc<Array>,
        arrangement: Arrangement,
        records: &[usize],
        measures: &Measures,
    ) -> Outcome<Axis> {
        let has_subtotals = arrangement.total_depth.abs() > 1;
        let end = records.last().map_or(0, |last| last + 1);
        engine.frame.allocate_list::<usize>(end)?;
        let mut builder = AxisBuilder {
            fields: &fields,
            measures,
            arrangement,
            groups: Vec::new(),
            leaf_of_record: vec![0; end],
            leaf_count: 0,
        };
        builder.add(engine, Group::of_all(records))?;
        let AxisBuilder { groups, leaf_of_record, .. } = builder;
        Ok(Axis { groups, field_count: fields.shape.cols, fields, has_subtotals, leaf_of_record })
    }

    /// Returns those of some grouped records that are in one of this axis's groups.
    pub(super) fn select(
        &self,
        engine: &mut Engine,
        group: &Group,
        records: &[usize],
    ) -> Outcome<Vec<usize>> {
        engine.frame.charge(records.len())?;
        let is_member =
            |record: &usize| group.leaves.contains(self.leaf_of_record.get(*record).unwrap_or(&0));
        Ok(records.iter().copied().filter(is_member).collect())
    }

    /// Returns what a group shows for one field.
    pub(super) fn label(&self, group: &Group, field: usize) -> Value {
        match (group.level(), field) {
            (0, 0) if self.has_subtotals => "Grand Total".into(),
            (0, 0) => "Total".into(),
            _ => group.labels.get(field).cloned().unwrap_or_else(|| "".into()),
        }
    }
}

/// Reads one-based column numbers. A negative number means descending order.
fn sort_keys(call: &mut Call<'_>, position: usize, columns: usize) -> Outcome<Vec<SortKey>> {
    let mut keys = Vec::new();
    if call.has(position) {
        for value in call.array(position)?.stored() {
            let number = call.engine.number(value)?;
            let column = (number.abs() as usize).checked_sub(1).filter(|column| *column < columns);
            let column = column.ok_or(Error::VALUE)?;
            keys.push(SortKey { column, is_descending: number < 0.0, ..SortKey::default() });
        }
    }
    if keys.len() > columns { Err(Error::VALUE.into()) } else { Ok(keys) }
}

impl AxisBuilder<'_> {
    /// Adds a group's subgroups and its total, or the group itself if it has no fields left.
    fn add(&mut self, engine: &mut Engine, mut group: Group) -> Outcome<()> {
        let field_count = self.fields.shape.cols;
        let first_leaf = self.leaf_count;
        if group.level() == field_count {
            for record in group.records.iter() {
                self.leaf_of_record[*record] = first_leaf;
            }
            self.leaf_count += 1;
            self.groups.push(Group { leaves: first_leaf..self.leaf_count, ..group });
            return Ok(());
        }
        let Arrangement { total_depth, is_flat, .. } = self.arrangement;
        let fields = group.level()..if is_flat { field_count } else { group.level() + 1 };
        let subgroups = self.split(engine, &group, fields.clone())?;

        let start = self.groups.len();
        for subgroup in self.sort(engine, subgroups, fields)? {
            self.add(engine, subgroup)?;
        }
        if (group.level() as i64) < total_depth.abs() {
            group.leaves = first_leaf..self.leaf_count;
            self.groups.insert(if total_depth < 0 { start } else { self.groups.len() }, group);
        }
        Ok(())
    }

    /// Divides a group by these fields. The subgroups are in the order of their first records.
    fn split(&self, engine: &mut Engine, group: &Group, fields: Range<usize>) -> Outcome<Vec<Group>> {
        engine.frame.allocate_list::<Key>(group.records.len() * fields.len())?;
        engine.frame.charge(group.records.len() * fields.len() * STEPS_PER_READ)?;
        let mut by_key: HashMap<Vec<Key>, usize> = HashMap::default();
        // Most records repeat the exact spelling of an earlier one, and need no key.
        let mut by_spelling: HashMap<&str, usize> = HashMap::default();
        let mut members: Vec<Vec<usize>> = Vec::new();
        for &record in group.records.iter() {
            let mut find = || {
                let key = fields.clone().map(|field| Key::new(self.fields.get(record, field))).collect();
                *by_key.entry(key).or_insert(members.len())
            };
            let index = match self.fields.get(record, fields.start) {
                Value::Text(text) if fields.len() == 1 => *by_spelling.entry(text).or_insert_with(find),
                _ => find(),
            };
            members.resize_with(by_key.len(), Vec::new);
            members[index].push(record);
        }

        engine.frame.allocate(members.len() * GROUP_BYTES)?;
        engine.frame.allocate_list::<Value>(members.len() * fields.end)?;
        let subgroup = |records: Vec<usize>| {
            let own_labels = fields.clone().map(|field| self.fields.get(records[0], field));
            let labels = group.labels.iter().chain(own_labels).cloned().collect();
            Group { records: records.into(), parent: group.records.clone(), labels, leaves: 0..0 }
        };
        Ok(members.into_iter().map(subgroup).collect())
    }

    /// Sorts groups that differ in these fields. Ties are in ascending order of the fields.
    fn sort(&self, engine: &mut Engine, groups: Vec<Group>, fields: Range<usize>) -> Outcome<Vec<Group>> {
        let field_count = self.fields.shape.cols;
        let mut keys = self.arrangement.sort_keys.clone();
        engine.frame.charge(keys.len())?;
        keys.retain(|key| fields.contains(&key.column) || key.column >= field_count);
        keys.retain(|key| key.field.is_none_or(|field| fields.contains(&field)));
        keys.extend(fields.map(|column| SortKey { column, ..SortKey::default() }));
        engine.frame.charge_sort(groups.len() * keys.len() * STEPS_PER_READ)?;

        let mut keyed = Vec::new();
        for group in groups {
            let values = keys.iter().map(|key| match key.column.checked_sub(field_count) {
                Some(col) => {
                    self.measures.summarize(engine, Measure { row: 0, col }, &group.records, &group.parent)
                }
                None if key.ranks.is_empty() => Ok(group.labels[key.column].clone()),
                None => {
                    let rank = key.ranks.get(&Key::new(&group.labels[key.column]));
                    Ok(rank.map_or(Value::Empty, |rank| Value::from(*rank)))
                }
            });
            keyed.push((values.collect::<Outcome<Vec<Value>>>()?, group));
        }
        keyed.sort_by(|(one, _), (other, _)| {
            let pairs = keys.iter().zip(one.iter().zip(other));
            let mut orders =
                pairs.map(|(key, (one, other))| compare_for_sorting(one, other, key.is_descending));
            orders.find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
        });
        Ok(keyed.into_iter().map(|(_, group)| group).collect())
    }
}
