//! Calls of precompiled contracts, with valid input. `failures` derives calls that fail from them.

use alloy_primitives::{Address, B256, U256, hex, keccak256};
use althing_crypto::{Signer, SmSuite, StandardSuite, Suite};
use althing_execution::alive_call;
use althing_types::NodeId;

use super::code::{Case, RepeatedCall};

/// The generators of the curves, as EIP-196, EIP-197 and EIP-2537 write them.
const BN_G1: [u8; 64] = {
    let mut point = [0; 64];
    point[31] = 1;
    point[63] = 2;
    point
};
const BN_G2: [u8; 128] = hex!(
    "198e9393920d483a7260bfb731fb5d25f1aa493335a9e71297e485b7aef312c2"
    "1800deef121f1e76426a00665e5c4479674322d4f75edadd46debd5cd992f6ed"
    "090689d0585ff075ec9e99ad690c3395bc4b313370b38ef355acdadcd122975b"
    "12c85ea5db8c6deb4aab71808dcb408fe3d1e7690c43d37b4ce6cc0166fa7daa"
);
const BLS_G1: [[u8; 48]; 2] = [
    hex!("17f1d3a73197d7942695638c4fa9ac0fc3688c4f9774b905a14e3a3f171bac586c55e83ff97a1aeffb3af00adb22c6bb"),
    hex!("08b3f481e3aaa0f1a09e30ed741d8ae4fcf5e095d5d00af600db18cb2c04b3edd03cc744a2888ae40caa232946c5e7e1"),
];
const BLS_G2: [[u8; 48]; 4] = [
    hex!("024aa2b2f08f0a91260805272dc51051c6e47ad4fa403b02b4510b647ae3d1770bac0326a805bbefd48056c8c121bdb8"),
    hex!("13e02b6052719f607dacd3a088274f65596bd0d09920b61ab5da61bbdc7f5049334cf11213945d57e5ac7d055d042b7e"),
    hex!("0ce5d527727d6e118cc9cdc6da2e351aadfd9baa8cbdd3a76d429a695160d12c923ac9cc3baca289e193548608b82801"),
    hex!("0606c4a02ea734cc32acd2b02bc28b99cb3e287e85a763af267492ab572e99ab3f370d275cec1da1aaa9075ff05f79be"),
];

/// Field elements of BLS12-381, each in 64 bytes.
fn padded(elements: &[[u8; 48]]) -> Vec<u8> {
    elements
        .iter()
        .flat_map(|element| [&[0; 16][..], element].concat())
        .collect()
}

pub(super) fn called(name: &str, address: u16, input: &[u8]) -> Case {
    called_after(&[], name, address, input)
}

/// `edit` runs once, after the input was written to memory.
fn called_after(edit: &[u8], name: &str, address: u16, input: &[u8]) -> Case {
    let mut setup = vec![];
    for (number, word) in input.chunks(32).enumerate() {
        let mut whole = [0; 32];
        whole.iter_mut().zip(word).for_each(|(to, from)| *to = *from);
        let at = u16::try_from(32 * number).unwrap_or(u16::MAX).to_be_bytes();
        // PUSH32 word, PUSH2 place, MSTORE
        setup.extend([&[0x7f][..], &whole, &[0x61, at[0], at[1], 0x52]].concat());
    }
    setup.extend(edit);
    let length = u16::try_from(input.len()).unwrap_or(u16::MAX).to_be_bytes();
    let [high, low] = address.to_be_bytes();
    // STATICCALL; where it fails, a jump to no destination.
    let body = [
        0x5f, 0x5f, 0x61, length[0], length[1], 0x5f, 0x61, high, low, 0x5a, 0xfa, 0x15, 0x5f, 0x57,
    ];
    let call = RepeatedCall {
        setup,
        before: Vec::new(),
        to: Address::left_padding_from(&[high, low]),
        input_bytes: input.len(),
    };
    Case::calling(name, call, &body)
}

