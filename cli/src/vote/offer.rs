//! Formats an offer to open a private group for `approvals`.

use althing_planner::governance::tolerance::describe;
use althing_planner::name::AgencyName;

use crate::status::{GroupOffer, Platform};
use crate::terminal::paint::{Painter, Style};
use crate::terminal::wrap::{COLUMNS, field};

/// Formats an offer with everything that its id covers, followed by what the user can do about it.
pub(super) fn card(offer: &GroupOffer, platform: Platform, paint: Painter) -> String {
    let unwrapped = |label, text: &str| field(paint, label, text, usize::MAX);
    let field = |label, text: &str| field(paint, label, text, COLUMNS);
    let GroupOffer { id, group, .. } = offer;
    let mut text = format!("{} opens {group}\n", paint.paint(Style::Strong, &id.to_string()));
    let founders = listed(offer.founders.iter().map(|it| &it.agency));
    text += &field("title", &format!("Open the private group {group} for {founders}"));
    text += &field(
        "group",
        &format!("number {}, PBFT, block 0 at {}", offer.group_id, offer.timestamp),
    );
    let unknown = || "unknown here".to_owned();
    for founder in &offer.founders {
        let agency = &founder.agency;
        let account = founder.account.map_or_else(unknown, |it| format!("{it:#x}"));
        text += &field("seat", &format!("{agency}, weight 1, {account}"));
        for (node, id) in &founder.sealers {
            let id = id.map_or_else(unknown, |it| format!("{}…", it.short()));
            text += &field("sealer", &format!("{node} of {agency}, {id}"));
        }
    }
    text += &field(
        "rules",
        "only the founders may read, send and deploy; a change needs more than half of the seats",
    );
    if let Some(tolerance) = &offer.tolerance {
        text += &field("effect", &describe(tolerance));
    }
    text += &field("effect", &faults(offer));
    for founder in &offer.founders {
        for frozen in &founder.frozen_in {
            let agency = &founder.agency;
            let risk = format!("{agency} may have been expelled from {frozen}: its governance account is frozen there");
            text += &field("risk", &risk);
        }
    }
    let program = platform.program();
    if offer.is_accepted {
        text += &field(
            "waits",
            &format!("you have accepted; the others see the offer until {}", offer.expires),
        );
        return text + &unwrapped("undo", &format!("{program} open-group {group} --withdraw"));
    }
    let accepted = listed(offer.accepted_by.iter());
    let missing = listed(offer.missing());
    text += &field(
        "votes",
        &format!(
            "accepted by {accepted}; still to accept, until {}: {missing}",
            offer.expires
        ),
    );
    text + &match &offer.obstacle {
        Some(obstacle) => field("cannot", obstacle),
        None => unwrapped("do", &format!("{program} vote {id}")),
    }
}

fn faults(offer: &GroupOffer) -> String {
    match (offer.faults_tolerated, offer.is_accepted) {
        (0, true) => "the group tolerates no failed sealer".to_owned(),
        (0, false) => "the group tolerates no failed sealer; it pauses briefly when one of yours restarts, unless you accept with --no-pause"
            .to_owned(),
        (1, _) => "the group tolerates 1 failed sealer".to_owned(),
        (count, _) => format!("the group tolerates {count} failed sealers"),
    }
}

fn listed<'a>(names: impl Iterator<Item = &'a AgencyName>) -> String {
    Vec::from_iter(names.map(AgencyName::as_str)).join(", ")
}

#[cfg(test)]
mod tests {
    use althing_governance::ChangeRequest;
    use althing_planner::health::status::ObjectStatus;
    use althing_types::B256;
    use serde_json::json;

    use super::*;
    use crate::status::{NamespaceStatus, Observation};
    use crate::testing::proposal::{OWN, PARTNER, propose};
    use crate::testing::status::{first_group, node, observation};

    /// Returns the status of agency a, to which each of `senders` offers the same group.
    fn offered(senders: &[&str], obstacle: Option<&str>) -> NamespaceStatus {
        NamespaceStatus::of(&observed(senders, obstacle))
    }

    fn observed(senders: &[&str], obstacle: Option<&str>) -> Observation {
        let founders = ["a", "b", "c"].map(|it| json!({"agency": it, "sealers": [format!("{it}-0")]}));
        let terms = json!({"group": "deal", "groupId": 700, "timestamp": "2026-06-01T12:00:00Z", "founders": founders});
        let offer = json!({"terms": terms, "genesisHash": B256::repeat_byte(1), "obstacle": obstacle});
        let mut seen = observation(vec![node("a-0", Some(7), &["a-0"])]);
        for sender in senders {
            let status = json!({"object": {"agency": sender}, "conditions": [], "facts": {"offers": [offer]}});
            seen.statuses
                .push(serde_json::from_value::<ObjectStatus>(status).unwrap());
        }
        seen
    }

    #[test]
    fn founder_whose_account_is_frozen_is_a_risk() {
        let mut seen = observed(&["b"], None);
        let expelled = althing_types::Address::repeat_byte(3);
        let freeze = ChangeRequest::Frozen(expelled, true);
        propose(&mut seen, OWN, freeze.clone());
        seen.index.accounts.insert(AgencyName::new("b").unwrap(), expelled);
        let text = |seen: &Observation| card(&NamespaceStatus::of(seen).offers[0], Platform::Machine, Painter::OFF);
        assert!(!text(&seen).contains("risk"));
        let chain = seen.chains.get_mut(&first_group()).unwrap();
        chain.governance.vote_for_next(chain.now, PARTNER, freeze).unwrap();
        let text = text(&seen);
        assert!(text.contains("risk   b may have been expelled from group-1"), "{text}");
    }

    #[test]
    fn offer_that_two_founders_repeat_is_one_card_with_its_whole_id() {
        let status = offered(&["b", "c"], None);
        let [offer] = status.offers.as_slice() else {
            panic!("{:?}", status.offers)
        };
        let text = card(offer, Platform::Machine, Painter::OFF);
        let command = format!("althing vote {}\n", offer.id);
        for words in ["number 700", "c-0 of c", "accepted by b, c;", "--no-pause", &command] {
            assert!(text.contains(words), "{words} in {text}");
        }
        assert_eq!(status.offer(offer.id).as_ref(), Some(offer));
        assert_eq!(json!(offer)["kind"], "groupOffer");
        assert_eq!(status.restricted_to(&[first_group()].into()).offers, []);
    }

    #[test]
    fn offer_with_an_obstacle_shows_it_instead_of_the_command() {
        let status = offered(&["b"], Some("the number is taken"));
        let text = card(&status.offers[0], Platform::Machine, Painter::OFF);
        assert!(
            text.contains("the number is taken") && !text.contains("althing vote"),
            "{text}"
        );
    }
}
