//! The canonical encoding of the governance state. It is stored in the ledger's state and hashed by every node, so each
//! value must have exactly one encoding.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use alloy_primitives::Bytes;
use alloy_rlp::{Decodable, Encodable, RlpDecodable, RlpEncodable};
use althing_types::extension::Extensions;
use althing_types::recovery::RecoveredHeight;
use althing_types::{Address, B256, FaultModel, NodeId};

use crate::LinkSetting;
use crate::open::{StoredChange, StoredProposal};
use crate::permissions::PermissionRow;
use crate::records::{ApprovedChange, BlockedReason, LapsedChange, Lease, LeaseWaiter, Proven};
use crate::{BlockTime, Governance, PassedProposal, Role, Setting, Subject};

/// The format version, which is the first byte of an encoded governance state.
const LAYOUT: u8 = 1;

/// The reason why bytes cannot be decoded as a [`Governance`] state.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// The format version is not the one that this program reads.
    #[error("the governance state has layout {found:?}, this program reads {LAYOUT}")]
    Layout {
        /// The format version that was found; `None` if the input is empty.
        found: Option<u8>,
    },
    /// The bytes are not valid RLP of the expected structure.
    #[error("the governance state is corrupt: {0}")]
    Rlp(#[from] alloy_rlp::Error),
    /// A part of the state has a value or an encoding that the encoder never produces.
    #[error("the governance state is corrupt: {0}")]
    Form(&'static str),
}

/// The stored state.
#[derive(RlpEncodable, RlpDecodable)]
#[rlp(trailing)]
struct Document {
    genesis: B256,
    /// The faults that the group's consensus tolerates: 0 for Byzantine faults, 1 for crashes.
    fault_model: u8,
    permissions: Vec<PermissionRow>,
    /// The operator (contract deployer) and frozen status of accounts.
    accounts: Vec<AccountRow>,
    counters: Vec<CounterRow>,
    seats: Vec<SeatRow>,
    config: Vec<ConfigRow>,
    passed: Vec<PassedRow>,
    recoveries: Vec<RecoveredHeight>,
    threshold: u32,
    epoch: u64,
    /// The height of the last block that changed the committee or restarted the group after a loss of quorum, or 0 if
    /// none has.
    epoch_since: u64,
    /// The number of changes of access rules that have passed.
    access_changes: u64,
    /// The height of the last block that changed the sealers, or 0 if none has. Block 0 has no calls, so 0 is
    /// unambiguous.
    sealers_changed_at: u64,
    members: Vec<MemberRow>,
    approved: Vec<ApprovedRow>,
    lapsed: Vec<LapsedRow>,
    proposals: Vec<ProposalRow>,
    ended: Vec<EndedRow>,
    /// The seats that have recently voided their earlier calls.
    voided: Vec<VoidedRow>,
    lease: Vec<LeaseRow>,
    /// The queue of accounts that wait for the node-restart lease.
    line: Vec<LeaseWaiterRow>,
    /// Omitted if it would have only empty lists.
    extensions: Option<ExtensionsRow>,
    /// Omitted if the group has never had a link.
    links: Option<Vec<LinkSetting>>,
}

#[derive(Default, RlpEncodable, RlpDecodable)]
struct ExtensionsRow {
    settings: Vec<String>,
    /// The proposal that the members' field `has_extension` is about, as a list of at most one element.
    attested_proposal: Vec<B256>,
}

#[derive(RlpEncodable, RlpDecodable)]
struct VoidedRow {
    account: Address,
    height: u64,
}

#[derive(RlpEncodable, RlpDecodable)]
struct LeaseWaiterRow {
    account: Address,
    /// The block time since which the free node-restart lease has been reserved for this queued account, or 0 if it is
    /// not yet.
    turn_since_ms: u64,
}

/// The stored result of votes on whether an account may deploy contracts (operator status) or is frozen.
#[derive(RlpEncodable, RlpDecodable)]
struct AccountRow {
    kind: u8,
    account: Address,
    number: u64,
    /// For an operator account (a permitted contract deployer), the first block in which it has that status; for a
    /// frozen account, 1. It is 0 if the account does not have the status.
    since: u64,
}

#[derive(RlpEncodable, RlpDecodable)]
#[rlp(trailing)]
struct MemberRow {
    node: [u8; 64],
    role: u8,
    /// The time of the block that the member's last liveness attestation names, or 0 if it has none. No real block has
    /// the time 0.
    proof_ms: u64,
    /// The protocol version in the member's last liveness attestation; omitted if it is 1 and the last field.
    version: Option<u32>,
    /// What that attestation says about the awaited extension: 1 if the member lacks it, and 2 if it has it.
    has_extension: Option<u8>,
}

#[derive(RlpEncodable, RlpDecodable)]
struct SeatRow {
    account: Address,
    weight: u32,
}

#[derive(RlpEncodable, RlpDecodable)]
struct ConfigRow {
    key: String,
    value: String,
    since: u64,
}

#[derive(RlpEncodable, RlpDecodable)]
struct CounterRow {
    kind: u8,
    subject: Bytes,
    number: u64,
}

#[derive(RlpEncodable, RlpDecodable)]
struct ProposalRow {
    id: B256,
    title: String,
    changes: Vec<ChangeRow>,
    votes: Vec<VoteRow>,
}

#[derive(RlpEncodable, RlpDecodable)]
struct ChangeRow {
    kind: u8,
    subject: Bytes,
    number: u64,
    value: Bytes,
    force: bool,
}

#[derive(RlpEncodable, RlpDecodable)]
struct VoteRow {
    account: Address,
    height: u64,
    unix_ms: u64,
}

#[derive(RlpEncodable, RlpDecodable)]
struct PassedRow {
    id: B256,
    title: String,
    height: u64,
}

#[derive(RlpEncodable, RlpDecodable)]
struct EndedRow {
    /// The hash of the subjects of the proposal on which the vote was.
    scope: B256,
    account: Address,
    height: u64,
}

#[derive(RlpEncodable, RlpDecodable)]
struct ApprovedRow {
    id: B256,
    node: [u8; 64],
    to: u8,
    force: bool,
    first_number: u64,
    height: u64,
    unix_ms: u64,
    /// The time since which the next step of an approved role change has been blocked. An optional value, encoded as a
    /// list of at most one element.
    waiting_since_ms: Vec<u64>,
    /// The reason why an approved role change is deferred until someone retries it, as a kind number followed by its
    /// numeric fields; empty if it is not deferred.
    blocked: Vec<u64>,
    blocked_node: Vec<u8>,
}

#[derive(RlpEncodable, RlpDecodable)]
struct LapsedRow {
    node: [u8; 64],
    to: u8,
    force: bool,
    first_number: u64,
}

#[derive(RlpEncodable, RlpDecodable)]
struct LeaseRow {
    node: [u8; 64],
    holder: Address,
    reason: String,
    until_ms: u64,
    pause: bool,
    granted: bool,
    height: u64,
    unix_ms: u64,
}

impl Governance {
    /// Encodes the state canonically, so that equal states have equal bytes. Pending events are not included.
    pub fn encode(&self) -> Vec<u8> {
        let members = self.members.iter().map(|(node, role)| {
            let proven = self.proofs.get(node);
            let has_extension = proven.and_then(|it| it.has_extension);
            MemberRow {
                node: *node.as_bytes(),
                role: *role as u8,
                proof_ms: proven.map_or(0, |it| it.unix_ms),
                version: proven
                    .map(|it| it.version)
                    .filter(|it| *it > 1 || has_extension.is_some()),
                has_extension: has_extension.map(|has| 1 + u8::from(has)),
            }
        });
        let extensions = (!self.extensions.is_empty() || self.attested_proposal.is_some()).then(|| ExtensionsRow {
            settings: self.extensions.texts(),
            attested_proposal: self.attested_proposal.into_iter().collect(),
        });
        let document = Document {
            fault_model: match self.fault_model {
                FaultModel::Byzantine => 0,
                FaultModel::Crash => 1,
            },
            genesis: self.genesis,
            accounts: self.counters.iter().filter_map(|row| self.account_row(row)).collect(),
            members: members.collect(),
            seats: self.seats.iter().map(seat_row).collect(),
            threshold: self.threshold,
            epoch: self.epoch,
            config: self.config.iter().map(config_row).collect(),
            counters: self.counters.iter().filter_map(counter_row).collect(),
            permissions: PermissionRow::all(&self.permissions),
            proposals: self.proposals.iter().map(proposal_row).collect(),
            passed: self.passed.iter().map(passed_row).collect(),
            ended: self.ended.iter().map(ended_row).collect(),
            approved: self.approved.iter().map(approved_row).collect(),
            lapsed: self.lapsed.iter().map(lapsed_row).collect(),
            lease: self.lease.iter().map(lease_row).collect(),
            sealers_changed_at: self.sealers_changed_at.unwrap_or(0),
            epoch_since: self.epoch_since.unwrap_or(0),
            line: self.line.iter().map(place_row).collect(),
            recoveries: self.recoveries.clone(),
            access_changes: self.access_changes,
            voided: self.voided.iter().map(voided_row).collect(),
            extensions,
            links: (!self.links.is_empty()).then(|| self.links.values().copied().collect()),
        };
        let mut bytes = vec![LAYOUT];
        document.encode(&mut bytes);
        bytes
    }

    fn account_row(&self, (subject, number): (&Subject, &u64)) -> Option<AccountRow> {
        let (account, since) = match subject {
            Subject::Operator(account) => (*account, self.operators.get(account).copied().unwrap_or(0)),
            Subject::Account(account) => (*account, u64::from(self.frozen.contains(account))),
            _ => return None,
        };
        Some(AccountRow {
            kind: subject.parts().0,
            account,
            number: *number,
            since,
        })
    }

    /// Decodes a stored governance state.
    ///
    /// # Errors
    ///
    /// Fails if the bytes are not an output of [`Self::encode`].
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let Some((&LAYOUT, mut rest)) = bytes.split_first() else {
            return Err(DecodeError::Layout {
                found: bytes.first().copied(),
            });
        };
        let found = Document::decode(&mut rest)?.value()?;
        // Encoding again refuses unsorted and repeated rows, which the maps would silently accept.
        if rest.is_empty() && found.encode() == bytes {
            Ok(found)
        } else {
            Err(DecodeError::Form("its encoding is not canonical"))
        }
    }
}

