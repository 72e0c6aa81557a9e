//! The cases, one file a subject.

mod agencies;
mod api_faults;
mod authority;
mod backups;
mod break_in;
mod bridge;
mod canary;
mod cert_manager;
mod certificates;
mod clock;
mod companies;
mod consortium;
mod copies;
mod decisions;
mod deletion;
mod demo;
mod disaster;
mod documents;
mod drift;
mod drills;
mod encryption;
mod founders;
mod genesis;
mod groups;
mod home_chain;
mod hostile;
mod hsm;
mod interrupted;
mod invitations;
mod issuer;
mod keys;
mod kubectl;
mod leases;
mod links;
mod machine;
mod misoperations;
mod mistakes;
mod mixed;
mod moving_state;
mod neighbours;
mod outages;
mod passthrough;
mod placement;
mod platform;
mod points;
mod programs;
mod protocols;
mod refusals;
mod registry;
mod relay;
mod revocation;
mod rollout;
mod rotation;
mod scene;
mod sdk;
mod seed_000;
mod shared_console;
mod sovereign;
mod stores;
mod tenants;
mod tokens;
mod turns;
mod upgrades;
mod verification;
mod volumes;
mod votes;
mod waiting;
mod web;
mod workload_identity;
mod year;

use althing_e2e::cluster::NamedCase;

/// The case that an async function `fn(Case) -> anyhow::Result<()>` is, under its own name.
macro_rules! case {
    ($run:path) => {
        NamedCase {
            name: stringify!($run),
            run: |case| Box::pin($run(case)),
            alone: false,
        }
    };
}

/// As `case!`, for one that no other case may run beside: it stops programs of the cluster.
macro_rules! alone {
    ($run:path) => {
        NamedCase {
            alone: true,
            ..case!($run)
        }
    };
}

