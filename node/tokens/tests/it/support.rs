//! An issuer whose tokens the tests can forge in any way.

use althing_tokens::{Authenticator, Reason};
use althing_types::tokens::TokenPolicy;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jiff::Timestamp;
use p256::ecdsa::signature::Signer;
use p256::ecdsa::{Signature, SigningKey};
use serde_json::{Value, json};
use tokio::runtime::Handle;

pub(crate) const NOW: Timestamp = Timestamp::constant(1_800_000_000, 0);
pub(crate) const ISSUER: &str = "https://login.example";

pub(crate) fn encode(bytes: impl AsRef<[u8]>) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

/// Returns the signing key with this number.
pub(crate) fn key(number: u8) -> SigningKey {
    SigningKey::from_slice(&[number; 32]).unwrap()
}

/// Returns the coordinates of a key's public point.
pub(crate) fn point(number: u8) -> Vec<u8> {
    key(number).verifying_key().to_sec1_point(false).as_bytes()[1..].to_vec()
}

/// Returns a key as a JSON Web Key, whose id is its number.
pub(crate) fn jwk(number: u8) -> Value {
    let point = point(number);
    json!({"kty": "EC", "crv": "P-256", "kid": number.to_string(), "x": encode(&point[..32]), "y": encode(&point[32..])})
}

/// Returns `base` with the members of `changes`. A null removes a member.
pub(crate) fn with(mut base: Value, changes: &Value) -> Value {
    let members = base.as_object_mut().unwrap();
    members.extend(changes.as_object().unwrap().clone());
    members.retain(|_, value| !value.is_null());
    base
}

/// Returns a token that is valid under [`policy`], except for the changes to its header and its claims.
pub(crate) fn token(signer: u8, header: &Value, claims: &Value) -> String {
    let header = with(json!({"alg": "ES256", "kid": signer.to_string()}), header);
    let usual =
        json!({"iss": ISSUER, "aud": "ledger", "sub": "ann", "exp": NOW.as_second() + 60, "groups": ["auditors"]});
    let message = format!(
        "{}.{}",
        encode(header.to_string()),
        encode(with(usual, claims).to_string())
    );
    let signature: Signature = key(signer).sign(message.as_bytes());
    format!("{message}.{}", encode(signature.to_bytes()))
}

/// Returns a policy that trusts key 9 as the agency's, and key 1 as that of [`ISSUER`], with changes to that issuer.
pub(crate) fn policy(issuer: &Value) -> TokenPolicy {
    let grant = |claim, value, rights| json!({"claim": claim, "value": value, "rights": rights});
    let usual = json!({
        "url": ISSUER,
        "audience": "ledger",
        "keys": json!({"keys": [jwk(1), {"kty": "oct", "kid": "secret", "k": encode("secret")}]}).to_string(),
        "grants": [
            grant("groups", "auditors", json!({"role": "read"})),
            grant("realm.roles", "trader", json!({"role": "send", "groups": [2]})),
            grant("scope", "pay", json!({"role": "send", "groups": [1]})),
            grant("https://bank.example/desk", "fx", json!({"role": "read", "groups": []})),
        ],
    });
    let own: String = point(9).iter().map(|byte| format!("{byte:02x}")).collect();
    let account = format!("0x{}", "11".repeat(20));
    serde_json::from_value(json!({"agency": "bank", "account": account, "key": own, "issuers": [with(usual, issuer)]}))
        .unwrap()
}

pub(crate) fn authenticator(policy: TokenPolicy) -> Authenticator {
    let authenticator = Authenticator::default();
    authenticator.set_policy(Some(policy), &Handle::current());
    authenticator
}

/// Returns why a token is refused at [`NOW`], or `None` if it is accepted.
pub(crate) async fn refusal(authenticator: &Authenticator, token: &str) -> Option<Reason> {
    authenticator.authenticate(token, NOW).await.err().map(|it| it.reason)
}
