# What people write into the fields of all kinds. A field without values here fails a test; values that the schema refuses are
# added from its bounds. `$KIND/NAME/POINTER` is what an object on the cluster has there.

new:
  Consortium: {chainId: 30303, registrar: {managed: {validity: 87600h}}}
  Agency: {consortium: trade}
  Group:
    consortium: trade
    groupId: 77
    genesis: {timestamp: "2026-01-01T00:00:00Z", sealers: [node-0, node-1]}
  Node:
    agency: agency-a
    deletionPolicy: Delete
    storage: {size: 1Gi}
    resources: {requests: {cpu: 10m, memory: 32Mi}, limits: {memory: 1Gi}}
  Bridge:
    group: group-1
    foreign: {chainId: 1, endpointsSecretName: foreign}
    token: {address: "0x1111111111111111111111111111111111111111"}
    signers:
      - {agency: agency-a, owner: "0x4444444444444444444444444444444444444444"}
      - {agency: agency-b, account: &account "0x2222222222222222222222222222222222222222", owner: "0x5555555555555555555555555555555555555555"}
    threshold: 2
    limits: {minimum: "10", daily: "500"}

objects:
  # One that is there already would need a foreign chain in order to be well.
  Bridge: {"": []}
  Consortium: {"": [trade]}
  Agency: {"": [agency-a], external: [agency-b]}
  Group: {"": [group-1, group-2]}
  Node: {"": [node-0, node-1, node-2, node-3, node-4], external: [node-b]}

around:
  Agency:
    hsm: &hsm {uri: "pkcs11:token=bank?module-path=/lib/vendor.so", secretName: nothing, image: "localhost/signer:1"}
    "tokens.issuers[]": {url: "https://login.invalid", audience: althing, grants: [&grant {claim: groups, value: auditors, role: Read}]}
    "tokens.issuers[].grants[]": *grant
    "tokens.serviceAccounts[]": {namespace: shop, name: default, role: Read}
  Bridge:
    contracts: {foreign: *account, home: *account}
    contracts.founding: {threshold: 2, accounts: &founders [*account, "0x3333333333333333333333333333333333333333"]}
  Consortium:
    backup: {target: {s3: {bucket: ledgers}, credentialsSecretName: nothing}, recipients: [age1nobody]}
    backup.target.azure: {account: bank, container: ledgers}
    backup.target.gcs: {bucket: ledgers}
    hsm: *hsm
    console: {url: "https://console.example", provider: {url: "https://login.invalid", clientId: althing}, grants: [&seen {claim: groups, value: auditors}]}
    "console.grants[]": *seen
    "registrar.admit[]": {agency: agency-b, csrFingerprint: &fingerprint aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa}
    "confirmedKeys[]": {agency: agency-b, keyHashes: [*fingerprint]}
    revocations: {sequence: 1}
    trust: {certificates: []}
    "trust.waivers[]": {agency: agency-b, until: "2030-01-01T00:00:00Z"}
  Group:
    "agreed.members[]": {node: node-4, role: Observer, change: 1}
    "agreed.committee[]": {agency: agency-a, weight: 1, change: 1}
    "agreed.permissions[]": {permission: Deploy, allow: [everybody], change: 1}
    "agreed.proposals[]": {members: [{node: node-4, role: Observer, change: 1}]}
    "agreed.proposals[].committee[]": {agency: agency-a, weight: 1, change: 1}
    "agreed.proposals[].permissions[]": {permission: Deploy, allow: [everybody], change: 1}
    "agreed.extensions[]": {name: counter, version: 1, address: "0x5001", change: 1}
    "agreed.links[]": {chainId: 9, offer: v1.f86709a009090909090909090909090909090909090909090909090909090909090909098080a00909090909090909090909090909090909090909090909090909090909090909a0000000000000000000000000000000000000000000000000000000000000000080, trustDays: 14, generation: 1, change: 1}
    "agreed.systemConfig[]": {key: tx_count_limit, value: "900", change: 1}
    "genesis.accounts[]": {address: "0xc0dec0dec0dec0dec0dec0dec0dec0dec0dec0de", balance: "1000", code: "0x00"}
    "genesis.extensions[]": {name: counter, version: 1, address: "0x5001"}
    genesis.committee: {seats: [{agency: agency-a}]}
    genesis.snapshot: {hash: "0x2222222222222222222222222222222222222222222222222222222222222222"}
    genesis.permissions: {read: [everybody], send: [everybody], deploy: [everybody]}
    "local.relayers[]": {chainId: 663879682, agency: agency-a}
    "local.acceptedPowers[]": {agency: agency-a, powers: [MakeBlocks]}
  Node:
    encryption.vault: &vault {address: "https://nowhere.example", key: disk, caSecretName: nothing, auth: {kubernetes: {role: node}}}
    encryption.previous.vault: *vault
    backup: {target: {s3: {bucket: ledgers}, credentialsSecretName: nothing}, encryptionKeySecretName: nothing}
    backup.target.azure: {account: bank, container: ledgers}
    backup.target.gcs: {bucket: ledgers}
    storage.connection: {secretName: nothing}

