//! Finds and caches the name and ABI of the contract at an address. The sources are the built-in system contracts, the
//! user's ABI files, the contract name service (CNS) and the token standards.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use althing_cli::backend::AbiFile;
use althing_cli::describe_error;
use althing_cli::fisco_console::decoding::{Decoded, Fit, Interface, Log, TokenStandard, plain, system_contract};
use althing_governance::fisco_abi::CNS;
use althing_types::{Address, B256, Bytes};
use serde_json::json;

use super::companies::Lists;
use super::journal::Journal;
use super::tokens::{self, TOKENS_MAX, Token};
use crate::backend::Backend;
use crate::ledger::chain::{Chain, Receipt};

/// How long the ABI files are cached. Without the cache, a live page would read all of them again after every block.
const FILES_AGE_MAX: Duration = Duration::from_secs(2);
/// How long the match between a contract and an ABI file is cached. It must expire because a group can be recreated
/// with the same id and different code at an address.
const FITS_AGE_MAX: Duration = Duration::from_secs(60);
/// How long the administrators' lists of accounts are cached.
const LISTS_AGE_MAX: Duration = Duration::from_secs(5);
/// The maximum number of contracts whose code or ABI is fetched while one page is rendered. The code of further
/// contracts is fetched when the page is next rendered.
const FETCHED_MAX: usize = 24;
/// The maximum total size in bytes of ABIs from the contract name service. It applies both to the cache and to the ABIs
/// that one page uses.
const REGISTERED_BYTES_MAX: usize = 1 << 20;
/// The maximum number of contracts whose matching ABI file is remembered for display on the Contracts page.
const MATCHED_MAX: usize = 256;
/// The number of examined contracts at which the cache of tokens is emptied.
const EXAMINED_MAX: usize = 4_096;

/// The namespace's ABI files after parsing.
#[derive(Debug, Default)]
pub(super) struct Files {
    digest: u64,
    pub read: Vec<(String, Arc<Interface>)>,
    /// The files that could not be read or parsed, as pairs of file name and error message.
    pub skipped: Vec<(String, String)>,
}

impl Files {
    fn parse(files: Vec<AbiFile>, digest: u64) -> Self {
        let mut parsed = Self {
            digest,
            ..Self::default()
        };
        for AbiFile { name, text } in files {
            let stem = name.rsplit('/').next().unwrap_or_default();
            let stem = stem.rsplit_once('.').map_or(stem, |(stem, _)| stem);
            match text.and_then(|text| Interface::parse(stem, &text)) {
                Ok(interface) => parsed.read.push((name, Arc::new(interface))),
                Err(error) => parsed.skipped.push((name, describe_error(&error))),
            }
        }
        parsed
    }
}

/// The explorer's cache of ABI files, contract matches and recent system contract writes, shared by all requests.
/// Everything in it can be fetched again.
#[derive(Clone, Debug, Default)]
pub(crate) struct Memory(Arc<Mutex<Kept>>);

#[derive(Debug, Default)]
struct Kept {
    files: Arc<Files>,
    files_read: Option<Instant>,
    /// The best ABI file for each group id and contract address, as the strength of the match and an index into
    /// `files.read`; `None` if no file matches.
    fits: BTreeMap<(u32, Address), Option<(Fit, usize)>>,
    /// The token that each examined contract is, if any, by group id and address. It expires together with `fits`.
    tokens: BTreeMap<(u32, Address), Option<Token>>,
    fits_since: Option<Instant>,
    /// Recent matches as group id, contract address and ABI file name, newest first. Unlike `fits`, these entries do
    /// not expire with time.
    matched: VecDeque<(u32, Address, String)>,
    journals: BTreeMap<(u32, Address), Arc<Journal>>,
    /// The ABIs from the contract name service, by the hash of the registering transaction; `None` if the registered
    /// text is not a valid ABI.
    registered: BTreeMap<B256, Option<Arc<Interface>>>,
    registered_bytes: usize,
    /// The administrators' lists of accounts by group id, each with the time at which it was read.
    lists: BTreeMap<u32, (Instant, Arc<Lists>)>,
}

/// The origin of a contract's name and interface.
#[derive(Clone, Debug)]
pub(super) enum Source {
    File(String, Fit),
    /// The contract is registered in the contract name service. Anybody may register any address, so pages show the
    /// registering account `by`.
    Registered {
        version: String,
        by: Address,
    },
}

