//! Decodes the transfers of a token, and works out from them whose balances to ask for. This module performs no I/O.
//!
//! A contract can emit any event, so the amounts here only choose and order the candidates. Pages show the balances that
//! the contract reports.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::str::FromStr;

use althing_cli::fisco_console::decoding::TokenStandard;
use althing_types::{Address, U256};
use serde_json::Value;

use crate::ledger::logs::Entry;

/// The number of moved items after which no further event is decoded. One event of ERC-1155 can have thousands.
const ITEMS_MAX: usize = 20_000;

/// An amount of a token, with the id of the NFT or of the kind of ERC-1155 token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Item {
    pub id: Option<U256>,
    pub amount: U256,
}

/// One transfer event. `from` is zero for minting, and `to` is zero for burning.
pub(super) struct Transfer<'a> {
    pub entry: &'a Entry,
    pub from: Address,
    pub to: Address,
    pub items: Vec<Item>,
}

/// Parses a decoded address or integer.
pub(super) fn parsed<T: FromStr>(value: &Value) -> Option<T> {
    value.as_str()?.parse().ok()
}

impl<'a> Transfer<'a> {
    /// Decodes a transfer event. Returns `None` if it does not have the form that `standard` prescribes.
    fn of(standard: TokenStandard, entry: &'a Entry) -> Option<Self> {
        let event = standard.interface().event(&entry.log)?;
        let values: Vec<&Value> = event.fields.iter().map(|it| &it.value).collect();
        let item = |id: Option<&Value>, amount: Option<U256>| {
            let id = match id {
                Some(id) => Some(parsed(id)?),
                None => None,
            };
            Some(Item { id, amount: amount? })
        };
        let (from, to, items) = match (standard, &values[..]) {
            (TokenStandard::Erc20, &[from, to, amount]) => (from, to, vec![item(None, parsed(amount))?]),
            (TokenStandard::Erc721, &[from, to, id]) => (from, to, vec![item(Some(id), Some(U256::from(1)))?]),
            (TokenStandard::Erc1155, &[_, from, to, Value::Array(ids), Value::Array(amounts)]) => {
                let pairs = ids.iter().zip(amounts);
                let items = pairs.map(|(id, amount)| item(Some(id), parsed(amount)));
                (from, to, items.collect::<Option<_>>()?)
            }
            (TokenStandard::Erc1155, &[_, from, to, id, amount]) => (from, to, vec![item(Some(id), parsed(amount))?]),
            _ => return None,
        };
        Some(Self {
            entry,
            from: parsed(from)?,
            to: parsed(to)?,
            items,
        })
    }
}

/// Decodes transfer events, keeping only the items with the id `only` if that is given. Returns the transfers, and the
/// number of `entries` that they cover, which is at least one unless `entries` is empty.
pub(super) fn decode(standard: TokenStandard, entries: &[Entry], only: Option<U256>) -> (Vec<Transfer<'_>>, usize) {
    let mut transfers = Vec::new();
    let mut items = 0;
    for (covered, entry) in entries.iter().enumerate() {
        if items >= ITEMS_MAX {
            return (transfers, covered);
        }
        if let Some(mut transfer) = Transfer::of(standard, entry) {
            items += transfer.items.len();
            transfer.items.retain(|it| only.is_none() || it.id == only);
            if !transfer.items.is_empty() {
                transfers.push(transfer);
            }
        }
    }
    (transfers, entries.len())
}

/// Returns each account and id that `transfers` mention, sorted by how much more the account received than it sent.
pub(super) fn likely_holders(transfers: &[Transfer<'_>]) -> Vec<(Address, Option<U256>)> {
    #[derive(Default)]
    struct Flow {
        received: U256,
        sent: U256,
    }
    let mut flows = BTreeMap::<_, Flow>::new();
    for transfer in transfers {
        for item in &transfer.items {
            let recipient = flows.entry((transfer.to, item.id)).or_default();
            recipient.received = recipient.received.saturating_add(item.amount);
            let sender = flows.entry((transfer.from, item.id)).or_default();
            sender.sent = sender.sent.saturating_add(item.amount);
        }
    }
    let mut flows: Vec<_> = flows.into_iter().filter(|((it, _), _)| !it.is_zero()).collect();
    flows.sort_by_key(|(_, flow)| Reverse(flow.received.saturating_sub(flow.sent)));
    flows.into_iter().map(|(holder, _)| holder).collect()
}

/// Returns the distinct ids in `transfers`, in the order of their first appearance.
pub(super) fn ids(transfers: &[Transfer<'_>]) -> Vec<U256> {
    let mut seen = BTreeSet::new();
    let all = transfers.iter().flat_map(|it| &it.items).filter_map(|it| it.id);
    all.filter(|id| seen.insert(*id)).collect()
}

#[cfg(test)]
mod tests {
    use alloy_sol_types::SolValue;
    use althing_types::{B256, Bytes};
    use serde::Deserialize;
    use serde_json::json;

    use super::*;

    fn entry(signature: &str, indexed: &[B256], data: Vec<u8>) -> Entry {
        let topics = [&[alloy_primitives::keccak256(signature)], indexed].concat();
        let log = json!({"blockNumber": 1, "logIndex": 0, "blockTimestamp": 0, "transactionHash": B256::ZERO,
            "address": Address::ZERO, "topics": topics, "data": Bytes::from(data)});
        Entry::deserialize(log).unwrap()
    }

    fn account(number: u8) -> B256 {
        Address::repeat_byte(number).into_word()
    }

    const TRANSFER: &str = "Transfer(address,address,uint256)";

    #[test]
    fn holders_are_ranked_by_what_they_kept_even_if_amounts_overflow() {
        let payment = |from, to, amount: U256| entry(TRANSFER, &[account(from), account(to)], amount.abi_encode());
        let entries = [
            payment(0, 3, U256::MAX),
            payment(0, 3, U256::MAX),
            payment(1, 2, U256::from(70)),
            payment(0, 1, U256::from(100)),
            entry(TRANSFER, &[account(9)], vec![]),
        ];
        let (transfers, covered) = decode(TokenStandard::Erc20, &entries, None);
        assert_eq!((transfers.len(), covered), (4, 5));
        assert_eq!(
            likely_holders(&transfers),
            [3, 2, 1].map(|it| (Address::repeat_byte(it), None))
        );
    }

    #[test]
    fn history_of_one_nft_has_only_its_transfers() {
        let moved = |id: u8| entry(TRANSFER, &[account(1), account(2), B256::with_last_byte(id)], vec![]);
        let entries = [7, 8, 7].map(moved);
        let (all, _) = decode(TokenStandard::Erc721, &entries, None);
        assert_eq!(ids(&all), [7, 8].map(U256::from));
        let (of_one, _) = decode(TokenStandard::Erc721, &entries, Some(U256::from(7)));
        assert_eq!(of_one.len(), 2);
    }

    #[test]
    fn decoding_stops_after_large_batches() {
        let numbers: Vec<U256> = (0..1_000).map(U256::from).collect();
        let data = (numbers.clone(), numbers).abi_encode_params();
        let signature = "TransferBatch(address,address,address,uint256[],uint256[])";
        let batch = |_| entry(signature, &[1, 1, 2].map(account), data.clone());
        let entries: Vec<_> = (0..30).map(batch).collect();
        let (transfers, covered) = decode(TokenStandard::Erc1155, &entries, None);
        assert_eq!((transfers.len(), covered), (20, 20));
    }
}
