//! Lists the transactions of a range of blocks, across nodes that have different parts of the history.
//!
//! A node's list simply ends with its oldest block. A list that ends is therefore checked against the first block of the
//! range, and continues on another member if the node lacks that block.

use std::ops::Range;

use althing_types::Address;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Value, json};

use super::answers::{Answers, MissingHistory, Request};
use super::chain::{Chain, Listing, Position, list_request};

/// The transactions to list.
#[derive(Clone, Debug)]
pub struct ListFilter {
    pub blocks: Range<u64>,
    /// The account that must have sent or received them, or have been created by them.
    pub account: Option<Address>,
}

impl ListFilter {
    /// Lists up to `limit` transactions, newest first, and with `before` only those before that position.
    pub async fn list(&self, chain: Chain<'_>, before: Option<Position>, limit: u64) -> anyhow::Result<Listing> {
        let members: Vec<_> = chain.group.source.iter().chain(chain.other_members()).collect();
        let send = |member: usize, body: Value| {
            let node = members[member].clone();
            async move { chain.backend.read_at(&node, chain.group.id, &body).await }
        };
        // The genesis block has no transactions.
        let own = Self {
            blocks: self.blocks.start.max(chain.group.genesis_height + 1)..self.blocks.end,
            account: self.account,
        };
        own.list_among(members.len(), send, before, limit).await
    }

    /// Asks the members in turn, which `send` knows by their numbers. Fails only if the first one does.
    async fn list_among<F: Future<Output = anyhow::Result<Value>>>(
        &self,
        members: usize,
        send: impl Fn(usize, Value) -> F,
        before: Option<Position>,
        limit: u64,
    ) -> anyhow::Result<Listing> {
        let end = Position::start_of(self.blocks.end);
        let before = before.map_or(end, |it| it.min(end));
        for member in 0..members {
            match self.list_at(|body| send(member, body), before, limit).await {
                Ok(Some(listing)) => return Ok(listing),
                Err(error) if member == 0 => return Err(error),
                Ok(None) | Err(_) => {}
            }
        }
        Ok(Listing {
            is_pruned: true,
            ..Listing::default()
        })
    }

    /// Lists the transactions of one member. Returns `None` if it has none of them, and lacks some of the blocks.
    async fn list_at<F: Future<Output = anyhow::Result<Value>>>(
        &self,
        send: impl Fn(Value) -> F,
        before: Position,
        limit: u64,
    ) -> anyhow::Result<Option<Listing>> {
        let start = Position::start_of(self.blocks.start.max(1));
        let mut listing: Listing = ask(&send, list_request(self.account, Some(before), limit)).await?;
        let has_reached_start = before <= start || listing.transactions.iter().any(|it| it.position <= start);
        let has_ended = listing.next.is_none();
        listing.transactions.retain(|it| it.position >= start);
        listing.next = listing.next.filter(|next| *next > start);
        if has_reached_start || !has_ended {
            return Ok(Some(listing));
        }
        let first_block = ("eth_getBlockReceipts", json!([format!("{:#x}", start.height)]));
        match ask::<IgnoredAny, _>(&send, first_block).await {
            Ok(_) => Ok(Some(listing)),
            Err(error) if error.is::<MissingHistory>() => {
                listing.next = listing.transactions.last().map(|it| it.position);
                Ok(listing.next.is_some().then_some(listing))
            }
            Err(error) => Err(error),
        }
    }
}

async fn ask<T: DeserializeOwned, F>(send: &impl Fn(Value) -> F, request: Request) -> anyhow::Result<T>
where
    F: Future<Output = anyhow::Result<Value>>,
{
    let mut answers = Answers::new(vec![request]);
    if let Some(body) = answers.open_requests() {
        answers.accept(send(body).await?)?;
    }
    answers.take()
}

#[cfg(test)]
mod tests {
    use althing_types::B256;
    use althing_types::rpc_code::PRUNED;
    use futures::FutureExt;

    use super::*;

    /// Answers as a node that has the blocks from `oldest` to 9, each with one transaction.
    fn answer(oldest: u64, request: &Value) -> Value {
        let argument = &request["params"][0];
        if let Some(height) = argument.as_str() {
            return match u64::from_str_radix(&height[2..], 16).unwrap() {
                height if height < oldest => json!([{"id": 0, "error": {"code": PRUNED, "message": "pruned"}}]),
                _ => json!([{"id": 0, "result": []}]),
            };
        }
        let summary = |height: u64| {
            json!({"hash": B256::ZERO, "blockNumber": height, "transactionIndex": 0, "timestampMs": 0, "from": Address::ZERO,
                "value": 0, "selector": "0x", "inputBytes": 0, "authorizations": 0, "gasUsed": 0, "fiscoStatus": 0})
        };
        let before = argument["before"]["blockNumber"].as_u64().unwrap();
        let transactions: Vec<_> = (oldest..before.min(10)).rev().map(summary).collect();
        json!([{"id": 0, "result": {"transactions": transactions}}])
    }

    /// Returns the heights on all pages of a list, and whether it ends early.
    fn read_all(oldest: &[u64], blocks: Range<u64>) -> (Vec<u64>, bool) {
        let filter = ListFilter { blocks, account: None };
        let send = |member: usize, body: Value| std::future::ready(Ok(answer(oldest[member], &body[0])));
        let (mut heights, mut before) = (vec![], None);
        for _ in 0..5 {
            let page = filter.list_among(oldest.len(), send, before, 100);
            let page = page.now_or_never().unwrap().unwrap();
            heights.extend(page.transactions.iter().map(|it| it.position.height));
            before = page.next;
            if before.is_none() {
                return (heights, page.is_pruned);
            }
        }
        panic!("the list does not end: {heights:?}");
    }

    #[test]
    fn list_continues_on_members_with_older_blocks_and_says_if_none_has_them() {
        assert_eq!(read_all(&[8, 9, 6, 1], 0..10), ((1..10).rev().collect(), false));
        assert_eq!(read_all(&[8, 1], 2..5), (vec![4, 3, 2], false));
        assert_eq!(read_all(&[8], 8..10), (vec![9, 8], false));
        assert_eq!(read_all(&[8, 7], 0..10), (vec![9, 8, 7], true));
        assert_eq!(read_all(&[8], 2..5), (vec![], true));
    }
}