impl Document {
    fn value(self) -> Result<Governance, DecodeError> {
        let permissions = PermissionRow::permissions(self.permissions).ok_or(DecodeError::Form("a permission"))?;
        let mut members = BTreeMap::new();
        let mut proofs = BTreeMap::new();
        for row in self.members {
            let node = NodeId::new(row.node);
            members.insert(node, role(row.role)?);
            if row.proof_ms != 0 {
                let proven = Proven {
                    unix_ms: row.proof_ms,
                    version: row.version.unwrap_or(1),
                    has_extension: row.has_extension.map(|answer| answer == 2),
                };
                proofs.insert(node, proven);
            }
        }
        let counters = self.counters.into_iter();
        let counters = counters.map(|row| Ok((subject(row.kind, &row.subject)?, row.number)));
        let mut counters = counters.collect::<Result<BTreeMap<_, _>, DecodeError>>()?;
        let mut operators = BTreeMap::new();
        let mut frozen = BTreeSet::new();
        for row in self.accounts {
            let subject = subject(row.kind, row.account.as_slice())?;
            match (&subject, row.since) {
                (_, 0) => {}
                (Subject::Operator(account), since) => drop(operators.insert(*account, since)),
                (Subject::Account(account), _) => drop(frozen.insert(*account)),
                _ => return Err(DecodeError::Form("an account")),
            }
            counters.insert(subject, row.number);
        }
        let extensions = self.extensions.unwrap_or_default();
        Ok(Governance {
            fault_model: match self.fault_model {
                0 => FaultModel::Byzantine,
                1 => FaultModel::Crash,
                _ => return Err(DecodeError::Form("an unknown fault model")),
            },
            genesis: self.genesis,
            members,
            seats: self.seats.into_iter().map(|row| (row.account, row.weight)).collect(),
            threshold: self.threshold,
            epoch: self.epoch,
            epoch_since: Some(self.epoch_since).filter(|height| *height != 0),
            config: self.config.into_iter().map(setting).collect::<Result<_, _>>()?,
            counters,
            proposals: self.proposals.into_iter().map(proposal).collect::<Result<_, _>>()?,
            passed: self.passed.into_iter().map(passed).collect(),
            ended: self.ended.into_iter().map(ended).collect(),
            approved: self
                .approved
                .into_iter()
                .map(approved)
                .collect::<Result<VecDeque<_>, _>>()?,
            lapsed: self.lapsed.into_iter().map(lapsed).collect::<Result<_, _>>()?,
            proofs,
            lease: self.lease.into_iter().next().map(lease),
            line: self.line.into_iter().map(place).collect(),
            recoveries: self.recoveries,
            access_changes: self.access_changes,
            voided: self.voided.into_iter().map(|row| (row.account, row.height)).collect(),
            operators,
            frozen,
            permissions,
            extensions: Extensions::parse(&extensions.settings).map_err(|_| DecodeError::Form("an extension"))?,
            links: self
                .links
                .into_iter()
                .flatten()
                .map(|it| (it.peer.chain_id, it))
                .collect(),
            attested_proposal: extensions.attested_proposal.first().copied(),
            sealers_changed_at: Some(self.sealers_changed_at).filter(|height| *height != 0),
            events: vec![],
        })
    }
}