pub(super) fn cases() -> anyhow::Result<Vec<Case>> {
    let digest = keccak256(b"a message");
    let all_ones = [0xff; 32];
    let g1 = padded(&BLS_G1);
    let g2 = padded(&BLS_G2);
    let number = |value: u64| B256::from(U256::from(value)).0;
    let modexp = |length: usize| {
        let lengths = [number(length as u64); 3].concat();
        [lengths, vec![0xfe; length], vec![0xff; length], vec![0xfd; length]].concat()
    };
    let mut even = modexp(32);
    even.iter_mut().skip(3 * 32 + 2 * 32 + 31).for_each(|byte| *byte = 0xfe);
    let with_zeros = |length: usize| {
        let lengths = [number(length as u64), number(1), number(length as u64)].concat();
        [lengths, vec![0xff; length], vec![3, 0xfb], vec![0; length - 1]].concat()
    };
    let blake = |rounds: u32| [&rounds.to_be_bytes()[..], &[1; 208], &[1]].concat();
    let pair = |g1: &[u8], g2: &[u8], times: usize| [g1, g2].concat().repeat(times);
    let times = |point: &[u8], times: usize| [point, &all_ones].concat().repeat(times);
    Ok(vec![
        called("ecRecover of one", 1, &signed(&digest)?),
        called("SHA-256 of 0 bytes", 2, &[]),
        called("SHA-256 of 16 KiB", 2, &[0; 16 << 10]),
        called("RIPEMD-160 of 0 bytes", 3, &[]),
        called("RIPEMD-160 of 16 KiB", 3, &[0; 16 << 10]),
        called("identity of 16 KiB", 4, &[0; 16 << 10]),
        called("modexp of 32 bytes", 5, &modexp(32)),
        called("modexp of an even number", 5, &even),
        called("modexp of 128 bytes", 5, &modexp(128)),
        called("modexp of 127 zero bytes", 5, &with_zeros(128)),
        called("modexp of 1023 zero bytes", 5, &with_zeros(1024)),
        called("ecAdd of two", 6, &BN_G1.repeat(2)),
        called("ecMul of one", 7, &times(&BN_G1, 1)),
        called("ecPairing of 0", 8, &[]),
        called("ecPairing of 1", 8, &pair(&BN_G1, &BN_G2, 1)),
        called("ecPairing of 10", 8, &pair(&BN_G1, &BN_G2, 10)),
        called("BLAKE2F of 0 rounds", 9, &blake(0)),
        called("BLAKE2F of 12 rounds", 9, &blake(12)),
        called("BLAKE2F of 10^6 rounds", 9, &blake(1_000_000)),
        called("KZG point evaluation", 10, &kzg()),
        called("BLS G1 add", 11, &g1.repeat(2)),
        called("BLS G1 multiply 1", 12, &times(&g1, 1)),
        called("BLS G1 multiply 64", 12, &times(&g1, 64)),
        called("BLS G2 add", 13, &g2.repeat(2)),
        called("BLS G2 multiply 1", 14, &times(&g2, 1)),
        called("BLS G2 multiply 64", 14, &times(&g2, 64)),
        called("BLS pairing of 1", 15, &pair(&g1, &g2, 1)),
        called("BLS pairing of 8", 15, &pair(&g1, &g2, 8)),
        called("BLS map to G1", 16, &padded(&[[0x11; 48]])),
        called("BLS map to G2", 17, &padded(&[[0x11; 48], [0x12; 48]])),
        called("P256VERIFY of one", 0x100, &signed_by_node(&digest)?),
    ])
}

