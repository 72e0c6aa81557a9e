//! Explains why a node has refused other nodes, or was refused by them.

use super::evidence::NodeEvidence;
use super::problem::Problem;
use crate::health::status::Reason;
use crate::plan::Platform;

/// Returns a problem for each reason for which the node has refused a peer, and one if a peer has refused it.
pub(super) fn examine(platform: Platform, node: &NodeEvidence<'_>) -> Vec<Problem> {
    let has_forked = node.report.groups.values().any(|it| it.forked_at.is_some());
    let here = node.report.refused_peers.iter().map(|(reason, count)| {
        let (why, mut advice) = explain(platform, reason);
        if reason == "penalty" && has_forked {
            advice = "settle the fork first: the peer may be honest, and on the other branch";
        }
        let times = if *count == 1 {
            "once".to_owned()
        } else {
            format!("{count} times")
        };
        let cause = format!("{why}; this has happened {times} since the node started ({reason})");
        Problem::new(Reason::RefusedPeers, Some(node.name), None, &cause)
            .advising(advice)
            .logged_with("event", "peer_refused")
            .logged_with("reason", reason)
    });
    let there = node.report.was_refused.then(|| {
        let cause = "this has happened since the node started; its log names the other node's address";
        Problem::new(Reason::RefusedByPeer, Some(node.name), None, cause).logged_with("event", "refused_by_peer")
    });
    here.chain(there).collect()
}

/// Returns the explanation and the advice for the name of a reason to refuse a peer.
fn explain(platform: Platform, reason: &str) -> (&'static str, &'static str) {
    match reason {
        "foreign_chain" => (
            "the peer's certificate is of another chain",
            match platform {
                Platform::Machine => {
                    "check the chain certificates in conf/ on both sides: both must trust the same one"
                }
                Platform::Cluster => {
                    "compare status.trusted of the Consortium with the peer's chain certificates: both must trust the same one"
                }
            },
        ),
        "expired" => (
            "a certificate of the peer has expired",
            match platform {
                Platform::Machine => "renew it: althing up on the machine that issued it, and check its clock",
                Platform::Cluster => {
                    "have the peer's agency renew it, and check the issuer's clock; on a cluster, its operator must be running"
                }
            },
        ),
        "not_yet_valid" => (
            "a certificate of the peer is not valid yet",
            "check the clocks of both machines: one of them is wrong",
        ),
        "wrong_usage" => (
            "the peer showed a certificate that is not one of a node",
            "give the peer its node certificate, not an agency's, sdk's or admin's",
        ),
        "self_signed" => (
            "the peer's certificate is self-signed",
            "if the peer is behind a proxy, this may be the proxy's own certificate: its agency must pass TLS through for the advertised \
             name. Otherwise have the peer's certificate issued by its agency",
        ),
        "blacklisted" => (
            "the peer is revoked, or is in spec.p2p.deny of this Node",
            "a revoked peer needs no action: a revocation is permanent, and the attempts end when the peer is stopped. To let in a peer \
             that is not revoked, see the log for the entry that refuses it",
        ),
        "not_whitelisted" => (
            "this node has a whitelist and the peer is not on it",
            "add its nodeID to the allow list in the manifest, or clear the list",
        ),
        "identity_mismatch" => (
            "the peer has a different nodeID than expected",
            "check the peer's address and nodeID: two nodes may share an address, or a node got a new key",
        ),
        "protocol_version" => (
            "the peer uses TLS below 1.3, or none of this node's peer protocols",
            "upgrade the node with the older program, one release at a time",
        ),
        "duplicate" => (
            "the peer's identity is connected already from another process",
            "an identity must run only once: find the second copy and stop it",
        ),
        "malformed" => (
            "the peer sent a malformed message",
            "something else dials the p2p port, or the peer is damaged; see the log for its address",
        ),
        "limit" => (
            "a limit is reached, on the number of peers or of simultaneous handshakes",
            "if the log names the limit on peers and you need more peers, raise p2p.max_nodes_limit in the Node's spec.settings; otherwise \
             find out what connects from the address in the log, or through your proxy if the address is the proxy's",
        ),
        "penalty" => (
            "the peer sent malformed or false messages, and was kept out for a while",
            "ask the peer's agency; if it continues, vote the node out of its groups and put it on the deny list",
        ),
        "other_edition" => (
            "the peer uses TLS of the other edition, standard or SM",
            "nodes of the two editions never connect: take the peer's address out, or check cryptography in the manifest of its Consortium",
        ),
        "other_curve" => (
            "the peer's key is on the curve of the other edition (standard or SM), although its agency uses the same edition as this node",
            "have the peer's certificate issued for a key of this edition: a new key makes it a new node",
        ),
        "key_off_curve" => (
            "a key that the peer showed is no point of the curve",
            "the peer's certificate or its program is damaged: have the certificate issued again by its agency",
        ),
        "malformed_signature" => (
            "a signature that the peer showed is truncated or not in canonical form",
            "the peer's certificate or its program is damaged: have the certificate issued again by its agency",
        ),
        "wrong_identifier" => (
            "the peer signs handshakes with SM2 under the identifier of certificates, instead of the SM2 identifier for TLS 1.3",
            "the peer is not an Althing node, because its TLS does not follow RFC 8998, section 3.2.1; see the log for its address",
        ),
        "unsupported_algorithm" => (
            "a certificate of the peer is signed with an algorithm that this edition does not have",
            "have its agency's certificate issued under a chain certificate of this edition, for a key of this edition",
        ),
        "no_certificate" => (
            "the peer shows no certificate",
            "something else dials the p2p port, or a node whose key is of the other edition; see the log for its address",
        ),
        _ => ("see the log", "see the log of the node for the peer and the cause"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn advice_does_not_suggest_undoing_a_revocation() {
        let (_, advice) = explain(Platform::Machine, "blacklisted");
        assert!(advice.starts_with("a revoked peer needs no action"), "{advice}");
    }

    #[test]
    fn every_known_reason_has_words_of_its_own() {
        let reasons = [
            "foreign_chain",
            "expired",
            "not_yet_valid",
            "wrong_usage",
            "self_signed",
            "blacklisted",
            "not_whitelisted",
            "identity_mismatch",
            "protocol_version",
            "duplicate",
            "malformed",
            "limit",
            "other_edition",
            "other_curve",
            "key_off_curve",
            "malformed_signature",
            "wrong_identifier",
            "unsupported_algorithm",
            "no_certificate",
            "penalty",
        ];
        for reason in reasons {
            assert_ne!(
                explain(Platform::Machine, reason),
                explain(Platform::Machine, "?"),
                "{reason}"
            );
        }
    }
}
