//! The one verification function, without a network.

use althing_network::{
    CertificateDer, Direction, Lists, PeerIdentity, Refusal, RefusalReason, TrustSet, verify_client, verify_peer,
};
use althing_types::{Address, GOVERNANCE_URI};
use rustls::pki_types::pem::PemObject as _;

use super::edition;
use super::pki::{self, Authority, Extended, NodeFiles, chain, days};

fn ders(files: &NodeFiles) -> Vec<CertificateDer<'static>> {
    CertificateDer::pem_slice_iter(files.certificate.as_bytes())
        .collect::<Result<_, _>>()
        .unwrap()
}

fn trust(roots: &[&Authority]) -> TrustSet {
    let files: Vec<_> = roots.iter().map(|root| root.root()).collect();
    TrustSet::from_pem(&files, &edition().tls()).unwrap()
}

fn now() -> u64 {
    days(0).unix_timestamp() as u64
}

fn verify(chain: &[CertificateDer<'_>], roots: &TrustSet) -> Result<PeerIdentity, Refusal> {
    verify_peer(chain, roots, &Lists::default(), now(), Direction::Inbound)
}

#[test]
fn identity_is_the_key_and_agency_is_the_name_below_root() {
    let root = chain("trade");
    let files = root
        .agency("agency-a")
        .node_with("node-0", |params| params.serial_number = pki::serial(&[0, 7]));
    let identity = verify(&ders(&files), &trust(&[&root])).unwrap();
    assert_eq!(identity.node_id, files.node_id);
    assert_eq!(
        (identity.agency.as_str(), identity.name.as_str()),
        ("agency-a", "node-0")
    );
    assert_eq!(identity.serial.to_string(), "07");
    assert!(identity.not_after > now());
    // An agency may put an authority of its own between; the agency stays whom the chain certificate vouches for.
    let deeper = root.agency("agency-a").agency("site-1").node("node-0");
    assert_eq!(verify(&ders(&deeper), &trust(&[&root])).unwrap().agency, "agency-a");
    let direct = root.node("node-0");
    assert_eq!(verify(&ders(&direct), &trust(&[&root])).unwrap().agency, "trade");
}

#[test]
fn blacklisted_agency_is_refused_despite_intermediates() {
    let root = chain("trade");
    let agency = root.agency("agency-a");
    let site = agency.agency("site-1");
    let files = site.node("node-0");
    for authority in [&agency, &site] {
        let mut lists = Lists::default();
        lists.blacklist.key_hashes.insert(authority.key.hash());
        let refusal = verify_peer(&ders(&files), &trust(&[&root]), &lists, now(), Direction::Outbound).unwrap_err();
        assert_eq!(
            (refusal.reason, refusal.node_id),
            (RefusalReason::Blacklisted, Some(files.node_id))
        );
    }
}

#[test]
fn several_chain_certificates_are_trusted_in_any_order() {
    let old = chain("trade");
    let new = chain("trade");
    for root in [&old, &new] {
        assert!(verify(&ders(&root.agency("agency-a").node("node-0")), &trust(&[&old, &new])).is_ok());
    }
    assert_eq!(trust(&[&old, &new]).hash(), trust(&[&new, &old, &new]).hash());
    assert_ne!(trust(&[&old]).hash(), trust(&[&new]).hash());
}

#[test]
fn a_chain_certificate_out_of_its_validity_vouches_for_nobody() {
    let root = chain("trade");
    let files = root.agency("agency-a").node_with("node-0", |params| {
        params.not_before = days(-9_000);
        params.not_after = days(9_000);
    });
    let at = |when: i64| {
        let time = days(when).unix_timestamp() as u64;
        verify_peer(
            &ders(&files),
            &trust(&[&root]),
            &Lists::default(),
            time,
            Direction::Inbound,
        )
        .unwrap_err()
        .reason
    };
    assert_eq!(
        (at(1_000), at(-1_000)),
        (RefusalReason::Expired, RefusalReason::NotYetValid)
    );
}

#[test]
fn certificate_is_refused_when_any_byte_changes() {
    let root = chain("trade");
    let good = ders(&root.agency("agency-a").node("node-0"));
    let roots = trust(&[&root]);
    assert!(verify(&good, &roots).is_ok());
    for (which, certificate) in good.iter().enumerate() {
        for at in 0..certificate.len() {
            for flip in [0x01, 0x80, 0xff] {
                let mut changed = good.clone();
                let mut bytes = certificate.as_ref().to_vec();
                bytes[at] ^= flip;
                changed[which] = CertificateDer::from(bytes);
                assert!(
                    verify(&changed, &roots).is_err(),
                    "certificate {which}, byte {at}, flip {flip:#x}"
                );
            }
        }
        for end in 0..certificate.len() {
            let mut cut = good.clone();
            cut[which] = CertificateDer::from(certificate.as_ref()[..end].to_vec());
            assert!(verify(&cut, &roots).is_err(), "certificate {which} cut at {end}");
        }
    }
}

#[test]
fn node_certificate_is_accepted_without_extended_usage() {
    let root = chain("trade");
    let files = root
        .agency("agency-a")
        .node_with("node-0", |params| params.extended_key_usages = Vec::new());
    assert_eq!(verify(&ders(&files), &trust(&[&root])).unwrap().node_id, files.node_id);
}

#[test]
fn path_is_not_searched_when_several_issuers_have_one_name() {
    let root = chain("trade");
    let [own, other] = [(); 2].map(|()| ders(&root.agency("agency-a").node("node-0")));
    let verify = |chain: [&CertificateDer<'static>; 3]| verify(&chain.map(Clone::clone), &trust(&[&root]));
    assert!(verify([&own[0], &own[1], &other[1]]).is_ok());
    let refusal = verify([&own[0], &other[1], &own[1]]).unwrap_err();
    assert_eq!(refusal.reason, RefusalReason::ForeignChain);
}

#[test]
fn a_chain_is_bounded_before_it_is_read() {
    let root = chain("trade");
    let files = root.agency("agency-a").node("node-0");
    let many: Vec<_> = std::iter::repeat_n(ders(&files).remove(0), 9).collect();
    let long = vec![CertificateDer::from(vec![0x30; 20_000])];
    for chain in [many, long, Vec::new()] {
        assert_eq!(
            verify(&chain, &trust(&[&root])).unwrap_err().reason,
            RefusalReason::Malformed
        );
    }
}

#[test]
fn a_name_that_would_deceive_a_list_or_a_log_is_refused() {
    let root = chain("trade");
    let long = "n".repeat(65);
    for name in ["", "node\n0", long.as_str()] {
        let files = root.agency("agency-a").node(name);
        assert_eq!(
            verify(&ders(&files), &trust(&[&root])).unwrap_err().reason,
            RefusalReason::Malformed,
            "{name:?}"
        );
    }
}

#[test]
fn client_is_identified_by_its_key_under_a_trusted_root() {
    let authority = chain("agency-a");
    let key = super::pki::key();
    let client = |issuer: &Authority| {
        let files = issuer.issue("ops", &key, |params| {
            params.extended_key_usages = vec![Extended::ClientAuth]
        });
        verify_client(&ders(&files), &trust(&[&authority]), now())
    };
    let identity = client(&authority).unwrap();
    assert_eq!((identity.name.as_str(), identity.key), ("ops", key.hash()));
    assert_eq!(
        client(&chain("agency-a")).unwrap_err().reason,
        RefusalReason::ForeignChain
    );
}

/// Returns an agency with a new key, whose certificate names `account`.
fn agency_of(issuer: &Authority, account: Address) -> Authority {
    issuer.agency_with("agency-a", |params| {
        params.uris = vec![format!("{GOVERNANCE_URI}{account:#x}")];
    })
}

/// Returns whether a node is admitted as a peer.
fn is_admitted(files: &NodeFiles, root: &Authority, lists: &Lists) -> bool {
    verify_peer(&ders(files), &trust(&[root]), lists, now(), Direction::Inbound).is_ok()
}

#[test]
fn blacklisted_account_is_refused_under_every_key() {
    let root = chain("trade");
    let revoked = Address::repeat_byte(0xab);
    let other = Address::repeat_byte(2);
    let known = root.agency("known");
    let unnamed = root.agency("agency-a");
    let mut lists = Lists::default();
    lists.blacklist.accounts.insert(revoked);
    lists.blacklist.known_keys.insert(known.key.hash());
    let named = agency_of(&root, revoked);
    // An agency cannot hide below another account that it has certified itself.
    for issuer in [agency_of(&named, other), agency_of(&unnamed, other), named, unnamed] {
        assert!(!is_admitted(&issuer.node("node-0"), &root, &lists));
    }
    for issuer in [agency_of(&root, other), known] {
        assert!(is_admitted(&issuer.node("node-0"), &root, &lists));
    }
}

#[test]
fn waiting_entry_spares_only_the_peer_connections_of_sealers() {
    let root = chain("trade");
    let account = Address::repeat_byte(0xab);
    let agency = agency_of(&root, account);
    let sealer = agency.node("node-0");
    let mut lists = Lists::default();
    lists.blacklist.accounts.insert(account);
    lists.blacklist.sealers.insert(sealer.node_id);
    assert!(!is_admitted(&sealer, &root, &lists));
    lists.blacklist.waiting.insert(format!("{account:#x}"));
    assert!(is_admitted(&sealer, &root, &lists));
    assert!(!is_admitted(&agency.node("node-1"), &root, &lists));
}

#[test]
fn sealer_that_names_no_account_is_spared_only_while_accounts_wait_or_if_it_is_known() {
    let root = chain("trade");
    let account = Address::repeat_byte(0xab);
    let sealer = root.agency("agency-a").node("node-0");
    let mut lists = Lists::default();
    lists.blacklist.accounts.insert(account);
    lists.blacklist.sealers.insert(sealer.node_id);
    assert!(!is_admitted(&sealer, &root, &lists));
    lists.blacklist.waiting.insert(format!("{account:#x}"));
    assert!(is_admitted(&sealer, &root, &lists));
    lists.blacklist.waiting.clear();
    lists.blacklist.known_sealers.insert(sealer.node_id);
    assert!(is_admitted(&sealer, &root, &lists));
}

#[test]
fn agency_has_one_share_when_its_nodes_have_several_issuers() {
    let root = chain("trade");
    let key = |issuer: &Authority| {
        verify(&ders(&issuer.node("node-0")), &trust(&[&root]))
            .unwrap()
            .agency_key
    };
    let agency = root.agency("agency-a");
    assert_eq!(key(&agency), key(&agency.agency("site-1")));
    assert_ne!(key(&agency), key(&root.agency("agency-a")));
}

#[test]
fn blacklist_follows_the_key_of_an_agency_and_not_its_name() {
    let root = chain("trade");
    let agency = root.agency("agency-a");
    let mut lists = Lists::default();
    lists.blacklist.key_hashes.insert(agency.key.hash());
    let admits = |issuer: &Authority| is_admitted(&issuer.node("node-0"), &root, &lists);
    assert!(admits(&root.agency("agency-a")));
    assert!(!admits(&root.agency_for("renamed", agency.key, |_| {})));
}

#[test]
fn root_cannot_make_a_node_of_another_agency() {
    let root = chain("trade");
    let next_root = chain("trade");
    let victim = root.agency("agency-a");
    let key_of = |files: &NodeFiles| {
        let identity = verify(&ders(files), &trust(&[&root, &next_root]));
        identity.ok().map(|it| it.agency_key)
    };
    let renewed = next_root.agency_for("renamed", victim.key.clone(), |_| {});
    for issuer in [&victim, &renewed, &victim.agency("site-1")] {
        assert_eq!(key_of(&issuer.node("node-0")), Some(victim.key.hash()));
    }
    assert_eq!(key_of(&root.node("node-0")), Some(root.key.hash()));
    let namesake = root.agency("agency-a");
    let deeper = root.agency("other").agency("agency-a");
    let over_public_key = root.agency_with("agency-a", |params| params.spki = Some(victim.key.spki()));
    for forger in [&root, &namesake, &deeper, &over_public_key] {
        let mut forged = forger.node("node-0");
        forged.certificate.push_str(&victim.pem);
        assert_ne!(key_of(&forged), Some(victim.key.hash()));
    }
}
