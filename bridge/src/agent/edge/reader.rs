//! Reads the bridge's events and contract state from one endpoint of a chain. Reads refer to explicit block numbers, so
//! that the answers of several endpoints can be compared.

use alloy_primitives::{Address, B256, U256};
use alloy_sol_types::{SolEvent, sol};
use althing_bridge_types::Side;
use serde::Deserialize;
use serde_json::json;

use super::endpoints::Failure;
use crate::abi::{Call, Hook, Mailbox, Safe};
use crate::agent::reading::{BlockId, Events, Reading, Sent, Snapshot};
use crate::deployment::Deployment;
use crate::rpc::{Block, Client, Error, Filter, Log};
use crate::settings::OnChain;
use crate::state::held;
use crate::verify::{VerifyError, verify};

/// The address of a group's governance contract, which emits the `Recovered` event when the group is restarted after
/// losing its quorum. Other chains have no events at this address.
const GOVERNANCE: Address = alloy_primitives::address!("0000000000000000000000000000000000001100");

sol! {
    event Recovered(bytes32 indexed id, uint64 height);
}

/// The result of reading a range of blocks from one endpoint.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// The blocks were read. The flag is true if the contracts were also verified during this read.
    Read(Box<Reading>, bool),
    /// The chain no longer contains the newest block that was read as final.
    Rewound,
    /// The contracts failed verification, for the given reason.
    Wrong(String),
}

/// A request to read a chain's new blocks. It also identifies blocks read earlier, so that a reorganisation is
/// detected.
#[derive(Clone, Copy, Debug)]
pub(super) struct Request<'a> {
    pub deployment: &'a Deployment,
    pub side: Side,
    pub account: Address,
    pub first_block: u64,
    pub tip: Option<BlockId>,
    pub anchor: Option<BlockId>,
    /// The cached contract settings as of the previously read block `tip`. `None` forces the contracts to be verified
    /// again.
    pub settings: Option<&'a OnChain>,
    pub head: u64,
    /// The last block to read: the chain's newest block, or an earlier final block while the bridge agent is catching
    /// up.
    pub to: u64,
    pub final_height: u64,
}

async fn block(client: &Client, number: u64) -> Result<BlockId, Failure> {
    #[derive(Deserialize)]
    struct Header {
        hash: B256,
    }
    let params = json!([Block::Number(number), false]);
    let header: Option<Header> = client.request("eth_getBlockByNumber", params).await?;
    let hash = header.ok_or(Failure::Moved)?.hash;
    Ok(BlockId { number, hash })
}

/// Returns whether the chain contains the block `known`, with the same hash, at or below the height `head`.
pub(super) async fn has(client: &Client, known: BlockId, head: u64) -> Result<bool, Failure> {
    Ok(known.number <= head && block(client, known.number).await? == known)
}

/// The result of verifying the contracts on one chain. A failed check is a value rather than an error, so that it can
/// be compared across JSON-RPC endpoints like any other answer.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Verification {
    /// The contracts are genuine, and have these settings.
    Passed(Box<OnChain>),
    /// The contracts are wrong, for the given reason.
    Failed(String),
}

/// Verifies the bridge's contracts on `side` at block `at`. Returns an error only if a request fails.
pub(super) async fn check(
    client: &Client,
    deployment: &Deployment,
    side: Side,
    at: u64,
) -> Result<Verification, Error> {
    match Box::pin(verify(client, deployment, side, Block::Number(at))).await {
        Ok(settings) => Ok(Verification::Passed(Box::new(settings))),
        Err(VerifyError::Wrong(fault)) => Ok(Verification::Failed(fault)),
        Err(VerifyError::Rpc(error)) => Err(error),
    }
}

