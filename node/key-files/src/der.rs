//! A minimal DER reader and writer that handles only tags and lengths. The libraries' typed parsers reject files that
//! OpenSSL accepts, such as those with explicit curve parameters, a short scalar or trailing bytes.

pub(crate) const INTEGER: u8 = 0x02;
pub(crate) const BITS: u8 = 0x03;
pub(crate) const OCTETS: u8 = 0x04;
pub(crate) const OID: u8 = 0x06;
pub(crate) const SEQUENCE: u8 = 0x30;

/// One tag-length-value element of DER.
#[derive(Clone, Copy)]
pub(crate) struct Field<'a> {
    pub(crate) tag: u8,
    pub(crate) value: &'a [u8],
    /// The complete encoding of the DER field, including its tag and length.
    pub(crate) whole: &'a [u8],
}

/// Parses the first DER field and returns it with the remaining bytes. Returns `None` if it is truncated or its length
/// takes more than two bytes.
pub(crate) fn first(bytes: &[u8]) -> Option<(Field<'_>, &[u8])> {
    let (tag, length, body) = match bytes {
        [tag, length @ 0..=0x7f, body @ ..] => (*tag, usize::from(*length), body),
        [tag, 0x81, length, body @ ..] => (*tag, usize::from(*length), body),
        [tag, 0x82, high, low, body @ ..] => (*tag, usize::from(u16::from_be_bytes([*high, *low])), body),
        _ => return None,
    };
    let (value, rest) = body.split_at_checked(length)?;
    let whole = bytes.get(..bytes.len() - rest.len())?;
    Some((Field { tag, value, whole }, rest))
}

/// Parses the DER sequence at the start of `bytes` into its fields. Returns `None` if there is no well-formed sequence.
pub(crate) fn sequence(bytes: &[u8]) -> Option<Vec<Field<'_>>> {
    let mut rest = first(bytes).filter(|(field, _)| field.tag == SEQUENCE)?.0.value;
    let mut fields = vec![];
    while !rest.is_empty() {
        let (field, after) = first(rest)?;
        fields.push(field);
        rest = after;
    }
    Some(fields)
}

/// Encodes a DER field whose value is the concatenation of `parts`. The value must be shorter than 256 bytes, as every
/// field of a supported key is.
pub(crate) fn write(tag: u8, parts: &[&[u8]]) -> zeroize::Zeroizing<Vec<u8>> {
    let length = u8::try_from(parts.iter().map(|part| part.len()).sum::<usize>()).unwrap_or(u8::MAX);
    let head: &[u8] = if length < 0x80 {
        &[tag, length]
    } else {
        &[tag, 0x81, length]
    };
    [&[head], parts].concat().concat().into()
}