lasting:
  # The key of a signer is kept, and is revoked when `hsm` is removed.
  Consortium: [revocations, registrar.managed.keys, hsm]
  Agency: [external.governanceAccount, hsm, clientKeys, lockOut, revokedKeys, tokens.revoked, tokens.sequence]
  Group: [agreed, genesis.hash]
  Node: [storage.size, external.nodeId]

unseen:
  Consortium: [registrar.admit, registrar.managed.validity, revocations.sequence, trust.waivers, image, suspend, confirmedKeys, forceRevocations]
  Agency: [approval, caKey, governanceKey, image, suspend, tokens.sequence]
  Group: [local.acceptedPowers, local.allowDelete, local.allowNoArchive, local.offer, local.partialMembers, local.pauseForRestarts, local.pauseUntil]
  # rpc.dnsNames changes only certificates, which are not compared.
  Node: [allowDelete, allowEviction, backup.disabled, deletionPolicy, p2p.listen, rpc.dnsNames, rpc.listen, storage.engine, storage.maxSize, suspend]

values:
  Bridge:
    allowDelete: {usual: true}
    allowList: {usual: [*account], wrong: [&zero "0x0000000000000000000000000000000000000000"]}
    contracts.foreign: {wrong: *zero}
    contracts.founding.accounts: {usual: *founders, wrong: [*account, *zero]}
    contracts.founding.threshold: {usual: 2}
    contracts.home: {wrong: *zero}
    foreign.chainId: {usual: 100, large: 9007199254740991}
    foreign.endpointsSecretName: {others: agency-a-governance}
    foreign.finality.depth: {usual: 12, small: 0}
    foreign.finality.tag: {usual: Safe}
    group: {usual: group-2, wrong: nothing}
    limits.daily: {usual: "1000"}
    limits.maximum: {usual: "100", large: "99999999999999999999999999999999999999"}
    limits.minimum: {usual: "1"}
    paidDeliveriesPerDay: {usual: 50}
    paused: {usual: true}
    "signers[].account": {wrong: *zero, others: *account}
    "signers[].agency": {wrong: nobody, others: agency-b}
    "signers[].endpointsSecretName": {usual: own}
    "signers[].owner": {wrong: *zero, others: *account}
    threshold: {large: 3}
    token.address: {wrong: *zero}
    withdrawalFee.basisPoints: {usual: 25}
    withdrawalFee.flat: {usual: "5"}
  Consortium:
    backup.recipients: {wrong: [age1nobody]}
    console.url: {usual: "https://ledger.bank.example", wrong: "http://ledger.bank.example"}
    console.rpcUrl: {usual: "https://rpc.bank.example"}
    console.provider.url: {usual: "https://login.bank.example", wrong: "http://login.bank.example"}
    console.provider.clientId: {usual: ledger}
    console.provider.clientSecretName: {wrong: nothing}
    console.provider.caCertificates: {wrong: "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"}
    console.provider.scopes: {usual: [profile, groups]}
    "console.grants[].claim": {usual: realm_access.roles}
    "console.grants[].value": {usual: traders}
    "console.grants[].groups": {usual: [group-1], wrong: [nothing]}
    backup.schedule.every: {wrong: often, small: 1s, large: 366d}
    backup.schedule.fullEvery: {wrong: weekly, small: 1s, large: 366d}
    backup.schedule.keep: {small: 1, large: 1000}
    backup.schedule.verifyEvery: {wrong: weekly, large: 366d}
    backup.serviceAccountName: {wrong: nothing, others: node-0}
    backup.target.azure.account: {wrong: nobody}
    backup.target.azure.clientId: {wrong: 22222222-2222-2222-2222-222222222222}
    backup.target.azure.container: {wrong: nothing}
    backup.target.azure.endpoint: {wrong: "https://nowhere.example"}
    backup.target.azure.prefix: {usual: trade}
    backup.target.azure.tenantId: {wrong: 22222222-2222-2222-2222-222222222222}
    backup.target.caSecretName: {wrong: nothing}
    backup.target.credentialsSecretName: {wrong: nothing, others: agency-a-key}
    backup.target.folder: {wrong: /mnt/backups}
    backup.target.gcs.bucket: {wrong: nothing}
    backup.target.gcs.endpoint: {wrong: "https://nowhere.example"}
    backup.target.gcs.prefix: {usual: trade}
    backup.target.proxy: {wrong: "http://nowhere.example:3128"}
    backup.target.s3.bucket: {wrong: nothing}
    backup.target.s3.endpoint: {wrong: "https://nowhere.example"}
    backup.target.s3.prefix: {usual: trade}
    backup.target.s3.region: {wrong: nowhere}
    backup.target.s3.roleArn: {wrong: "arn:aws:iam::1:role/nobody"}
    backup.target.s3.serverSideEncryption.kmsKeyId: {wrong: nothing}
    backup.target.s3.stsEndpoint: {wrong: "https://nowhere.example"}
    chainId: {usual: 30304, others: 20260}
    "confirmedKeys[].agency": {wrong: nobody, others: agency-a}
    "confirmedKeys[].certificateSigningRequest": {wrong: "-----BEGIN CERTIFICATE REQUEST-----\nbm90aGluZyBvZiB0aGUga2luZCwgcmVhbGx5\n-----END CERTIFICATE REQUEST-----\n"}
    "confirmedKeys[].governanceAccounts": {wrong: ["0x1111111111111111111111111111111111111111"]}
    "confirmedKeys[].keyHashes": {wrong: [*fingerprint]}
    cryptography: {usual: SM}
    forceRevocations: {usual: 1, large: 9007199254740991}
    hsm.uri: {wrong: "pkcs11:token=bank"}
    hsm.secretName: {wrong: nothing, others: agency-a-key}
    hsm.image: {wrong: "localhost/signer:1"}
    hsm.replicas: {wrong: 3}
    hsm.volumeClaimName: {wrong: nothing}
    hsm.keys: {wrong: {authority: "pkcs11:object=ca"}}
    image: {usual: &image "localhost/althing/node:0.1.0"}
    # A suspension restarts pods when it is taken back, so it has a case of its own.
    suspend: {usual: false}
    "registrar.admit[].agency": {wrong: nobody, others: agency-a}
    "registrar.admit[].csrFingerprint": {wrong: *fingerprint}
    registrar.managed.keys: {wrong: [2, 1]}
    registrar.managed.validity: {usual: 43800h, small: 0h, large: 99999999d}
    registrar.secretName: {wrong: nothing, others: agency-a-key}
    revocations.accounts: {wrong: [*account]}
    revocations.keyHashes: {wrong: [*fingerprint]}
    revocations.nodeIds: {wrong: [&stranger cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc]}
    revocations.sequence: {usual: 2, large: 9007199254740991}
    revocations.signature: {wrong: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
    template.affinity: {usual: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, preference: {matchExpressions: [{key: pool, operator: Exists}]}}]}}, wrong: {nodeAfinity: {}}}
    template.annotations: {usual: {bank.example/contact: "desk 7"}, wrong: {"no key": x}}
    "template.egress.allow[].namespace": {usual: monitoring}
    "template.egress.allow[].network": {usual: 192.0.2.0/24, wrong: 192.0.2.7/24}
    "template.egress.allow[].port": {usual: 443}
    template.egress.networks: {usual: [192.0.2.0/24], wrong: [bank.example]}
    template.env: {usual: {RUST_BACKTRACE: "1"}, wrong: {LD_PRELOAD: /tmp/library.so}}
    "template.imagePullSecrets[].name": {usual: registry}
    template.labels: {usual: {bank.example/cost-centre: "4711"}, wrong: {owner: a@bank.example}, others: {althing.dev/node: node-1}}
    template.nodeSelector: {usual: {kubernetes.io/os: linux}, wrong: {"no key": x}}
    template.priorityClassName: {usual: system-cluster-critical}
    template.sealersApart: {usual: Preferred}
    template.secretEnv: {wrong: {ALTHING_PORTS: nothing}}
    template.topologySpreadConstraints: {usual: [{maxSkew: 1, topologyKey: rack, whenUnsatisfiable: ScheduleAnyway}], wrong: [{maxSkew: 0}]}
    "template.tolerations[].effect": {usual: NoSchedule}
    "template.tolerations[].key": {usual: ledgers, wrong: no key}
    "template.tolerations[].operator": {usual: Exists}
    "template.tolerations[].tolerationSeconds": {wrong: 60}
    "template.tolerations[].value": {wrong: no value}
    trust.certificates: {wrong: ["-----BEGIN CERTIFICATE-----\nbm90aGluZyBvZiB0aGUga2luZCwgcmVhbGx5\n-----END CERTIFICATE-----\n"], others: ["$agency/agency-a/status/certificate"]}
    trust.issuing: {wrong: *fingerprint}
    "trust.waivers[].agency": {wrong: nobody, others: agency-a}
    "trust.waivers[].until": {usual: "2031-01-01T00:00:00Z", small: "1970-01-01T00:00:00Z", large: "9999-12-31T23:59:59Z", wrong: soon}

  Agency:
    approval: {usual: Manual}
    # A higher number cannot be taken back, so it has a case of its own.
    caKey: {usual: 1}
    governanceKey: {usual: 1}
    clientKeys.administrators: {usual: [dddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddd]}
    clientKeys.applications: {usual: [eeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeee]}
    revokedKeys: {usual: [*fingerprint]}
    lockOut: {usual: "2030-01-01T00:00:00Z"}
    tokens.sequence: {usual: 1}
    "tokens.issuers[].url": {usual: "https://login.bank.example", wrong: "http://login.bank.example"}
    "tokens.issuers[].audience": {usual: ledger}
    "tokens.issuers[].caCertificates": {wrong: "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"}
    "tokens.issuers[].keys": {wrong: '{"keys": [{"kty": "oct", "k": "AAAA"}]}'}
    "tokens.issuers[].grants[].claim": {usual: realm_access.roles}
    "tokens.issuers[].grants[].value": {usual: traders}
    "tokens.issuers[].grants[].role": {usual: Send}
    "tokens.issuers[].grants[].groups": {usual: [group-1], wrong: [nothing]}
    "tokens.serviceAccounts[].namespace": {usual: bank}
    "tokens.serviceAccounts[].name": {usual: indexer}
    "tokens.serviceAccounts[].role": {usual: Send}
    "tokens.serviceAccounts[].groups": {usual: [group-1], wrong: [nothing]}
    tokens.revoked: {usual: [subject/explorer]}
    hsm.uri: {wrong: "pkcs11:token=bank"}
    hsm.secretName: {wrong: nothing, others: agency-a-key}
    hsm.image: {wrong: "localhost/signer:1"}
    hsm.replicas: {wrong: 3}
    hsm.volumeClaimName: {wrong: nothing}
    hsm.keys: {wrong: {authority: "pkcs11:object=ca"}}
    image: {usual: *image}
    suspend: {usual: false}
    certificate: {wrong: &nothing "-----BEGIN CERTIFICATE-----\nbm90aGluZyBvZiB0aGUga2luZCwgcmVhbGx5\n-----END CERTIFICATE-----\n", others: "$agency/agency-b/spec/external/certificate"}
    consortium: {wrong: nobody}
    external.attestation: {wrong: v2.AAAA, others: "$ledgernode/node-b/spec/external/attestation"}
    external.genesis: {wrong: [v2.AAAA]}
    external.requests: {wrong: [v2.AAAA]}
    external.trust: {wrong: v2.AAAA, others: "$agency/agency-a/status/trust"}
    external.certificate: {wrong: *nothing, others: "$agency/agency-a/status/certificate"}
    external.certificateSigningRequest: {wrong: *nothing}
    external.governanceAccount: {usual: "0x5555555555555555555555555555555555555555", others: "$agency/agency-a/status/governanceAccount"}
    external.governanceProof: {wrong: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb}
    template.affinity: {usual: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, preference: {matchExpressions: [{key: pool, operator: Exists}]}}]}}, wrong: {nodeAfinity: {}}}
    template.annotations: {usual: {bank.example/contact: "desk 7"}, wrong: {"no key": x}}
    "template.egress.allow[].namespace": {usual: monitoring}
    "template.egress.allow[].network": {usual: 192.0.2.0/24, wrong: 192.0.2.7/24}
    "template.egress.allow[].port": {usual: 443}
    template.egress.networks: {usual: [192.0.2.0/24], wrong: [bank.example]}
    template.env: {usual: {RUST_BACKTRACE: "1"}, wrong: {LD_PRELOAD: /tmp/library.so}}
    "template.imagePullSecrets[].name": {usual: registry}
    template.labels: {usual: {bank.example/cost-centre: "4711"}, wrong: {owner: a@bank.example}, others: {althing.dev/node: node-1}}
    template.nodeSelector: {usual: {kubernetes.io/os: linux}, wrong: {"no key": x}}
    template.priorityClassName: {usual: system-cluster-critical}
    template.sealersApart: {usual: Preferred}
    template.secretEnv: {wrong: {ALTHING_PORTS: nothing}}
    template.topologySpreadConstraints: {usual: [{maxSkew: 1, topologyKey: rack, whenUnsatisfiable: ScheduleAnyway}], wrong: [{maxSkew: 0}]}
    "template.tolerations[].effect": {usual: NoSchedule}
    "template.tolerations[].key": {usual: ledgers, wrong: no key}
    "template.tolerations[].operator": {usual: Exists}
    "template.tolerations[].tolerationSeconds": {wrong: 60}
    "template.tolerations[].value": {wrong: no value}

  Group:
    "agreed.committee[].agency": {wrong: nobody, others: agency-b}
    "agreed.committee[].change": {usual: 1, large: 99}
    "agreed.committee[].weight": {usual: 2, small: 0, large: 1000000}
    "agreed.members[].change": {usual: 1, large: 99}
    "agreed.members[].force": {usual: true}
    "agreed.members[].node": {wrong: nobody, others: node-b}
    "agreed.members[].role": {usual: Sealer}
    "agreed.permissions[].allow": {usual: [everybody], wrong: [somebody]}
    "agreed.permissions[].change": {usual: 1, large: 99}
    "agreed.permissions[].permission": {usual: Deploy, wrong: moons}
    "agreed.proposals[].committee[].agency": {wrong: nobody, others: agency-b}
    "agreed.proposals[].committee[].change": {usual: 1, large: 99}
    "agreed.proposals[].committee[].weight": {usual: 2, small: 0, large: 1000000}
    "agreed.proposals[].members[].change": {usual: 1, large: 99}
    "agreed.proposals[].members[].force": {usual: true}
    "agreed.proposals[].members[].node": {wrong: nobody, others: node-b}
    "agreed.proposals[].members[].role": {usual: Sealer}
    "agreed.proposals[].otherChanges": {usual: ["1 threshold 60"], wrong: [everything]}
    "agreed.proposals[].permissions[].allow": {usual: [everybody], wrong: [somebody]}
    "agreed.proposals[].permissions[].change": {usual: 1, large: 99}
    "agreed.proposals[].permissions[].permission": {usual: Deploy, wrong: moons}
    "agreed.proposals[].title": {wrong: routine maintenance, others: expel agency-b}
    "agreed.extensions[].address": {usual: "0x6000", wrong: "0x5002"}
    "agreed.extensions[].change": {usual: 1, large: 99}
    "agreed.extensions[].name": {wrong: moons}
    "agreed.extensions[].version": {usual: 2, small: 0, large: 2147483647}
    "agreed.links[].chainId": {wrong: 10, large: 9007199254740991}
    "agreed.links[].change": {usual: 1, large: 99}
    "agreed.links[].generation": {usual: 2, large: 1000000}
    "agreed.links[].offer": {wrong: v1.00}
    "agreed.links[].trustDays": {usual: 7, small: 0, large: 365}
    "agreed.systemConfig[].change": {usual: 1, large: 99}
    "agreed.systemConfig[].key": {usual: tx_gas_limit, wrong: moons}
    "agreed.systemConfig[].value": {usual: "800", small: "0", large: "99999999999999999999", wrong: many}
    consortium: {wrong: nobody}
    "genesis.accounts[].address": {usual: "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266", wrong: "0x0000000000000000000000000000000000001000"}
    "genesis.accounts[].balance": {usual: "0x10", small: "0", large: "999999999999999999999999999999999999999999999999999999999999999999999999999999", wrong: 1 ether}
    "genesis.accounts[].code": {usual: "0x60006000f3", wrong: "0xef00"}
    "genesis.accounts[].nonce": {usual: 1, large: 9007199254740991}
    "genesis.accounts[].storage": {usual: {"0x0": "0x1"}, wrong: {first: "0x1"}}
    genesis.blockBytes: {usual: 6291456, small: 65536, large: 7340032}
    "genesis.committee.seats[].agency": {wrong: nobody, others: agency-b}
    "genesis.committee.seats[].weight": {usual: 2, large: 1000000}
    genesis.committee.threshold: {usual: 66, large: 99}
    genesis.consensus.heartbeat: {usual: 10s, small: 0ms, large: 999999999d}
    genesis.consensus.maxTransactions: {usual: 500, small: 1, large: 100000}
    genesis.consensus.stepDuration: {wrong: 2s, small: 0ms, large: 11s}
    genesis.consensus.timeout: {usual: 2s, small: 1ms, large: 61s}
    genesis.consensus.type: {usual: Raft, wrong: Aura}
    genesis.evmChainId: {usual: 31337, others: "$ledgergroup/group-1/spec/groupId"}
    genesis.evmHash: {wrong: SM3}
    genesis.fiscoSemantics: {usual: true}
    genesis.gasLimit: {usual: 100000000, small: 10000000, large: 9007199254740991}
    genesis.hash: {wrong: "0x2222222222222222222222222222222222222222222222222222222222222222", others: "$ledgergroup/group-2/status/genesisHash"}
    genesis.permissions.deploy: {usual: [agency/agency-a], wrong: [agency/nobody]}
    genesis.permissions.read: {usual: [everybody], wrong: [somebody]}
    genesis.permissions.send: {usual: [everybody], wrong: [certificate/agency-a/sdk]}
    genesis.predeploys: {usual: [Multicall3], wrong: [moons]}
    "genesis.extensions[].address": {wrong: "0x5002"}
    "genesis.extensions[].name": {wrong: moons}
    "genesis.extensions[].version": {large: 2147483647}
    genesis.privacyContracts: {usual: true}
    genesis.protocolVersion: {usual: 1, large: 65535}
    genesis.sealers: {usual: [node-0], wrong: [nobody], others: [node-0, node-b]}
    genesis.snapshot.hash: {wrong: "0x2222222222222222222222222222222222222222222222222222222222222222"}
    genesis.snapshot.sourceBlock: {usual: 1200, large: 100000000000}
    genesis.snapshot.sourceBlockHash: {wrong: "0x2222222222222222222222222222222222222222222222222222222222222222"}
    genesis.snapshot.sourceStopped: {usual: true}
    genesis.snapshotInterval: {usual: 1000, small: 10, large: 1000000}
    genesis.state: {usual: MPT}
    genesis.timestamp: {usual: "2026-02-02T00:00:00Z", small: "1969-01-01T00:00:00Z", large: "9999-12-31T23:59:59Z", wrong: soon}
    groupId: {usual: 78, others: 1}
    invitation.checkpoint: {wrong: block 5120}
    invitation.genesis: {wrong: a document that is none}
    invitation.members: {wrong: [nobody]}
    "local.acceptedPowers[].agency": {usual: agency-b}
    "local.acceptedPowers[].powers": {usual: [Stop, Fork]}
    "local.relayers[].agency": {wrong: nobody}
    "local.relayers[].chainId": {wrong: 10, large: 9007199254740991}
    "local.relayers[].endpointsSecretName": {others: agency-a-governance}
    local.allowDelete: {usual: true}
    local.allowNoArchive: {usual: true}
    local.checkpoint: {wrong: block 5120}
    local.offer: {usual: true}
    local.partialMembers: {usual: [agency-b], wrong: [nobody]}
    local.pauseForRestarts: {usual: true}
    local.pauseUntil: {usual: "2030-01-01T00:00:00Z", small: "1970-01-01T00:00:00Z", large: "9999-12-31T23:59:59Z", wrong: soon}
    local.service.annotations: {usual: {bank.example/contact: "desk 7"}, wrong: {"no key": x}}
    local.service.clientNamespaces: {usual: [shop]}
    local.service.clientNetworks: {usual: [192.0.2.0/24]}
    local.service.dnsNames: {usual: [ledger.bank.example]}
    local.service.type: {usual: NodePort}
    local.settings: {usual: {tx_pool.limit: "100000"}, wrong: {moons.count: "1"}, small: {tx_pool.limit: "0"}, large: {tx_pool.limit: "99999999999999999999"}}
    recovery: {wrong: a document that is none}

  Node:
    agency: {wrong: nobody, others: agency-b}
    allowDelete: {usual: true}
    # An allowed eviction delays the restarts of other nodes, so it has a case of its own.
    allowEviction: {usual: false}
    channel.port: {usual: 20201, small: 1, large: 65535, others: 8545}
    deletionPolicy: {usual: Delete}
    external.address: {usual: "node-b.example:30301", wrong: "node-b:99999", others: "$ledgernode/node-0/status/address"}
    external.attestation: {wrong: v2.AAAA, others: "$agency/agency-b/spec/external/attestation"}
    external.certificate: {wrong: *nothing, others: "$ledgernode/node-0/status/certificate"}
    external.keyProof: {wrong: bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb, others: "$ledgernode/node-0/status/keyProof"}
    external.nodeId: {wrong: *stranger, others: "$ledgernode/node-0/status/nodeId"}
    image: {wrong: "localhost/althing/node:0.1.O", others: "localhost/althing/operator:0.1.0"}
    suspend: {usual: false}
    metrics.port: {usual: 9546, small: 1, large: 65535, others: 8545}
    p2p.advertise: {usual: "node.example:30300", wrong: "node:99999", others: "$ledgernode/node-1/status/address"}
    p2p.allow: {wrong: [*stranger], others: ["$ledgernode/node-1/status/nodeId"]}
    # Not the stranger above: its revocation lasts, and denying it as well changes nothing.
    p2p.deny: {wrong: [dddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddd], others: ["$ledgernode/node-1/status/nodeId"]}
    p2p.listen: {usual: 0.0.0.0, wrong: everywhere}
    rpc.listen: {usual: "0.0.0.0:8443", wrong: everywhere}
    p2p.port: {usual: 30301, small: 1, large: 65535, others: 9545}
    p2p.service.annotations: {usual: {bank.example/contact: "desk 7"}, wrong: {"no key": x}}
    p2p.service.sourceRanges: {wrong: [bank.example]}
    p2p.service.type: {usual: NodePort, wrong: LoadBalancer}
    resources.limits: {usual: {memory: 900Mi}, small: {memory: 1Mi}, large: {memory: 900Ti}, wrong: {moons: "1"}}
    resources.requests: {usual: {cpu: 15m, memory: 32Mi}, small: {cpu: "0", memory: "0"}, large: {cpu: "1000"}, wrong: {memory: "-1"}, others: {cpu: "0.0155"}}
    rpc.clientNamespaces: {usual: [shop]}
    rpc.dnsNames: {usual: [ledger.bank.example]}
    rpc.port: {usual: 8546, small: 1, large: 65535, others: 9545}
    serviceAccountName: {wrong: nothing, others: althing-operator}
    settings: {usual: {rpc.max_connections: "2048", log.level: debug, retention.days: "30"}, wrong: {p2p.listen_port: "1"}, small: {rpc.max_batch_requests: "1"}, large: {p2p.max_nodes_limit: "99999999999999999999"}}
    encryption.previous.secretName: {wrong: nothing}
    encryption.previous.vault.address: {wrong: "https://nowhere.example"}
    encryption.previous.vault.auth.kubernetes.path: {wrong: nothing}
    encryption.previous.vault.auth.kubernetes.role: {wrong: nothing}
    encryption.previous.vault.auth.tokenSecretName: {wrong: nothing}
    encryption.previous.vault.caSecretName: {wrong: nothing}
    encryption.previous.vault.key: {wrong: nothing}
    encryption.previous.vault.path: {wrong: nothing}
    encryption.vault.address: {wrong: "https://nowhere.example"}
    encryption.vault.auth.kubernetes.path: {wrong: nothing}
    encryption.vault.auth.kubernetes.role: {wrong: nothing}
    encryption.vault.auth.tokenSecretName: {wrong: nothing}
    encryption.vault.caSecretName: {wrong: nothing}
    encryption.vault.key: {wrong: nothing}
    encryption.vault.path: {wrong: nothing}
    encryption.secretName: {wrong: nothing}
    backup.disabled: {usual: true}
    backup.encryptionKeySecretName: {wrong: nothing, others: althing.backup}
    backup.restoreFrom: {wrong: "2222222222222222"}
    backup.schedule.every: {wrong: often, small: 1s, large: 366d}
    backup.schedule.fullEvery: {wrong: weekly, small: 1s, large: 366d}
    backup.schedule.keep: {small: 1, large: 1000}
    backup.schedule.verifyEvery: {wrong: weekly, large: 366d}
    backup.target.azure.account: {wrong: nobody}
    backup.target.azure.clientId: {wrong: 22222222-2222-2222-2222-222222222222}
    backup.target.azure.container: {wrong: nothing}
    backup.target.azure.endpoint: {wrong: "https://nowhere.example"}
    backup.target.azure.prefix: {usual: trade}
    backup.target.azure.tenantId: {wrong: 22222222-2222-2222-2222-222222222222}
    backup.target.caSecretName: {wrong: nothing}
    backup.target.credentialsSecretName: {wrong: nothing, others: agency-a-key}
    backup.target.folder: {wrong: /mnt/backups}
    backup.target.gcs.bucket: {wrong: nothing}
    backup.target.gcs.endpoint: {wrong: "https://nowhere.example"}
    backup.target.gcs.prefix: {usual: trade}
    backup.target.proxy: {wrong: "http://nowhere.example:3128"}
    backup.target.s3.bucket: {wrong: nothing}
    backup.target.s3.endpoint: {wrong: "https://nowhere.example"}
    backup.target.s3.prefix: {usual: trade}
    backup.target.s3.region: {wrong: nowhere}
    backup.target.s3.roleArn: {wrong: "arn:aws:iam::1:role/nobody"}
    backup.target.s3.serverSideEncryption.kmsKeyId: {wrong: nothing}
    backup.target.s3.stsEndpoint: {wrong: "https://nowhere.example"}
    storage.connection.caSecretName: {wrong: nothing}
    storage.connection.secretName: {wrong: nothing}
    storage.engine: {usual: RocksDB, wrong: PostgreSQL}
    storage.maxSize: {usual: 20Gi, small: "1", large: 999999Ti}
    storage.restored: {usual: 1, large: 1000000}
    storage.size: {usual: 2Gi, small: "1", large: 999999Ti}
    storage.storageClassName: {wrong: none}
    template.affinity: {usual: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, preference: {matchExpressions: [{key: pool, operator: Exists}]}}]}}, wrong: {nodeAfinity: {}}}
    template.annotations: {usual: {bank.example/contact: "desk 7"}, wrong: {"no key": x}}
    "template.egress.allow[].namespace": {usual: monitoring}
    "template.egress.allow[].network": {usual: 192.0.2.0/24, wrong: 192.0.2.7/24}
    "template.egress.allow[].port": {usual: 443}
    template.egress.networks: {usual: [192.0.2.0/24], wrong: [bank.example]}
    template.env: {usual: {RUST_BACKTRACE: "1"}, wrong: {LD_PRELOAD: /tmp/library.so}}
    "template.imagePullSecrets[].name": {usual: registry}
    template.labels: {usual: {bank.example/cost-centre: "4711"}, wrong: {owner: a@bank.example}, others: {althing.dev/node: node-1}}
    template.nodeSelector: {usual: {kubernetes.io/os: linux}, wrong: {"no key": x}}
    template.priorityClassName: {usual: system-cluster-critical}
    template.sealersApart: {usual: Preferred}
    template.secretEnv: {wrong: {ALTHING_PORTS: nothing}}
    template.topologySpreadConstraints: {usual: [{maxSkew: 1, topologyKey: rack, whenUnsatisfiable: ScheduleAnyway}], wrong: [{maxSkew: 0}]}
    "template.tolerations[].effect": {usual: NoSchedule}
    "template.tolerations[].key": {usual: ledgers, wrong: no key}
    "template.tolerations[].operator": {usual: Exists}
    "template.tolerations[].tolerationSeconds": {wrong: 60}
    "template.tolerations[].value": {wrong: no value}
