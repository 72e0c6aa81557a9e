//! Batch verification accepts exactly what single verification accepts, whatever hints a forwarder sends.

use alloy_primitives::{Address, B256, U256, keccak256, uint};
use althing_crypto::{AccountSignature, HintedSignature, Signer, SmSuite, StandardSuite, Suite};
use proptest::prelude::*;
use sm3::{Digest, Sm3};

use crate::support::editions;

const SECP256K1_PRIME: U256 = uint!(0xfffffffffffffffffffffffffffffffffffffffffffffffffffffffefffffc2f_U256);
const SEED: B256 = B256::repeat_byte(9);

/// A signature as a forwarder sends it.
#[derive(Clone, Debug)]
struct Forwarded {
    digest: B256,
    signature: AccountSignature,
    hint: Vec<u8>,
}

impl Forwarded {
    fn honest(suite: &dyn Suite, sender: u64, message: u64) -> Self {
        let digest = keccak256(message.to_le_bytes());
        let key = suite.account_key_of(&keccak256(sender.to_be_bytes()).0).unwrap();
        Self::with_true_hint(suite, digest, key.sign(&digest))
    }

    fn with_true_hint(suite: &dyn Suite, digest: B256, signature: AccountSignature) -> Self {
        let (_, hint) = suite.recover_account_with_hint(&digest, &signature).unwrap();
        let hint = hint.to_vec();
        Self {
            digest,
            signature,
            hint,
        }
    }

    /// The signer, if the signature is valid alone and the hint is the true one.
    fn signer(&self, suite: &dyn Suite) -> Option<Address> {
        let (signer, hint) = suite.recover_account_with_hint(&self.digest, &self.signature).ok()?;
        assert_eq!(suite.recover_account(&self.digest, &self.signature), Ok(signer));
        (hint == self.hint).then_some(signer)
    }

    fn y(&self) -> U256 {
        U256::from_be_slice(&self.hint[..32])
    }

    fn with_y(mut self, y: U256) -> Self {
        self.hint[..32].copy_from_slice(&y.to_be_bytes::<32>());
        self
    }

    fn with_other_parity(mut self) -> Self {
        self.signature.signer = Signer::OddY(self.signature.signer == Signer::OddY(false));
        self
    }
}

fn recover(suite: &dyn Suite, batch: &[Forwarded], seed: &B256) -> Option<Vec<Address>> {
    let hinted = batch.iter().map(|it| HintedSignature {
        digest: it.digest,
        signature: it.signature,
        hint: &it.hint,
    });
    suite.recover_accounts(&hinted.collect::<Vec<_>>(), seed)
}

/// Checks that a batch is refused with this lie in it, and accepted without it.
#[track_caller]
fn assert_refused(suite: &dyn Suite, lie: Forwarded) {
    let mut batch: Vec<_> = (0..6)
        .map(|number| Forwarded::honest(suite, number % 3, number))
        .collect();
    assert!(recover(suite, &batch, &SEED).is_some());
    batch.insert(2, lie);
    assert_eq!(recover(suite, &batch, &SEED), None);
}

fn generator(x: &str, y: &str) -> (U256, U256) {
    (x.parse().unwrap(), y.parse().unwrap())
}

#[test]
fn forwarder_cannot_name_the_sender_of_the_other_parity() {
    let honest = Forwarded::honest(&StandardSuite, 1, 1);
    let other = honest.clone().with_other_parity();
    let other = Forwarded::with_true_hint(&StandardSuite, other.digest, other.signature);
    assert_ne!(other.signer(&StandardSuite), honest.signer(&StandardSuite));
    assert_refused(
        &StandardSuite,
        Forwarded {
            hint: other.hint,
            ..honest
        },
    );
}

#[test]
fn high_s_is_refused_although_its_equation_holds() {
    let [standard, _] = editions();
    let honest = Forwarded::honest(&StandardSuite, 1, 1);
    let mut lie = honest.clone().with_other_parity().with_y(SECP256K1_PRIME - honest.y());
    lie.signature.s = standard.account_order - honest.signature.s;
    assert_refused(&StandardSuite, lie);
}

/// Without a public key, the equation is R = (z/s)·G. With z = s = 1, R is the base point.
#[test]
fn secp256k1_key_at_infinity_is_refused_although_its_equation_holds() {
    let (x, y) = generator(
        "0x79be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798",
        "0x483ada7726a3c4655da4fbfc0e1108a8fd17b448a68554199c47d08ffb10d4b8",
    );
    let lie = Forwarded {
        digest: U256::ONE.into(),
        signature: AccountSignature {
            r: x,
            s: U256::ONE,
            signer: Signer::OddY(y.bit(0)),
        },
        hint: vec![0; 96],
    };
    assert_refused(&StandardSuite, lie.with_y(y));
}

/// An SM2 signature for any public key, whose point R is s·G and does not depend on the key if that is infinity.
/// `x_of_r` and `y_of_r` are the coordinates of R.
fn sm2_without_a_secret(public_key: [u8; 64], s: Option<U256>, (x_of_r, y_of_r): (U256, U256)) -> Forwarded {
    let [_, sm] = editions();
    let (base_x, base_y) = sm2_generator();
    let mut z = Sm3::new().chain_update(b"\x00\x801234567812345678");
    for number in [sm.node_prime - U256::from(3), sm.node_b, base_x, base_y] {
        z.update(number.to_be_bytes::<32>());
    }
    let digest = B256::repeat_byte(5);
    let e = Sm3::new()
        .chain_update(z.chain_update(public_key).finalize())
        .chain_update(digest);
    let r = U256::from_be_slice(&e.finalize()).add_mod(x_of_r, sm.account_order);
    let signature = AccountSignature {
        r,
        s: s.unwrap_or(sm.account_order - r),
        signer: Signer::PublicKey(public_key),
    };
    let hint = y_of_r.to_be_bytes::<32>().to_vec();
    Forwarded {
        digest,
        signature,
        hint,
    }
}

