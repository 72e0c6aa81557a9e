//! Lists the offers to open a private group that are stored of a partner, each with the reason why this namespace could
//! not accept it, if there is one.

use althing_crds::v1alpha1::{Group, OfferTerms, ReceivedOffer};

use crate::exchange::bundle_gossip::Record;
use crate::exchange::offer::{self, OFFERS_MAX};
use crate::genesis::GenesisDocument;
use crate::kinds::agency::PlannedAgency;
use crate::kinds::consortium::RevocationList;
use crate::kinds::group::plan::CLOCK_SKEW_MAX;
use crate::kinds::group::{self, inventory};
use crate::kinds::{Context, PlanError};
use crate::name::{AgencyName, GroupName};
use crate::pipeline::outcomes::Outcomes;

/// The maximum length of an obstacle in characters, as in the schema.
const OBSTACLE_CHARS_MAX: usize = 1024;

/// Returns the unexpired offers in the `record` of the agency `name`. There are none unless the agency is external,
/// verified and not revoked.
pub(crate) fn offers(ctx: &Context<'_>, outcomes: &Outcomes, name: &AgencyName, record: &Record) -> Vec<ReceivedOffer> {
    let Some(Ok(sender)) = outcomes.agencies.get(name) else {
        return vec![];
    };
    let (Some(Ok(chain)), Some(key)) = (outcomes.chains.get(&sender.consortium), sender.certificate.info.key()) else {
        return vec![];
    };
    let revoked = &chain.consortium.revocations;
    if sender.is_own || is_revoked(revoked, sender) {
        return vec![];
    }
    let review = Review {
        ctx,
        outcomes,
        sender,
        revoked,
    };
    let opened = record.undeclared.values().filter_map(|it| it.open_group(&key).ok());
    let signed = opened.filter(|it| it.agency == *name && it.consortium == sender.consortium);
    let offered = signed.filter_map(|it| Some((it.offer?, it.genesis?.hash)));
    // An offer that is dated in the future would never expire.
    let latest = ctx.now.checked_add(CLOCK_SKEW_MAX).unwrap_or(ctx.now);
    let current = offered.filter(|(terms, _)| terms.timestamp.0 <= latest && ctx.now < offer::expiry(terms));
    let reviewed = current.take(OFFERS_MAX).map(|(terms, genesis_hash)| {
        let obstacle = review.check(&terms, &genesis_hash).err();
        ReceivedOffer {
            obstacle: obstacle.map(|it| it.chars().take(OBSTACLE_CHARS_MAX).collect()),
            terms,
            genesis_hash,
        }
    });
    reviewed.collect()
}

fn is_revoked(revoked: &RevocationList, agency: &PlannedAgency) -> bool {
    revoked.has_agency(&agency.certificate) || revoked.accounts.contains(&agency.governance_account)
}

/// What is needed to check the offers of one agency against this namespace.
struct Review<'a> {
    ctx: &'a Context<'a>,
    outcomes: &'a Outcomes,
    sender: &'a PlannedAgency,
    revoked: &'a RevocationList,
}

impl Review<'_> {
    /// Checks that the Group in `terms` could be added here, and that it would have the genesis hash `signed`.
    fn check(&self, terms: &OfferTerms, signed: &str) -> Result<(), String> {
        let sender = &self.sender.name;
        let name = GroupName::new(terms.group.as_str()).map_err(|error| error.to_string())?;
        self.check_unused(&name, terms, signed)?;
        self.check_founders(terms)?;
        let spec = offer::parsed_spec(self.sender.consortium.as_str(), terms).ok_or("its time is not valid")?;
        let object = Group::new(name.as_str(), spec);
        let known = group::GroupDependencies {
            chains: &self.outcomes.chains,
            agencies: &self.outcomes.agencies,
            nodes: &self.outcomes.node_ids,
            accounts: &self.outcomes.accounts,
            former_accounts: &self.outcomes.former_accounts,
        };
        let planned = group::validate(self.ctx, &name, &object).and_then(|it| group::plan(self.ctx, it, &known));
        let planned = planned.map_err(|(PlanError::Pending(cause) | PlanError::Stalled(cause))| {
            format!("its Group would be refused here: {}", cause.message)
        })?;
        if planned.genesis.hash.to_string() != signed {
            return Err(format!(
                "{sender} has signed another genesis than these terms give here, so it has other keys for one of the founders or \
                 another release of Althing. Compare the output of `status` with {sender}"
            ));
        }
        Ok(())
    }

    /// Checks that no group of this namespace has or has had the offered name or number.
    fn check_unused(&self, name: &GroupName, terms: &OfferTerms, signed: &str) -> Result<(), String> {
        let ctx = self.ctx;
        let sender = &self.sender.name;
        // The record of this very genesis is left when an agency takes back its acceptance.
        let is_another = |text: &String| !GenesisDocument::recorded(text).is_ok_and(|it| it.hash.to_string() == signed);
        if ctx.manifests.groups.contains_key(name) || ctx.observed.groups.genesis.get(name).is_some_and(is_another) {
            return Err(format!(
                "you have or had another group named {name}. Ask {sender} to withdraw the offer, and to choose another name"
            ));
        }
        let declared = ctx.manifests.groups.values().filter_map(inventory::id_of);
        let ended = inventory::ended(ctx).into_iter().filter(|(_, other)| *other != name);
        let run = ctx.manifests.nodes.keys();
        let run = run.flat_map(|node| inventory::groups_run(ctx, node));
        let mut used = declared.chain(ended.map(|(id, _)| id)).chain(run);
        if used.any(|id| Some(id) == offer::number(terms)) {
            return Err(format!(
                "you have or had another group with the number {}. Ask {sender} to withdraw the offer and to make it again, which draws \
                 another number",
                terms.group_id
            ));
        }
        Ok(())
    }

    /// Checks that every founder and sealer is known here, belongs where the terms say, and is not revoked.
    fn check_founders(&self, terms: &OfferTerms) -> Result<(), String> {
        for founder in &terms.founders {
            let name = &founder.agency;
            let agency = self.outcomes.agencies.get(name.as_str());
            let agency = agency.and_then(|it| it.as_ref().ok());
            let Some(agency) = agency.filter(|it| it.consortium == self.sender.consortium) else {
                return Err(format!(
                    "you have no valid manifest of the founder {name}. Get its bundle, and verify it with `bundle import --phrase`"
                ));
            };
            if is_revoked(self.revoked, agency) {
                return Err(format!("the founder {name} is revoked"));
            }
            for node in &founder.sealers {
                match self.ctx.manifests.agency_name_of(node) {
                    Some(owner) if owner == name => {}
                    Some(owner) => return Err(format!("it gives {node} to {name}, but that Node belongs to {owner}")),
                    None => {
                        return Err(format!(
                            "you have no manifest of the sealer {node}. If it is a new node of {name}, declare it (docs/guides/members.md)"
                        ));
                    }
                }
                let id = self.outcomes.node_ids.get(node.as_str());
                if id.is_some_and(|id| self.revoked.node_ids.contains(id)) {
                    return Err(format!("the sealer {node} is revoked"));
                }
            }
        }
        Ok(())
    }
}
