//! Signs the requests of a local agency to a group in which it has no committee seat, or no running node that is a member.
//!
//! Such an agency cannot vote. It can request roles for its nodes or a seat for itself, and the agencies with a seat
//! vote on that (spec/governance.md 1).

use althing_crds::v1alpha1::{Agreed, AgreedMember, RequestedSeat, SignedRequests};
use althing_governance::Governance;

use super::{Signatures, Signer};
use crate::exchange::attestation::{AttestationPlanner, Statement, requests_text};
use crate::governance::{Entry, is_outside};
use crate::health::status::ObjectRef;
use crate::kinds::Context;
use crate::kinds::group::PlannedGroup;

/// Adds the agency's signed requests for node roles or a committee seat to `signed`, or adds the signature to the plan.
/// Does nothing if the agency can vote in the group or has no open request.
pub(super) fn sign(
    ctx: &Context<'_>,
    agency: &Signer,
    group: &PlannedGroup,
    chain: Option<&Governance>,
    signing: &mut AttestationPlanner,
    signed: &mut Signatures,
) {
    let name = &group.group.name;
    let Some(agreed) = ctx
        .manifests
        .groups
        .get(name)
        .and_then(|object| object.spec.agreed.as_ref())
    else {
        return;
    };
    let is_outside = is_outside(&ctx.observed.answers.reports, group.genesis.genesis.group_id);
    if is_seated(ctx, agency, group, chain) && !is_outside {
        return;
    }
    let (members, seat) = open_requests(ctx, agency, agreed, &group.entries, chain);
    if members.is_empty() && seat.is_none() {
        return;
    }
    let known = ctx.status_details(&ObjectRef::Group(name.clone()));
    let known = known.and_then(|details| details.requests.get(&agency.name));
    let text = requests_text(&members, seat);
    let statement = Statement::requests(name.as_str(), &text);
    if let Some(attestation) = signing.attest(&statement, known.map(|known| &known.attestation)) {
        let requests = SignedRequests {
            group: name.to_string(),
            members,
            seat,
            attestation,
        };
        signed
            .requests
            .entry(name.clone())
            .or_default()
            .insert(agency.name.clone(), requests);
    }
}

/// Returns whether the agency has a seat in the group, according to the chain's state or, if that is unknown, the
/// genesis. Without a committee every account can vote.
fn is_seated(ctx: &Context<'_>, agency: &Signer, group: &PlannedGroup, chain: Option<&Governance>) -> bool {
    if let Some(state) = chain {
        // The seat of a replaced governance key moves by a proposal of its own.
        let mut accounts = ctx.former_accounts(&agency.name, agency.governance_account);
        accounts.push(agency.governance_account);
        return state.seats().is_empty() || accounts.iter().any(|it| state.seats().contains_key(it));
    }
    let object = ctx.manifests.groups.get(&group.group.name);
    let committee = object.and_then(|object| object.spec.genesis.committee.as_ref());
    committee.is_none_or(|committee| committee.seats.iter().any(|seat| seat.agency == agency.name.as_str()))
}

/// Returns the entries of `spec.agreed` for the agency's own nodes and its own committee seat, except those that the
/// chain is known to have decided.
fn open_requests(
    ctx: &Context<'_>,
    agency: &Signer,
    agreed: &Agreed,
    entries: &[Entry],
    chain: Option<&Governance>,
) -> (Vec<AgreedMember>, Option<RequestedSeat>) {
    let is_open = |key: String, number: i64| {
        let is_it = |entry: &&Entry| entry.field.ends_with(&key) && i64::try_from(entry.number) == Ok(number);
        entries.iter().filter(is_it).any(|entry| {
            chain.is_none_or(|state| {
                entry.number_on(state) >= state.next_number(&entry.request.subject())
                    && !state.is_in_force(&entry.request)
            })
        })
    };
    let is_own = |node: &str| {
        let node = ctx.manifests.nodes.get(node);
        node.is_some_and(|node| node.spec.agency == agency.name.as_str())
    };
    let members = agreed.latest_members().filter(|member| is_own(&member.node));
    let members = members.filter(|member| is_open(format!(".members[{}]", member.node), member.change));
    let mut seats = agreed
        .latest_seats()
        .filter(|seat| seat.agency == agency.name.as_str() && seat.weight > 0);
    let seat = seats.find(|seat| is_open(format!(".committee[{}]", seat.agency), seat.change));
    let seat = seat.map(|seat| RequestedSeat {
        weight: seat.weight,
        change: seat.change,
    });
    (members.cloned().collect(), seat)
}