fn sm2_generator() -> (U256, U256) {
    generator(
        "0x32c4ae2c1f1981195f9904466a39c9948fe30bbff2660be1715a4589334c74c7",
        "0xbc3736a2f4f6779c59bdcee36b692153d0a9877cc62a474002df32e52139f0a0",
    )
}

#[test]
fn sm2_key_at_infinity_and_a_zero_sum_are_refused() {
    assert_refused(
        &SmSuite,
        sm2_without_a_secret([0; 64], Some(U256::ONE), sm2_generator()),
    );
    let Signer::PublicKey(victim) = Forwarded::honest(&SmSuite, 1, 1).signature.signer else {
        panic!("an SM2 signature carries its key");
    };
    assert_refused(&SmSuite, sm2_without_a_secret(victim, None, sm2_generator()));
}

#[test]
fn numbers_out_of_range_and_points_off_the_curve_are_refused() {
    for edition in editions() {
        let suite = edition.suite;
        let honest = Forwarded::honest(suite, 1, 1);
        let with = |change: &dyn Fn(&mut Forwarded)| {
            let mut lie = honest.clone();
            change(&mut lie);
            lie
        };
        for number in [U256::ZERO, edition.account_order, U256::MAX] {
            assert_refused(suite, with(&|it| it.signature.r = number));
            assert_refused(suite, with(&|it| it.signature.s = number));
        }
        // Adding 2 keeps the parity.
        for y in [honest.y() + U256::from(2), U256::MAX, U256::MAX - U256::ONE] {
            assert_refused(suite, honest.clone().with_y(y));
        }
        let move_key = |it: &mut Forwarded| match &mut it.signature.signer {
            Signer::PublicKey(key) => key[63] ^= 1,
            Signer::OddY(_) => it.hint[95] ^= 1,
        };
        assert_refused(suite, with(&move_key));
        assert_refused(suite, with(&|it| it.hint.push(0)));
        assert_refused(suite, with(&|it| it.hint.truncate(31)));
    }
}

#[test]
fn signature_of_the_other_edition_or_with_another_s_hint_is_refused() {
    let [standard, sm] = editions().map(|edition| edition.suite);
    for (suite, other) in [(standard, sm), (sm, standard)] {
        assert_refused(suite, Forwarded::honest(other, 1, 1));
        let hint = Forwarded::honest(suite, 2, 1).hint;
        assert_refused(
            suite,
            Forwarded {
                hint,
                ..Forwarded::honest(suite, 1, 1)
            },
        );
    }
}

/// Flips one bit of the digest, the signature or the hint.
fn flip(forwarded: &mut Forwarded, bit: usize) {
    let mut bytes = [&forwarded.digest[..], &forwarded.signature.to_bytes(), &forwarded.hint].concat();
    let hint_at = bytes.len() - forwarded.hint.len();
    let bit = bit % (8 * bytes.len());
    bytes[bit / 8] ^= 1 << (bit % 8);
    forwarded.digest = B256::from_slice(&bytes[..32]);
    forwarded.signature = AccountSignature::from_bytes(&bytes[32..hint_at]).unwrap_or(forwarded.signature);
    forwarded.hint = bytes[hint_at..].to_vec();
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 150, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn batch_and_single_verification_agree(
        signed in prop::collection::vec((0..12_u64, any::<u64>()), 0..48),
        flips in prop::collection::vec(any::<(prop::sample::Index, usize)>(), 0..3),
        seed in any::<[u8; 32]>(),
    ) {
        for suite in editions().map(|edition| edition.suite) {
            let honest = signed.iter().map(|(sender, message)| Forwarded::honest(suite, *sender, *message));
            let mut batch: Vec<_> = honest.collect();
            if !signed.is_empty() {
                for (index, bit) in &flips {
                    flip(index.get_mut(&mut batch), *bit);
                }
            }
            let alone: Option<Vec<Address>> = batch.iter().map(|it| it.signer(suite)).collect();
            prop_assert_eq!(recover(suite, &batch, &seed.into()), alone);
        }
    }
}

/// The library chooses its window by the number of points.
#[test]
fn large_batches_are_accepted_and_one_lie_among_them_is_not() {
    for suite in editions().map(|edition| edition.suite) {
        let all: Vec<_> = (0..1_024)
            .map(|number| Forwarded::honest(suite, number % 300, number))
            .collect();
        let signers: Vec<_> = all.iter().map(|it| it.signer(suite).unwrap()).collect();
        for count in [64, 128, 300, 600, 1_024] {
            let mut batch = all[..count].to_vec();
            assert_eq!(recover(suite, &batch, &SEED).as_deref(), Some(&signers[..count]));
            batch[count - 1].digest.0[31] ^= 1;
            assert_eq!(recover(suite, &batch, &SEED), None);
        }
    }
}
