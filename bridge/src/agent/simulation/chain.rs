//! A model of one chain with the bridge's contracts. `bridge/invariants` tests the real contracts.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use alloy_primitives::{Address, B256, Bytes, U256};
use alloy_sol_types::SolCall;
use althing_bridge_types::Side;

use crate::abi::{Hook, Mailbox};
use crate::agent::reading::{Arrival, BlockId, GroupState, Sent};
use crate::{Deployment, Message, OnChain, Signature};

/// A block, with the whole state after it.
#[derive(Clone, Default)]
pub(super) struct Block {
    pub number: u64,
    pub hash: B256,
    pub settings: OnChain,
    pub group: Option<GroupState>,
    /// The locked amount, or the supply of the wrapped token.
    pub held: U256,
    pub sent: Vec<Sent>,
    pub arrivals: Vec<Arrival>,
    /// The epoch and nonce of each delivery.
    pub used: BTreeSet<(u64, u32)>,
    /// The number of transactions of each account.
    pub nonces: BTreeMap<Address, u64>,
    /// The signatures that this block alone has published.
    pub entries: Vec<Hook::Signed>,
}

/// The blocks of one branch, from block 0 on.
pub(super) type Branch = Vec<Rc<Block>>;

impl Block {
    pub(super) const fn id(&self) -> BlockId {
        BlockId {
            number: self.number,
            hash: self.hash,
        }
    }

    pub(super) fn has_arrived(&self, id: B256) -> bool {
        self.arrivals.iter().any(|it| it.id == id)
    }

    pub(super) fn record_arrival(&mut self, id: B256, is_cancelled: bool) {
        self.arrivals.push(Arrival {
            index: self.arrivals.len() as u64,
            id,
            block: self.number,
            is_cancelled,
        });
    }

    /// Begins a transfer from this chain, unless the contracts would refuse it.
    pub(super) fn depart(&mut self, deployment: &Deployment, side: Side, amount: U256) {
        if self.settings.paused || amount.is_zero() || (side == Side::Home && self.held < amount) {
            return;
        }
        self.held = if side == Side::Home {
            self.held - amount
        } else {
            self.held + amount
        };
        let message = deployment.message(side, self.sent.len() as u32, Address::repeat_byte(7), amount);
        self.sent.push(Sent {
            message,
            id: message.id(),
            block: self.number,
        });
    }

    /// Executes a call of `sender`, and returns whether it succeeded. A failed call changes nothing.
    pub(super) fn execute(&mut self, deployment: &Deployment, side: Side, sender: Address, data: &Bytes) -> bool {
        if let Ok(call) = Hook::publishCall::abi_decode(data) {
            self.entries
                .extend(call.entries.iter().map(|entry| signed(sender, entry)));
            true
        } else if let Ok(call) = Mailbox::processCall::abi_decode(data) {
            self.deliver(deployment, side, &call)
        } else if let Ok(call) = Hook::pauseCall::abi_decode(data) {
            self.pause(deployment, side, &call)
        } else {
            data.is_empty()
        }
    }

    fn deliver(&mut self, deployment: &Deployment, side: Side, call: &Mailbox::processCall) -> bool {
        let message = Message::decode(&call.message).unwrap();
        let id = message.id();
        let epoch = self.settings.epoch;
        let is_accepted = !self.settings.paused
            && !self.has_arrived(id)
            && !self.used.contains(&(epoch, message.nonce))
            && (side == Side::Home || self.held >= message.amount)
            && self.is_signed(
                deployment.digest(side.other(), &message, &self.settings),
                &call.metadata[68..],
            );
        if is_accepted {
            self.held = if side == Side::Home {
                self.held + message.amount
            } else {
                self.held - message.amount
            };
            self.used.insert((epoch, message.nonce));
            self.record_arrival(id, false);
        }
        is_accepted
    }

    fn pause(&mut self, deployment: &Deployment, side: Side, call: &Hook::pauseCall) -> bool {
        let digest = deployment.pause_digest(side, &self.settings);
        let is_accepted = !self.settings.paused && self.is_signed(digest, &call.signatures);
        if is_accepted {
            self.set_paused(true);
        }
        is_accepted
    }

    pub(super) const fn set_paused(&mut self, paused: bool) {
        self.settings.paused = paused;
        self.settings.state_id = self.hash;
    }

    fn is_signed(&self, digest: B256, signatures: &[u8]) -> bool {
        let signers = signatures
            .as_chunks()
            .0
            .iter()
            .filter_map(|bytes| Signature::from_bytes(bytes).signer(digest));
        let signers: BTreeSet<_> = signers.filter(|it| self.settings.validators.contains(it)).collect();
        signers.len() >= usize::from(self.settings.threshold)
    }
}

/// Returns the event with which the hook publishes `entry`.
pub(super) const fn signed(signer: Address, entry: &Hook::Entry) -> Hook::Signed {
    Hook::Signed {
        signer,
        subject: entry.subject,
        kind: entry.kind,
        nonce: entry.nonce,
        epoch: entry.epoch,
        r: entry.r,
        s: entry.s,
        v: entry.v,
    }
}