/// The ledger's own contracts, and calls with a large input and no gas, which fail and cost the caller almost nothing.
pub(super) fn system_cases(sealer: &NodeId) -> anyhow::Result<Vec<Case>> {
    let word = |value: usize| B256::from(U256::from(value)).0;
    let selector = |signature: &str| keccak256(signature).into_iter().take(4).collect::<Vec<_>>();
    let with_bytes =
        |signature: &str, bytes: &[u8]| [&selector(signature)[..], &word(32), &word(bytes.len()), bytes].concat();
    let Signer::PublicKey(key) = SmSuite.account_key_of(&[7; 32])?.sign(&B256::ZERO).signer else {
        anyhow::bail!("an SM signature without a key");
    };
    let verify = selector("sm2Verify(bytes32,bytes,bytes32,bytes32)");
    let verify = [&verify[..], &[1; 32], &word(128), &[0x5a; 64], &word(64), &key].concat();
    // The hash of block 0, which holds this code, goes into the call's third word: PUSH0, BLOCKHASH, PUSH1 68, MSTORE.
    let proof = alive_call(sealer, 0, B256::ZERO, 1, &[0x5a; 64]);
    let mut cases = vec![
        called("sm3() of 0 bytes", 0x5006, &with_bytes("sm3(bytes)", &[])),
        called("sm3() of 16 KiB", 0x5006, &with_bytes("sm3(bytes)", &[0; 16 << 10])),
        called(
            "keccak256() of 16 KiB",
            0x5006,
            &with_bytes("keccak256(bytes)", &[0; 16 << 10]),
        ),
        called("sm2Verify() of one", 0x5006, &verify),
        called("state() of governance", 0x1100, &selector("state()")),
        called_after(&hex!("5f40604452"), "alive() that is forged", 0x1100, &proof),
        called(
            "addSealer() of 16 KiB",
            0x1003,
            &with_bytes("addSealer(string)", &[b'a'; 16 << 10]),
        ),
        called(
            "queryByName() of 16 KiB",
            0x1005,
            &with_bytes("queryByName(string)", &[b'a'; 16 << 10]),
        ),
    ];
    // Both strings are the same bytes, none of them UTF-8.
    for (name, contract) in [("setValueByKey", 0x1000), ("insert", 0x1005)] {
        let head = [word(64), word(64), word(16 << 10)].concat();
        let input = [selector(&format!("{name}(string,string)")), head, vec![0xff; 16 << 10]].concat();
        cases.push(called(&format!("{name}() of no UTF-8"), contract, &input));
    }
    cases.extend((1..=17).chain([0x100, 0x1100, 0x5006]).map(|address: u16| {
        let body = [&hex!("5f5f621000005f61")[..], &address.to_be_bytes(), &hex!("5ffa50")].concat();
        Case::new(&format!("{address:#x} of 1 MiB, no gas"), &[], &body)
    }));
    Ok(cases)
}

fn signed(digest: &B256) -> anyhow::Result<Vec<u8>> {
    let signature = StandardSuite.account_key_of(&[7; 32])?.sign(digest);
    let odd = matches!(signature.signer, Signer::OddY(true));
    let v = B256::from(U256::from(27 + u8::from(odd)));
    let r = B256::from(signature.r);
    let s = B256::from(signature.s);
    Ok([digest.0, v.0, r.0, s.0].concat())
}

fn signed_by_node(digest: &B256) -> anyhow::Result<Vec<u8>> {
    let key = StandardSuite.node_key_of(&[7; 32])?;
    Ok([&digest[..], &key.sign(digest), &key.public_key()].concat())
}

/// That the polynomial 0 is 0 at 1 (EIP-4844): its commitment and proof are the point at infinity.
fn kzg() -> Vec<u8> {
    let mut infinity = [0; 48];
    infinity[0] = 0xc0;
    // 0x01 and the rest of the SHA-256 of the commitment.
    let versioned = hex!("010657f37554c781402a22917dee2f75def7ab966d7b770905398eba3c444014");
    [
        &versioned[..],
        &B256::with_last_byte(1).0,
        &[0; 32],
        &infinity,
        &infinity,
    ]
    .concat()
}
