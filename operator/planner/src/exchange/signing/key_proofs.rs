//! Plans the proofs that local agencies possess their nodes' keys ([`crate::pki::key_proof`]).
//!
//! Each proof is an order of its own, and is stored beside the node's key. An HSM that fails therefore delays only the
//! publication of a new node, and no signature of its agency.

use super::Signatures;
use crate::exchange::attestation::AttestationPlanner;
use crate::kinds::Context;
use crate::kinds::agency::Orders;
use crate::kinds::node::NodeForm;
use crate::pipeline::outcomes::Outcomes;
use crate::pki::key_proof;
use crate::plan::Identity;

impl Outcomes {
    /// Adds the stored proof of each local node to `signed`, and orders those that are missing. A proof needs no
    /// certificate, so the nodes of an applicant get one too.
    pub(super) fn sign_key_proofs(&self, ctx: &Context<'_>, orders: &mut Orders, signed: &mut Signatures) {
        let own = self.validated_nodes.values();
        let own = own.filter(|node| matches!(node.form, NodeForm::Own(_)) && self.node_ids.contains_key(&node.name));
        for node in own.filter(|node| self.access.contains_key(&node.agency)) {
            let identity = Identity::Node(node.name.clone());
            let (Some(found), Some(account)) = (ctx.identity(&identity), self.accounts.get(&node.agency)) else {
                continue;
            };
            // Partners check the proof against the account in the agency's certificate.
            let certified = ctx.certified_account(&node.agency);
            let certified = certified.filter(|_| ctx.is_replacing_governance_key(&node.agency));
            let account = certified.unwrap_or(*account);
            // A stored proof may be left over from an earlier Node of this name.
            let key = found.key.public().copied();
            let mut signing = AttestationPlanner::new(identity, found.attestations.as_deref()).by_key(key);
            let proof = signing.sign(format!("KeyProof/{}", node.name), 1, key_proof::message(account));
            signed.key_proofs.extend(proof.map(|it| (node.name.clone(), it)));
            orders.attestations.extend(signing.order());
        }
    }
}
