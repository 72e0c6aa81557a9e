//! The recovery document that a committee signs for a group that has permanently lost its quorum (spec/governance.md 5). It names the block to
//! resume from and the new sealers.
//!
//! The text form is `group.N.recovery`, beside `group.N.genesis`; the binary form goes in the first transaction of the next block.

use std::fmt;
use std::ops::Deref;

use alloy_rlp::{RlpDecodable, RlpEncodable};
use serde::{Deserialize, Serialize};

use crate::codec::{SEALERS_MAX, bounded};
use crate::ini_file::{IniError, IniFile, IniWriter, syntax};
use crate::{B256, Bytes, DecodeError, GroupId, HashFn, NodeId, SealerSet};

/// The format tag of the document that restarts a group after it lost its quorum. It is part of the signed digest, so
/// that a signature cannot be reused for another purpose.
const FORMAT: &str = "althing/recovery/v1";
/// The maximum number of signatures on the document that restarts a group after it lost its quorum. It equals the
/// maximum size of a governance committee.
pub const SIGNATURES_MAX: usize = 256;
/// The maximum encoded size in bytes of the document that restarts a group after it lost its quorum. It has room for
/// the most sealers and signatures allowed.
pub const RECOVERY_BYTES_MAX: usize = 64 * 1024;

/// An account's unverified signature: r‖s‖v with v 0 or 1 for secp256k1, or r‖s and the public key for SM2. Only its
/// length has been checked.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AccountSignatureBytes(Bytes);

/// The error for an account signature that is neither 65 nor 128 bytes long. Holds the actual length.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a signature has {0} bytes; accepted are 65 or 128")]
pub struct SignatureLengthError(pub usize);

impl TryFrom<&[u8]> for AccountSignatureBytes {
    type Error = SignatureLengthError;

    fn try_from(bytes: &[u8]) -> Result<Self, SignatureLengthError> {
        match bytes.len() {
            65 | 128 => Ok(Self(Bytes::copy_from_slice(bytes))),
            other => Err(SignatureLengthError(other)),
        }
    }
}

impl From<[u8; 65]> for AccountSignatureBytes {
    fn from(bytes: [u8; 65]) -> Self {
        Self(bytes.into())
    }
}

impl From<[u8; 128]> for AccountSignatureBytes {
    fn from(bytes: [u8; 128]) -> Self {
        Self(bytes.into())
    }
}

impl Deref for AccountSignatureBytes {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Debug for AccountSignatureBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "0x{}", hex::encode(&self.0))
    }
}

/// Identifies a recovery (a restart after a loss of quorum) in a chain's history, by its digest and the height of the
/// first block after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable, Serialize, Deserialize)]
pub struct RecoveredHeight {
    pub height: u64,
    /// The digest of the signed document that restarted the group after it lost its quorum.
    pub digest: B256,
}

/// A document, signed by the committee, that restarts a group from a given block with new sealers after a permanent
/// loss of quorum. The execution crate verifies the signatures, and the governance crate checks their weight.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recovery {
    /// The genesis hash of the group.
    pub genesis: B256,
    /// The id of the group to restart after its loss of quorum.
    pub group: GroupId,
    /// The height of the newest surviving block, from which the chain resumes.
    pub height: u64,
    /// The hash of the block from which the chain resumes.
    pub block: B256,
    /// The digest of the quorum-recovery document that this one replaces, if any: an earlier attempt to restart from
    /// the same block, which produced no block.
    pub replaces: Option<B256>,
    /// The chain's earlier restarts after a loss of quorum, up to `height` and oldest first. A node on which this
    /// document is installed trusts them too.
    pub earlier: Vec<RecoveredHeight>,
    /// The new sealers, which decide the blocks after `height`.
    pub sealers: SealerSet,
    /// The random identifiers of sealers' consensus vote logs that have lost earlier votes. Such a sealer normally
    /// stops voting, so as not to contradict itself. Listing its log lets it vote once this document restarts the
    /// group, which is safe because all the lost votes predate the restart.
    pub incarnations: Vec<B256>,
    /// The committee members' signatures over [`Recovery::digest`].
    pub signatures: Vec<AccountSignatureBytes>,
}

/// An error from parsing `group.N.recovery`, the file that restarts a group after it lost its quorum.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RecoveryError {
    /// The INI syntax, a key or a value is invalid.
    #[error(transparent)]
    Ini(#[from] IniError),
    /// The list of sealers or of signatures violates a rule on its length or order.
    #[error("{file}: {key} is {found}; accepted is {accepted}")]
    Rule {
        file: String,
        /// The INI section and key of the invalid value.
        key: &'static str,
        found: String,
        /// A description of the valid values.
        accepted: String,
    },
}

#[derive(RlpEncodable)]
struct SigningPayload<'a> {
    format: &'a str,
    genesis: B256,
    group: u32,
    height: u64,
    block: B256,
    replaces: Bytes,
    earlier: Vec<RecoveredHeight>,
    sealers: Vec<Bytes>,
    incarnations: Vec<B256>,
}

