//! The test vectors of spec/proofs.md 7. `ALTHING_UPDATE=1` writes their files again.

use std::sync::Arc;

use alloy_primitives::{Address, I256, hex};
use althing_consensus::RecoveredHeight;
use althing_consensus::pbft::Phase;
use althing_proof::{MerklePath, ProvenReceipt, ReceiptProof, TrustAnchor};
use althing_types::genesis::{ConsensusKind, Cryptography, GenesisSnapshot, parse_canonical};
use althing_types::{B256, Bytes, CheckpointFile, CommitCertificate, FiscoReceipt, Receipt, Section};
use serde_json::{Value, json};

use crate::chain::{Chain, SENDER, keys_of, receipt, suite_of};
use crate::ethereum::{self, CHAIN_ID};

/// A proof with what its verifier knows.
struct Vector {
    name: &'static str,
    anchor: String,
    recoveries: Vec<RecoveredHeight>,
    proof: Vec<u8>,
    /// Words of the reason for which the proof must be refused, or `None` if it is valid.
    refusal: Option<&'static str>,
}

impl Vector {
    /// Returns the proof of a transaction in the newest block of `chain`, for a verifier who has the genesis and confirms the last recovery.
    fn of(name: &'static str, chain: &Chain, index: u32) -> Self {
        Self::altered(name, chain, index, |_| {})
    }

    fn altered(name: &'static str, chain: &Chain, index: u32, alter: impl FnOnce(&mut ReceiptProof)) -> Self {
        let mut proof = chain.proof(index);
        alter(&mut proof);
        Self {
            name,
            anchor: chain.genesis_file(),
            recoveries: Vec::from_iter(chain.recovery),
            proof: proof.encode(),
            refusal: None,
        }
    }

    fn certified(name: &'static str, chain: &Chain, certificate: &CommitCertificate) -> Self {
        Self::altered(name, chain, 0, |proof| {
            proof.block.block.certificate = certificate.encode().into()
        })
    }

    fn against(self, anchor: String) -> Self {
        Self { anchor, ..self }
    }

    fn unconfirmed(self) -> Self {
        Self {
            recoveries: vec![],
            ..self
        }
    }

    fn refused(self, words: &'static str) -> Self {
        Self {
            refusal: Some(words),
            ..self
        }
    }

    fn verify(&self) -> Result<ProvenReceipt, Box<dyn std::error::Error>> {
        let anchor = match parse_canonical(self.anchor.as_bytes()) {
            Ok(genesis) => TrustAnchor::of_genesis(&genesis, suite_of(genesis.cryptography))?,
            Err(_) => TrustAnchor::of_checkpoint(&CheckpointFile::parse(&self.anchor)?)?,
        };
        let proof = ReceiptProof::decode(&self.proof)?;
        Ok(proof.verify(&anchor, &self.recoveries, suite_of(proof.block.edition()))?)
    }
}

fn valid(edition: Cryptography) -> Vec<Vector> {
    let new = Chain::new(edition, 0..4, |_| {});
    let first = new.clone().add(1);
    let grown = first.clone().change_to(0..7);
    let replaced = grown.clone().add(1).change_to(5..9).add(2);
    let recovered = first.clone().recover_with(0..1);
    let moved = Chain::new(edition, 0..4, |genesis| {
        genesis.snapshot = Some(GenesisSnapshot {
            hash: B256::repeat_byte(1),
            source_block: Some(1_200),
            source_block_hash: None,
            source_stopped: false,
        });
    });
    let failure = Receipt {
        status: 0x16,
        output: Bytes::from_static(b"no"),
        logs: vec![],
        ..receipt(Bytes::new())
    };
    let failed = new.clone().add_contents(vec![(new.transaction(0), failure)]);
    let refusal = Receipt {
        output: I256::try_from(-50_000).unwrap().to_be_bytes::<32>().into(),
        ..receipt(Bytes::new())
    };
    let to_system = new.transaction_to(Address::left_padding_from(&[0x10, 0x03]), 0);
    let refusals = new
        .clone()
        .add_contents(vec![(to_system, refusal.clone()), (new.transaction(1), refusal)]);
    let crowded = first.clone().add(273);
    vec![
        Vector::of("the only transaction of the first block", &first, 0),
        Vector::of("a transaction that has failed", &failed, 0),
        Vector::of("a call that a system contract has refused", &refusals, 0),
        Vector::of("a negative result of another contract", &refusals, 1),
        Vector {
            recoveries: Vec::from_iter(recovered.recovery),
            ..Vector::of("a block before a confirmed recovery", &first, 0)
        },
        Vector::of("a transaction whose index takes two bytes", &crowded, 200),
        Vector::of("the last transaction, which has no sibling", &crowded, 272),
        Vector::certified(
            "more signatures than the quorum",
            &first,
            &first.certificate(&(0..4), 4, Phase::Commit),
        ),
        Vector::of("two changes of the sealers", &replaced, 1),
        Vector::of("a checkpoint between two changes", &replaced, 1).against(grown.checkpoint_file()),
        Vector::of("the first block after a recovery", &recovered, 0),
        Vector::of(
            "a change after a recovery",
            &recovered.clone().change_to(0..4).add(1),
            0,
        ),
        Vector::of("a checkpoint after a recovery", &recovered.clone().add(1), 0)
            .against(recovered.checkpoint_file())
            .unconfirmed(),
        Vector::of("a group that continues another chain", &moved.add(1), 0),
    ]
}

