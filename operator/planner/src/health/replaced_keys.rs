//! The note in an Agency's status that names its replaced CA keys until they are revoked.
//!
//! Only the operator knows those keys, so `replace-key` reads their hashes from the note.

use althing_types::AgencyKeyHash;

use super::status::abridge_list;

const OPENING: &str = "peers accept the replaced CA key until the registrar adds ";

/// Returns the note about `keys`. With `is_early`, it says that the revocation would still harm the agency itself.
pub(crate) fn note(keys: &[AgencyKeyHash], is_early: bool) -> String {
    let caution = if is_early {
        ". Revoking it now could disconnect your nodes"
    } else {
        ""
    };
    format!(
        "{OPENING}{} to its revocation list with `revoke --key`, and you and your partners have adopted that list{caution}",
        abridge_list(keys.iter()).join(", ")
    )
}

/// Returns the hashes of the replaced CA keys that the `message` of an Agency's condition `Ready` names.
pub fn named_in(message: &str) -> Vec<AgencyKeyHash> {
    let list = message.split_once(OPENING).map_or("", |(_, rest)| rest);
    let words = list.split_whitespace();
    words.map_while(|it| it.trim_end_matches(',').parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashes_are_read_back_from_a_message() {
        let keys: [AgencyKeyHash; 2] = ["ab", "cd"].map(|it| it.repeat(32).parse().unwrap());
        let message = format!(
            "certified; {}; the new CA key {} waits",
            note(&keys, true),
            "ef".repeat(32)
        );
        assert_eq!(named_in(&message), keys);
        assert_eq!(named_in("certified"), []);
    }
}
