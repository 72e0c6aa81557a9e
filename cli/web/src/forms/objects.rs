//! The forms for a new Node and a new Group.

use althing_crds::v1alpha1::{Group, GroupSpec, Node, NodeSpec, NodeStorage};
use althing_planner::governance::SealerTolerance;
use althing_planner::governance::tolerance::{Shares, unaccepted};
use althing_planner::name::{GroupName, NodeName};
use althing_types::genesis::ConsensusKind;
use maud::html;
use serde_json::json;

use super::controls::{Filled, Proposal, Refusal, boxes, named, number, select, text};
use super::draft::Sources;
use crate::change::{self, Consequences, Power};
use crate::context::Context;
use crate::t;
use crate::ui::Tone;

const PROTOCOLS: [(&str, ConsensusKind); 3] = [
    ("PBFT", ConsensusKind::Pbft),
    ("Raft", ConsensusKind::Raft),
    ("Aura", ConsensusKind::Aura),
];
/// The number of sealers that the new-group form preselects. Four is the fewest that tolerate one failure under every
/// consensus protocol.
const FIRST_SEALERS: usize = 4;

/// Returns a form field's submitted value, or the default `proposal` if the URL lacks the field. A submitted empty
/// value stays empty.
fn value<'a>(cx: &'a Context, name: &'a str, proposal: &'a str) -> &'a str {
    cx.address.query.all(name).next().map_or(proposal, str::trim)
}

fn name_rule(cx: &Context) -> String {
    t!(
        cx,
        "Up to 40 lower-case letters, digits and hyphens.",
        "最多 40 个字符：小写字母、数字和连字符。"
    )
}

fn bad_name(cx: &Context) -> String {
    t!(
        cx,
        "A name has 1 to 40 lower-case letters, digits and hyphens. It begins with a letter, and does not end with a hyphen.",
        "名称由 1 至 40 个小写字母、数字和连字符组成，以字母开头，且不能以连字符结尾。"
    )
}

/// Returns the `metadata.namespace` for a new object, copied from the Consortium. It is `None` if the Consortium has
/// none, so that the manifests can still be applied to any namespace.
fn namespace(sources: &Sources<'_>) -> Option<String> {
    sources
        .manifests
        .consortiums
        .values()
        .next()?
        .metadata
        .namespace
        .clone()
}

pub(super) fn node(cx: &Context, sources: &Sources<'_>) -> Filled {
    let own = sources
        .manifests
        .agencies
        .iter()
        .filter(|(_, it)| it.spec.external.is_none());
    let agencies: Vec<_> = own.map(|(name, _)| name.as_str()).collect();
    let mut names = (sources.manifests.nodes.len()..).map(|it| format!("node-{it}"));
    let free = names.find(|it| cx.status.node(it).is_none()).unwrap_or_default();
    let name = value(cx, "name", &free);
    let agency = value(cx, "agency", agencies.first().copied().unwrap_or_default());
    let size = value(cx, "size", "");
    let controls = html! {
        (text(t!(cx, "Name", "名称"), "name", name, name_rule(cx)))
        (select(t!(cx, "Agency", "机构"), "agency", agency, agencies.iter().map(named)))
        (text(t!(cx, "Size of its volume", "存储卷大小"), "size", size, t!(cx, "On a cluster; 10Gi if empty.", "用于集群；留空则为 10Gi。")))
    };
    let propose = || -> Result<Proposal, Refusal> {
        let name = NodeName::new(name).map_err(|_| bad_name(cx))?;
        if cx.status.node(name.as_str()).is_some() {
            return Err(t!(cx, "There is a node {name} already.", "节点 {name} 已存在。").into());
        }
        if !agencies.contains(&agency) {
            return Err(t!(cx, "Choose an agency of this namespace.", "请选择本命名空间的机构。").into());
        }
        let mut object = Node::new(name.as_str(), NodeSpec::of(agency));
        object.metadata.namespace = namespace(sources);
        object.spec.storage = (!size.is_empty()).then(|| NodeStorage {
            size: Some(size.to_owned()),
            ..NodeStorage::default()
        });
        let mut consequences = Consequences::default();
        let certified = t!(
            cx,
            "{name} gets a key, and a certificate from {agency}.",
            "{name} 将获得密钥，以及由 {agency} 签发的证书。"
        );
        consequences.say(Tone::Info, certified);
        let free = t!(
            cx,
            "It starts as a free node, which is in no group. No quorum changes, and no vote is needed.",
            "它以游离节点启动，不影响法定人数，也无需投票。"
        );
        consequences.say(Tone::Good, free);
        Ok(Proposal {
            draft: sources.add("Node", name.as_str(), &object)?,
            consequences,
            afterwards: html! { a href={ "/make/role?node=" (name.as_str()) } { (t!(cx, "Give it a role in a group.", "为它在群组中分配角色。")) } },
        })
    };
    Filled {
        controls,
        outcome: propose(),
    }
}