impl Request<'_> {
    pub(super) async fn read(&self, client: &Client) -> Result<Outcome, Failure> {
        let tip = block(client, self.to).await?;
        let outcome = Box::pin(self.read_up_to(client, tip)).await;
        // A reorganisation during the read would mix data from two branches, and could also be the cause of an error.
        if block(client, self.to).await? != tip {
            return Err(Failure::Moved);
        }
        outcome
    }

    async fn read_up_to(&self, client: &Client, tip: BlockId) -> Result<Outcome, Failure> {
        let anchored = self.anchor.map_or(0, |anchor| anchor.number);
        let is_extended = match self.tip {
            Some(old) => old.number >= anchored && has(client, old, self.head).await?,
            None => false,
        };
        if let Some(anchor) = self.anchor.filter(|_| !is_extended)
            && !has(client, anchor, self.head).await?
        {
            return Ok(Outcome::Rewound);
        }
        let kept = |old: BlockId| {
            if is_extended {
                old.number
            } else {
                old.number.min(anchored)
            }
        };
        let from = self.tip.map_or(0, |old| kept(old) + 1).max(self.first_block);

        // The state comes first, since an endpoint may drop it while the events are read.
        let mut snapshot = None;
        let mut is_checked = false;
        if self.to == self.head {
            let settings = match self.unchanged(client, is_extended).await {
                Some(settings) => settings.clone(),
                None => match check(client, self.deployment, self.side, self.to).await? {
                    Verification::Passed(settings) => {
                        is_checked = true;
                        *settings
                    }
                    Verification::Failed(fault) => return Ok(Outcome::Wrong(fault)),
                },
            };
            snapshot = Some(self.snapshot(client, settings).await?);
        }
        let has_epochs = snapshot.as_ref().is_none_or(|it| it.settings.epoch > 0);
        let last_final = if self.final_height < self.to {
            block(client, self.final_height).await?
        } else {
            tip
        };
        let reading = Reading {
            from,
            tip,
            last_final,
            events: self.events(client, from, has_epochs).await?,
            snapshot,
        };
        Ok(Outcome::Read(Box::new(reading), is_checked))
    }

    /// Returns the cached contract settings if they are still current: the chain was only extended and the nonce of the
    /// Safe multi-signature wallet is the same. Only the Safe can change settings, and each change increments its
    /// nonce.
    async fn unchanged(&self, client: &Client, is_extended: bool) -> Option<&OnChain> {
        let settings = self.settings.filter(|_| is_extended)?;
        let safe = self.deployment.sides[self.side].safe;
        let nonce = client.call(safe, &Safe::nonceCall, Block::Number(self.to)).await.ok()?;
        (nonce == U256::from(settings.safe_nonce)).then_some(settings)
    }

    async fn snapshot(&self, client: &Client, settings: OnChain) -> Result<Snapshot, Error> {
        let own = &self.deployment.sides[self.side];
        let at = Block::Number(self.to);
        let held = held(client, self.deployment, self.side, at).await?;
        let left = match settings.limits.per_day {
            Some(_) => client.call(own.hook, &Hook::leftCall, at).await?.toArrive,
            None => U256::MAX,
        };
        Ok(Snapshot {
            settings,
            sent: client.call(own.mailbox, &Mailbox::nonceCall, at).await?,
            held,
            left,
            balance: client.request("eth_getBalance", json!([self.account, at])).await?,
            nonce: client.nonce(self.account, at).await?,
        })
    }

    async fn events(&self, client: &Client, from: u64, has_epochs: bool) -> Result<Events, Error> {
        let own = &self.deployment.sides[self.side];
        let transfers = vec![Mailbox::Dispatch::SIGNATURE_HASH, Mailbox::ProcessId::SIGNATURE_HASH];
        let mut sources = vec![(own.mailbox, transfers), (GOVERNANCE, vec![Recovered::SIGNATURE_HASH])];
        sources.extend(has_epochs.then(|| (own.hook, vec![Hook::EraBegan::SIGNATURE_HASH])));
        let mut events = Events::default();
        for (address, kinds) in sources {
            let topics = vec![kinds];
            let filter = Filter { address, topics };
            let mut next = from;
            while next <= self.to {
                let (logs, last) = client.logs(&filter, next, self.to).await?;
                let asked = logs.iter().filter(|log| (next..=last).contains(&log.block_number.to()));
                asked.for_each(|log| self.note(log, &mut events));
                next = last + 1;
            }
        }
        Ok(events)
    }

    /// Decodes `log` and adds it to `events`. A dispatched message that is not a transfer of this bridge is skipped,
    /// which leaves a gap in the nonces and stops the agent.
    fn note(&self, log: &Log, events: &mut Events) {
        let own = &self.deployment.sides[self.side];
        let block = log.block_number.to();
        if let Some(event) = log.decode::<Mailbox::Dispatch>(own.mailbox) {
            let message = self.deployment.decode(self.side, &event.message);
            events.sent.extend(message.map(|message| Sent {
                message,
                id: message.id(),
                block,
                transaction: log.transaction_hash,
            }));
        } else if let Some(event) = log.decode::<Mailbox::ProcessId>(own.mailbox) {
            events.delivered.push((block, event.messageId));
        } else if let Some(event) = log.decode::<Hook::EraBegan>(own.hook) {
            events.epochs.push((block, event.era));
        } else if log.decode::<Recovered>(GOVERNANCE).is_some() {
            events.recoveries.push(block);
        }
    }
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