/// A user's contract that was identified, with its name, the source of that name, and its ABI if available.
#[derive(Clone, Debug)]
pub(super) struct Contract {
    /// The contract's name, with control characters escaped.
    pub name: String,
    pub source: Source,
    interface: Option<Arc<Interface>>,
}

/// The names and ABIs that were found for the contracts that appear on one page, and the administrators' lists of accounts.
#[derive(Debug, Default)]
pub(super) struct Known {
    pub files: Arc<Files>,
    pub contracts: BTreeMap<Address, Contract>,
    pub tokens: BTreeMap<Address, Token>,
    pub lists: Arc<Lists>,
    /// Whether the contract name service has more transactions than were read, in which case none of its names are
    /// used.
    pub names_are_cut: bool,
}

impl Known {
    /// Returns the ABI that was identified for the contract at `address`, or else that of its token standard.
    pub(super) fn interface(&self, address: Address) -> Option<&Interface> {
        let own = system_contract(address).or_else(|| self.contracts.get(&address)?.interface.as_deref());
        own.or_else(|| Some(self.tokens.get(&address)?.standard.interface()))
    }

    /// Returns the account that registered the ABI of the contract at `address`, if that comes from the contract name service.
    pub(super) fn registrar(&self, address: Address) -> Option<Address> {
        match self.contracts.get(&address)?.source {
            Source::Registered { by, .. } => Some(by),
            Source::File(..) => None,
        }
    }

    /// Returns the ABIs to try for decoding: first that of the contract at `address`, then all ABI files, which helps
    /// with proxies and with events of libraries, and last the token standards.
    ///
    /// The standards come before an ABI from the contract name service. Anybody can register one, and could otherwise
    /// swap the names of a transfer's sender and recipient.
    pub(super) fn interfaces(&self, address: Option<Address>) -> impl Iterator<Item = &Interface> {
        let own = address.and_then(|address| self.interface(address));
        let files = self.files.read.iter().map(|(_, interface)| &**interface);
        let token = address.and_then(|address| Some(self.tokens.get(&address)?.standard));
        let standards = token
            .into_iter()
            .chain(TokenStandard::ALL)
            .map(|it| -> &Interface { it.interface() });
        let is_registered = address.and_then(|address| self.registrar(address)).is_some();
        let preferred = if is_registered {
            standards.clone().collect()
        } else {
            Vec::new()
        };
        preferred.into_iter().chain(own).chain(files).chain(standards)
    }

    /// Decodes an event with the first ABI that has it.
    pub(super) fn event(&self, log: &Log) -> Option<Decoded> {
        let mut interfaces = self.interfaces(Some(log.address));
        interfaces.find_map(|interface| interface.event(log))
    }
}

/// Removes duplicates and system contracts from a list of addresses, keeping the order.
fn of_users(mut addresses: Vec<Address>) -> Vec<Address> {
    let mut seen = BTreeSet::new();
    addresses.retain(|address| system_contract(*address).is_none() && seen.insert(*address));
    addresses
}