/// The unvalidated input of the form for a new Group.
struct GroupFields<'a> {
    name: &'a str,
    id: &'a str,
    protocol: &'a str,
    sealers: Vec<&'a str>,
    seats: Vec<&'a str>,
    threshold: &'a str,
}

pub(super) fn group(cx: &Context, sources: &Sources<'_>) -> Filled {
    let manifests = sources.manifests;
    let query = &cx.address.query;
    let declared = manifests.groups.values().map(|it| i64::from(it.spec.group_id));
    let highest = declared
        .chain(cx.status.groups.iter().map(|it| i64::from(it.id.get())))
        .max();
    let id = (highest.unwrap_or_default() + 1).to_string();
    let name = format!("group-{id}");
    // Unticked check boxes submit nothing, so the field `name` is used to detect that the form was submitted.
    let (sealers, seats) = if query.all("name").next().is_some() {
        (query.all("sealer").collect(), query.all("seat").collect())
    } else {
        let first = || manifests.nodes.iter().take(FIRST_SEALERS);
        let agencies = manifests.agencies.keys().map(|it| it.as_str());
        let owners = agencies.filter(|agency| first().any(|(_, it)| it.spec.agency == *agency));
        (first().map(|(name, _)| name.as_str()).collect(), owners.collect())
    };
    let fields = GroupFields {
        name: value(cx, "name", &name),
        id: value(cx, "id", &id),
        protocol: value(cx, "protocol", "PBFT"),
        threshold: value(cx, "threshold", "50"),
        sealers,
        seats,
    };
    let controls = html! {
        div.pair {
            (text(t!(cx, "Name", "名称"), "name", fields.name, name_rule(cx)))
            (number(t!(cx, "Number", "编号"), "id", fields.id, [1, 32_767], t!(cx, "One that no group has had.", "须从未被其他群组使用。")))
        }
        (boxes("radio", t!(cx, "Consensus", "共识协议"), "protocol", &[fields.protocol], PROTOCOLS.map(|(name, _)| named(name))))
        (boxes("checkbox", t!(cx, "Sealers", "共识节点"), "sealer", &fields.sealers, manifests.nodes.keys().map(named)))
        (boxes("checkbox", t!(cx, "Seats of the committee", "委员会席位"), "seat", &fields.seats, manifests.agencies.keys().map(named)))
        (number(t!(cx, "Threshold", "阈值"), "threshold", fields.threshold, [50, 99], t!(cx, "A change needs more than this percentage of the votes.", "变更所得票数须超过此百分比。")))
    };
    Filled {
        controls,
        outcome: propose_group(cx, sources, &fields),
    }
}