fn in_ethereums_formats(edition: Cryptography) -> Vec<Vector> {
    if edition == Cryptography::Sm {
        return vec![];
    }
    let new = Chain::new(edition, 0..4, |_| {});
    let (names, transactions): (Vec<_>, Vec<_>) = ethereum::transactions().into_iter().unzip();
    let block = new.add_contents(transactions.into_iter().map(|it| (it, receipt(Bytes::new()))).collect());
    (0..)
        .zip(names)
        .map(|(index, name)| Vector::of(name, &block, index))
        .collect()
}

fn with_false_certificates(edition: Cryptography) -> Vec<Vector> {
    let first = Chain::new(edition, 0..4, |_| {}).add(1);
    let votes = |count, phase| first.certificate(&(0..4), count, phase);
    let mut repeated = votes(3, Phase::Commit);
    repeated.signatures[2] = repeated.signatures[1].clone();
    let mut surplus = votes(4, Phase::Commit);
    surplus.signatures[3].signature = surplus.signatures[0].signature.clone();
    let raft = Chain::new(edition, 0..4, |genesis| genesis.consensus.kind = ConsensusKind::Raft).add(1);
    let other_group = Chain::new(edition, 0..4, |genesis| genesis.chain_id += 1);
    vec![
        Vector::certified("a short quorum", &first, &votes(2, Phase::Commit)).refused("the quorum is 3"),
        Vector::certified("one sealer twice", &first, &repeated).refused("must ascend"),
        Vector::certified("votes of another phase", &first, &votes(3, Phase::Prepare)).refused("not certified"),
        Vector::certified("a false signature beyond the quorum", &first, &surplus).refused("not certified"),
        Vector::of("a group with Raft", &raft, 0).refused("uses Raft"),
        Vector::of("another genesis", &first, 0)
            .against(other_group.genesis_file())
            .refused("it is for the group"),
        Vector::altered("a block of another group with the same sealers", &first, 0, |proof| {
            proof.block.genesis = other_group.genesis_hash();
        })
        .against(other_group.genesis_file())
        .refused("not certified"),
        Vector::altered("another edition", &first, 0, |proof| proof.block.is_sm ^= true).refused("another edition"),
        Vector::altered("another time", &first, 0, |proof| {
            proof.block.block.section.unix_ms -= 1
        })
        .refused("does not match"),
    ]
}