fn role(number: u8) -> Result<Role, DecodeError> {
    Role::from_number(number).ok_or(DecodeError::Form("a role"))
}

fn subject(kind: u8, name: &[u8]) -> Result<Subject, DecodeError> {
    Subject::from_parts(kind, name).ok_or(DecodeError::Form("a subject"))
}

fn seat_row((account, weight): (&Address, &u32)) -> SeatRow {
    SeatRow {
        account: *account,
        weight: *weight,
    }
}

fn config_row((key, setting): (&String, &Setting)) -> ConfigRow {
    ConfigRow {
        key: key.clone(),
        value: setting.value.clone(),
        since: setting.since,
    }
}

/// Converts a stored configuration row to a key and its setting. Fails if the value is not a number, which would leave
/// the limits of a block undefined.
fn setting(row: ConfigRow) -> Result<(String, Setting), DecodeError> {
    let number = row.value.parse::<u64>();
    number.map_err(|_| DecodeError::Form("a value of the system configuration"))?;
    let setting = Setting {
        value: row.value,
        since: row.since,
    };
    Ok((row.key, setting))
}

/// Converts a vote subject's change counter to its stored row. Returns `None` for operator (contract deployer) and
/// frozen status, whose counters are stored in `AccountRow`.
fn counter_row((subject, number): (&Subject, &u64)) -> Option<CounterRow> {
    if matches!(subject, Subject::Operator(_) | Subject::Account(_)) {
        return None;
    }
    let (kind, subject) = subject.parts();
    Some(CounterRow {
        kind,
        subject: subject.into(),
        number: *number,
    })
}