impl Memory {
    fn kept(&self) -> MutexGuard<'_, Kept> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) async fn files(&self, backend: &Backend) -> Arc<Files> {
        let (known, read) = {
            let kept = self.kept();
            (Arc::clone(&kept.files), kept.files_read)
        };
        if read.is_some_and(|at| at.elapsed() < FILES_AGE_MAX) {
            return known;
        }
        // If the user may not list ConfigMaps, report that like a malformed file, so that pages still work.
        let found = backend.abi_files().await.unwrap_or_else(|error| {
            let name = "althing.dev/abi".to_owned();
            let text = Err(error);
            vec![AbiFile { name, text }]
        });
        let mut hasher = DefaultHasher::new();
        found
            .iter()
            .for_each(|file| (&file.name, file.text.as_ref().map_err(describe_error)).hash(&mut hasher));
        let digest = hasher.finish();
        let files = if digest == known.digest {
            known
        } else {
            Arc::new(Files::parse(found, digest))
        };
        let mut kept = self.kept();
        if kept.files.digest != digest {
            kept.matched.clear();
        }
        if kept.files.digest != digest || kept.fits_since.is_none_or(|at| at.elapsed() > FITS_AGE_MAX) {
            kept.fits = BTreeMap::new();
            kept.tokens = BTreeMap::new();
            kept.fits_since = Some(Instant::now());
        }
        kept.files = Arc::clone(&files);
        kept.files_read = Some(Instant::now());
        files
    }

    pub(super) async fn journal(&self, chain: Chain<'_>, contract: Address) -> anyhow::Result<Arc<Journal>> {
        let key = (chain.id(), contract);
        let known = self.kept().journals.get(&key).cloned().unwrap_or_default();
        let Some(updated) = known.updated(chain, contract).await?.map(Arc::new) else {
            return Ok(known);
        };
        self.kept().journals.insert(key, Arc::clone(&updated));
        Ok(updated)
    }

    /// Returns the administrators' lists of accounts. If they cannot be read, the result is empty and marked as partial.
    async fn lists(&self, chain: Chain<'_>) -> Arc<Lists> {
        let cached = self.kept().lists.get(&chain.id()).cloned();
        if let Some((_, lists)) = cached.filter(|(read, _)| read.elapsed() < LISTS_AGE_MAX) {
            return lists;
        }
        let lists = match &chain.group.chain {
            Some(state) => Lists::read(chain, &state.governance).await.ok(),
            None => None,
        };
        let lists = Arc::new(lists.unwrap_or_else(Lists::unread));
        self.kept()
            .lists
            .insert(chain.id(), (Instant::now(), Arc::clone(&lists)));
        lists
    }

    /// Looks up what a page needs to name accounts: the contracts at `addresses`, and the administrators' lists.
    pub(super) async fn identify(&self, chain: Chain<'_>, addresses: Vec<Address>) -> anyhow::Result<Known> {
        let mut known = self.identify_contracts(chain, addresses).await?;
        known.lists = self.lists(chain).await;
        Ok(known)
    }

    /// Looks up the names and ABIs of the contracts at `addresses`. The number of fetches is limited, and earlier
    /// addresses have priority.
    ///
    /// An ABI file that matches by address or bytecode is preferred, then the contract name service, and last a file
    /// that matches only by function selectors.
    pub(super) async fn identify_contracts(&self, chain: Chain<'_>, addresses: Vec<Address>) -> anyhow::Result<Known> {
        let addresses = of_users(addresses);
        let files = self.files(chain.backend).await;
        let mut contracts = self.by_files(chain, &files, &addresses).await?;
        let names = self.journal(chain, CNS).await?;
        let registrations = names.registrations();
        let mut bytes = 0;
        let mut count = 0;
        for address in addresses {
            let is_exact = |it: &Contract| matches!(it.source, Source::File(_, Fit::Code | Fit::Address));
            if contracts.get(&address).is_some_and(is_exact) {
                continue;
            }
            let Some(&(transaction, name, version)) = registrations.get(&address) else {
                continue;
            };
            bytes += transaction.input_bytes as usize;
            count += 1;
            let mut interface = None;
            if bytes <= REGISTERED_BYTES_MAX && count <= FETCHED_MAX {
                interface = self.registered(chain, transaction.hash).await?;
            }
            let contract = Contract {
                name: plain(name),
                source: Source::Registered {
                    version: plain(version),
                    by: transaction.from,
                },
                interface: interface.or_else(|| contracts.get(&address)?.interface.clone()),
            };
            contracts.insert(address, contract);
        }
        Ok(Known {
            files,
            contracts,
            names_are_cut: names.is_cut,
            ..Known::default()
        })
    }

    /// Like [`Self::identify`], but also finds out which of the first `candidates` are tokens.
    pub(super) async fn identify_with_tokens(
        &self,
        chain: Chain<'_>,
        addresses: Vec<Address>,
        candidates: Vec<Address>,
    ) -> anyhow::Result<Known> {
        let mut known = self.identify(chain, addresses).await?;
        let mut unknown = vec![];
        for address in of_users(candidates).into_iter().take(TOKENS_MAX) {
            match self.kept().tokens.get(&(chain.id(), address)) {
                Some(token) => known.tokens.extend(token.clone().map(|token| (address, token))),
                None => unknown.push(address),
            }
        }
        // A page is still useful without the tokens, for example if a slow contract makes the batch time out.
        let examined = tokens::examine(chain, &unknown).await.unwrap_or_default();
        let mut kept = self.kept();
        if kept.tokens.len() >= EXAMINED_MAX {
            kept.tokens.clear();
        }
        for (address, token) in unknown.into_iter().zip(examined) {
            known.tokens.extend(token.clone().map(|token| (address, token)));
            kept.tokens.insert((chain.id(), address), token);
        }
        Ok(known)
    }

    /// Returns the contracts that match an ABI file, with that file's name. It considers the contracts of the latest
    /// 100 transactions and those that earlier pages have shown.
    pub(super) async fn matched(&self, chain: Chain<'_>) -> anyhow::Result<Vec<(Address, String)>> {
        let files = self.files(chain.backend).await;
        if files.read.is_empty() {
            return Ok(Vec::new());
        }
        let newest = chain.list(None, None, 100).await?.transactions;
        let mut addresses: Vec<Address> = newest.iter().filter_map(|it| it.contract_address).collect();
        addresses.extend(newest.iter().filter_map(|it| it.to));
        self.by_files(chain, &files, &of_users(addresses)).await?;
        let all = self.kept().matched.clone();
        let mut found: Vec<_> = all
            .into_iter()
            .filter(|it| it.0 == chain.id())
            .map(|(_, address, file)| (address, file))
            .collect();
        // Sort, so that the list on a live page keeps its order when the cache is refreshed.
        found.sort();
        Ok(found)
    }

    async fn by_files(
        &self,
        chain: Chain<'_>,
        files: &Files,
        addresses: &[Address],
    ) -> anyhow::Result<BTreeMap<Address, Contract>> {
        let mut fits = Vec::new();
        let mut unknown = Vec::new();
        for &address in addresses {
            let kept = self.kept();
            if kept.files.digest == files.digest
                && let Some(fit) = kept.fits.get(&(chain.id(), address))
            {
                fits.push((address, *fit));
            } else if unknown.len() < FETCHED_MAX && !files.read.is_empty() {
                unknown.push(address);
            }
        }
        let requests = unknown
            .iter()
            .map(|address| ("eth_getCode", json!([address, "latest"])))
            .collect();
        let mut codes = chain.batch(requests).await?;
        for address in unknown {
            let code: Bytes = codes.take()?;
            // Do not cache an address without code, because a contract may be deployed there in the next block.
            if !code.is_empty() {
                let fit = Interface::best(files.read.iter().map(|(_, it)| &**it), address, &code);
                fits.push((address, fit));
                let mut kept = self.kept();
                if kept.files.digest == files.digest {
                    kept.fits.insert((chain.id(), address), fit);
                    kept.matched.retain(|it| (it.0, it.1) != (chain.id(), address));
                    if let Some((file, _)) = fit.and_then(|(_, index)| files.read.get(index)) {
                        kept.matched.push_front((chain.id(), address, file.clone()));
                        kept.matched.truncate(MATCHED_MAX);
                    }
                }
            }
        }
        let contract = |(address, fit): (Address, Option<(Fit, usize)>)| {
            let (fit, index) = fit?;
            let (file, interface) = files.read.get(index)?;
            let contract = Contract {
                name: interface.name.clone(),
                source: Source::File(file.clone(), fit),
                interface: Some(Arc::clone(interface)),
            };
            Some((address, contract))
        };
        Ok(fits.into_iter().filter_map(contract).collect())
    }

    /// Returns the ABI that `transaction` registered in the contract name service, from the cache if possible. Returns
    /// `None` if that ABI is invalid.
    async fn registered(&self, chain: Chain<'_>, transaction: B256) -> anyhow::Result<Option<Arc<Interface>>> {
        if let Some(known) = self.kept().registered.get(&transaction) {
            return Ok(known.clone());
        }
        let receipt: Receipt = chain
            .ask(("getTransactionReceipt", json!([chain.id(), transaction])))
            .await?;
        let call = system_contract(CNS).and_then(|service| service.call(&receipt.input));
        let interface = call.and_then(|call| {
            Interface::parse("", call.fields.get(3)?.value.as_str()?)
                .ok()
                .map(Arc::new)
        });
        let mut kept = self.kept();
        kept.registered_bytes += receipt.input.len();
        if kept.registered_bytes > REGISTERED_BYTES_MAX {
            kept.registered = BTreeMap::new();
            kept.registered_bytes = receipt.input.len();
        }
        kept.registered.insert(transaction, interface.clone());
        Ok(interface)
    }
}
