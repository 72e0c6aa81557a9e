//! The accounts that a genesis creates in block 0, and their validation. Manifests, genesis files and the canonical
//! document share one text form for them.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::permissions::Grantee;
use crate::{Address, B256, Bytes, Genesis, U256};

/// The maximum size in bytes of the genesis accounts as canonical JSON. It must fit the 256 KiB annotation into which
/// `kubectl apply` copies a manifest (ADR 0063).
pub const ACCOUNTS_BYTES_MAX: usize = 192 * 1024;
/// The highest nonce of a genesis account: the largest integer that JavaScript clients can read safely.
const NONCE_MAX: u64 = (1 << 53) - 1;

/// The first bytes of the address of every handle of a table. FISCO numbers its handles from 0x10001, where other chains have
/// contracts.
const HANDLE_PREFIX: [u8; 12] = [0x10, 0x01, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];

/// The reason why one account of a genesis is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AccountFault {
    #[error("a key or value of its storage is not 0x and 1 to 64 hex digits")]
    StorageSyntax,
    #[error("its storage has one key in two spellings; remove one")]
    DuplicateStorageKey,
    #[error("its balance is not a whole number of wei below 2^256, in decimal or in hex after 0x")]
    BalanceSyntax,
    #[error("its code is not 0x and an even number of hex digits")]
    CodeSyntax,
    #[error("0x1000 to 0x1fff and 0x5000 to 0x5fff are reserved for system contracts; choose another address")]
    SystemAddress,
    #[error(
        "addresses that begin with 0x100100000000000000000000 are reserved for the handles of tables; choose another address"
    )]
    TableAddress,
    #[error("0x1 to 0x1ff are reserved for precompiled contracts and take only a balance; choose another address")]
    PrecompileAddress,
    #[error("it has storage but no code that could read it; add the code")]
    StorageWithoutCode,
    #[error("it is empty; give it a balance, a nonce or code, or remove it")]
    Empty,
    #[error("its code begins with 0xEF, as no contract may (EIP-3541); a delegation needs a transaction")]
    ReservedCodePrefix,
    #[error("its nonce exceeds 2^53 - 1; lower it")]
    NonceTooHigh,
    #[error(
        "the capitalisation of its address does not match the checksum (EIP-55), so a digit is probably wrong; copy it again"
    )]
    Checksum,
    #[error("with its balance, the sum of all balances exceeds 2^256 - 1; lower the balances")]
    SupplyOverflow,
    #[error("it is listed twice; merge the entries")]
    Duplicate,
    #[error("one of the predeploys has this address; remove the account or the predeploy")]
    PredeployAddress,
    #[error(
        "it has a seat in the committee or administers a permission, and code at its address could silence it or act in its name; \
         remove the code"
    )]
    GovernsWithCode,
}

/// The initial state of an account that the genesis creates in block 0.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GenesisAccount {
    /// The initial balance, in wei.
    pub balance: U256,
    pub nonce: u64,
    /// The contract's runtime code, or empty for none. No constructor is run.
    pub code: Bytes,
    /// The initial storage, from slot to value. Zero values are omitted.
    pub storage: BTreeMap<U256, U256>,
}

/// A genesis account in its unvalidated text form. The fields are declared in alphabetical order, which the canonical
/// JSON document requires.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AccountText {
    /// The account's address, as `0x` and 40 hex digits.
    pub address: String,
    /// The balance in wei, in decimal or as `0x`-prefixed hex.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub balance: Option<String>,
    /// The contract's runtime code, as `0x`-prefixed hex.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nonce: Option<u64>,
    /// The contract's storage. Each slot and value is `0x` and up to 64 hex digits.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub storage: BTreeMap<String, String>,
}

/// Why the accounts of a genesis are invalid. Messages quote no value except addresses, because a misplaced value could
/// be a private key.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AccountsError {
    #[error("entry {0}: the address is not 0x and 40 hex digits")]
    Address(usize),
    #[error("account {0:#x}: {1}")]
    Account(Address, AccountFault),
    #[error(
        "the accounts take {0} bytes, and at most {ACCOUNTS_BYTES_MAX} are accepted; each byte of code counts as 2 bytes and each storage \
         slot as 138. For a larger state, make a snapshot with `althing state convert`"
    )]
    TooLarge(usize),
}

/// The validated accounts of a genesis, by address. Rules that depend on other parts of the genesis are checked
/// separately.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Vec<AccountText>", into = "Vec<AccountText>")]
pub struct Accounts(BTreeMap<Address, GenesisAccount>);

