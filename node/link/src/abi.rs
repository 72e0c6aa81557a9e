//! The interface of the gateway contract, and the addresses of ERC-7930 in which it names accounts.

use alloy_primitives::{Address, Bytes, address};
use alloy_sol_types::sol;

/// The address of the gateway contract.
pub const GATEWAY: Address = address!("0000000000000000000000000000000000001102");

sol! {
    /// The gateway. Its first two functions and its first event and error are those of ERC-7786.
    interface Gateway {
        function supportsAttribute(bytes4 selector) view returns (bool);
        function sendMessage(bytes recipient, bytes payload, bytes[] attributes) payable returns (bytes32 sendId);

        function announce(uint64 chainId, uint64 count);
        function follow(uint64 chainId, bytes sealers, bytes blockProof, bytes newSealers);
        function accept(uint64 chainId, bytes sealers, bytes receiptProof, bytes messages);
        function execute(uint64 chainId, uint64 sequence);
        function freeze(uint64 chainId, bytes sealers, bytes blockProof, bytes otherBlockProof);

        function link(uint64 chainId) view returns (bytes end);
        function outbox(uint64 chainId, uint64 first, uint64 count) view returns (bytes messages);
        function inbox(uint64 chainId, uint64 first, uint64 count) view returns (bytes messages);

        event MessageSent(bytes32 indexed sendId, bytes sender, bytes recipient, bytes payload, uint256 value, bytes[] attributes);
        error UnsupportedAttribute(bytes4 selector);

        event Announced(bytes32 indexed route, uint64 sent, bytes32 sentHash, uint64 received, bytes32 receivedHash);
        event Followed(uint64 indexed chainId, uint64 height, bytes32 sealers);
        event Accepted(uint64 indexed chainId, uint64 received, uint64 acknowledged);
        event MessageExecuted(bytes32 indexed receiveId, uint64 indexed chainId, uint64 sequence);
        event Frozen(uint64 indexed chainId, string reason);
    }

    /// The function of ERC-7786 that a recipient has. It must return its own selector.
    function receiveMessage(bytes32 receiveId, bytes sender, bytes payload) payable returns (bytes4);

    /// The attribute that names the gas which the recipient gets.
    function gasLimit(uint256 gas);
}

/// The version of ERC-7930, and the type of chains that have EIP-155's ids.
const EVM_PREFIX: [u8; 4] = [0, 1, 0, 0];

/// Encodes an account of the chain with this id as an interoperable address.
pub fn interoperable_address(chain_id: u64, account: Address) -> Bytes {
    let id = chain_id.to_be_bytes();
    let id = &id[(chain_id.leading_zeros() / 8).min(7) as usize..];
    [&EVM_PREFIX, &[id.len() as u8][..], id, &[20], account.as_slice()]
        .concat()
        .into()
}

/// Decodes an interoperable address. Returns `None` unless it has a chain id and an account, in their shortest form.
pub fn parse_interoperable_address(bytes: &[u8]) -> Option<(u64, Address)> {
    let (length, rest) = bytes.strip_prefix(&EVM_PREFIX)?.split_first()?;
    let (id, rest) = rest.split_at_checked(usize::from(*length)).filter(|_| *length <= 8)?;
    let chain_id = id.iter().fold(0, |number, byte| number << 8 | u64::from(*byte));
    let account = Address::from(*rest.last_chunk::<20>()?);
    (interoperable_address(chain_id, account)[..] == *bytes).then_some((chain_id, account))
}

#[cfg(test)]
mod tests {
    use alloy_primitives::hex;

    use super::*;

    #[test]
    fn interoperable_address_has_one_form() {
        let account = Address::repeat_byte(0xd8);
        let with = |start: &[u8]| [start, account.as_slice()].concat();
        for (chain_id, start) in [
            (1, &hex!("0001 0000 01 01 14")[..]),
            (0x1_0000, &hex!("0001 0000 03 010000 14")),
        ] {
            assert_eq!(interoperable_address(chain_id, account), with(start));
            assert_eq!(parse_interoperable_address(&with(start)), Some((chain_id, account)));
        }
        for start in [
            "0001000002000114",
            "000100000014",
            "00010002010114",
            "0001000001011500",
            "00020000010114",
        ] {
            assert_eq!(
                parse_interoperable_address(&with(&hex::decode(start).unwrap())),
                None,
                "{start}"
            );
        }
    }
}
