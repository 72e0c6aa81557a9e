//! The declarative half as a whole: manifests in, plans out, carried out by an edge that is nothing but memory.
//!
//! These tests must pass in both editions. `ALTHING_TEST_EDITION` selects one; see `althing-test-edition`.

#![allow(clippy::unwrap_used, reason = "functions that tests share fail the test")]

mod access;
mod accounts;
mod agency_keys;
mod applicants;
mod backups;
mod bridges;
mod bundle_gossip;
mod bundles;
mod ca_keys;
mod checkpoints;
mod clients;
mod cluster;
mod disruption;
mod editions;
mod fix_point;
mod gate;
mod governance_keys;
mod group_bundles;
mod groups;
mod histories;
mod hsm;
mod in_force;
mod inherited_backups;
mod invited;
mod key_backups;
mod leases;
mod manifests;
mod mutations;
mod offers;
mod partners;
mod relayers;
mod requests;
mod restores;
mod revocations;
mod rollover;
mod rules;
mod sample;
mod size;
mod sovereign;
mod statuses;
mod stores;
mod successors;
mod support;
mod suspension;
mod tokens;
mod upgrades;
mod votes;

use althing_test_edition::Edition;

#[test]
fn the_sample_is_planned_in_the_sm_edition() {
    Edition::Sm.run_test("sample::the_four_agencies_are_planned_from_nothing_to_running_nodes");
}