impl Accounts {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn get(&self, address: &Address) -> Option<&GenesisAccount> {
        self.0.get(address)
    }

    /// Iterates over the accounts in ascending order of address.
    pub fn iter(&self) -> impl Iterator<Item = (&Address, &GenesisAccount)> {
        self.0.iter()
    }

    /// Returns the accounts in their canonical text form, sorted by address.
    pub fn texts(&self) -> Vec<AccountText> {
        self.iter().map(|(address, account)| account.text(address)).collect()
    }

    /// Returns the accounts as the JSON array that the canonical genesis document contains.
    pub(super) fn json(&self) -> String {
        serde_json::to_string(&self.texts()).unwrap_or_default()
    }
}

impl From<Accounts> for Vec<AccountText> {
    fn from(accounts: Accounts) -> Self {
        accounts.texts()
    }
}

impl TryFrom<Vec<AccountText>> for Accounts {
    type Error = AccountsError;

    fn try_from(texts: Vec<AccountText>) -> Result<Self, AccountsError> {
        let mut accounts = Self::default();
        let mut supply = U256::ZERO;
        for (index, text) in texts.iter().enumerate() {
            let address = hex_bytes(&text.address).and_then(|bytes| Address::try_from(bytes.as_slice()).ok());
            let address = address.ok_or(AccountsError::Address(index + 1))?;
            let refused = |why| AccountsError::Account(address, why);
            check_spelling(&text.address, &address).map_err(refused)?;
            let account = GenesisAccount::read(text).map_err(refused)?;
            account.check(&address).map_err(refused)?;
            // Coins are never minted, so no later balance can overflow.
            let sum = supply.checked_add(account.balance);
            supply = sum.ok_or_else(|| refused(AccountFault::SupplyOverflow))?;
            if accounts.0.insert(address, account).is_some() {
                return Err(refused(AccountFault::Duplicate));
            }
        }
        match accounts.json().len() {
            bytes if bytes > ACCOUNTS_BYTES_MAX => Err(AccountsError::TooLarge(bytes)),
            _ => Ok(accounts),
        }
    }
}

impl GenesisAccount {
    fn read(text: &AccountText) -> Result<Self, AccountFault> {
        let mut storage = BTreeMap::new();
        for (key, value) in &text.storage {
            let word = hex_word(key).zip(hex_word(value));
            let (key, value) = word.ok_or(AccountFault::StorageSyntax)?;
            if storage.insert(key, value).is_some() {
                return Err(AccountFault::DuplicateStorageKey);
            }
        }
        storage.retain(|_, value| !value.is_zero());
        let balance = text.balance.as_deref().map_or(Some(U256::ZERO), parse_quantity);
        let code = hex_bytes(text.code.as_deref().unwrap_or("0x"));
        Ok(Self {
            balance: balance.ok_or(AccountFault::BalanceSyntax)?,
            nonce: text.nonce.unwrap_or(0),
            code: code.ok_or(AccountFault::CodeSyntax)?.into(),
            storage,
        })
    }

    fn check(&self, address: &Address) -> Result<(), AccountFault> {
        let has_code = !self.code.is_empty();
        check_address(address, has_code || self.nonce != 0 || !self.storage.is_empty())?;
        check_nonce(self.nonce)?;
        let why = if !has_code && !self.storage.is_empty() {
            AccountFault::StorageWithoutCode
        } else if *self == Self::default() {
            AccountFault::Empty
        } else if self.code.starts_with(&[0xef]) {
            AccountFault::ReservedCodePrefix
        } else {
            return Ok(());
        };
        Err(why)
    }

    fn text(&self, address: &Address) -> AccountText {
        let word = |word: &U256| B256::from(*word).to_string();
        AccountText {
            address: format!("{address:#x}"),
            balance: (!self.balance.is_zero()).then(|| self.balance.to_string()),
            code: (!self.code.is_empty()).then(|| self.code.to_string()),
            nonce: (self.nonce != 0).then_some(self.nonce),
            storage: self
                .storage
                .iter()
                .map(|(key, value)| (word(key), word(value)))
                .collect(),
        }
    }

    /// Returns a short JSON description of the account, in which code and storage are reduced to their size and hash.
    pub(super) fn summary(&self) -> String {
        let digest = |bytes: &[u8]| format!("{:#}", alloy_primitives::keccak256(bytes));
        let mut summary = serde_json::json!({"balance": self.balance.to_string(), "nonce": self.nonce});
        if !self.code.is_empty() {
            let words = self.storage.iter().flat_map(|(key, value)| [key, value]);
            let words: Vec<u8> = words.flat_map(|word| word.to_be_bytes::<32>()).collect();
            summary["code"] = format!("{} bytes, hash {}", self.code.len(), digest(&self.code)).into();
            summary["storage"] = format!("{} words, hash {}", self.storage.len(), digest(&words)).into();
        }
        summary.to_string()
    }
}

