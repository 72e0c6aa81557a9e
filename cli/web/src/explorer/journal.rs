//! The newest successful writes to a system contract. They are the only list of tables, keys and contract names (ADR 0083).

use std::collections::BTreeMap;

use althing_cli::console::decoding::system_contract;
use althing_types::{Address, B256};
use serde_json::json;

use super::chain::{Chain, Receipt, Summary};

/// Pages of 100 transactions that are read.
const PAGES: usize = 3;
/// A longer transaction is left out, and so is the ABI in it.
const INPUT_BYTES_MAX: u64 = 256 << 10;
/// Receipts of one request, which must fit into an answer.
const RECEIPTS_AT_ONCE: usize = 16;
/// Enough for a table's list of fields.
const ARGUMENT_CHARS_MAX: usize = 1_024;

/// A call of `insert`, `update` or `createTable`.
#[derive(Clone, Debug)]
pub(super) struct Write {
    pub transaction: Summary,
    /// Its first three, not escaped. `None` if the contract refused it.
    arguments: Option<[String; 3]>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Journal {
    /// The last transaction to the contract when this was read.
    newest: Option<B256>,
    writes: Vec<Write>,
    /// Whether older transactions were left unread.
    pub is_cut: bool,
}

impl Journal {
    /// Newest first, each with its first three arguments.
    pub(super) fn writes(&self) -> impl DoubleEndedIterator<Item = (&Summary, &[String; 3])> {
        self.writes
            .iter()
            .filter_map(|it| Some((&it.transaction, it.arguments.as_ref()?)))
    }

    /// The oldest registration of each address in the name service's journal, with its name and version. A later one must not rename a
    /// contract, so a journal that is cut has none: a stranger can push the true one out with empty transactions.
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

    /// `None` if nothing has changed. Only the receipts of new transactions are read.
    pub(super) async fn updated(&self, chain: Chain<'_>, contract: Address) -> anyhow::Result<Option<Self>> {
        let newest = chain
            .list(Some(contract), None, 1)
            .await?
            .transactions
            .first()
            .map(|it| it.hash);
        let Some(interface) = system_contract(contract).filter(|_| newest != self.newest) else {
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
                // A refusal is a negative result of a transaction that succeeds.
                let is_done = receipt.output.first() == Some(&0);
                let call = interface.call(&receipt.input).filter(|_| is_done);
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

    use super::super::chain::Position;
    use super::*;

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
                selector: Bytes::new(),
                input_bytes: 0,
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
