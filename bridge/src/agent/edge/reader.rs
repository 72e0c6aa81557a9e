//! Reads the bridge's records, contract state and published signatures from one endpoint of a chain. Reads refer to explicit block numbers, so
//! that the answers of several endpoints can be compared.

use alloy_primitives::{Address, B256, U256};
use alloy_sol_types::{SolCall, SolEvent};
use althing_bridge_types::{Side, Transfer};
use serde::Deserialize;
use serde_json::json;

use crate::abi::{Call, Hook, Mailbox, Safe};
use crate::agent::reading::{Arrival, BlockId, GroupState, Position, Reading, Sent, Snapshot};
use crate::deployment::Deployment;
use crate::group;
use crate::rpc::{Block, Client, Error, Filter};
use crate::settings::OnChain;
use crate::state::held;
use crate::verify::{VerifyError, check_block_number, verify};

/// The number of entries that one call reads from a record. That costs under 2 million gas, which every endpoint allows.
const PAGE: u64 = 256;
/// The number of entries that one reading takes from each record, so that a failure loses little progress.
const ENTRIES_MAX: u64 = 8 * PAGE;

/// The result of reading a chain from one endpoint.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// The chain was read. The flag is true if the contracts were also verified during this read.
    Read(Box<Reading>, bool),
    /// The chain no longer contains the newest block that was read as final.
    Rewound,
    /// The records contradict what was read earlier from the same blocks.
    Contradiction,
    /// The contracts failed verification, for the given reason.
    Wrong(String),
}

/// A request to read a chain at its newest block. It also identifies blocks read earlier, so that a reorganisation is
/// detected.
#[derive(Clone, Copy, Debug)]
pub(super) struct Request<'a> {
    pub deployment: &'a Deployment,
    pub side: Side,
    pub account: Address,
    /// The positions after all entries that were read, and after the final ones.
    pub end: Position,
    pub final_end: Position,
    pub tip: Option<BlockId>,
    pub anchor: Option<BlockId>,
    /// The cached contract settings as of the previously read block `tip`. `None` forces the contracts to be verified
    /// again.
    pub settings: Option<&'a OnChain>,
    pub head: u64,
    pub final_height: u64,
}

async fn block(client: &Client, number: u64) -> Result<BlockId, Error> {
    #[derive(PartialEq, Deserialize)]
    struct Header {
        hash: B256,
    }
    let params = json!([Block::Number(number), false]);
    let header: Option<Header> = client.request("eth_getBlockByNumber", params).await?;
    let hash = header.ok_or(Error::Moved)?.hash;
    Ok(BlockId { number, hash })
}

/// Returns whether the chain contains the block `known`, with the same hash, at or below the height `head`.
pub(super) async fn has(client: &Client, known: BlockId, head: u64) -> Result<bool, Error> {
    Ok(known.number <= head && block(client, known.number).await? == known)
}

