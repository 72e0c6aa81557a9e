//! The page in states that a short case with real agents does not reach.

use alloy_primitives::U256;
use althing_bridge_types::{ChainStatus, Limits, Side, Sides, Sums, Token};
use althing_cli::status::{BridgeState, BridgeVerdict};
use althing_planner::name::BridgeName;

use crate::context::Context;

/// A bridge from chain 1 to chain 2, for 1 to 1,000 tokens of 18 decimals with a hostile symbol.
pub(super) fn context(address: &str) -> Context {
    with_verdict(address, BridgeVerdict::Healthy)
}

fn with_verdict(address: &str, verdict: BridgeVerdict) -> Context {
    let tokens = |whole: u128| U256::from(whole * 10_u128.pow(18));
    let chain = |side| {
        let domain = 1 + u32::from(side == Side::Home);
        ChainStatus {
            chain_id: domain.into(),
            domain,
            limits: Limits {
                minimum: tokens(1),
                maximum: tokens(1000),
                daily: tokens(5000),
            },
            ..ChainStatus::default()
        }
    };
    let mut status = crate::network::tests::consortium(3);
    status.bridges.push(BridgeState {
        namespace: status.namespace.clone(),
        name: BridgeName::new("rlc").unwrap(),
        group: Some("group-1".to_owned()),
        verdict,
        threshold: 2,
        signers: vec![],
        obstacle: None,
        token: Some(Token {
            symbol: "\"><script>".to_owned(),
            decimals: 18,
            ..Token::default()
        }),
        sums: Some(Sums::default()),
        chains: Some(Sides::from_fn(chain)),
        transfers: vec![],
    });
    Context::of(status, address)
}

fn body(cx: &Context) -> String {
    super::page(cx, &cx.status.bridges[0]).body.0
}

#[test]
fn neither_token_nor_fields_add_markup_or_commands() {
    let text = body(&context(&format!("/bridges/rlc?account=0x{:040}&amount=1;reboot", 7)));
    assert!(!text.contains("<script") && text.contains("deposit AMOUNT"), "{text}");
}

#[test]
fn bridge_that_does_not_sign_gives_no_transaction() {
    let address = format!("/bridges/rlc?account=0x{:040}&amount=5", 7);
    let has_steps = |verdict| body(&with_verdict(&address, verdict)).contains("steps&quot;");
    let verdicts = [
        BridgeVerdict::Impaired,
        BridgeVerdict::Paused,
        BridgeVerdict::Stopped,
        BridgeVerdict::Deficit,
    ];
    assert_eq!(verdicts.map(has_steps), [true, false, false, false]);
}
