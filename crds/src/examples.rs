//! Example objects of every kind, from which `examples/*.yaml` is generated.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;

use crate::v1alpha1::{
    Agency, AgencySpec, Agreed, AgreedMember, Approval, Bridge, BridgeLimits, BridgeSigner, BridgeSpec, BridgeToken,
    Consortium, ConsortiumSpec, Cryptography, ExternalAgency, ExternalNode, ForeignChain, GenesisCommittee,
    GenesisConsensus, GenesisSeat, Group, GroupGenesis, GroupLocal, GroupSpec, ManagedRegistrar, MemberRole, Node,
    NodeP2p, NodeSpec, NodeStorage, Predeploy, Registrar, StateType, StorageEngine,
};

/// Returns an example Consortium whose root CA key the operator generates.
pub fn consortium() -> Consortium {
    let registrar = Registrar {
        managed: Some(ManagedRegistrar {
            validity: "87600h".into(),
            keys: vec![1],
        }),
        secret_name: None,
        admit: vec![],
    };
    let spec = ConsortiumSpec {
        chain_id: 20260,
        cryptography: Cryptography::Standard,
        registrar: Some(registrar),
        trust: None,
        confirmed_keys: vec![],
        revocations: None,
        force_revocations: None,
        image: None,
        suspend: false,
        backup: None,
        console: None,
        hsm: None,
        template: None,
    };
    Consortium::new("trade", spec)
}

/// Returns an example Agency whose keys are in this namespace.
pub fn agency() -> Agency {
    let spec = AgencySpec {
        consortium: "trade".into(),
        certificate: None,
        ca_key: None,
        governance_key: None,
        external: None,
        template: None,
        approval: Some(Approval::Manifest),
        image: None,
        suspend: false,
        client_keys: None,
        revoked_keys: vec![],
        lock_out: None,
        tokens: None,
        hsm: None,
    };
    Agency::new("agency-a", spec)
}

/// Returns an example Agency that another organisation manages.
pub fn external_agency() -> Agency {
    let external = ExternalAgency {
        certificate: Some(CERTIFICATE.to_owned()),
        certificate_signing_request: None,
        governance_account: Some("0x9d8a62f656a8d1615c1294fd71e9cfb3e4855a4f".into()),
        governance_proof: None,
        trust: None,
        attestation: None,
        genesis: vec![],
        requests: vec![],
    };
    let spec = AgencySpec {
        consortium: "trade".into(),
        certificate: None,
        ca_key: None,
        governance_key: None,
        external: Some(external),
        template: None,
        approval: None,
        image: None,
        suspend: false,
        client_keys: None,
        revoked_keys: vec![],
        lock_out: None,
        tokens: None,
        hsm: None,
    };
    Agency::new("agency-b", spec)
}

/// Returns an example Node that runs in this namespace.
pub fn node() -> Node {
    let spec = NodeSpec {
        storage: Some(NodeStorage {
            size: Some("20Gi".into()),
            engine: Some(StorageEngine::RocksDB),
            ..NodeStorage::default()
        }),
        p2p: Some(NodeP2p {
            advertise: Some("node-0.agency-a.example:30300".into()),
            ..NodeP2p::default()
        }),
        settings: [("log.level".into(), "info".into())].into(),
        ..NodeSpec::of("agency-a")
    };
    Node::new("node-0", spec)
}

/// Returns an example Node that another organisation runs.
pub fn external_node() -> Node {
    let external = ExternalNode {
        node_id: Some("6b17d1f2e12c4247f8bce6e563a440f277037d812deb33a0f4a13945d898c2964fe342e2fe1a7f9b8ee7eb4a7c0f9e162bce33576b315ececbb6406837bf51f5".into()),
        address: Some("node-3.agency-b.example:30300".into()),
        ..ExternalNode::default()
    };
    Node::new(
        "node-3",
        NodeSpec {
            external: Some(external),
            ..NodeSpec::of("agency-b")
        },
    )
}

