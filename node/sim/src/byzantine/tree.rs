//! Mutates a message without knowing its format, so that a new field or message is covered as soon as a node sends it.
//!
//! Nearly all messages are a few leading bytes followed by RLP. A mutation changes one item of that tree, usually so that the
//! message still decodes: random bits would rarely get past a decoder to the checks behind it.

use alloy_rlp::{Encodable, Header};
use althing_crypto::HashFn;
use althing_types::{B256, Bytes};

use crate::random::Random;

/// The most bytes before the RLP of a message: the envelope of a recovery, and two kind bytes.
const PREFIX_BYTES_MAX: usize = 35;
/// The longest byte string that is taken for a number.
const NUMBER_BYTES_MAX: usize = 8;
/// The depth of hashes within hashes: a section in a header, and that header in a message.
const HASH_DEPTH: usize = 2;

/// The positions of an item and its ancestors among their siblings, from the root down.
type Path = Vec<usize>;

#[derive(Clone, Debug, PartialEq, Eq)]
enum Item {
    Bytes(Bytes),
    List(Vec<Item>),
    /// A byte string that is itself an encoded list, such as the block in a proposal.
    Nested(Vec<Item>),
}

/// A message as a tree.
#[derive(Clone, Debug)]
pub(crate) struct Tree {
    /// The bytes before the RLP, or the whole message if it has none.
    prefix: Vec<u8>,
    root: Option<Item>,
}

impl Tree {
    pub(crate) fn parse(message: &Bytes) -> Self {
        let mut starts = 0..message.len().min(PREFIX_BYTES_MAX + 1);
        let found = starts.find_map(|start| Some((start, parse_list(&message.slice(start..))?)));
        Self {
            prefix: message[..found.as_ref().map_or(message.len(), |(start, _)| *start)].to_vec(),
            root: found.map(|(_, items)| Item::List(items)),
        }
    }

    pub(crate) fn encode(&self) -> Bytes {
        let mut out = self.prefix.clone();
        self.root.iter().for_each(|root| root.encode(&mut out));
        out.into()
    }

    /// Changes one item. A replacement may come from one of `donors`, or from this message. Usually the hashes by which
    /// the message refers to its own parts are corrected afterwards.
    pub(crate) fn mutate(&mut self, random: &mut Random, hash: HashFn, donors: &[Self]) {
        let Some(root) = self.root.as_mut().filter(|_| !random.per_mille(20)) else {
            return random.flip_bit(&mut self.prefix);
        };
        let original = root.clone();
        let path = original.draw_path(random);
        let donors = donors.iter().filter_map(|it| it.root.as_ref()).chain([&original]);
        let donor = random.choose(donors).unwrap_or(&original);
        let Some(item) = root.at_mut(&path) else { return };
        let replacement = if random.per_mille(500) {
            donor.at(&path).filter(|it| it.is_like(item) && *it != item)
        } else {
            random.choose(
                donor
                    .all()
                    .into_iter()
                    .map(|(_, it)| it)
                    .filter(|it| it.is_like(item) && *it != item),
            )
        };
        match replacement.filter(|_| random.per_mille(500)) {
            Some(replacement) => *item = replacement.clone(),
            None => item.alter(random, donor.at(&path)),
        }
        if random.per_mille(900) {
            root.correct_hashes(&original, hash);
        }
    }
}

/// Parses bytes that are exactly one list.
fn parse_list(bytes: &Bytes) -> Option<Vec<Item>> {
    let mut rest = &bytes[..];
    let mut payload = Header::decode_bytes(&mut rest, true).ok().filter(|_| rest.is_empty())?;
    let mut items = Vec::new();
    while !payload.is_empty() {
        let start = payload;
        let header = Header::decode(&mut payload).ok()?;
        let (content, after) = payload.split_at_checked(header.payload_length)?;
        payload = after;
        items.push(if header.list {
            Item::List(parse_list(&bytes.slice_ref(&start[..start.len() - after.len()]))?)
        } else {
            // A short string, such as a number or a hash, can look like a list by chance.
            let content = bytes.slice_ref(content);
            let nested = (content.len() > 65).then(|| parse_list(&content)).flatten();
            nested.map_or(Item::Bytes(content), Item::Nested)
        });
    }
    Some(items)
}

fn encode_list(items: &[Item]) -> Vec<u8> {
    let mut payload = Vec::new();
    items.iter().for_each(|item| item.encode(&mut payload));
    let mut out = Vec::new();
    let payload_length = payload.len();
    Header {
        list: true,
        payload_length,
    }
    .encode(&mut out);
    out.extend(payload);
    out
}