impl Request<'_> {
    pub(super) async fn read(&self, client: &Client) -> Result<Outcome, Error> {
        let tip = block(client, self.head).await?;
        let outcome = Box::pin(self.read_at(client, tip)).await;
        // A reorganisation during the read would mix data from two branches, and could also be the cause of an error.
        if block(client, self.head).await? != tip {
            return Err(Error::Moved);
        }
        outcome
    }

    async fn read_at(&self, client: &Client, tip: BlockId) -> Result<Outcome, Error> {
        let is_extended = match self.tip {
            Some(old) => has(client, old, self.head).await?,
            None => false,
        };
        if !is_extended
            && let Some(anchor) = self.anchor
            && !has(client, anchor, self.head).await?
        {
            return Ok(Outcome::Rewound);
        }
        let start = if is_extended { self.end } else { self.final_end };
        let cached = self.unchanged(client, is_extended).await;
        let settings = match cached {
            Some(settings) => settings.clone(),
            // A failed check is an answer, on which the endpoints must agree like on any other.
            None => match Box::pin(verify(client, self.deployment, self.side, Block::Number(self.head))).await {
                Ok(settings) => settings,
                Err(VerifyError::Wrong(fault)) => return Ok(Outcome::Wrong(fault)),
                Err(VerifyError::Rpc(error)) => return Err(error),
            },
        };
        let hook = self.deployment.sides[self.side].hook;
        let counts = client.call(hook, &Hook::countsCall, Block::Number(self.head)).await?;
        if let Err(fault) = check_block_number(self.head, counts.blockNumber) {
            return Ok(Outcome::Wrong(format!("on {}, {fault}", self.side)));
        }
        let new_sent = u64::from(counts.departed).checked_sub(start.sent.into());
        let (Some(new_sent), Some(new_arrivals)) = (new_sent, counts.arrived.checked_sub(start.arrivals)) else {
            return Ok(Outcome::Contradiction);
        };
        // The state comes first, since an endpoint may drop it while the records are read.
        let mut snapshot = None;
        if new_sent.max(new_arrivals) <= ENTRIES_MAX {
            snapshot = Some(self.snapshot(client, settings).await?);
        }
        let reading = Reading {
            tip,
            last_final: if self.final_height < self.head {
                block(client, self.final_height).await?
            } else {
                tip
            },
            start,
            sent: self.departures(client, start.sent, new_sent).await?,
            arrivals: self.arrivals(client, start.arrivals, new_arrivals).await?,
            snapshot,
        };
        Ok(Outcome::Read(Box::new(reading), cached.is_none()))
    }

    /// Returns the cached contract settings if they are still current: the chain was only extended, the Safe has executed no
    /// transaction, and the agents have not paused the bridge.
    async fn unchanged(&self, client: &Client, is_extended: bool) -> Option<&OnChain> {
        if !is_extended {
            return None;
        }
        let settings = self.settings?;
        let own = &self.deployment.sides[self.side];
        let at = Block::Number(self.head);
        let nonce = client.call(own.safe, &Safe::nonceCall, at).await.ok()?;
        let state_id = client.call(own.hook, &Hook::stateIdCall, at).await.ok()?;
        (nonce == U256::from(settings.safe.nonce) && state_id == settings.state_id).then_some(settings)
    }

    async fn snapshot(&self, client: &Client, settings: OnChain) -> Result<Snapshot, Error> {
        let hook = self.deployment.sides[self.side].hook;
        let at = Block::Number(self.head);
        Ok(Snapshot {
            settings,
            held: held(client, self.deployment, self.side, at).await?,
            left: client.call(hook, &Hook::leftCall, at).await?.toArrive,
            balance: client.balance(self.account, at).await?,
            nonce: client.nonce(self.account, at).await?,
            group: group::governance(client, at).await?.map(GroupState::from),
        })
    }

    /// Reads the next of `count` transfers that have left, beginning with the nonce `first`.
    async fn departures(&self, client: &Client, first: u32, count: u64) -> Result<Vec<Sent>, Error> {
        let entries = self.record(client, first.into(), count, |first, count| Hook::readDeparturesCall {
            first,
            count,
        });
        let sent = (first..).zip(entries.await?).map(|(nonce, it)| {
            let message = self
                .deployment
                .message(self.side, nonce, it.recipient, U256::from(it.amount));
            Sent {
                message,
                id: message.id(),
                block: it.blockNumber,
            }
        });
        Ok(sent.collect())
    }

    /// Reads the next of `count` arrivals, beginning with the index `first`.
    async fn arrivals(&self, client: &Client, first: u64, count: u64) -> Result<Vec<Arrival>, Error> {
        let entries = self.record(client, first, count, |first, count| Hook::readArrivalsCall {
            first,
            count,
        });
        let arrivals = (first..).zip(entries.await?).map(|(index, it)| Arrival {
            index,
            id: it.id,
            block: it.blockNumber,
            is_cancelled: it.isCancelled,
        });
        Ok(arrivals.collect())
    }

    /// Reads `count` entries of a record, but at most [`ENTRIES_MAX`]. `page` builds the call for a first index and a count.
    async fn record<T, C: SolCall<Return = Vec<T>>>(
        &self,
        client: &Client,
        first: u64,
        count: u64,
        page: impl Fn(U256, U256) -> C,
    ) -> Result<Vec<T>, Error> {
        let hook = self.deployment.sides[self.side].hook;
        let count = count.min(ENTRIES_MAX);
        let mut entries = Vec::new();
        for offset in (0..count).step_by(PAGE as usize) {
            let length = PAGE.min(count - offset);
            let call = page(U256::from(first + offset), U256::from(length));
            let found = client.call(hook, &call, Block::Number(self.head)).await?;
            if found.len() as u64 != length {
                let method = "eth_call".to_owned();
                return Err(Error::Malformed { method });
            }
            entries.extend(found);
        }
        Ok(entries)
    }
}

/// Finds the hash of the transaction that sent `transfer`, for display. Returns `None` if the endpoints do not tell.
pub(super) async fn transaction_of(client: &Client, deployment: &Deployment, transfer: &Transfer) -> Option<B256> {
    let filter = Filter {
        address: deployment.sides[transfer.origin].mailbox,
        topics: vec![vec![Mailbox::DispatchId::SIGNATURE_HASH], vec![transfer.id]],
    };
    let (logs, _) = client.logs(&filter, transfer.block, transfer.block).await.ok()?;
    Some(logs.first()?.transaction_hash)
}

/// The signatures that bridge agents have published in a range of the group's blocks.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Entries {
    pub entries: Vec<Hook::Signed>,
    /// The senders that published more signatures in one block than a node returns in one response.
    pub floods: Vec<Address>,
    /// The last block that was searched.
    pub last: u64,
}

/// Fetches the signatures that `senders` published through the contract `hook` in blocks `from` to `to`. The search may
/// end early at a server limit; the result names the last block covered.
pub(super) async fn signatures(
    client: &Client,
    hook: Address,
    senders: &[Address],
    from: u64,
    to: u64,
) -> Result<Entries, Error> {
    // A node that lags would seem to have no events in the newest blocks.
    block(client, to).await?;
    let search = async |senders: &[Address], to: u64| {
        let senders = senders.iter().map(|it| it.into_word()).collect();
        let topics = vec![vec![Hook::Signed::SIGNATURE_HASH], senders];
        match client.logs(&Filter { address: hook, topics }, from, to).await {
            Ok((logs, last)) => Ok(Some((logs.iter().filter_map(|it| it.decode(hook)).collect(), last))),
            Err(error) if error.is_too_much() => Ok(None),
            Err(error) => Err(error),
        }
    };
    let mut found = Entries::default();
    if let Some((entries, last)) = search(senders, to).await? {
        return Ok(Entries { entries, last, ..found });
    }
    // Even a single block has too many events. Query each sender separately, so that one cannot hide the others'
    // signatures by flooding.
    found.last = from;
    for sender in senders {
        match search(&[*sender], from).await? {
            Some((entries, _)) => found.entries.extend::<Vec<_>>(entries),
            None => found.floods.push(*sender),
        }
    }
    Ok(found)
}

/// Estimates the gas that `call` needs at block `at`, including a safety margin.
pub(super) async fn gas(client: &Client, from: Address, call: &Call, at: Block) -> Result<u64, Error> {
    let params = json!([{"from": from, "to": call.to, "data": call.data}, at]);
    client.ample_gas(params).await
}
