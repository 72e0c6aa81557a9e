//! Reconstructs the recent successful writes to a system contract from the transactions sent to it. This is the only
//! way to list tables, their keys and contract names (ADR 0083).

use std::collections::BTreeMap;

use althing_cli::fisco_console::decoding::system_contract;
use althing_types::{Address, B256};
use serde_json::json;

use crate::ledger::chain::{Chain, Receipt, Summary};

/// The maximum number of pages, of 100 transactions each, that are read to find a system contract's recent writes.
const PAGES: usize = 3;
/// The maximum input size in bytes of a transaction that is decoded. A larger one is skipped, along with any ABI that
/// it registers.
const INPUT_BYTES_MAX: u64 = 256 << 10;
/// The number of receipts fetched in one batch, chosen so that they fit within the response size limit.
const RECEIPTS_AT_ONCE: usize = 16;
/// The maximum number of characters kept from each argument of a write, which is enough for a table's list of fields.
const ARGUMENT_CHARS_MAX: usize = 1_024;

/// A transaction that called `insert`, `update` or `createTable` on a system contract.
#[derive(Clone, Debug)]
pub(super) struct Write {
    pub transaction: Summary,
    /// The call's first three arguments, unescaped, or `None` if the contract rejected the call.
    arguments: Option<[String; 3]>,
}

/// A cached list of the most recent writes to one system contract.
#[derive(Clone, Debug, Default)]
pub(super) struct Journal {
    /// The hash of the contract's latest transaction when this list of its writes was read, used to detect new
    /// transactions.
    newest: Option<B256>,
    writes: Vec<Write>,
    /// Whether this list of a contract's writes is incomplete, because older transactions were not read.
    pub is_cut: bool,
}

impl Journal {
    /// Returns the successful writes, newest first, each with the first three arguments of its call.
    pub(super) fn writes(&self) -> impl DoubleEndedIterator<Item = (&Summary, &[String; 3])> {
        self.writes
            .iter()
            .filter_map(|it| Some((&it.transaction, it.arguments.as_ref()?)))
    }

    /// Returns the oldest registration of each address among these writes to the contract name service, as transaction,
    /// name and version.
    ///
    /// The oldest is used so that a later registration cannot rename a contract. The result is empty if older
    /// transactions were left unread, because an attacker could have hidden the true registration behind many empty
    /// transactions.
    pub(super) fn registrations(&self) -> BTreeMap<Address, (&Summary, &str, &str)> {
        let mut oldest = BTreeMap::new();
        for (transaction, [name, version, target]) in self.writes() {
            if !self.is_cut
                && let Ok(address) = target.parse::<Address>()
            {
                oldest.insert(address, (transaction, name.as_str(), version.as_str()));
            }
        }
        oldest
    }

    /// Returns an up-to-date list of the recent writes to `contract`, or `None` if it has no new transactions. Only the
    /// receipts of new transactions are fetched.
    pub(super) async fn updated(&self, chain: Chain<'_>, contract: Address) -> anyhow::Result<Option<Self>> {
        let newest = chain
            .list(Some(contract), None, 1)
            .await?
            .transactions
            .first()
            .map(|it| it.hash);
        if newest == self.newest {
            return Ok(None);
        }
        let Some(interface) = system_contract(contract) else {
            return Ok(None);
        };
        let mut listed = Vec::new();
        let mut next = None;
        for _ in 0..PAGES {
            let page = chain.list(Some(contract), next, 100).await?;
            listed.extend(page.transactions);
            next = page.next;
            if next.is_none() {
                break;
            }
        }
        let mut writes = Vec::new();
        let mut unread = Vec::new();
        for transaction in listed {
            let function = interface.function_name(&transaction.selector);
            let is_write = matches!(function.as_deref(), Some("insert" | "update" | "createTable"));
            match self
                .writes
                .iter()
                .find(|known| known.transaction.hash == transaction.hash)
            {
                Some(known) => writes.push(known.clone()),
                None if is_write && transaction.fisco_status == 0 && transaction.input_bytes <= INPUT_BYTES_MAX => {
                    unread.push(transaction);
                }
                None => {}
            }
        }
        for chunk in unread.chunks(RECEIPTS_AT_ONCE) {
            let requests = chunk
                .iter()
                .map(|it| ("getTransactionReceipt", json!([chain.id(), it.hash])))
                .collect();
            let mut answers = chain.batch(requests).await?;
            for transaction in chunk {
                let receipt: Receipt = answers.take()?;
                // A rejected write is still a successful transaction; it returns a negative code.
                let is_done = receipt.output.first() == Some(&0);
                let call = if is_done { interface.call(&receipt.input) } else { None };
                let arguments = call.and_then(|call| {
                    let texts = call
                        .fields
                        .first_chunk::<3>()?
                        .each_ref()
                        .map(|it| it.value.as_str().unwrap_or_default());
                    Some(texts.map(|text| text.chars().take(ARGUMENT_CHARS_MAX).collect()))
                });
                writes.push(Write {
                    transaction: transaction.clone(),
                    arguments,
                });
            }
        }
        writes.sort_by_key(|write| std::cmp::Reverse(write.transaction.position));
        Ok(Some(Self {
            newest,
            writes,
            is_cut: next.is_some(),
        }))
    }
}

#[cfg(test)]
mod tests {
    use althing_types::Bytes;

    use super::*;
    use crate::ledger::chain::Position;

    #[test]
    fn only_a_whole_journal_tells_the_oldest_registration() {
        let contract = Address::repeat_byte(7);
        let write = |height: u64, name: &str| Write {
            transaction: Summary {
                hash: B256::ZERO,
                position: Position { height, index: 0 },
                timestamp_ms: 0,
                from: Address::ZERO,
                to: None,
                contract_address: None,
                value: Default::default(),
                selector: Bytes::new(),
                input_bytes: 0,
                authorizations: 0,
                gas_used: 0,
                fisco_status: 0,
            },
            arguments: Some([name.to_owned(), "1".to_owned(), contract.to_string()]),
        };
        let mut journal = Journal {
            newest: None,
            writes: vec![write(2, "Worthless"), write(1, "Bank")],
            is_cut: false,
        };
        assert_eq!(journal.registrations()[&contract].1, "Bank");
        journal.is_cut = true;
        assert!(journal.registrations().is_empty());
    }
}