impl Item {
    fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Self::Bytes(bytes) => bytes.encode(out),
            Self::List(items) => out.extend(encode_list(items)),
            Self::Nested(items) => encode_list(items)[..].encode(out),
        }
    }

    fn children(&self) -> &[Self] {
        match self {
            Self::Bytes(_) => &[],
            Self::List(items) | Self::Nested(items) => items,
        }
    }

    fn at(&self, path: &[usize]) -> Option<&Self> {
        path.iter().try_fold(self, |item, index| item.children().get(*index))
    }

    fn at_mut(&mut self, path: &[usize]) -> Option<&mut Self> {
        path.iter().try_fold(self, |item, index| match item {
            Self::Bytes(_) => None,
            Self::List(items) | Self::Nested(items) => items.get_mut(*index),
        })
    }

    /// Returns this item and all its descendants.
    fn all(&self) -> Vec<(Path, &Self)> {
        let mut found = vec![(Path::new(), self)];
        let mut next = 0;
        while let Some((path, item)) = found.get(next).cloned() {
            let children = item.children().iter().enumerate();
            found.extend(children.map(|(index, child)| ([&path[..], &[index]].concat(), child)));
            next += 1;
        }
        found
    }

    /// Draws an item. A walk from the root favours the few fields of a message, and a uniform choice the many of a block.
    fn draw_path(&self, random: &mut Random) -> Path {
        if random.per_mille(400) {
            return random.choose(self.all()).map(|(path, _)| path).unwrap_or_default();
        }
        let mut path = Path::new();
        let mut item = self;
        while !item.children().is_empty() && !random.per_mille(if path.is_empty() { 50 } else { 250 }) {
            let index = random.index(item.children().len());
            path.push(index);
            item = &item.children()[index];
        }
        path
    }

    /// Returns whether two items seem to be of one type.
    fn is_like(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Bytes(a), Self::Bytes(b)) => a.len() == b.len() || a.len().max(b.len()) <= NUMBER_BYTES_MAX,
            (Self::List(a), Self::List(b)) | (Self::Nested(a), Self::Nested(b)) => {
                a.iter().zip(b).all(|(a, b)| a.is_like(b))
            }
            _ => false,
        }
    }

    /// Changes this item. A list may get an element of `counterpart`, which has the same place in another message.
    fn alter(&mut self, random: &mut Random, counterpart: Option<&Self>) {
        let items = match self {
            Self::Bytes(bytes) => return *bytes = alter_bytes(random, bytes),
            Self::List(items) | Self::Nested(items) => items,
        };
        let [first, second] = [(); 2].map(|()| random.index(items.len()));
        let foreign = random.choose(counterpart.map_or(&[][..], Self::children));
        match random.below(7) {
            0 | 1 if !items.is_empty() => drop(items.remove(first)),
            2 if !items.is_empty() => items.insert(second, items[first].clone()),
            3 if items.len() > 1 => items[second] = items[first].clone(),
            4 if items.len() > 1 => items.swap(first, second),
            5 if !items.is_empty() => items.truncate(first),
            _ => {
                let added = foreign
                    .cloned()
                    .unwrap_or_else(|| Self::Bytes(Bytes::from_static(&[1])));
                items.insert(if random.per_mille(500) { first } else { items.len() }, added);
            }
        }
    }

    /// Finds the lists whose hash the `original` message contained, and replaces each such hash with the list's new one.
    fn correct_hashes(&mut self, original: &Self, hash: HashFn) {
        let items = original.all();
        let lists = items
            .iter()
            .filter(|(path, item)| !path.is_empty() && !item.children().is_empty());
        let mut references = Vec::new();
        for (list, item) in lists {
            let old = Self::from(hash(&encode_list(item.children())));
            let places = items.iter().filter(|(_, it)| **it == old);
            // A hash that was itself mutated stays wrong.
            references.extend(
                places
                    .filter(|(place, _)| self.at(place) == Some(&old))
                    .map(|(place, _)| (list, place)),
            );
        }
        for (list, place) in references.repeat(HASH_DEPTH) {
            let new = self.at(list).map(|it| hash(&encode_list(it.children())));
            if let Some((item, new)) = self.at_mut(place).zip(new) {
                *item = new.into();
            }
        }
    }
}

impl From<B256> for Item {
    fn from(hash: B256) -> Self {
        Self::Bytes(hash.into())
    }
}

fn alter_bytes(random: &mut Random, bytes: &[u8]) -> Bytes {
    // A leading zero shows that it has a fixed length, as the nonce of a header does.
    if bytes.len() <= NUMBER_BYTES_MAX && bytes.first() != Some(&0) {
        let number = bytes.iter().fold(0, |number, byte| number << 8 | u64::from(*byte));
        let altered = random.near(number).to_be_bytes();
        return altered.into_iter().skip_while(|byte| *byte == 0).collect();
    }
    let mut altered = bytes.to_vec();
    match random.below(12) {
        0 => altered.truncate(random.index(bytes.len())),
        1 => altered.push(0),
        2 if altered.iter().any(|byte| *byte != 0) => altered.fill(0),
        _ => random.flip_bit(&mut altered),
    }
    altered.into()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use alloy_primitives::keccak256;

    use super::*;

    fn hash(bytes: &[u8]) -> B256 {
        keccak256(bytes)
    }

    /// A kind byte, and a list of a hash and of the nested list that has this hash.
    fn message() -> Bytes {
        let fields: Vec<Item> = (1..=4).map(|byte| B256::repeat_byte(byte).into()).collect();
        let root = Item::List(vec![hash(&encode_list(&fields)).into(), Item::Nested(fields)]);
        let mut out = vec![7];
        root.encode(&mut out);
        out.into()
    }

    #[test]
    fn any_bytes_are_encoded_as_they_were_parsed() {
        let mut random = Random::new(0);
        let mut bytes = message().to_vec();
        for _ in 0..1_000 {
            let message = Bytes::from(bytes.clone());
            assert_eq!(Tree::parse(&message).encode(), message);
            random.flip_bit(&mut bytes);
        }
    }

    #[test]
    fn each_field_is_changed_under_a_correct_hash() {
        let original = Tree::parse(&message()).root.unwrap();
        let mut random = Random::new(0);
        let mut changed = BTreeSet::new();
        for _ in 0..200 {
            let mut tree = Tree::parse(&message());
            tree.mutate(&mut random, hash, &[]);
            let root = tree.root.unwrap();
            let correct = root.at(&[1]).map(|it| Item::from(hash(&encode_list(it.children()))));
            if correct.as_ref() == root.at(&[0]) {
                let fields: Vec<_> = (0..4)
                    .filter(|it| root.at(&[1, *it]) != original.at(&[1, *it]))
                    .collect();
                changed.insert(fields);
            }
        }
        assert!((0..4).all(|field| changed.contains(&vec![field])), "{changed:?}");
    }
}