/// Verifies the EIP-55 checksum of an address that is written in mixed case. Coins at a mistyped address would be lost
/// for good.
pub fn check_spelling(text: &str, address: &Address) -> Result<(), AccountFault> {
    let has = |case: fn(&u8) -> bool| text.bytes().skip(2).any(|digit| case(&digit));
    if has(u8::is_ascii_lowercase) && has(u8::is_ascii_uppercase) && text != address.to_checksum(None) {
        return Err(AccountFault::Checksum);
    }
    Ok(())
}

/// Checks that a group can begin with an account at `address`. `has_more_than_balance` is whether it has code, storage or a nonce.
pub fn check_address(address: &Address, has_more_than_balance: bool) -> Result<(), AccountFault> {
    // Whole ranges, so that a later protocol version can add contracts without another rule here.
    match small_number(address) {
        Some(0x1000..=0x1fff | 0x5000..=0x5fff) => Err(AccountFault::SystemAddress),
        _ if handle_number(address).is_some() => Err(AccountFault::TableAddress),
        _ if is_precompile(address) && has_more_than_balance => Err(AccountFault::PrecompileAddress),
        _ => Ok(()),
    }
}

/// The accounts that govern a new group: the seats of its committee, and the administrators of its permissions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GoverningAccounts(BTreeSet<Address>);

impl GoverningAccounts {
    pub fn of(genesis: &Genesis) -> Self {
        let seats = genesis.committee.seats.iter().map(|seat| seat.account);
        let grantees = genesis
            .permissions
            .stated()
            .flat_map(|(_, grantees)| grantees.entries());
        let administrators = grantees.filter_map(|grantee| match grantee {
            Grantee::Administrator(account) => Some(*account),
            _ => None,
        });
        Self(seats.chain(administrators).collect())
    }

    /// Checks that the group can begin with code at `address`, whether the code comes from the genesis or its snapshot. An
    /// EIP-7702 delegation counts as code.
    pub fn check_code_at(&self, address: &Address) -> Result<(), AccountFault> {
        if self.0.contains(address) {
            Err(AccountFault::GovernsWithCode)
        } else {
            Ok(())
        }
    }
}

/// Checks that a group can begin with an account that has this nonce.
pub const fn check_nonce(nonce: u64) -> Result<(), AccountFault> {
    if nonce > NONCE_MAX {
        Err(AccountFault::NonceTooHigh)
    } else {
        Ok(())
    }
}

/// Returns the address of a transaction's handle with this number, counted from 1. A handle is a temporary contract that stands
/// for a table, a row or a condition.
pub fn handle_address(number: u64) -> Address {
    Address::from_slice(&[&HANDLE_PREFIX[..], &number.to_be_bytes()].concat())
}

/// Returns the number of the handle at `address`, or `None` if the address is outside the range of handles.
pub fn handle_number(address: &Address) -> Option<u64> {
    let number = address.as_slice().strip_prefix(&HANDLE_PREFIX)?;
    Some(u64::from_be_bytes(number.try_into().ok()?))
}

/// Returns whether the address is in the range reserved for Ethereum's precompiled contracts, 0x1 to 0x1ff.
pub fn is_precompile(address: &Address) -> bool {
    matches!(small_number(address), Some(1..=0x1ff))
}

fn small_number(address: &Address) -> Option<u32> {
    U256::from_be_slice(address.as_slice()).try_into().ok()
}

/// Parses a decimal or `0x`-prefixed hexadecimal number. Returns `None` if it is malformed or does not fit 256 bits.
pub fn parse_quantity(text: &str) -> Option<U256> {
    hex_word(text).or_else(|| digits(text, 10))
}

fn hex_word(text: &str) -> Option<U256> {
    digits(text.strip_prefix("0x").filter(|hex| hex.len() <= 64)?, 16)
}

/// Parses a non-empty string of digits in the given radix. `U256::from_str_radix` alone would also accept an empty
/// string and underscores.
fn digits(text: &str, radix: u32) -> Option<U256> {
    let is_number = !text.is_empty() && text.chars().all(|digit| digit.is_digit(radix));
    if !is_number {
        return None;
    }
    U256::from_str_radix(text, radix.into()).ok()
}

fn hex_bytes(text: &str) -> Option<Vec<u8>> {
    hex::decode(text.strip_prefix("0x")?).ok()
}