/// Every case, in the order in which they start.
pub(crate) fn all() -> Vec<NamedCase> {
    let mut cases = vec![
        // The longest, so that none of them is waited for alone.
        case!(interrupted::a_kill_at_every_write_ends_where_an_undisturbed_run_ends),
        case!(interrupted::a_refusal_of_every_write_ends_where_an_undisturbed_run_ends),
        case!(mistakes::a_wrong_manifest_is_reported_and_can_be_taken_back),
        case!(seed_000::seed_000_sm_between_four_agencies_runs_on_bundles),
        // These mostly wait: beside the longest they leave the processors to them, and at the end they would leave them idle.
        case!(waiting::object_waits_when_its_reference_is_missing),
        case!(waiting::an_image_that_cannot_be_pulled_is_named_and_replaced),
        case!(waiting::a_volume_that_cannot_bind_is_named_and_made_again),
        case!(waiting::a_node_that_finds_no_room_says_so_though_its_claim_waits),
        case!(waiting::pod_over_quota_is_reported_and_starts_when_allowed),
        case!(waiting::a_certificate_that_does_not_chain_is_refused_until_it_does),
        case!(waiting::a_genesis_that_differs_from_its_pin_starts_nothing),
        case!(waiting::invalid_object_is_refused_with_the_accepted_values),
        case!(waiting::kubectl_wait_waits_for_what_is_ready),
        case!(api_faults::calls_that_fail_in_every_way_are_tried_again),
        case!(api_faults::an_api_server_that_only_refuses_is_waited_for),
        case!(api_faults::a_watch_that_drops_or_goes_deaf_is_taken_up_again),
        case!(api_faults::operators_with_stale_caches_never_make_a_second_key),
        case!(certificates::a_lost_certificate_is_issued_again_under_the_same_key),
        case!(certificates::certificates_are_renewed_in_time_while_blocks_go_on),
        case!(agencies::every_agency_s_operator_works_in_its_own_namespace_alone),
        case!(agencies::operators_whose_namespaces_overlap_do_not_fight),
        // The others. Those with further clusters or many operators stand apart: side by side they starve each other.
        case!(outages::lost_or_drained_machines_and_a_restored_store_stop_no_group),
        // Far from the other case of these pages, which needs the same namespaces.
        case!(documents::five_commands_found_a_group_and_seven_add_a_laptop),
        case!(registry::registrar_without_nodes_rolls_over_and_revokes_agency),
        case!(misoperations::quorum_holds_and_node_heals_when_one_node_is_disturbed),
        case!(misoperations::operator_reports_mistakes_that_heal_without_restart),
        case!(points::changes_survive_kills_and_partitions_at_random_points),
        case!(leases::two_agencies_that_each_restart_one_of_four_sealers_at_once),
        case!(revocation::revocation_disconnects_and_votes_sealer_out_first),
        case!(genesis::genesis_mismatch_blocks_group_and_names_field),
        case!(moving_state::raft_group_with_tables_continues_as_a_pbft_group),
        case!(rotation::a_chain_key_rolls_over_without_a_lost_session_or_transaction),
        case!(seed_000::seed_000_between_four_agencies_runs_on_bundles),
        case!(sdk::java_in_another_namespace_needs_only_the_secret),
        case!(keys::a_missing_key_stalls_its_node_alone_and_is_never_made_again),
        case!(keys::node_abstains_until_safe_when_ledger_is_lost),
        case!(keys::two_operators_at_once_never_make_a_second_key),
        case!(keys::a_replica_that_takes_over_in_the_middle_makes_no_second_key),
        case!(decisions::consortium_admits_opens_a_group_expels_and_lets_leave_through_git),
        case!(founders::founder_that_accepts_too_late_is_dropped),
        case!(founders::founder_replaces_a_genesis_that_the_registrar_never_signed),
        case!(founders::sixth_company_joins_after_all_founding_nodes_are_gone),
        case!(mixed::company_on_a_machine_needs_nobody_and_returns_from_its_bucket),
        case!(verification::backups_are_verified_rehearsed_and_restored_to_a_height),
        case!(drills::rehearsal_serves_the_restored_ledger_and_changes_nothing),
        case!(drills::staging_has_the_state_of_production_and_never_its_ids),
        case!(votes::a_role_declared_in_a_manifest_is_voted_for_and_carried_out),
        case!(seed_000::seed_000_between_agencies_on_two_clusters_runs_on_files),
        case!(stores::node_moves_into_a_store_and_back_while_blocks_go_on),
        case!(deletion::node_keeps_identity_and_ledger_when_recreated),
        case!(deletion::the_deletion_policy_decides_about_key_and_volume),
        case!(deletion::deleted_group_and_consortium_leave_records_and_keys),
        case!(deletion::namespace_is_deleted_with_or_without_operator),
        case!(disaster::five_disasters_each_lose_at_most_a_minute),
        case!(disaster::namespace_deleted_at_a_random_moment_is_restored),
        case!(disaster::namespace_with_cert_manager_as_issuer_is_restored),
        case!(bridge::applied_bridge_carries_a_deposit_and_a_withdrawal),
        case!(links::relayer_of_the_operator_settles_a_deal),
        case!(demo::example_application_completes_a_shipment),
        case!(hsm::a_consortium_in_hsms_works_and_its_keys_are_found_nowhere),
        case!(hsm::running_agencies_move_their_keys_into_hsms),
        case!(hsm::a_node_returns_after_its_signer_is_killed_or_frozen),
        case!(break_in::intruder_is_locked_out_under_load_with_an_hsm_and_the_shared_console),
        case!(drift::drift_is_repaired_soon_and_without_a_restart),
        case!(rollout::a_changed_image_rolls_one_node_at_a_time),
        case!(rollout::the_leader_is_restarted_last),
        case!(rollout::a_group_without_a_fault_to_spare_waits_for_its_pause),
        case!(rollout::a_broken_image_stops_after_one_pod),
        case!(upgrades::upgrade_stops_at_a_restart_and_passes_a_mirror_policy),
        case!(upgrades::suspended_node_and_consortium_keep_their_ledgers),
        case!(upgrades::budget_opens_for_a_machine_that_karpenter_finds_drifted),
        case!(rollout::another_operator_restarts_no_pod),
        case!(rollout::a_drain_opens_one_budget_at_a_time),
        case!(protocols::raft_survives_a_vote_a_rollout_and_a_killed_leader),
        case!(protocols::aura_survives_a_vote_a_rollout_and_a_killed_leader),
        case!(home_chain::home_chain_has_four_peers_each_and_seals_in_turn),
        case!(documents::documented_start_join_rotation_and_revocation_work),
        case!(clock::fast_clock_issues_nothing_and_locks_no_successor_out),
        case!(turns::a_restart_that_a_person_asks_for_waits_for_its_turn),
        case!(turns::a_pod_stays_when_admission_would_refuse_its_successor),
        case!(turns::pod_stays_when_a_write_for_its_restart_is_refused),
        case!(turns::a_stopped_group_goes_on_when_the_old_volume_is_bound_again),
        case!(turns::a_node_whose_claim_is_being_deleted_is_not_restarted),
        case!(neighbours::restart_goes_on_when_allow_eviction_is_forgotten),
        case!(volumes::volume_that_is_a_folder_is_reported_as_unable_to_grow),
        case!(volumes::volume_that_is_short_of_space_grows_under_its_node),
        case!(neighbours::group_goes_on_when_an_allow_list_omits_a_sealer),
        case!(neighbours::node_is_repaired_when_a_new_group_names_a_missing_sealer),
        case!(neighbours::node_stays_ready_when_a_new_node_wants_its_service_s_name),
        case!(companies::group_recovers_when_a_company_never_returns),
        case!(companies::company_is_told_when_it_is_voted_out),
        case!(companies::joiner_is_a_sealer_again_after_a_restore),
        case!(backups::deleted_namespace_returns_from_git_s3_and_its_keys),
        case!(backups::intruders_backup_adds_no_key_and_new_backups_begin),
        case!(encryption::key_of_a_disk_is_awaited_and_rotated_in_its_secret),
        case!(encryption::node_logs_in_to_vault_and_is_not_restarted_while_it_is_sealed),
        case!(companies::identities_return_when_a_backup_is_restored),
        case!(copies::copies_leave_the_original_and_its_bucket_unchanged),
        case!(copies::copy_from_before_the_first_block_starts_no_group),
        case!(companies::copy_of_keys_that_were_just_generated_is_recognised),
        case!(issuer::renewed_secret_rolls_over_and_a_wrong_one_holds_only_itself),
        case!(issuer::keys_under_a_passphrase_run_and_an_agency_gets_a_new_key),
        case!(placement::node_runs_with_the_ids_that_openshift_assigns),
        case!(placement::sealers_wait_for_a_machine_and_work_with_narrow_egress),
        case!(platform::node_runs_when_policies_demand_labels),
        // Far from the other case with a second cluster, for which it would wait.
        case!(passthrough::two_clusters_found_a_ledger_behind_one_address_each),
        case!(tokens::pod_reads_with_its_projected_token),
        case!(workload_identity::node_backs_up_with_a_role_and_its_projected_token),
        case!(tenants::foreign_objects_are_refused_until_they_consent),
        case!(tenants::guarded_fields_need_a_second_right),
        case!(tenants::neighbour_is_served_when_an_object_cannot_be_parsed),
        case!(tenants::stateful_set_is_refused_when_it_could_fail_a_list),
        case!(tenants::neighbour_is_served_when_a_role_is_missing),
        case!(tenants::leader_ends_when_it_may_not_renew_the_lease),
        case!(hostile::an_administrator_of_one_namespace_gets_nothing_of_another),
        case!(kubectl::status_doctor_and_bundle_say_what_a_person_needs),
        case!(programs::both_programs_report_the_same_faults),
        case!(web::a_viewer_sees_the_consortium_and_votes_nothing),
        case!(shared_console::people_sign_in_and_see_the_groups_of_their_claims),
        case!(groups::group_is_served_when_another_has_no_quorum),
        case!(groups::a_new_group_over_running_nodes_restarts_nobody),
        case!(groups::the_hash_of_a_genesis_is_told_and_may_be_pinned_once),
        case!(groups::somebody_else_s_node_is_dialled_and_never_run),
        case!(groups::a_volume_grows_under_a_running_node),
        case!(machine::a_pod_with_a_claim_writes_to_its_volume),
        case!(machine::a_claim_grows),
        case!(machine::a_headless_service_s_name_is_that_of_its_pods),
        case!(machine::logs_and_exec_reach_a_pod),
        case!(machine::a_privileged_pod_is_refused_in_a_restricted_namespace),
        case!(machine::a_changed_secret_reaches_a_running_pod),
        case!(machine::a_pod_is_dialled_from_the_machine),
        case!(refusals::schema_refusal_names_the_accepted_values),
        // It needs the cluster of several machines, which another case uses too.
        alone!(machine::policy_admits_a_labelled_pod_of_another_machine),
        alone!(stores::two_sealers_on_stores_go_on_when_a_machine_dies),
        alone!(machine::pods_go_on_while_the_api_server_is_killed_and_comes_back),
    ];
    // `make year` and `make soak` each select one of these, and say how long it lasts.
    if std::env::var_os(year::MINUTES).is_some() {
        cases.extend([
            case!(year::mistakes::a_random_year_loses_no_transaction_and_stops_no_group),
            case!(year::soak::release_survives_load_and_faults_with_all_features),
        ]);
    }
    cases
}
