use std::sync::Arc;

use althing_consensus::pbft::{PbftProtocol, Phase, Tag};
use althing_consensus::{Domains, RecoveredHeight};
use althing_crypto::{NodeKey, StandardSuite, Suite};
use althing_types::block::header_hash;
use althing_types::certificate::SealerSignature;
use althing_types::snapshot::sealer_history_hash;
use althing_types::{
    B256, Bytes, CommitCertificate, GroupId, Header, NodeId, Recovery, SealerSet, Section, SnapshotCommitment,
};
use althing_types::{Checkpoint, Snapshots};

use super::*;
use crate::trust::{Trust, Unproven};

const GENESIS: B256 = B256::repeat_byte(9);

fn hash(bytes: &[u8]) -> B256 {
    (StandardSuite.hash_fn())(bytes)
}

fn key(number: u8) -> Arc<dyn NodeKey> {
    StandardSuite.node_key_of(&[number; 32]).unwrap()
}

fn node(number: u8) -> NodeId {
    NodeId::new(key(number).public_key())
}

fn alone(number: u8) -> SealerSet {
    SealerSet::new(vec![node(number)])
}

/// A block that the only sealer has certified. Its mark tells who that was.
fn block(height: u64, signer: u8, next: u8, recovery: Option<&Recovery>) -> Certified {
    // The history in which the signer has taken over at block 6, or by the recovery.
    let first = recovery.map_or(6, Recovery::recovered_height);
    let section = Section {
        protocol_version: 1,
        unix_ms: height,
        proposer: Bytes::new(),
        next_sealers: alone(next).hash(hash),
        genesis: None,
        proof_roots: None,
        totals: None,
        snapshot_schedule: None,
        snapshot: Some(SnapshotCommitment {
            block: B256::ZERO,
            state: B256::repeat_byte(signer),
            sealers: sealer_history_hash([(1, &alone(1)), (first, &alone(signer))], hash),
        }),
    };
    certify(height, section, signer, recovery)
}

/// Returns a block with this section, and the certificate of the only sealer.
fn certify(height: u64, section: Section, signer: u8, recovery: Option<&Recovery>) -> Certified {
    let header = Header {
        number: height,
        extra_data: section.hash(hash).into(),
        ..Header::default()
    };
    let recovered = recovery.map(|it| RecoveredHeight {
        height,
        digest: it.digest(hash),
    });
    let tag = Tag {
        genesis: Domains::new(GENESIS, recovered).at(height, hash),
        height,
        view: 0,
        phase: Phase::Commit,
        subject: header_hash(&header, hash),
    };
    let signature = key(signer).sign(&tag.digest(hash)).into();
    let certificate = CommitCertificate {
        height,
        view: 0,
        block: tag.subject,
        signatures: vec![SealerSignature { sealer: 0, signature }],
    };
    Certified {
        header,
        section,
        certificate: certificate.encode().into(),
    }
}

fn handover(height: u64, from: u8, to: u8) -> Change {
    Change {
        block: block(height, from, to, None),
        sealers: Bytes::copy_from_slice(node(to).as_bytes()),
        recovery: Bytes::new(),
    }
}

/// Of a group whose genesis names sealer 1.
fn sealer_history(installed: Option<&Recovery>) -> SealerHistory {
    SealerHistory::new(
        Trust::new(&PbftProtocol, Arc::new(StandardSuite), GENESIS, 0, None, installed),
        alone(1),
    )
}

type Chosen = (Option<Choice>, Vec<(NodeId, Unproven)>);

fn choose(candidates: &[Candidate]) -> Result<Chosen, Box<[NodeId; 2]>> {
    super::choose(candidates, Snapshots::every(100)).map(|(choices, failed)| (choices.into_iter().next(), failed))
}

#[test]
fn sealers_from_before_the_checkpoint_neither_win_nor_stall() {
    let checkpoint = Checkpoint {
        height: 50,
        hash: B256::ZERO,
        unix_ms: 0,
        sealers: alone(2),
        recoveries: Vec::new(),
    };
    let candidate = |peer, changes: &[Change], height, signer| {
        let trust = Trust::new(
            &PbftProtocol,
            Arc::new(StandardSuite),
            GENESIS,
            0,
            Some(&checkpoint),
            None,
        );
        let mut sealer_history = SealerHistory::new(trust, alone(1));
        changes.iter().for_each(|change| sealer_history.follow(change).unwrap());
        Candidate {
            peer: node(peer),
            sealer_history,
            offer: Some(block(height, signer, signer, None)),
        }
    };
    let member = candidate(2, &[handover(5, 1, 2)], 120, 2);
    let invented_past = candidate(1, &[handover(3, 1, 3), handover(9, 3, 2)], 120, 2);
    for former in [
        candidate(1, &[], 220, 1),
        candidate(1, &[handover(5, 1, 3)], 220, 3),
        invented_past,
    ] {
        assert!(choose(std::slice::from_ref(&former)).unwrap().0.is_none());
        assert_eq!(choose(&[former, member.clone()]).unwrap().0.unwrap().peer, member.peer);
    }
}