/// Returns an example Group with four sealers and a committee of two agencies.
pub fn group() -> Group {
    let seat = |agency: &str| GenesisSeat {
        agency: agency.into(),
        weight: 1,
    };
    let genesis = GroupGenesis {
        timestamp: Time(Timestamp::from_second(1_767_225_600).unwrap_or_default()),
        sealers: ["node-0", "node-1", "node-2", "node-3"].map(String::from).to_vec(),
        consensus: GenesisConsensus::default(),
        state: StateType::Storage,
        snapshot_interval: None,
        protocol_version: None,
        evm_chain_id: None,
        gas_limit: 300_000_000,
        block_bytes: 4 * 1024 * 1024,
        evm_hash: crate::v1alpha1::EvmHash::Keccak256,
        fisco_semantics: false,
        privacy_contracts: false,
        extensions: vec![],
        permissions: None,
        accounts: vec![],
        committee: Some(GenesisCommittee {
            seats: vec![seat("agency-a"), seat("agency-b")],
            threshold: 50,
        }),
        snapshot: None,
        predeploys: vec![Predeploy::Multicall3, Predeploy::Create2],
        hash: None,
    };
    let member = AgreedMember {
        node: "node-1".into(),
        role: MemberRole::Observer,
        change: 1,
        force: false,
    };
    let spec = GroupSpec {
        consortium: "trade".into(),
        group_id: 1,
        genesis,
        agreed: Some(Agreed {
            members: vec![member],
            ..Agreed::default()
        }),
        recovery: None,
        invitation: None,
        local: Some(GroupLocal {
            settings: BTreeMap::from([("tx_pool.limit".to_owned(), "150000".to_owned())]),
            ..GroupLocal::default()
        }),
    };
    Group::new("group-1", spec)
}

/// Returns an example Bridge whose contracts are not deployed yet.
pub fn bridge() -> Bridge {
    let signer = |agency: &str, account: Option<&str>, owner: &str| BridgeSigner {
        owner: Some(owner.into()),
        agency: agency.into(),
        account: account.map(Into::into),
        endpoints_secret_name: None,
    };
    let spec = BridgeSpec {
        group: "group-1".into(),
        foreign: ForeignChain {
            chain_id: 1,
            endpoints_secret_name: "ethereum".into(),
            ..ForeignChain::default()
        },
        token: BridgeToken {
            address: "0x607f4c5bb672230e8672085532f7e901544a7375".into(),
        },
        signers: vec![
            signer("agency-a", None, "0x9b2e4d6f8a0c1e3b5d7f9a1c3e5b7d9f0a2c4e61"),
            signer(
                "agency-b",
                Some("0x5c1f0e7b3a9d4c62f8e0b7a1d3c5e9f2a4b6d8c0"),
                "0x3a7c9e1b5d2f4a6c8e0b1d3f5a7c9e2b4d6f8a02",
            ),
        ],
        threshold: 2,
        limits: BridgeLimits {
            minimum: "1000000000".into(),
            maximum: Some("1000000000000".into()),
            daily: "10000000000000".into(),
        },
        withdrawal_fee: None,
        paid_deliveries_per_day: None,
        allow_list: None,
        paused: false,
        contracts: None,
        allow_delete: false,
    };
    Bridge::new("rlc", spec)
}

/// A self-signed P-256 certificate for the example of an external Agency. Its private key was discarded.
const CERTIFICATE: &str = "-----BEGIN CERTIFICATE-----\n\
MIIBvjCCAWOgAwIBAgIUQBDd0c6AoMUHVv7K/7RZBvbtfp4wCgYIKoZIzj0EAwIw\n\
NDERMA8GA1UEAwwIYWdlbmN5LWIxDjAMBgNVBAoMBXRyYWRlMQ8wDQYDVQQLDAZh\n\
Z2VuY3kwHhcNMjYxMTIxMTE1NzEyWhcNMzYxMTE4MTE1NzEyWjA0MREwDwYDVQQD\n\
DAhhZ2VuY3ktYjEOMAwGA1UECgwFdHJhZGUxDzANBgNVBAsMBmFnZW5jeTBZMBMG\n\
ByqGSM49AgEGCCqGSM49AwEHA0IABOQC84tf4YVHNhba//6NcMXqSXSJ4zJiGiuQ\n\
Rw1z1hicgalaAvembLvcydGM6jMhr+ylMwPYYBb0hTKU7548tBOjUzBRMB0GA1Ud\n\
DgQWBBQCbQTEOY9JMwQkSMWncj38fSgUsDAfBgNVHSMEGDAWgBQCbQTEOY9JMwQk\n\
SMWncj38fSgUsDAPBgNVHRMBAf8EBTADAQH/MAoGCCqGSM49BAMCA0kAMEYCIQCu\n\
f0z2xeJ6txO9tOkneaoOv9j2e0l4twEMMjC1xuprDwIhAN/MyIkFfpc1jdWpIRPS\n\
r21iC7kgA3wEIFYPkRzhJWZg\n\
-----END CERTIFICATE-----\n";