fn with_false_histories(edition: Cryptography) -> Vec<Vector> {
    let first = Chain::new(edition, 0..4, |_| {}).add(1);
    let grown = first.clone().change_to(0..7).add(1);
    let replaced = grown.clone().change_to(7..11).add(1);
    let recovered = first.clone().recover_with(0..1);
    let mut abandoned = recovered.clone();
    abandoned.recovery = None;
    // Three of the seven sealers have voted for a block that was never decided.
    let old_quorum = grown.certificate(&(0..4), 3, Phase::Commit);
    let hide_the_change = |proof: &mut ReceiptProof| {
        proof.block.changes.clear();
        proof.block.block.certificate = old_quorum.encode().into();
    };
    vec![
        Vector::altered("a skipped change", &replaced, 0, |proof| {
            drop(proof.block.changes.remove(0))
        })
        .refused("not certified"),
        Vector::altered("changes out of order", &replaced, 0, |proof| {
            proof.block.changes.reverse()
        })
        .refused("not certified"),
        Vector::altered("a change twice", &grown, 0, |proof| {
            proof.block.changes.extend_from_within(..)
        })
        .refused("out of order"),
        Vector::altered("other sealers than the change names", &grown, 0, |proof| {
            proof.block.changes[0].sealers = proof.block.changes[0].sealers.slice(64..);
        })
        .refused("not those that the block names"),
        Vector::certified(
            "a former quorum",
            &replaced,
            &replaced.certificate(&(0..4), 3, Phase::Commit),
        )
        .refused("not certified"),
        Vector::altered("a quorum of an earlier, smaller set", &grown, 0, hide_the_change)
            .refused("leaves out a change"),
        Vector::altered("that quorum with another parent", &grown, 0, |proof| {
            hide_the_change(proof);
            proof.block.parent_header = first.head.header.clone();
            proof.block.parent_section = first.head.section.clone();
        })
        .refused("does not have the parent"),
        Vector::altered("that quorum with another section of the parent", &grown, 0, |proof| {
            hide_the_change(proof);
            proof.block.parent_section = first.head.section.clone();
        })
        .refused("does not have the parent"),
        Vector::of("a block that is not after the checkpoint", &grown, 0)
            .against(grown.checkpoint_file())
            .refused("is not after"),
        Vector::of(
            "a recovery of another group",
            &first.clone().recover_as(B256::ZERO, 0..1),
            0,
        )
        .refused("does not belong"),
        Vector {
            recoveries: Vec::from_iter(recovered.recovery),
            ..Vector::of(
                "a block that a confirmed recovery has abandoned",
                &first.clone().add(2),
                0,
            )
            .refused("no longer contains")
        },
        Vector::of(
            "a checkpoint that a recovery has abandoned",
            &recovered.clone().add(1),
            0,
        )
        .against(first.add(2).checkpoint_file())
        .refused("the block of the checkpoint"),
        Vector::of("an unconfirmed recovery", &recovered, 0)
            .unconfirmed()
            .refused("is not confirmed"),
        Vector::of("the signing domain from before a recovery", &abandoned.add(1), 0)
            .against(recovered.checkpoint_file())
            .refused("not certified"),
    ]
}

fn with_false_contents(edition: Cryptography) -> Vec<Vector> {
    let new = Chain::new(edition, 0..4, |_| {});
    let block = new.clone().add(3);
    // The event of a real transaction contains the leaf of an invented receipt.
    let invented = receipt(Bytes::from_static(b"paid"));
    let invented = alloy_rlp::encode(FiscoReceipt::new(&new.transaction(0), &invented, B256::ZERO));
    let leaf = [&[0x80], new.suite.hash_fn()(&invented).as_slice()].concat();
    let with_leaf = new
        .clone()
        .add_contents(vec![(new.transaction(0), receipt(leaf.into()))]);
    let mut trailing = Vector::of("a byte after the proof", &block, 0);
    trailing.proof.push(0);
    vec![
        Vector::altered("the receipt of another transaction", &block, 0, |proof| {
            let other = block.proof(1);
            (proof.receipt, proof.receipt_path) = (other.receipt, other.receipt_path);
        })
        .refused("does not contain its receipt"),
        Vector::altered("another index", &block, 1, |proof| proof.index += 16)
            .refused("does not contain its transaction"),
        Vector::altered("a receipt that is hidden in an event", &with_leaf, 0, |proof| {
            let before_leaf = proof.receipt.slice(..proof.receipt.len() - 33);
            proof.receipt_path = MerklePath(vec![before_leaf]);
            proof.receipt = invented.into();
        })
        .refused("does not contain its receipt"),
        trailing.refused("malformed"),
    ]
}