#[derive(RlpEncodable, RlpDecodable)]
struct Wire {
    genesis: B256,
    group: u32,
    height: u64,
    block: B256,
    replaces: Bytes,
    earlier: Vec<RecoveredHeight>,
    sealers: Vec<Bytes>,
    incarnations: Vec<B256>,
    signatures: Vec<Bytes>,
}

impl Recovery {
    /// Returns the restarts after a loss of quorum that a node accepts in its chain once this document is installed:
    /// those in `earlier`, followed by this one.
    pub fn vouched(&self, hash: HashFn) -> Vec<RecoveredHeight> {
        let own = RecoveredHeight {
            height: self.recovered_height(),
            digest: self.digest(hash),
        };
        [&self.earlier[..], &[own]].concat()
    }

    /// Returns the digest that identifies this quorum-recovery document, and that the governance committee signs. It
    /// covers all fields except the signatures.
    pub fn digest(&self, hash: HashFn) -> B256 {
        hash(&alloy_rlp::encode(SigningPayload {
            format: FORMAT,
            genesis: self.genesis,
            group: self.group.get(),
            height: self.height,
            block: self.block,
            replaces: self.replaces_bytes(),
            earlier: self.earlier.clone(),
            sealers: self.sealer_bytes(),
            incarnations: self.incarnations.clone(),
        }))
    }

    /// Returns the height of the first block that the new sealers decide, one above the last surviving block.
    pub const fn recovered_height(&self) -> u64 {
        self.height.saturating_add(1)
    }

    /// Adds signatures, keeping the list sorted and free of duplicates, so that the order in which agencies sign does
    /// not matter.
    pub fn add_signatures(&mut self, more: impl IntoIterator<Item = AccountSignatureBytes>) {
        self.signatures.extend(more);
        self.signatures.sort_unstable();
        self.signatures.dedup();
    }

    fn replaces_bytes(&self) -> Bytes {
        self.replaces.map(|digest| digest.0.into()).unwrap_or_default()
    }

    fn sealer_bytes(&self) -> Vec<Bytes> {
        let sealers = self.sealers.as_slice().iter();
        sealers.map(|node| Bytes::copy_from_slice(node.as_bytes())).collect()
    }

    /// Encodes the quorum-recovery document as RLP, including its signatures.
    pub fn encode(&self) -> Vec<u8> {
        let signatures = self.signatures.iter();
        alloy_rlp::encode(Wire {
            genesis: self.genesis,
            group: self.group.get(),
            height: self.height,
            block: self.block,
            replaces: self.replaces_bytes(),
            earlier: self.earlier.clone(),
            sealers: self.sealer_bytes(),
            incarnations: self.incarnations.clone(),
            signatures: signatures.map(|signature| signature.0.clone()).collect(),
        })
    }

    /// Decodes a quorum-recovery document without verifying its signatures.
    ///
    /// # Errors
    ///
    /// Fails if the input is malformed or exceeds a limit, or if the list of sealers is empty or not strictly
    /// ascending.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        const WHAT: &str = "a recovery";
        let bad = |why: &str| DecodeError::malformed(WHAT, why);
        bounded(WHAT, bytes, RECOVERY_BYTES_MAX)?;
        let wire: Wire = alloy_rlp::decode_exact(bytes).map_err(|e| DecodeError::malformed(WHAT, e))?;
        let replaces = match wire.replaces.len() {
            0 => None,
            _ => Some(B256::try_from(&wire.replaces[..]).map_err(|_| bad("`replaces` is not a digest"))?),
        };
        let node = |bytes: &Bytes| <[u8; 64]>::try_from(&bytes[..]).map(NodeId::new);
        let sealers: Result<Vec<NodeId>, _> = wire.sealers.iter().map(node).collect();
        let signature =
            |bytes: &Bytes| AccountSignatureBytes::try_from(&bytes[..]).map_err(|error| bad(&error.to_string()));
        let signatures: Result<Vec<_>, _> = wire.signatures.iter().map(signature).collect();
        let recovery = Self {
            genesis: wire.genesis,
            group: GroupId::try_from(wire.group).map_err(|e| DecodeError::malformed(WHAT, e))?,
            height: wire.height,
            block: wire.block,
            replaces,
            earlier: wire.earlier,
            sealers: ascending(sealers.map_err(|_| bad("a sealer is no nodeID"))?)
                .ok_or_else(|| bad("its sealers must ascend, be 1 to 256, and none twice"))?,
            incarnations: wire.incarnations,
            signatures: signatures?,
        };
        match recovery.signatures.len() {
            0..=SIGNATURES_MAX => Ok(recovery),
            _ => Err(bad("it has more than 256 signatures")),
        }
    }
}

/// Converts a list of nodeIDs into a sealer set. Returns `None` if the list is empty, too long or not strictly
/// ascending.
fn ascending(sealers: Vec<NodeId>) -> Option<SealerSet> {
    let is_list = (1..=SEALERS_MAX).contains(&sealers.len()) && sealers.is_sorted_by(|a, b| a < b);
    is_list.then(|| SealerSet::new(sealers))
}

