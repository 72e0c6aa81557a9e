//! Reports refused peer-to-peer connections and explains their causes, from a node's metrics and log.

use super::finding::Finding;
use super::location::Subject;
use super::log;
use super::symptom::Symptom;
use crate::metrics::{FORK, Sample, named};
use crate::status::Platform;

/// The number of log lines that a finding quotes.
const LAST_LINES: usize = 3;

/// Reports the peers that a node has refused and those that have refused it, with the log lines that name them.
pub(super) fn refusals(platform: Platform, node: &str, metrics: &[Sample], log: &str) -> Vec<Finding> {
    let search = |fields: &[(&str, &str)]| log::last_lines_with(log, fields, LAST_LINES);
    let counted = named(metrics, "althing_network_refused").filter(|sample| sample.value > 0.0);
    let here = counted.map(|sample| {
        let reason = sample.label("reason");
        let count = sample.value;
        let (why, mut advice) = explain(platform, reason);
        if reason == "penalty" && named(metrics, FORK).any(|fork| fork.value > 0.0) {
            advice = "settle the fork first: the peer may be honest, and on the other branch";
        }
        let why = format!("{why}\n{}", search(&[("event", "peer_refused"), ("reason", reason)]));
        Finding::warning(
            Subject::node(node),
            Symptom::RefusedPeers {
                count: count as u64,
                reason: reason.to_owned(),
            },
            why.trim_end_matches('\n'),
            advice,
        )
    });
    // The log may contain refusals from before the last restart. The counter shows whether this process was refused.
    let was_refused =
        named(metrics, "althing_network_dials").any(|dials| dials.label("result") == "refused" && dials.value > 0.0);
    let there = Some(search(&[("event", "refused_by_peer")])).filter(|lines| was_refused && !lines.is_empty());
    let advice = "if the log line is recent, ask the agency at that address to run doctor, which explains the reason";
    here.chain(there.map(|lines| Finding::warning(Subject::node(node), Symptom::RefusedByPeer, lines, advice)))
        .collect()
}

/// Returns the explanation and the advice for a `reason` label of the metric `althing_network_refused_total`.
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
            "the peer is on this node's blacklist",
            "if it should be let in, take it off the deny list in the manifests; a revoked node needs a new key",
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