fn proposal_row(stored: &StoredProposal) -> ProposalRow {
    let changes = stored.changes.iter().map(|change| {
        let (kind, subject) = change.subject.parts();
        ChangeRow {
            kind,
            subject: subject.into(),
            number: change.number,
            value: change.value.clone(),
            force: change.force,
        }
    });
    let votes = stored.votes.iter().map(|(account, at)| VoteRow {
        account: *account,
        height: at.height,
        unix_ms: at.unix_ms,
    });
    ProposalRow {
        id: stored.id,
        title: stored.title.clone(),
        changes: changes.collect(),
        votes: votes.collect(),
    }
}

fn proposal(row: ProposalRow) -> Result<StoredProposal, DecodeError> {
    let changes = row.changes.into_iter().map(|change| {
        Ok(StoredChange {
            subject: subject(change.kind, &change.subject)?,
            number: change.number,
            value: change.value,
            force: change.force,
        })
    });
    let votes = row.votes.into_iter().map(|vote| {
        let at = BlockTime {
            height: vote.height,
            unix_ms: vote.unix_ms,
        };
        (vote.account, at)
    });
    Ok(StoredProposal {
        id: row.id,
        title: row.title,
        changes: changes.collect::<Result<_, DecodeError>>()?,
        votes: votes.collect(),
    })
}

fn passed_row(passed: &PassedProposal) -> PassedRow {
    PassedRow {
        id: passed.id,
        title: passed.title.clone(),
        height: passed.height,
    }
}

fn passed(row: PassedRow) -> PassedProposal {
    PassedProposal {
        id: row.id,
        title: row.title,
        height: row.height,
    }
}

