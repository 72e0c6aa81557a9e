//! Schemas and their validation rules refuse invalid manifests at apply, with a message that names the accepted values.

use althing_e2e::cluster::Case;
use anyhow::{Context, bail, ensure};

use super::consortium::{API, group, manifests, node, uid};

/// Invalid manifests, each with the text expected in the API server's error.
fn refused() -> Vec<(&'static str, String, &'static str)> {
    let consortium = |spec: &str| format!("{API}\nkind: Consortium\nmetadata: {{name: other}}\nspec: {{{spec}}}\n");
    let group = |more: &str| group("group-2", 2, more);
    let changed = |what: &str, to: &str| manifests(1).replace(what, to);
    let supported = "supported values";
    vec![
        ("a name too long", node(&"n".repeat(41), ""), "1 to 40 of a-z"),
        (
            "another chain id",
            changed("chainId: 20260", "chainId: 20261"),
            "spec.chainId is immutable",
        ),
        (
            "another cryptography",
            changed("cryptography: Standard", "cryptography: SM"),
            "spec.cryptography is immutable",
        ),
        (
            "a cryptography that is none",
            consortium("chainId: 1, cryptography: RSA, registrar: {managed: {}}"),
            supported,
        ),
        (
            "a registrar without a key",
            consortium("chainId: 1, cryptography: Standard, registrar: {}"),
            "at least one of managed and secretName",
        ),
        (
            "neither a key nor trust",
            consortium("chainId: 1, cryptography: Standard"),
            "spec.registrar",
        ),
        (
            "another agency",
            node("node-0", "").replace("agency-a", "agency-b"),
            "spec.agency is immutable",
        ),
        (
            "an interval that is none",
            node("n", "backup: {schedule: {every: banana}}"),
            "must be a duration with its unit",
        ),
        (
            "a limit below the size",
            node("n", "storage: {size: 2Gi, maxSize: 2G}"),
            "maxSize must be at least spec.storage.size",
        ),
        (
            "an amount that is none",
            node("n", "").replace("memory: 1Gi", "memory: plenty"),
            "spec.resources.limits.memory",
        ),
        (
            "a key that the chain does not have",
            changed(
                "groupId: 1",
                "groupId: 1\n  agreed: {systemConfig: [{key: moons, value: '1', change: 1}]}",
            ),
            "must be one of tx_count_limit",
        ),
        (
            "a service type that is none",
            node("n", "p2p: {service: {type: NodePorts}}"),
            supported,
        ),
        (
            "a port that is none",
            node("n", "p2p: {port: 70000}"),
            "less than or equal to 65535",
        ),
        (
            "an address with a line more",
            node("n", "p2p: {advertise: \"a:1\\n[evil]\"}"),
            "should match",
        ),
        ("a nodeID too short", node("n", "p2p: {deny: [abc]}"), "128"),
        (
            "a size that is none",
            node("n", "storage: {size: huge}"),
            "should match",
        ),
        (
            "somebody else's node with an image",
            node("n", "image: x, external: {address: \"a:1\"}"),
            "spec.external excludes image",
        ),
        (
            "another number",
            changed("groupId: 1", "groupId: 3"),
            "spec.groupId is immutable",
        ),
        ("nobody who seals", group("sealers: []"), "at least 1"),
        ("a sealer twice", group("sealers: [node-0, node-0]"), "uplicate"),
        (
            "a consensus that is none",
            group("sealers: [node-0]\n    consensus: {type: PoW}"),
            supported,
        ),
        (
            "a timeout that is none",
            group("sealers: [node-0]\n    consensus: {timeout: soon}"),
            "should match",
        ),
        (
            "Aura without its clock",
            group("sealers: [node-0]\n    consensus: {type: Aura}"),
            "Aura needs stepDuration",
        ),
        (
            "a hash that is none",
            group("sealers: [node-0]\n    hash: abc"),
            "at least 66 chars",
        ),
    ]
}

pub(crate) async fn schema_refusal_names_the_accepted_values(case: Case) -> anyhow::Result<()> {
    althing_e2e::operator::definitions(&case).await?;
    case.apply(&manifests(1)).await?;
    let before = uid(&case, "ledgergroup/group-1").await?;
    for (name, yaml, accepted) in refused() {
        let sentence = case.refused(&yaml).await.with_context(|| name.to_owned())?;
        let is_said = sentence.to_lowercase().contains(&accepted.to_lowercase());
        ensure!(is_said, "{name}: {accepted:?} is not said: {sentence}");
    }
    let label = ["label", "namespace", case.namespace(), "--overwrite"];
    let wrong = [&label[..], &["pod-security.kubernetes.io/enforce=strict"]].concat();
    let refusal = match case.kubectl(&wrong).await {
        Ok(said) => bail!("a policy that is none was accepted: {said}"),
        Err(refusal) => format!("{refusal:#}"),
    };
    ensure!(refusal.contains("restricted"), "{refusal}");
    ensure!(
        uid(&case, "ledgergroup/group-1").await? == before,
        "what was there has changed"
    );
    Ok(())
}
