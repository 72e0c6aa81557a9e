//! The cases, one file a way to install.

mod argocd;
mod git;
mod helm;
mod platform;
mod release;
mod sample;
mod tutorials;

use althing_e2e::cluster::NamedCase;

use crate::site::{Form, Site};

/// The case that an async function `fn(&Site) -> anyhow::Result<()>` is, under its own name.
macro_rules! case {
    ($run:path) => {
        case!($run, Form::Hosted)
    };
    ($run:path, $form:expr) => {
        NamedCase {
            name: stringify!($run),
            run: |case| {
                Box::pin(async move {
                    let site = Site::begin(&case, $form).await?;
                    let ended = $run(&site).await;
                    site.end(ended).await
                })
            },
            alone: true,
        }
    };
}

/// Selects other cases than the ordinary ones: those of a third-party program, or of a release. `scripts/e2e.sh` sets it.
const PEER: &str = "ALTHING_E2E_PEER";

/// The cases, in the order in which they run: the rounds by kubectl first, whose objects the others are held to.
pub(crate) fn all() -> Vec<NamedCase> {
    match std::env::var(PEER).as_deref() {
        Err(_) => {
            let round = case!(sample::sample_is_ready_and_seals_within_three_minutes);
            let mut cases = vec![round; sample::rounds()];
            cases.extend([
                case!(sample::an_operator_of_one_namespace_does_the_same, Form::Namespaced),
                case!(
                    platform::sample_is_used_when_a_platform_enforces_rules,
                    Form::Namespaced
                ),
                case!(helm::helm_4_release_lifecycle_leaves_ledgers_untouched),
                case!(tutorials::tutorials_work_in_the_order_of_the_book),
            ]);
            cases
        }
        Ok("helm3") => vec![case!(
            helm::helm_3_does_the_same_with_an_operator_of_one_namespace,
            Form::Namespaced
        )],
        Ok("flux") => vec![
            case!(git::flux_syncs_repairs_prunes_and_reverts_from_a_git_repository),
            case!(
                git::flux_syncs_and_repairs_with_an_operator_of_one_namespace,
                Form::Namespaced
            ),
        ],
        Ok("argocd") => vec![
            case!(argocd::commits_are_applied_despite_a_stopped_node_a_refusal_and_an_open_vote),
            case!(argocd::ledgers_keep_running_when_applications_are_deleted),
        ],
        Ok("release") => vec![
            case!(release::archive_runs_the_first_tutorial_in_a_clean_debian),
            case!(release::archive_runs_the_example_application),
            case!(release::install_script_refuses_a_damaged_archive),
            case!(release::packaged_charts_and_images_run_the_kubernetes_tutorial),
        ],
        Ok(other) => panic!("{PEER}={other}: accepted are helm3, flux, argocd and release"),
    }
}
