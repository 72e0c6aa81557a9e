//! What a token's header and claims permit.

use althing_tokens::{AgencyToken, Reason};
use althing_types::GroupId;
use althing_types::tokens::{Rights, Role};
use jiff::SignedDuration;
use p256::pkcs8::{EncodePrivateKey, LineEnding};
use serde_json::json;
use tokio::runtime::Handle;

use crate::support::{NOW, authenticator, encode, jwk, key, policy, refusal, token};

fn groups() -> [GroupId; 2] {
    [1_u32, 2].map(|id| id.try_into().unwrap())
}

#[tokio::test]
async fn each_fault_of_a_token_has_its_reason() {
    let node = authenticator(policy(&json!({})));
    let claims = |changes| token(1, &json!({}), &changes);
    let header = |changes| token(1, &changes, &json!({}));
    let valid = claims(json!({}));
    assert_eq!(refusal(&node, &valid).await, None);

    let unsigned = header(json!({"alg": "none"}));
    let unsigned = format!("{}.", unsigned.rsplit_once('.').unwrap().0);
    let message = header(json!({"alg": "HS256", "kid": "secret"}));
    let message = message.rsplit_once('.').unwrap().0;
    let mac = ring::hmac::sign(
        &ring::hmac::Key::new(ring::hmac::HMAC_SHA256, b"secret"),
        message.as_bytes(),
    );
    let audience = Reason::Audience("ledger".to_owned());
    let now = NOW.as_second();
    for (token, reason) in [
        (unsigned, Reason::Algorithm),
        (format!("{message}.{}", encode(mac)), Reason::Algorithm),
        (header(json!({"alg": "RS256"})), Reason::Algorithm),
        (header(json!({"alg": "ES384"})), Reason::Signature),
        (header(json!({"crit": ["exp"]})), Reason::Malformed),
        (token(2, &json!({"jwk": jwk(2)}), &json!({})), Reason::UnknownKey),
        (
            token(2, &json!({"kid": null, "jwk": jwk(2)}), &json!({})),
            Reason::Signature,
        ),
        (token(9, &json!({"kid": "1"}), &json!({})), Reason::Signature),
        (valid[..valid.len() / 2].to_owned(), Reason::Malformed),
        (format!("{valid}.more"), Reason::Malformed),
        (
            claims(json!({"padding": "x".repeat(1 << 20)})),
            Reason::TooLong(16 << 10),
        ),
        (
            claims(json!({"iss": "https://evil.example"})),
            Reason::Issuer("https://evil.example".to_owned()),
        ),
        (
            claims(json!({"iss": "agency/bank", "aud": "althing", "rights": {"role": "send"}})),
            Reason::Signature,
        ),
        (claims(json!({"aud": "mail"})), audience.clone()),
        (claims(json!({"aud": []})), audience.clone()),
        (claims(json!({"aud": null})), audience),
        (claims(json!({"cnf": {"jkt": "thumbprint"}})), Reason::BoundToKey),
        (claims(json!({"cnf": {"x5t#S256": "thumbprint"}})), Reason::BoundToKey),
        (claims(json!({"sub": null})), Reason::Claim("sub")),
        (claims(json!({"sub": "ann\nroot"})), Reason::Claim("sub")),
        (claims(json!({"exp": null})), Reason::Claim("exp")),
        (claims(json!({"exp": 1e300})), Reason::Claim("exp")),
        (claims(json!({"exp": now})), Reason::Expired),
        (claims(json!({"nbf": now + 61})), Reason::NotYetValid),
        (
            claims(json!({"groups": "auditors interns", "rights": {"role": "send"}})),
            Reason::NoGrant { absent: None },
        ),
        (
            claims(json!({"groups": null})),
            Reason::NoGrant {
                absent: Some("groups".to_owned()),
            },
        ),
    ] {
        assert_eq!(refusal(&node, &token).await, Some(reason), "{token:.300}");
    }
}

#[tokio::test]
async fn token_gets_the_rights_of_all_grants_that_match() {
    let node = authenticator(policy(&json!({})));
    let read = Some(Role::Read);
    let send = Some(Role::Send);
    for (claims, roles) in [
        (json!({"aud": ["mail", "ledger"]}), [read, read]),
        (json!({"realm": {"roles": ["trader"]}}), [read, send]),
        (json!({"groups": null, "scope": "openid pay"}), [send, None]),
        (json!({"groups": null, "https://bank.example/desk": "fx"}), [None, None]),
    ] {
        let bearer = node.authenticate(&token(1, &json!({}), &claims), NOW).await.unwrap();
        assert_eq!(groups().map(|group| bearer.role_in(group)), roles, "{claims}");
    }
}

