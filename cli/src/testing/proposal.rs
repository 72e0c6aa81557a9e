//! A group in which a partner has voted for a change. The web console's tests include this file too.

use std::sync::Arc;

use althing_cli::status::Observation;
use althing_governance::{BlockTime, ChangeRequest, Governance};
use althing_planner::governance::ChainView;
use althing_planner::name::AgencyName;
use althing_types::genesis::{Genesis, Seat};
use althing_types::{Address, B256, GroupId, SealerSet};

/// The governance account of the local agency, `bank-a`.
pub(crate) const OWN: Address = Address::repeat_byte(1);
/// The governance account of the partner, `bank-b`.
pub(crate) const PARTNER: Address = Address::repeat_byte(2);

/// Gives group 1 a chain on which all nodes seal, both agencies have a seat of weight 2, and `voter` has voted for
/// `request`.
pub(crate) fn propose(seen: &mut Observation, voter: Address, request: ChangeRequest) {
    let group = GroupId::try_from(1).unwrap();
    let sealers = SealerSet::new(seen.index.nodes.values().copied().collect());
    let mut genesis = Genesis::with_defaults(7, group, sealers).unwrap();
    genesis.committee.seats = [OWN, PARTNER].map(|account| Seat { account, weight: 2 }).into();
    genesis.committee.threshold = 50;
    let mut governance = Governance::new(&genesis, B256::ZERO);
    let now = BlockTime { height: 1, unix_ms: 1 };
    governance.vote_for_next(now, voter, request).unwrap();
    seen.chains.insert(
        group,
        ChainView {
            now,
            hash: B256::ZERO,
            governance,
        },
    );
    seen.groups.get_mut(&group).unwrap().genesis = Some(Arc::new(genesis));
    let name = |name: &str| AgencyName::new(name).unwrap();
    seen.index.accounts = [(name("bank-a"), OWN), (name("bank-b"), PARTNER)].into();
    seen.index.own.insert(name("bank-a"));
    seen.signers.insert(name("bank-a"));
}