fn candidate(peer: u8, changes: &[Change], height: u64, signer: u8) -> Candidate {
    let mut sealer_history = sealer_history(None);
    changes.iter().for_each(|change| sealer_history.follow(change).unwrap());
    Candidate {
        peer: node(peer),
        sealer_history,
        offer: Some(block(height, signer, signer, None)),
    }
}

#[test]
fn a_change_counts_only_if_the_sealers_before_certify_it() {
    let other_set = Change {
        sealers: handover(5, 1, 3).sealers,
        ..handover(5, 1, 2)
    };
    let mut other_section = handover(5, 1, 3);
    other_section.block.header = handover(5, 1, 2).block.header;
    other_section.block.certificate = handover(5, 1, 2).block.certificate;
    for change in [handover(5, 2, 2), handover(5, 1, 1), other_set, other_section] {
        assert!(matches!(sealer_history(None).follow(&change), Err(Unproven::False(_))));
    }
    let mut followed = sealer_history(None);
    followed.follow(&handover(5, 1, 2)).unwrap();
    assert!(followed.follow(&handover(4, 1, 3)).is_err());
    assert!(followed.follow(&handover(7, 2, 2)).is_err());
    let is_certified = |(height, signer)| followed.check(&block(height, signer, 2, None)).is_ok();
    assert_eq!(
        [(5, 1), (5, 2), (6, 1), (6, 2)].map(is_certified),
        [true, false, false, true]
    );
}

#[test]
fn newer_snapshot_of_a_former_sealer_is_refused_and_named() {
    let member = candidate(2, &[handover(5, 1, 2)], 120, 2);
    let former = candidate(1, &[], 220, 1);
    let (choice, failed) = choose(&[former.clone(), member, former]).unwrap();
    assert_eq!(choice.unwrap().commitment_height, 120);
    assert!(matches!(&failed[..], [(peer, Unproven::False(_)), _] if *peer == node(1)));
}

#[test]
fn a_peer_without_an_offer_still_refutes_a_former_sealer() {
    let member = Candidate {
        offer: None,
        ..candidate(2, &[handover(5, 1, 2)], 8, 2)
    };
    let (choice, failed) = choose(&[member, candidate(1, &[], 220, 1)]).unwrap();
    assert!(choice.is_none() && matches!(&failed[..], [(peer, Unproven::False(_))] if *peer == node(1)));
}

#[test]
fn a_change_that_is_dated_later_neither_wins_nor_stalls() {
    let [member, other] = [5, 7].map(|height| candidate(height, &[handover(height.into(), 1, 2)], 120, 2));
    for candidates in [[member.clone(), other.clone()], [other, member]] {
        assert_eq!(choose(&candidates).unwrap().0.unwrap().sealer_history.last_change(), 6);
    }
}

#[test]
fn no_snapshot_is_taken_when_two_peers_prove_different_chains() {
    let member = candidate(2, &[handover(50, 1, 2)], 120, 2);
    for forged in [&[handover(5, 1, 3)][..], &[handover(5, 1, 3), handover(9, 3, 1)]] {
        let peers = choose(&[member.clone(), candidate(1, forged, 220, 3)]).unwrap_err();
        assert!(peers.contains(&node(1)) && peers.contains(&node(2)));
    }
}

#[test]
fn no_snapshot_is_taken_when_the_sealers_have_certified_two_for_one_height() {
    let first = candidate(2, &[handover(5, 1, 2)], 120, 2);
    let mut second = candidate(3, &[handover(5, 1, 2)], 120, 2);
    assert!(choose(&[first.clone(), second.clone()]).unwrap().0.is_some());
    let mut section = block(120, 2, 2, None).section;
    section.snapshot.as_mut().unwrap().state = B256::repeat_byte(7);
    second.offer = Some(certify(120, section, 2, None));
    assert_eq!(*choose(&[first, second]).unwrap_err(), [node(3), node(2)]);
}

#[test]
fn only_the_installed_recovery_is_crossed_and_none_is_skipped() {
    let document = Recovery {
        genesis: GENESIS,
        group: GroupId::try_from(1).unwrap(),
        height: 10,
        block: B256::ZERO,
        replaces: None,
        earlier: vec![],
        sealers: alone(2),
        incarnations: vec![],
        signatures: vec![[1; 65].into()],
    };
    let change = Change {
        block: block(11, 2, 2, Some(&document)),
        sealers: Bytes::new(),
        recovery: document.encode().into(),
    };
    assert!(matches!(
        sealer_history(None).follow(&change),
        Err(Unproven::NotInstalled(_))
    ));
    let mut installed = sealer_history(Some(&document));
    let of_lost_sealers = block(120, 1, 1, None);
    assert!(matches!(installed.check(&of_lost_sealers), Err(Unproven::Without(_))));
    installed.follow(&change).unwrap();
    let mut others = vec![installed.clone(), sealer_history(Some(&document))];
    others[1].follow(&handover(10, 1, 3)).unwrap();
    // A ledger also lists the set for the height after a recovery.
    let again = Change {
        block: change.block,
        ..handover(11, 2, 2)
    };
    installed.follow(&again).unwrap();
    assert_eq!(installed.check(&block(120, 2, 2, Some(&document))), Ok(()));
    let of_lost_branch = block(120, 2, 2, None);
    assert!(matches!(installed.check(&of_lost_branch), Err(Unproven::False(_))));
    assert_eq!([10, 11].map(|height| installed.changes(height).count()), [0, 2]);

    // Neither a peer that leaves that out contradicts it, nor one with the set that the recovery has replaced.
    others.insert(0, installed);
    let offer = Some(block(120, 2, 2, Some(&document)));
    let candidate = |sealer_history| Candidate {
        peer: node(2),
        sealer_history,
        offer: offer.clone(),
    };
    let (choice, _) = choose(&Vec::from_iter(others.into_iter().map(candidate))).unwrap();
    assert_eq!(choice.unwrap().sealer_history.last_change(), 12);
}