/// Parses `group.N.recovery`, the file that restarts a group after it lost its quorum. `file_name` is used only in
/// error messages.
///
/// # Errors
///
/// Fails if the text is not a valid document. The error names the key, what was found and what is accepted.
pub fn parse_recovery(file_name: &str, text: &str) -> Result<Recovery, RecoveryError> {
    let rule = |key, found: String, accepted: &str| RecoveryError::Rule {
        file: file_name.to_owned(),
        key,
        found,
        accepted: accepted.to_owned(),
    };
    let mut file = IniFile::parse(file_name, text)?;
    let mut section = file.section(&["recovery"])?;
    let hash = |text: &str| text.starts_with("0x").then(|| text.parse::<B256>().ok())?;
    let a_hash = "0x and 64 hex digits";
    let format = section.optional(&["format"], FORMAT, |text| (text == FORMAT).then_some(()))?;
    format.ok_or_else(|| section.missing("format", FORMAT))?;
    let genesis = section.optional(&["genesis"], a_hash, hash)?;
    let genesis = genesis.ok_or_else(|| section.missing("genesis", a_hash))?;
    let number = |text: &str| GroupId::try_from(text.parse::<u32>().ok()?).ok();
    let group = section.optional(&["group"], "1 to 32767", number)?;
    let group = group.ok_or_else(|| section.missing("group", "1 to 32767"))?;
    let height = section.value(&["height"], syntax::number(0..=u64::MAX - 2))?;
    let height = height.ok_or_else(|| section.missing("height", "the height of the newest block that survived"))?;
    let block = section.optional(&["block"], a_hash, hash)?;
    let block = block.ok_or_else(|| section.missing("block", a_hash))?;
    let replaces = section.optional(&["replaces"], a_hash, hash)?;
    section.finish()?;
    let mut section = file.section(&["earlier"])?;
    let earlier = section.list("recovery", "a height, a colon, 0x and 64 hex digits", |text| {
        let (height, digest) = text.split_once(':')?;
        let height = height.parse().ok()?;
        let digest = hash(digest)?;
        Some(RecoveredHeight { height, digest })
    })?;
    section.finish()?;
    let mut section = file.section(&["sealers"])?;
    let sealers: Vec<NodeId> = section.list("node", "a nodeID of 128 hex digits", |text| text.parse().ok())?;
    section.finish()?;
    // The file format calls an incarnation a ticket, and `node/tests/recorded` fixes that format.
    let mut section = file.section(&["tickets"])?;
    let incarnations = section.list("ticket", a_hash, hash)?;
    section.finish()?;
    let mut section = file.section(&["signatures"])?;
    let signatures: Vec<AccountSignatureBytes> =
        section.list("signature", "0x and 130 or 256 hex digits", read_signature)?;
    section.finish()?;
    file.finish()?;
    let found = sealers.len();
    let sealers = ascending(sealers).ok_or_else(|| {
        rule(
            "[sealers] node.N",
            format!("a list of {found}"),
            "1 to 256 nodeIDs, ascending, none twice",
        )
    })?;
    if signatures.len() > SIGNATURES_MAX {
        return Err(rule(
            "[signatures] signature.N",
            format!("a list of {}", signatures.len()),
            "at most 256",
        ));
    }
    Ok(Recovery {
        genesis,
        group,
        height,
        block,
        replaces,
        earlier,
        sealers,
        incarnations,
        signatures,
    })
}

fn read_signature(text: &str) -> Option<AccountSignatureBytes> {
    let bytes = hex::decode(text.strip_prefix("0x")?).ok()?;
    AccountSignatureBytes::try_from(&bytes[..]).ok()
}

/// Writes a quorum-recovery document as the text of `group.N.recovery`, which [`parse_recovery`] reads back to the same
/// value.
pub fn render_recovery(recovery: &Recovery) -> String {
    let mut ini = IniWriter::default();
    ini.section("recovery")
        .plain("format", FORMAT)
        .plain("genesis", recovery.genesis)
        .plain("group", recovery.group)
        .plain("height", recovery.height)
        .plain("block", recovery.block);
    if let Some(replaces) = recovery.replaces {
        ini.plain("replaces", replaces);
    }
    if !recovery.earlier.is_empty() {
        ini.section("earlier");
    }
    for (index, RecoveredHeight { height, digest }) in recovery.earlier.iter().enumerate() {
        ini.plain(&format!("recovery.{index}"), format_args!("{height}:{digest}"));
    }
    ini.section("sealers");
    for (index, node) in recovery.sealers.as_slice().iter().enumerate() {
        ini.plain(&format!("node.{index}"), node);
    }
    if !recovery.incarnations.is_empty() {
        ini.section("tickets");
    }
    for (index, incarnation) in recovery.incarnations.iter().enumerate() {
        ini.plain(&format!("ticket.{index}"), incarnation);
    }
    if !recovery.signatures.is_empty() {
        ini.section("signatures");
    }
    for (index, signature) in recovery.signatures.iter().enumerate() {
        ini.plain(
            &format!("signature.{index}"),
            format_args!("0x{}", hex::encode(&signature.0)),
        );
    }
    ini.finish()
}
