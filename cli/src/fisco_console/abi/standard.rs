//! The ABIs of the token standards, with which calls and events are decoded when no file describes a contract.

use std::sync::LazyLock;

use alloy_json_abi::JsonAbi;

use super::Interface;

/// An interface that token contracts have in common.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TokenStandard {
    /// Fungible tokens.
    Erc20,
    /// Non-fungible tokens.
    Erc721,
    /// Several kinds of tokens in one contract.
    Erc1155,
}

/// The functions and events of ERC-20. The errors in all three lists are those of ERC-6093.
const ERC_20: &[&str] = &[
    "function name() view returns (string)",
    "function symbol() view returns (string)",
    "function decimals() view returns (uint8)",
    "function totalSupply() view returns (uint256)",
    "function balanceOf(address account) view returns (uint256)",
    "function allowance(address owner, address spender) view returns (uint256)",
    "function transfer(address to, uint256 value) returns (bool)",
    "function transferFrom(address from, address to, uint256 value) returns (bool)",
    "function approve(address spender, uint256 value) returns (bool)",
    "event Transfer(address indexed from, address indexed to, uint256 value)",
    "event Approval(address indexed owner, address indexed spender, uint256 value)",
    "error ERC20InsufficientBalance(address sender, uint256 balance, uint256 needed)",
    "error ERC20InsufficientAllowance(address spender, uint256 allowance, uint256 needed)",
    "error ERC20InvalidReceiver(address receiver)",
];
const ERC_721: &[&str] = &[
    "function name() view returns (string)",
    "function symbol() view returns (string)",
    "function tokenURI(uint256 tokenId) view returns (string)",
    "function supportsInterface(bytes4 interfaceId) view returns (bool)",
    "function balanceOf(address owner) view returns (uint256)",
    "function ownerOf(uint256 tokenId) view returns (address)",
    "function getApproved(uint256 tokenId) view returns (address)",
    "function isApprovedForAll(address owner, address operator) view returns (bool)",
    "function transferFrom(address from, address to, uint256 tokenId)",
    "function safeTransferFrom(address from, address to, uint256 tokenId)",
    "function safeTransferFrom(address from, address to, uint256 tokenId, bytes data)",
    "function approve(address approved, uint256 tokenId)",
    "function setApprovalForAll(address operator, bool approved)",
    "event Transfer(address indexed from, address indexed to, uint256 indexed tokenId)",
    "event Approval(address indexed owner, address indexed approved, uint256 indexed tokenId)",
    "event ApprovalForAll(address indexed owner, address indexed operator, bool approved)",
    "error ERC721NonexistentToken(uint256 tokenId)",
    "error ERC721IncorrectOwner(address sender, uint256 tokenId, address owner)",
    "error ERC721InsufficientApproval(address operator, uint256 tokenId)",
    "error ERC721InvalidReceiver(address receiver)",
];
const ERC_1155: &[&str] = &[
    "function uri(uint256 id) view returns (string)",
    "function supportsInterface(bytes4 interfaceId) view returns (bool)",
    "function balanceOf(address owner, uint256 id) view returns (uint256)",
    "function balanceOfBatch(address[] owners, uint256[] ids) view returns (uint256[])",
    "function isApprovedForAll(address owner, address operator) view returns (bool)",
    "function safeTransferFrom(address from, address to, uint256 id, uint256 value, bytes data)",
    "function safeBatchTransferFrom(address from, address to, uint256[] ids, uint256[] values, bytes data)",
    "function setApprovalForAll(address operator, bool approved)",
    "event TransferSingle(address indexed operator, address indexed from, address indexed to, uint256 id, uint256 value)",
    "event TransferBatch(address indexed operator, address indexed from, address indexed to, uint256[] ids, uint256[] values)",
    "event ApprovalForAll(address indexed owner, address indexed operator, bool approved)",
    "event URI(string value, uint256 indexed id)",
    "error ERC1155InsufficientBalance(address sender, uint256 balance, uint256 needed, uint256 tokenId)",
    "error ERC1155MissingApprovalForAll(address operator, address owner)",
    "error ERC1155InvalidReceiver(address receiver)",
];

static INTERFACES: LazyLock<[Interface; 3]> = LazyLock::new(|| {
    [("ERC-20", ERC_20), ("ERC-721", ERC_721), ("ERC-1155", ERC_1155)]
        .map(|(name, lines)| Interface::new(name, JsonAbi::parse(lines.iter().copied()).unwrap_or_default()))
});

impl TokenStandard {
    /// All standards. ERC-20 comes first, so it decodes the selectors that it shares with ERC-721.
    pub const ALL: [Self; 3] = [Self::Erc20, Self::Erc721, Self::Erc1155];

    /// Returns the standard's ABI, whose name is that of the standard, such as `ERC-20`.
    pub fn interface(self) -> &'static Interface {
        &INTERFACES[self as usize]
    }

    /// Returns the names of the events that record a transfer.
    pub const fn transfer_events(self) -> &'static [&'static str] {
        match self {
            Self::Erc20 | Self::Erc721 => &["Transfer"],
            Self::Erc1155 => &["TransferSingle", "TransferBatch"],
        }
    }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::{Address, B256};

    use super::super::{Log, hashes};
    use super::*;

    #[test]
    fn number_of_topics_tells_the_transfers_of_erc_20_and_erc_721_apart() {
        for hash in hashes() {
            let decoded = |indexed: usize, data: &[u8]| {
                let log = Log {
                    address: Address::ZERO,
                    topics: [
                        vec![hash(b"Transfer(address,address,uint256)")],
                        vec![B256::ZERO; indexed],
                    ]
                    .concat(),
                    data: data.to_vec().into(),
                };
                TokenStandard::ALL.map(|it| Some(it.interface().event(&log)?.fields[2].name.clone()))
            };
            assert_eq!(decoded(2, &[0; 32]), [Some("value".to_owned()), None, None]);
            assert_eq!(decoded(3, &[]), [None, Some("tokenId".to_owned()), None]);
        }
        assert_eq!(TokenStandard::Erc1155.interface().topics("TransferBatch").count(), 2);
    }
}