const HASHES: Item = Item::Hashes {
    height: 100,
    block: B256::repeat_byte(1),
};

#[test]
fn an_item_of_several_pages_is_put_together() {
    let mut downloads = Downloads::new(0);
    let peers = [node(1)];
    let item: Vec<u8> = (0..2 * PAGE_BYTES + 5).map(|at| (at % 251) as u8).collect();
    downloads.want(HASHES);
    let received = [(); 3].map(|()| {
        let (peer, ask) = downloads.asks(0, &peers).remove(0);
        let page = Page::of(&Ask::decode(&ask.encode()).unwrap(), &item);
        downloads.receive(0, &peer, &page.encode()).unwrap()
    });
    assert!(received == [None, None, Some((HASHES, item))] && downloads.is_idle());
}

#[test]
fn an_item_goes_to_another_peer_when_the_first_fails() {
    let peers = [node(1), node(2)];
    for fault in ["silent", "lacks it", "short page", "too large", "gone"] {
        let mut downloads = Downloads::new(0);
        downloads.want(HASHES);
        let [(first, ask)] = <[_; 1]>::try_from(downloads.asks(0, &peers)).unwrap();
        let page = |total, bytes| Page {
            id: ask.id,
            total,
            bytes: vec![0; bytes].into(),
        };
        let sent = match fault {
            "lacks it" => Some(page(0, 0)),
            "short page" => Some(page(100, 1)),
            "too large" => Some(page(1 << 40, PAGE_BYTES)),
            _ => None,
        };
        if sent.is_some_and(|page| downloads.receive(1, &first, &page.encode()).is_err()) {
            downloads.refuse(first);
        }
        let left: Vec<_> = peers.into_iter().filter(|it| fault != "gone" || *it != first).collect();
        let asks = downloads.asks(if fault == "silent" { 10_000 } else { 1 }, &left);
        assert!(
            matches!(&asks[..], [(second, ask)] if *second != first && ask.item == HASHES),
            "{fault}"
        );
        assert_eq!(downloads.receive(2, &first, b"late or unasked"), Ok(None));
    }
}

#[test]
fn an_item_that_one_peer_drips_comes_from_another() {
    let mut downloads = Downloads::new(0);
    let peers = [node(1), node(2)];
    downloads.want(HASHES);
    let (dripper, mut ask) = downloads.asks(0, &peers).remove(0);
    let mut others = Vec::new();
    for now_ms in [8_000, 16_000, 24_000, 32_000] {
        assert!(others.is_empty());
        let page = Page {
            id: ask.id,
            total: 64 << 20,
            bytes: vec![0; PAGE_BYTES].into(),
        };
        assert_eq!(downloads.receive(now_ms, &dripper, &page.encode()), Ok(None));
        others = downloads.asks(now_ms, &peers);
        ask = others.pop().unwrap().1;
    }
    let (other, ask) = others.remove(0);
    let whole = downloads.receive(32_001, &other, &Page::of(&ask, b"true").encode());
    assert!(whole == Ok(Some((HASHES, b"true".to_vec()))) && downloads.is_idle());
}

#[test]
fn requests_read_back_and_lists_are_bounded() {
    let height = u64::MAX;
    let first = u64::MAX;
    let last = 2;
    for item in [
        Item::Offer {
            height,
            block: B256::repeat_byte(1),
        },
        Item::Headers {
            first,
            last,
            block: B256::repeat_byte(1),
        },
        Item::Changes { after: 3 },
        Item::Chunks {
            height,
            first,
            block: B256::repeat_byte(1),
        },
        Item::Values(vec![B256::ZERO; VALUES_MAX]),
        Item::Blocks {
            first,
            last,
            block: B256::repeat_byte(1),
        },
    ] {
        let id = u64::MAX;
        let page = u64::MAX;
        let ask = Ask { id, page, item };
        assert_eq!(Ask::decode(&ask.encode()), Ok(ask));
    }
    let three = alloy_rlp::encode(vec![1_u16; 3]);
    assert!(list::<u16>(&three, 3).is_ok() && list::<u16>(&three, 2).is_err());
}
