//! Chooses the account that signs: an agency's governance account, or one from a key file.

use std::path::Path;
use std::sync::Arc;

use althing_planner::name::AgencyName;
use althing_types::Address;
use anyhow::{Context, anyhow, ensure};
use serde_json::json;

use super::Session;
use crate::fisco_console::account::{self, Account};
use crate::fisco_console::answer::{Answer, Reply};

impl Session {
    /// Returns the agency whose governance account signs when no key file is loaded: the one that the user selected, or
    /// else the only agency whose keys are in this namespace.
    fn current_agency(&self) -> anyhow::Result<AgencyName> {
        let index = &self.index;
        let own: Vec<&AgencyName> = index.own.iter().collect();
        match (&self.agency, own.as_slice()) {
            (Some(agency), _) => Ok(agency.clone()),
            (None, [only]) => Ok((*only).clone()),
            (None, []) => Err(anyhow!(
                "you have no agency's governance key here; sign with a key file, by --key or loadAccount (newAccount makes one)",
            )),
            (None, several) => {
                let names: Vec<_> = several.iter().map(|agency| agency.as_str()).collect();
                Err(anyhow!(
                    "which agency? Choose one of {} by --as, or at the prompt by loadAccount AGENCY; or sign with a key file, by --key \
                     (newAccount makes one)",
                    names.join(", ")
                ))
            }
        }
    }

    /// Returns the address of the account that currently signs transactions, without reading its private key.
    pub(super) fn current_account(&self) -> anyhow::Result<Address> {
        if let Some(loaded) = &self.loaded {
            return Ok(loaded.address);
        }
        let agency = self.current_agency()?;
        let account = self.index.accounts.get(&agency).copied();
        account.with_context(|| format!("agency {agency} has no governance account yet"))
    }

    /// Returns the signing account for a transaction that runs a user's contract. Fails unless the user selected an
    /// account explicitly.
    ///
    /// The governance key is never the default here, because the contract's code acts in the signer's name, and an
    /// untrusted ABI from the chain can declare a getter as state-changing, so that the console signs a transaction
    /// where the user expects a read.
    pub(super) async fn chosen_signer(&self) -> anyhow::Result<Arc<Account>> {
        ensure!(
            self.loaded.is_some() || self.agency.is_some(),
            "this would run a contract's code in a transaction, and no account is chosen; \
             choose a key file by --key or loadAccount (newAccount makes one), or an agency's governance key by --as"
        );
        self.signer().await
    }

    pub(super) async fn signer(&self) -> anyhow::Result<Arc<Account>> {
        if let Some(loaded) = &self.loaded {
            return Ok(Arc::clone(loaded));
        }
        let agency = self.current_agency()?;
        let account = Account::new(self.backend.key(self.backend.voting_key(&agency)?).await?);
        Ok(Arc::new(
            account.with_context(|| format!("the governance key of {agency}"))?,
        ))
    }

    /// Makes the key in `file` the session's signing account, for `--key` and `loadAccount`. Fails if the key does not
    /// match the consortium's cryptography.
    pub(in crate::fisco_console) fn load_key(&mut self, file: &Path) -> anyhow::Result<()> {
        let account = Account::load(file)?;
        ensure!(
            account.cryptography() == self.cryptography()?,
            "the key of {:#x} is of the other edition (standard or SM) than the consortium, whose edition getCryptoType shows; newAccount \
             makes a key that fits",
            account.address
        );
        self.loaded = Some(Arc::new(account));
        Ok(())
    }

    pub(super) fn new_account(&self, file: Option<&str>) -> anyhow::Result<Reply> {
        let account = Account::generate(self.cryptography()?)?;
        let address = account.address;
        let file = account.save(file.map(Path::new))?;
        let file = file.display().to_string();
        let text = format!("newAccount: {address:#x}\nAccountPath: {file}");
        Ok(Reply {
            note: Some(format!(
                "to sign with this account, use loadAccount {file} or --key {file}"
            )),
            ..Answer::Text(text, json!({"account": address, "file": file})).into()
        })
    }

    /// Runs `loadAccount`, which changes the signing account. `word` is the name of a local agency, the address of a
    /// stored account, or the path of a key file.
    pub(super) fn load_account(&mut self, word: &str) -> anyhow::Result<Reply> {
        if let Ok(agency) = self.own_agency(word) {
            self.agency = Some(agency);
            self.loaded = None;
        } else {
            let file = match word.parse() {
                Ok(address) => account::stored_file(self.cryptography()?, address)?,
                Err(_) => word.into(),
            };
            self.load_key(&file)?;
        }
        let address = self.current_account()?;
        Ok(Answer::Text(format!("signing as {address:#x}"), json!({ "account": address })).into())
    }

    /// Returns the accounts that `newAccount` has stored and that match the consortium's cryptography.
    pub(super) fn stored_accounts(&self) -> Vec<Address> {
        self.cryptography().map(account::stored).unwrap_or_default()
    }

    pub(super) fn accounts(&self) -> Answer {
        let index = &self.index;
        let current = self.current_account().ok();
        let own = index.accounts.iter().filter(|(agency, _)| index.own.contains(*agency));
        let mut rows: Vec<_> = own.map(|(agency, account)| (*account, Some(agency.as_str()))).collect();
        for account in self.stored_accounts().into_iter().chain(current) {
            if rows.iter().all(|(known, _)| *known != account) {
                rows.push((account, None));
            }
        }
        if rows.is_empty() {
            return Answer::Text("Empty set.".to_owned(), json!([]));
        }
        rows.sort_by_key(|(account, _)| current != Some(*account));
        let (lines, values): (Vec<_>, Vec<_>) = rows
            .into_iter()
            .map(|(account, agency)| {
                let is_current = current == Some(account);
                let name = agency.map(|agency| format!(" {agency}")).unwrap_or_default();
                let mark = if is_current { " (current account) <=" } else { "" };
                let value = json!({"account": account, "agency": agency, "current": is_current});
                (format!("{account}{name}{mark}"), value)
            })
            .unzip();
        Answer::Text(lines.join("\n"), values.into())
    }
}