fn ended_row(((scope, account), height): (&(B256, Address), &u64)) -> EndedRow {
    EndedRow {
        scope: *scope,
        account: *account,
        height: *height,
    }
}

fn ended(row: EndedRow) -> ((B256, Address), u64) {
    ((row.scope, row.account), row.height)
}

fn voided_row((account, height): (&Address, &u64)) -> VoidedRow {
    VoidedRow {
        account: *account,
        height: *height,
    }
}

fn approved_row(found: &ApprovedChange) -> ApprovedRow {
    let (blocked, blocked_node) = match found.blocked {
        None => (vec![], vec![]),
        Some(BlockedReason::NotLive(node)) => (vec![0], node.as_bytes().to_vec()),
        Some(BlockedReason::Quorum { live, needed }) => (vec![1, live as u64, needed as u64], vec![]),
        Some(BlockedReason::SealersAlreadyChanged) => (vec![2], vec![]),
        Some(BlockedReason::LastSealer) => (vec![3], vec![]),
    };
    ApprovedRow {
        id: found.id,
        node: *found.node.as_bytes(),
        to: found.to as u8,
        force: found.force,
        first_number: found.first_number,
        height: found.at.height,
        unix_ms: found.at.unix_ms,
        waiting_since_ms: found.waiting_since_ms.into_iter().collect(),
        blocked,
        blocked_node,
    }
}

fn approved(row: ApprovedRow) -> Result<ApprovedChange, DecodeError> {
    let corrupt = DecodeError::Form("the reason of a deferred change");
    let blocked = match (row.blocked.as_slice(), row.blocked_node.as_slice()) {
        ([], []) => None,
        ([0], node) => {
            let node = node.try_into().map_err(|_| corrupt)?;
            Some(BlockedReason::NotLive(NodeId::new(node)))
        }
        ([1, live, needed], []) => Some(BlockedReason::Quorum {
            live: usize::try_from(*live).map_err(|_| corrupt.clone())?,
            needed: usize::try_from(*needed).map_err(|_| corrupt)?,
        }),
        ([2], []) => Some(BlockedReason::SealersAlreadyChanged),
        ([3], []) => Some(BlockedReason::LastSealer),
        _ => return Err(corrupt),
    };
    Ok(ApprovedChange {
        id: row.id,
        node: NodeId::new(row.node),
        to: role(row.to)?,
        force: row.force,
        first_number: row.first_number,
        at: BlockTime {
            height: row.height,
            unix_ms: row.unix_ms,
        },
        waiting_since_ms: row.waiting_since_ms.first().copied(),
        blocked,
    })
}

fn lapsed_row((node, found): (&NodeId, &LapsedChange)) -> LapsedRow {
    LapsedRow {
        node: *node.as_bytes(),
        to: found.to as u8,
        force: found.force,
        first_number: found.first_number,
    }
}

fn lapsed(row: LapsedRow) -> Result<(NodeId, LapsedChange), DecodeError> {
    let found = LapsedChange {
        to: role(row.to)?,
        force: row.force,
        first_number: row.first_number,
    };
    Ok((NodeId::new(row.node), found))
}

fn lease_row(lease: &Lease) -> LeaseRow {
    LeaseRow {
        node: *lease.node.as_bytes(),
        holder: lease.holder,
        reason: lease.reason.clone(),
        until_ms: lease.until_ms,
        pause: lease.pause,
        granted: lease.granted,
        height: lease.asked.height,
        unix_ms: lease.asked.unix_ms,
    }
}

fn lease(row: LeaseRow) -> Lease {
    Lease {
        node: NodeId::new(row.node),
        holder: row.holder,
        reason: row.reason,
        until_ms: row.until_ms,
        pause: row.pause,
        granted: row.granted,
        asked: BlockTime {
            height: row.height,
            unix_ms: row.unix_ms,
        },
    }
}

fn place_row(place: &LeaseWaiter) -> LeaseWaiterRow {
    LeaseWaiterRow {
        account: place.account,
        turn_since_ms: place.turn_since_ms.unwrap_or(0),
    }
}

fn place(row: LeaseWaiterRow) -> LeaseWaiter {
    LeaseWaiter {
        account: row.account,
        turn_since_ms: Some(row.turn_since_ms).filter(|ms| *ms != 0),
    }
}