#[tokio::test]
async fn client_id_replaces_the_audience_only_in_an_access_token_of_cognito() {
    let mut policy = policy(&json!({}));
    // Each of a user pool's applications needs its own entry.
    let mut first = policy.issuers[0].clone();
    first.audience = "shop".to_owned();
    first.grants.clear();
    policy.issuers.insert(0, first);
    let node = authenticator(policy);
    let cognito = json!({"aud": null, "token_use": "access", "client_id": "ledger", "nonce": "n"});
    let valid = token(1, &json!({}), &cognito);
    assert_eq!(refusal(&node, &valid).await, None);
    let sign_in = node.identify(&valid, "ledger", "n", NOW).await;
    assert_eq!(sign_in.unwrap_err().reason, Reason::Claim("aud"));

    for claims in [
        json!({"aud": null, "token_use": "access", "client_id": "mail"}),
        json!({"aud": null, "token_use": "id", "client_id": "ledger"}),
        json!({"aud": null, "client_id": "ledger"}),
        json!({"aud": "mail", "token_use": "access", "client_id": "ledger"}),
        json!({"aud": [], "token_use": "access", "client_id": "ledger"}),
    ] {
        let reason = refusal(&node, &token(1, &json!({}), &claims)).await;
        assert!(matches!(reason, Some(Reason::Audience(_))), "{claims}: {reason:?}");
    }
}

#[tokio::test]
async fn dots_may_be_part_of_a_name_at_any_depth() {
    let grant = json!({"claim": "access.ledger.example.roles", "value": "trader", "rights": {"role": "read"}});
    let node = authenticator(policy(&json!({"grants": [grant]})));
    for (claims, is_accepted) in [
        (json!({"access.ledger.example.roles": "trader"}), true),
        (json!({"access": {"ledger.example": {"roles": ["trader"]}}}), true),
        (json!({"access.ledger": {"example.roles": "trader"}}), true),
        (
            json!({"access.ledger": {}, "access": {"ledger": {"example": {"roles": "trader"}}}}),
            true,
        ),
        (json!({"access": {"ledger.example.org": {"roles": "trader"}}}), false),
        (json!({"access": {"ledger.example": "trader"}}), false),
    ] {
        let reason = refusal(&node, &token(1, &json!({}), &claims)).await;
        assert_eq!(reason.is_none(), is_accepted, "{claims}: {reason:?}");
    }
}

#[tokio::test]
async fn holder_is_known_by_the_id_of_the_token_and_by_user_name() {
    let node = authenticator(policy(&json!({})));
    let claims = json!({"jti": "7", "preferred_username": "forged\nline", "email": "ann@bank.example"});
    let bearer = node.authenticate(&token(1, &json!({}), &claims), NOW).await.unwrap();
    assert_eq!(bearer.id.as_deref(), Some("7"));
    assert_eq!(bearer.user_name.as_deref(), Some("ann@bank.example"));
}

#[tokio::test]
async fn agency_token_is_valid_until_it_expires_or_is_revoked() {
    let content = AgencyToken {
        agency: "bank".to_owned(),
        subject: "explorer".to_owned(),
        rights: Rights {
            role: Role::Read,
            groups: Some([groups()[1]].into()),
        },
        expires: NOW + SignedDuration::from_hours(1),
        nonce: 7,
    };
    let token = content.sign(&key(9).to_pkcs8_pem(LineEnding::LF).unwrap()).unwrap();
    let trusting = policy(&json!({}));
    for revoked in [format!("id/{}", content.id()), "subject/explorer".to_owned()] {
        let node = authenticator(trusting.clone());
        let bearer = node.authenticate(&token, NOW).await.unwrap();
        assert_eq!(groups().map(|group| bearer.role_in(group)), [None, Some(Role::Read)]);
        assert!(node.cached(&token, NOW).is_some() && node.cached(&token, content.expires).is_none());

        let mut revoking = trusting.clone();
        revoking.revoked.insert(revoked.parse().unwrap());
        let revoke = async { node.set_policy(Some(revoking), &Handle::current()) };
        let (refused, ()) = tokio::join!(node.withdrawn(&token, &bearer, || NOW), revoke);
        assert_eq!(
            (refused.reason, refused.subject.as_deref()),
            (Reason::Revoked, Some("explorer"))
        );
        assert!(node.cached(&token, NOW).is_none());
    }
}

#[tokio::test]
async fn token_is_withdrawn_when_its_grant_is_narrowed() {
    let node = authenticator(policy(&json!({})));
    let token = token(1, &json!({}), &json!({}));
    let bearer = node.authenticate(&token, NOW).await.unwrap();
    let grant = json!({"claim": "sub", "value": "ann", "rights": {"role": "read", "groups": [2]}});
    node.set_policy(Some(policy(&json!({"grants": [grant]}))), &Handle::current());
    assert_eq!(node.withdrawn(&token, &bearer, || NOW).await.reason, Reason::Changed);
}
