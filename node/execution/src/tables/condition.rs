//! The conditions that select rows of a FISCO table, comparable to SQL's `WHERE` and `LIMIT`.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use althing_types::Bytes;

/// A comparison operator in a condition on table rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Comparison {
    Eq,
    Ne,
    Gt,
    Ge,
    Lt,
    Le,
}

/// A filter on table rows, with at most one range for each field, an offset and a limit.
#[derive(Clone, Debug)]
pub(crate) struct Condition {
    ranges: BTreeMap<Bytes, Range>,
    /// The number of matching rows to skip.
    pub(crate) offset: u64,
    /// The maximum number of rows to select after skipping `offset`.
    pub(crate) count: u64,
}

#[derive(Clone, Debug, Default)]
struct Range {
    low: Option<Bound>,
    high: Option<Bound>,
    /// Whether the lower and upper bounds of this condition on a table field are the same. FISCO then compares text:
    /// for equality if they are inclusive, and otherwise for inequality.
    is_point: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Bound {
    text: Bytes,
    /// The comparison's bound as an integer, if its text is one. It is parsed in advance, because gas pays for reading
    /// the text once, not for every row that is compared with it.
    number: Option<i64>,
    is_inclusive: bool,
}

impl Condition {
    pub(crate) const ALL: Self = Self::first(u64::MAX);

    pub(crate) const fn first(count: u64) -> Self {
        Self {
            ranges: BTreeMap::new(),
            offset: 0,
            count,
        }
    }

    /// Adds a comparison of `field` with `text`. `Eq` and `Ne` replace both bounds of the field's range; the other
    /// operators replace one.
    pub(crate) fn compare(&mut self, field: &[u8], comparison: Comparison, text: &[u8]) {
        use Comparison::*;
        let bound = Bound {
            text: Bytes::copy_from_slice(text),
            number: number(text),
            is_inclusive: matches!(comparison, Eq | Ge | Le),
        };
        let range = self.ranges.entry(Bytes::copy_from_slice(field)).or_default();
        match comparison {
            Eq | Ne => (range.low, range.high) = (Some(bound.clone()), Some(bound)),
            Gt | Ge => range.low = Some(bound),
            Lt | Le => range.high = Some(bound),
        }
        range.is_point = range.low == range.high;
    }

    /// Sets the offset and the maximum number of rows. If either is `None`, which represents a negative argument, the
    /// limit is removed.
    pub(crate) fn limit(&mut self, offset: Option<u64>, count: Option<u64>) {
        (self.offset, self.count) = offset.zip(count).unwrap_or((0, u64::MAX));
    }

    /// Returns whether a row satisfies all comparisons, ignoring any on `key_field`, because the caller selects the key
    /// with a separate argument. `fields` are the row's names and values, in order of name.
    ///
    /// The check stops at the first field that the row lacks, so its cost is bounded by the size of the row.
    pub(crate) fn matches<'a>(&self, mut fields: impl Iterator<Item = (&'a [u8], &'a [u8])>, key_field: &[u8]) -> bool {
        let mut ranges = self.ranges.iter().filter(|(name, _)| name[..] != *key_field);
        ranges.all(|(name, range)| {
            let found = fields.find(|(other, _)| **other >= name[..]);
            found.is_some_and(|(other, value)| *other == name[..] && range.contains(value))
        })
    }
}

impl Range {
    fn contains(&self, value: &[u8]) -> bool {
        if let (Some(bound), true) = (&self.low, self.is_point) {
            return (bound.text[..] == *value) == bound.is_inclusive;
        }
        let value = if value.is_empty() { Some(0) } else { number(value) };
        let is_on = |side: Ordering, bound: &Option<Bound>| {
            bound.as_ref().is_none_or(|bound| {
                let order = value.zip(bound.number).map(|(value, bound)| value.cmp(&bound));
                order == Some(side) || (bound.is_inclusive && order == Some(Ordering::Equal))
            })
        };
        is_on(Ordering::Greater, &self.low) && is_on(Ordering::Less, &self.high)
    }
}

fn number(text: &[u8]) -> Option<i64> {
    std::str::from_utf8(text).ok()?.parse().ok()
}
