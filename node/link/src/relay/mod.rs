//! What a relayer does (spec/links.md 6). The command `link relay` and the simulator both run this code.
//!
//! Each direction of a link needs a [`Forwarder`], which brings messages into the destination's inbox, and an [`Executor`],
//! which has them executed. Both learn everything from the two groups, so they can be dropped at any moment, and any number of
//! them can serve one link.

mod execute;
mod forward;

use alloy_rlp::Decodable;
use alloy_sol_types::{SolCall, SolValue};
use althing_proof::BlockProof;
use althing_types::{B256, Bytes, SealerSet};

pub use self::execute::{Executed, Executor};
pub use self::forward::{Forwarded, Forwarder};
use crate::abi::Gateway;
use crate::{End, LinkRefusal, Message};

/// A relayer's access to one group. All inputs are calls of the gateway.
#[expect(async_fn_in_trait, reason = "a relayer runs on one thread")]
pub trait Group {
    /// Returns the group's EVM chain id.
    fn evm_chain_id(&self) -> u64;

    /// Runs each input as if it were alone in the next block. Returns its output, or the reason why it has failed.
    async fn simulate(&self, inputs: &[Vec<u8>]) -> Result<Vec<Result<Bytes, String>>, Obstacle>;

    /// Sends each input as a transaction, and waits until all are in blocks. Returns the hash of each one that has succeeded.
    async fn commit(&self, inputs: &[Vec<u8>]) -> Result<Vec<Option<B256>>, Obstacle>;

    /// Returns the proof of the block at `height`, or of the newest one, with the changes of sealers after the block `after`.
    async fn block_proof(&self, height: Option<u64>, after: u64) -> Result<BlockProof, Obstacle>;

    /// Returns the encoded proof of a committed transaction, with the changes of sealers after the block `after`.
    async fn receipt_proof(&self, transaction: B256, after: u64) -> Result<Bytes, Obstacle>;

    /// Returns the sealers that have decided the block at `height`.
    async fn sealers(&self, height: u64) -> Result<SealerSet, Obstacle>;
}

/// The reason why a relayer cannot go on for now. Each `chain_id` names the group that has the problem.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Obstacle {
    #[error("chain {chain_id}: {why}")]
    Unavailable { chain_id: u64, why: String },
    #[error("chain {chain_id}: {refusal}")]
    Stopped { chain_id: u64, refusal: LinkRefusal },
    #[error("chain {chain_id} refuses the call of {function}: {why}")]
    Refused {
        chain_id: u64,
        function: &'static str,
        why: String,
    },
    #[error(
        "the two ends have different generations, or one was voted for another genesis; one committee must vote again"
    )]
    OtherRoute,
    #[error("chain {chain_id} was recovered, so its peer must vote for a new offer of it")]
    Recovered { chain_id: u64 },
}

impl Obstacle {
    /// Describes a node of `group` that has not answered as it should.
    pub fn unavailable(group: &impl Group, why: impl ToString) -> Self {
        Self::Unavailable {
            chain_id: group.evm_chain_id(),
            why: why.to_string(),
        }
    }

    fn refused<C: SolCall>(group: &impl Group, why: String) -> Self {
        Self::Refused {
            chain_id: group.evm_chain_id(),
            function: C::SIGNATURE.split('(').next().unwrap_or_default(),
            why,
        }
    }

    fn stopped(group: &impl Group, refusal: LinkRefusal) -> Self {
        Self::Stopped {
            chain_id: group.evm_chain_id(),
            refusal,
        }
    }
}

/// Simulates one call, and returns its output.
async fn simulate<C: SolCall>(group: &impl Group, call: &C) -> Result<Bytes, Obstacle> {
    let result = group.simulate(&[call.abi_encode()]).await?.pop();
    let result = result.ok_or_else(|| Obstacle::unavailable(group, "the node has left out an answer"))?;
    result.map_err(|why| Obstacle::refused::<C>(group, why))
}

/// Commits one call, unless it fails in a simulation. Returns its transaction's hash.
async fn transact<C: SolCall>(group: &impl Group, call: &C) -> Result<B256, Obstacle> {
    simulate(group, call).await?;
    let hash = group.commit(&[call.abi_encode()]).await?.pop().flatten();
    let why = "the transaction has failed, perhaps because another relayer was faster";
    hash.ok_or_else(|| Obstacle::refused::<C>(group, why.to_owned()))
}

/// Calls a query that returns RLP items, joined.
async fn query<T: Decodable>(group: &impl Group, call: &impl SolCall) -> Result<Vec<T>, Obstacle> {
    let malformed = || Obstacle::unavailable(group, "the gateway's answer is malformed");
    let joined = Bytes::abi_decode(&simulate(group, call).await?).map_err(|_| malformed())?;
    let mut rest = &joined[..];
    let items = std::iter::from_fn(|| (!rest.is_empty()).then(|| T::decode(&mut rest)));
    items.collect::<Result<_, _>>().map_err(|_| malformed())
}

/// Reads a group's end of its link to `peer`, which must be open.
async fn open_end(group: &impl Group, peer: u64) -> Result<End, Obstacle> {
    let end: Option<End> = query(group, &Gateway::linkCall { chainId: peer }).await?.pop();
    let open = end
        .ok_or(LinkRefusal::Closed)
        .and_then(|end| end.require_open().map(|()| end));
    open.map_err(|refusal| Obstacle::stopped(group, refusal))
}

/// Returns the messages in a group's inbox from `peer`, among `count` sequence numbers from `first` on.
async fn inbox(group: &impl Group, peer: u64, first: u64, count: u64) -> Result<Vec<Message>, Obstacle> {
    query(group, &Gateway::inboxCall::new((peer, first, count))).await
}
