//! Adopts the certificates of local agencies that arrive in gossiped bundles: renewals, and those for a new CA key.
//!
//! Nobody reviews these certificates, and the registrar chooses their contents. A renewal is therefore adopted only if
//! it serves wherever the present certificate does. Otherwise the registrar could disconnect all nodes at any time.

use althing_types::Address;

use super::admit::Arrivals;
use super::root_of;
use crate::exchange::bundle_gossip::{Contents, Record};
use crate::exchange::check::encoding;
use crate::kinds::Context;
use crate::kinds::agency::ca_keys;
use crate::kinds::certificate::Certificate;
use crate::kinds::consortium::PlannedConsortium;
use crate::pipeline::outcomes::Outcomes;
use crate::pki::renewal;

/// Why a newer certificate for a local agency's key is not adopted.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Refusal {
    #[error("it expires earlier than the present one")]
    ExpiresEarlier,
    #[error("it differs from the present one in its subject, extensions or signature algorithm")]
    OtherContents,
}

/// Looks for the newest certificate of each local agency in the stored bundles, and records it or the reason for refusing
/// it. Any agency's bundle may deliver one, because the root's signature authenticates it.
pub(super) fn adopt(ctx: &Context<'_>, outcomes: &Outcomes, arrivals: &mut Arrivals) {
    let agencies = &ctx.manifests.agencies;
    if agencies.values().all(|it| it.spec.certificate.is_none()) {
        return;
    }
    let bundles = arrivals.records.values().filter_map(|it| it.bundle.as_ref());
    let offers: Vec<_> = bundles
        .filter_map(|it| serde_json::from_str::<Contents>(&it.body).ok())
        .flat_map(|it| it.issued)
        .filter(|(name, _)| agencies.contains_key(name))
        .collect();
    for (name, agency) in agencies {
        let present = agency.spec.certificate.as_deref().map(Certificate::read);
        let chain = outcomes.chains.get(agency.spec.consortium.as_str());
        let (Some(Ok(present)), Some(Ok(chain))) = (present, chain) else {
            continue;
        };
        let number = |it: &Certificate| ca_keys::number_of(&ctx.observed.keys.identities, name, it.info.public_key);
        let version = |it: &Certificate| (number(it), it.info.not_before);
        let newest = offers
            .iter()
            .filter(|(of, _)| of == name)
            .filter_map(|(_, pem)| encoding::certificate("issued", pem).ok())
            .filter(|it| it.info.key() == present.info.key() || number(it).is_some())
            .filter(|it| version(it) > version(&present) && it.info.is_valid_at(ctx.now))
            .filter_map(|it| Some((root_of(chain, &it)?, it)))
            .max_by_key(|(_, it)| version(it));
        let Some((root, offered)) = newest else { continue };
        let account = offered.info.governance_account;
        let new_account = account.filter(|it| outcomes.accounts.get(name) == Some(it));
        let new_account = new_account.filter(|_| offered.info.key() != present.info.key());
        if let Err(refusal) = check(chain, &present, &offered, root, new_account) {
            arrivals.refused_renewals.insert(name.clone(), refusal);
            continue;
        }
        let empty = || Record::empty(chain.consortium.name.clone());
        arrivals.records.entry(name.clone()).or_insert_with(empty).certificate = Some(offered.pem);
    }
}

/// Checks that `offered`, which `root` has issued, can take the place of `present`. It may name `new_account`.
fn check(
    chain: &PlannedConsortium,
    present: &Certificate,
    offered: &Certificate,
    root: &Certificate,
    new_account: Option<Address>,
) -> Result<(), Refusal> {
    // A certificate is of no use after its root expires. The newest root may expire early, because a person has chosen
    // to trust it.
    let newest_root = chain.trusted.iter().max_by_key(|it| it.info.not_before).unwrap_or(root);
    let required_until = present.info.not_after.min(newest_root.info.not_after);
    if offered.info.not_after.min(root.info.not_after) < required_until {
        return Err(Refusal::ExpiresEarlier);
    }
    let accounts = present.info.governance_account.zip(new_account);
    if !renewal::keeps_contents(&present.pem, &offered.pem, &root.pem, accounts) {
        return Err(Refusal::OtherContents);
    }
    Ok(())
}
