//! Tests of the terms that `open-group` chooses, and of the manifest that every founder writes for them.

use althing_planner::exchange::offer;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{GroupName, Namespace};
use clap::Parser;
use serde_json::{Value, json};

use super::open_group::{OpenGroupArgs, earlier_terms, free_number, new_terms};
use super::private_group::{genesis_hash, with_group};
use crate::founding::folder::Folder;
use crate::founding::view::View;
use crate::testing::status::id;

#[derive(Parser)]
struct Line {
    #[command(flatten)]
    args: OpenGroupArgs,
}

fn args(line: &str) -> OpenGroupArgs {
    Line::parse_from(["open-group"].into_iter().chain(line.split(' '))).args
}

/// Returns the view of agency a, whose partners are b and c. The node `a-0` has left group-1, and `c-0` is revoked.
fn view() -> View {
    let namespace = Namespace::new("default").unwrap();
    let mut folder = Folder {
        namespace,
        files: Default::default(),
    };
    let mut add = |kind, name: &str, spec: Value| folder.add("all.yaml", "", (kind, name), spec).unwrap();
    let revocations = json!({"sequence": 1, "nodeIds": [id("c-0").to_string()]});
    let consortium = json!({"chainId": 7, "registrar": {"managed": {}}, "revocations": revocations});
    add("Consortium", "trade", consortium);
    add("Agency", "a", json!({"consortium": "trade"}));
    for name in ["b", "c"] {
        let account = format!("0x{}", name.repeat(40));
        let external = json!({"certificate": "-".repeat(64), "governanceAccount": account});
        add("Agency", name, json!({"consortium": "trade", "external": external}));
    }
    let nodes = ["a-0", "a-1", "a-2", "a-3", "b-0", "b-1", "c-0"];
    for node in nodes {
        add("Node", node, json!({"agency": node[..1]}));
    }
    let genesis = json!({"timestamp": "2026-01-01T00:00:00Z", "sealers": nodes});
    add(
        "Group",
        "group-1",
        json!({"consortium": "trade", "groupId": 1000, "genesis": genesis}),
    );

    let mut applied: NamespaceManifests = folder.manifests().unwrap();
    for (name, node) in &mut applied.nodes {
        node.status = serde_json::from_value(json!({"nodeId": id(name.as_str()).to_string()})).unwrap();
    }
    let account = json!({"governanceAccount": format!("0x{}", "a".repeat(40))});
    applied.agencies.get_mut("a").unwrap().status = serde_json::from_value(account).unwrap();
    let sealers: Vec<_> = nodes[1..].iter().map(|it| id(it).to_string()).collect();
    applied.groups.get_mut("group-1").unwrap().status = serde_json::from_value(json!({"sealers": sealers})).unwrap();
    View::new(folder, applied, vec![], "2026-06-01T12:00:00.5Z".parse().unwrap()).unwrap()
}

fn sealers(line: &str) -> anyhow::Result<String> {
    let terms = new_terms(&view(), &args(line), 5000)?;
    let sealers: Vec<_> = terms.founders.into_iter().flat_map(|it| it.sealers).collect();
    Ok(sealers.join(","))
}

#[test]
fn founders_get_equally_many_sealers_among_their_active_nodes_unless_nodes_are_named() {
    assert_eq!(sealers("deal --with b").unwrap(), "a-1,a-2,b-0,b-1");
    assert_eq!(sealers("deal --with b --nodes b-1,a-0").unwrap(), "a-0,b-1");
}

#[test]
fn wrong_partners_and_nodes_are_refused() {
    for (line, words) in [
        ("deal --with a", "your own agency"),
        ("deal --with z", "no manifest of that agency"),
        ("deal --with b --as c", "not one of your agencies"),
        ("deal --with b --nodes a-0", "b would have no sealer"),
        ("deal --with b --nodes a-0,c-0", "belongs to c"),
        ("deal --with b --nodes a-0,b-9", "no manifest of that Node"),
        ("deal --with c", "c-0 is revoked"),
    ] {
        let said = sealers(line).unwrap_err().to_string();
        assert!(said.contains(words), "{line}: {said}");
    }
}

#[test]
fn number_is_drawn_from_those_that_are_unused_here() {
    let number = |random| free_number(&view(), &[1001].into(), random).unwrap();
    assert_eq!([0, 1, 31_765, 31_766].map(number), [1002, 1003, 32_767, 1002]);
}

#[test]
fn manifest_is_closed_to_others_and_gives_its_terms_back() {
    let view = view();
    let terms = new_terms(&view, &args("deal --with b"), 5000).unwrap();
    let opened = view.with(with_group(&view, &terms, false).unwrap()).unwrap();
    let spec = &opened.folder.get("Group", "deal").unwrap()["spec"];
    let founders = json!(["agency/a", "agency/b"]);
    let permissions = json!({"read": founders, "send": founders, "deploy": founders});
    assert_eq!(spec["genesis"]["permissions"], permissions);
    assert_eq!(spec["local"], json!({"offer": true, "pauseForRestarts": true}));
    let name = GroupName::new("deal").unwrap();
    assert_eq!(offer::terms_of(&opened.known, &name).as_ref(), Some(&terms));
    assert_eq!(
        genesis_hash(&opened, &terms).unwrap(),
        genesis_hash(&view, &terms).unwrap()
    );
}

#[test]
fn repeating_the_command_changes_nothing_but_may_forbid_pauses() {
    let view = view();
    let terms = new_terms(&view, &args("deal --with b"), 5000).unwrap();
    let opened = view.with(with_group(&view, &terms, false).unwrap()).unwrap();
    assert_eq!(earlier_terms(&opened, &args("deal --with b")).unwrap(), terms);
    assert_eq!(with_group(&opened, &terms, false).unwrap(), opened.folder);
    for other in ["deal --with b,c", "deal --with b --nodes a-0,b-0", "group-1 --with b"] {
        let said = earlier_terms(&opened, &args(other)).unwrap_err().to_string();
        assert!(said.contains("with other terms"), "{other}: {said}");
    }
    let strict = opened.with(with_group(&opened, &terms, true).unwrap()).unwrap();
    assert!(
        !strict.known.groups["deal"]
            .spec
            .local
            .as_ref()
            .unwrap()
            .pause_for_restarts
    );
    assert_eq!(with_group(&strict, &terms, false).unwrap(), strict.folder);
}

#[test]
fn accepted_offer_replaces_no_group_in_the_folder() {
    let view = view();
    for (line, number, words) in [
        ("group-1 --with b", 5000, "another group named group-1"),
        ("deal --with b", 1000, "has the number 1000 too"),
    ] {
        let terms = new_terms(&view, &args(line), number).unwrap();
        let said = with_group(&view, &terms, false).unwrap_err().to_string();
        assert!(said.contains(words), "{said}");
    }
}

#[test]
fn name_of_a_group_cannot_choose_a_file_with_another_purpose() {
    let view = view();
    for (name, file) in [
        ("kustomization", "group-kustomization.yaml"),
        ("all", "group-all.yaml"),
        ("group-7", "group-7.yaml"),
    ] {
        let terms = new_terms(&view, &args(&format!("{name} --with b")), 5000).unwrap();
        let folder = with_group(&view, &terms, false).unwrap();
        assert_eq!(folder.file_of("Group", name).unwrap(), file);
    }
}
