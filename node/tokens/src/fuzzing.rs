//! Entry points that expose this crate's parsers of untrusted input to the fuzz targets in `fuzz/`.

use althing_types::tokens::TokenPolicy;
use althing_types::{Address, NodeId};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jiff::Timestamp;

use crate::keys::KeySet;
use crate::verify::Unverified;

/// Fuzzes the parsers of key sets and tokens. The lines of `data` are the parts of a token, before their encoding.
pub fn token(data: &[u8]) {
    let policy = TokenPolicy {
        agency: "a".to_owned(),
        account: Address::ZERO,
        key: None,
        issuers: vec![],
        revoked: Default::default(),
    };
    let parts = data
        .split(|byte| *byte == b'\n')
        .map(|part| URL_SAFE_NO_PAD.encode(part));
    let token = parts.collect::<Vec<_>>().join(".");
    let _ = KeySet::parse(data);
    if let Ok(token) = Unverified::parse(&token, &policy) {
        assert!(
            token
                .verify(&KeySet::of_p256(&NodeId::new([1; 64])), Timestamp::UNIX_EPOCH)
                .is_err()
        );
    }
}