/// Checks every vector of an edition, and returns them in the form of their file.
fn checked(edition: Cryptography) -> Value {
    let suite = suite_of(edition);
    let sender = suite.account_key_of(&SENDER).unwrap().address();
    let groups = [
        valid,
        in_ethereums_formats,
        with_false_certificates,
        with_false_histories,
        with_false_contents,
    ];
    let objects = groups.into_iter().flat_map(|group| group(edition)).map(|vector| {
        let name = vector.name;
        let expected = match (vector.verify(), vector.refusal) {
            (Ok(proven), None) => {
                let recovered = althing_execution::recover(suite, CHAIN_ID, Arc::new(proven.transaction.clone()));
                assert_eq!(recovered.unwrap().sender, sender, "{name}");
                assert_eq!(proven.refusal_code().is_some(), name.contains("has refused"), "{name}");
                json!({
                    "height": proven.block.height, "blockHash": proven.block.hash, "unixMs": proven.block.unix_ms, "index": proven.index,
                    "transactionHash": proven.transaction.hash(), "sender": sender, "recipient": proven.transaction.to(),
                    "value": proven.transaction.value().to_string(), "input": proven.transaction.input(), "status": proven.receipt.status,
                    "refusalCode": proven.refusal_code(), "output": proven.receipt.output, "logs": proven.receipt.logs,
                    "signers": proven.block.signers,
                })
            }
            (Err(error), Some(words)) if error.to_string().contains(words) => Value::Null,
            (found, _) => panic!("{name}: {:?}", found.map(drop).map_err(|it| it.to_string())),
        };
        let proof = hex::encode_prefixed(&vector.proof);
        json!({"name": name, "anchor": vector.anchor, "recoveries": vector.recoveries, "proof": proof, "expected": expected})
    });
    objects.collect()
}

#[test]
fn vectors_have_their_expected_results_and_equal_the_published_files() {
    for (edition, name) in [(Cryptography::Standard, "standard"), (Cryptography::Sm, "sm")] {
        let path = format!("{}/tests/vectors/{name}.json", env!("CARGO_MANIFEST_DIR"));
        let text = serde_json::to_string_pretty(&checked(edition)).unwrap() + "\n";
        if std::env::var_os("ALTHING_UPDATE").is_some() {
            std::fs::write(&path, &text).unwrap();
        }
        let is_current = std::fs::read_to_string(&path).is_ok_and(|published| published == text);
        assert!(is_current, "{path} is out of date; run this test with ALTHING_UPDATE=1");
    }
}

#[test]
fn proof_shows_its_block_its_signers_and_its_events() {
    let chain = Chain::new(Cryptography::Standard, 0..4, |_| {}).change_to(2..9).add(20);
    let mut vector = Vector::of("", &chain, 17);
    let proven = vector.verify().unwrap();
    assert_eq!((proven.block.height, proven.block.hash), (2, chain.head_hash()));
    let signers = proven.block.signers.iter().map(|id| *id.as_bytes());
    assert!(signers.eq(keys_of(chain.suite, &(2..9)).iter().take(5).map(|key| key.public_key())));
    assert_eq!(proven.transaction, chain.transaction(17));
    assert_eq!(proven.receipt.logs, receipt(17_u32.to_be_bytes().into()).logs);

    vector.proof = format!("{}\n", hex::encode_prefixed(&vector.proof)).into_bytes();
    assert_eq!(vector.verify().unwrap(), proven);
}

#[test]
fn proof_with_too_many_changes_is_refused_before_any_is_verified() {
    let chain = Chain::new(Cryptography::Standard, 0..4, |_| {}).change_to(0..5).add(1);
    let vector = Vector::altered("", &chain, 0, |proof| {
        proof.block.changes = vec![proof.block.changes[0].clone(); althing_proof::PROOF_CHANGES_MAX + 1];
    });
    assert!(vector.verify().unwrap_err().to_string().contains("too many changes"));
}

/// A further field would make installed verifiers refuse new blocks, so it needs a new format of proofs (ADR 0129).
#[test]
fn section_has_the_nine_fields_that_the_specification_allows() {
    let Section {
        protocol_version: _,
        unix_ms: _,
        proposer: _,
        next_sealers: _,
        genesis: _,
        proof_roots,
        totals: _,
        snapshot: _,
        snapshot_schedule: _,
    } = Chain::new(Cryptography::Standard, 0..1, |_| {}).add(1).head.section;
    assert!(proof_roots.is_some());
}