fn propose_group(cx: &Context, sources: &Sources<'_>, fields: &GroupFields<'_>) -> Result<Proposal, Refusal> {
    let manifests = sources.manifests;
    let name = GroupName::new(fields.name).map_err(|_| bad_name(cx))?;
    if manifests.groups.contains_key(&name) || cx.status.groups.iter().any(|it| it.name.as_ref() == Some(&name)) {
        return Err(t!(cx, "There is a group {name} already.", "群组 {name} 已存在。").into());
    }
    let (Ok(id), Ok(threshold)) = (fields.id.parse::<u16>(), fields.threshold.parse::<u8>()) else {
        return Err(t!(
            cx,
            "The number is 1 to 32767, and the threshold 50 to 99.",
            "编号为 1 至 32767，阈值为 50 至 99。"
        )
        .into());
    };
    // Check the id against the running groups, because one created with `generateGroup` has no manifest.
    if let Some(other) = cx
        .status
        .groups
        .iter()
        .find(|it| it.id.get().to_string() == id.to_string())
    {
        return Err(t!(
            cx,
            "{it} has the number {id} already.",
            "编号 {id} 已被 {it} 使用。",
            it = other.label()
        )
        .into());
    }
    let protocol = PROTOCOLS.iter().find(|(name, _)| *name == fields.protocol);
    let (protocol, kind) = *protocol.ok_or_else(|| t!(cx, "Choose a consensus protocol.", "请选择共识协议。"))?;
    // Select from the manifests, so that unknown or repeated names in the URL are ignored.
    let sealers: Vec<_> = manifests
        .nodes
        .iter()
        .filter(|(name, _)| fields.sealers.contains(&name.as_str()))
        .collect();
    let seats: Vec<_> = manifests
        .agencies
        .keys()
        .filter(|name| fields.seats.contains(&name.as_str()))
        .collect();
    let owner = sealers
        .first()
        .and_then(|(_, it)| manifests.agencies.get(it.spec.agency.as_str()));
    let owner = owner.ok_or_else(|| t!(cx, "Choose at least one sealer.", "请至少选择一个共识节点。"))?;
    let committee =
        json!({"seats": seats.iter().map(|it| json!({"agency": it})).collect::<Vec<_>>(), "threshold": threshold});
    let spec = json!({
        "consortium": owner.spec.consortium,
        "groupId": id,
        "genesis": {
            // Midnight is in the past for every clock, and the same for the page and its download.
            "timestamp": cx.now.strftime("%Y-%m-%dT00:00:00Z").to_string(),
            "sealers": sealers.iter().map(|(name, _)| name).collect::<Vec<_>>(),
            "consensus": {"type": protocol, "stepDuration": (kind == ConsensusKind::Aura).then_some("2s")},
            "committee": (!seats.is_empty()).then_some(committee),
            "predeploys": ["Multicall3", "Create2"],
        },
    });
    let spec: GroupSpec = serde_json::from_value(spec).map_err(anyhow::Error::from)?;
    let by_agency = Shares::of_genesis(&spec.genesis, manifests).tolerance();
    let mut object = Group::new(name.as_str(), spec);
    object.metadata.namespace = namespace(sources);

    let mut consequences = Consequences::default();
    let count = sealers.len();
    let faults = kind.fault_model().faults_tolerated(sealers.len());
    consequences.sealers(cx, None, SealerTolerance { sealers: count, faults });
    if kind == ConsensusKind::Raft {
        let trusting = t!(
            cx,
            "Raft trusts every sealer: one that lies can fork the ledger.",
            "Raft 信任每个共识节点：一个作恶节点即可使账本分叉。"
        );
        consequences.say(Tone::Warning, trusting);
    }
    if seats.is_empty() {
        let open = t!(
            cx,
            "Without a committee any account can change the group, and it can never get one.",
            "没有委员会时，任何账户都能变更该群组，且之后无法设立委员会。"
        );
        consequences.say(Tone::Bad, open);
    } else {
        let power = Power {
            seats: seats.iter().map(|it| (it.to_string(), 1)).collect(),
            majority: change::majority(seats.iter().map(|_| &1), threshold.into()),
        };
        consequences.committee(cx, None, &power);
    }
    for (tone, text) in crate::tolerance::describe(cx, &by_agency, &unaccepted(&by_agency, &[])) {
        consequences.say(tone, text);
    }
    consequences.say(
        Tone::Info,
        t!(
            cx,
            "A genesis cannot be changed once it is applied.",
            "创世配置一经应用便不可更改。"
        ),
    );
    let afterwards = if sealers.iter().any(|(_, it)| it.spec.external.is_some()) {
        t!(
            cx,
            "The agencies of the other sealers apply the same Group. It starts when all have confirmed the hash of its genesis.",
            "其他共识节点所属的机构应用同一份群组清单。各方确认创世哈希后，群组才会启动。"
        )
    } else {
        t!(
            cx,
            "Its sealers start the group within seconds, without a restart.",
            "共识节点将在数秒内启动该群组，无需重启。"
        )
    };
    Ok(Proposal {
        draft: sources.add("Group", name.as_str(), &object)?,
        consequences,
        afterwards: html! { (afterwards) },
    })
}
