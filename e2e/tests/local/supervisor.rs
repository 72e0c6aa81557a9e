//! The supervisor that `althing up` leaves on a machine.

use std::time::Duration;

use althing_e2e::{Consortium, MACHINE_FUNCTIONS, Manifests, PATIENCE, Shell, until};
use althing_local_edge::LocalView;

use crate::room;

/// The time limit for one script.
const SCRIPT: Duration = Duration::from_secs(400);

async fn run(script: &str) -> String {
    let _room = room::enter().await;
    let mut shell = Shell::new().unwrap();
    for company in ["a", "b"] {
        shell.add_machine(company).unwrap();
    }
    let script = format!("{MACHINE_FUNCTIONS}cp -r deploy/samples/quickstart sample\n{script}");
    shell.run_commands(&script, SCRIPT).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn killed_node_returns_and_a_stopped_one_does_not() {
    run(r#"
althing up -f sample
althing doctor | grep 'nothing is wrong'
killed=$(node carrier-0); kill -KILL $killed
eventually '[ "$(node carrier-0)" != $killed ] && althing doctor'
# Only `up` applies an edit.
echo 'not: a manifest' >sample/mistake.yaml
killed=$(node exporter-0); kill -KILL $killed
eventually '[ "$(node exporter-0)" != $killed ] && althing doctor'
rm sample/mistake.yaml
althing stop importer-0
first=$(node bank-0); dead=$(supervisor); kill -KILL $dead
eventually '! runs $dead'
status 2>&1 | grep 'its supervisor is not running'
refused 'its supervisor is not running' althing doctor

# A reboot, with a service.
kill -KILL $first $(node carrier-0) $(node exporter-0)
(exec althing up --foreground >service.log 2>&1) & service=$!
trap 'kill $service' EXIT
eventually 'status | grep -E "^1 .* 3 of 4"'
status | grep -E '^importer-0 .*suspended'
refused 'already has a supervisor' althing up --foreground

# The service starts what commands ask for.
althing restart importer-0
[ $(parent $(node importer-0)) = $service ]
althing stop importer-0
althing down >down.txt 2>&1
! grep zombies down.txt || exit 1
refused 'althing down has stopped all nodes' althing doctor
kill $service; wait $service
(exec althing up --foreground >service.log 2>&1) & service=$!
eventually 'grep "althing down has stopped the nodes" service.log'
[ -z "$(ls "$ALTHING_STATE"/*/processes)" ]
althing up
[ $(parent $(node bank-0)) = $service ]
first=$(node bank-0); kill $service; wait $service; trap - EXIT
runs $first
"#)
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn copy_starts_and_signs_nothing_until_it_is_adopted() {
    run(r#"
althing up -f sample
first=$(node bank-0)
cp -a "$ALTHING_STATE" copy || true
trap 'althing down --state copy' EXIT
refused 'is a copy' althing up --state copy
refused 'is a copy' althing restart bank-0 --state copy
refused 'is a copy' althing token create reader --as bank --state copy
refused 'this is a copy' althing doctor --state copy
refused 'forks the ledger' althing adopt --state copy
refused 'the original still runs' althing adopt --original-stopped --state copy
althing down --state copy
runs $first && runs $(supervisor)

althing down
rm -r copy; cp -a "$ALTHING_STATE" copy
refused 'votes that the copy does not know' althing adopt --original-stopped --state copy
althing adopt --original-stopped --keep-data --state copy
althing up --state copy
althing doctor --state copy

# Last night's state is put back in place, by new files and by overwriting.
althing down --state copy; tar cf night.tar copy/quickstart
althing up --state copy; althing down --state copy
mkdir night; tar xf night.tar -C night; cp -a night/copy/quickstart/. copy/quickstart
refused 'earlier state of its files was put back' althing up --state copy
rm -r copy/quickstart; tar xf night.tar
althing down --state copy
refused 'earlier state of its files was put back' althing up --state copy
"#)
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn node_that_crashes_at_every_start_is_named_and_retried_slowly() {
    let said = run(r#"
printf '#!/bin/sh\nif [ -e crash ]; then echo x >>starts; echo "althing-node: planted" >&2; exit 1; fi\nexec %s "$@"\n' \
  "$(readlink -f "$(command -v althing)")-node" >althing-node
chmod +x althing-node
althing up -f sample --node-binary althing-node
folder=$(echo "$ALTHING_STATE"/*/nodes/carrier-0)
touch $folder/crash; began=$SECONDS; kill -KILL $(node carrier-0)
eventually '(althing doctor || true) | grep "carrier-0: it keeps crashing"'
refused 'planted' althing doctor carrier-0
echo "starts: $(wc -l <$folder/starts) in $((SECONDS - began)) s"
[ $((1 << ($(wc -l <$folder/starts) - 1))) -le $((SECONDS - began + 2)) ]
# The others are still looked after.
killed=$(node exporter-0); kill -KILL $killed
eventually 'runs "$(node exporter-0)" && [ "$(node exporter-0)" != $killed ]'
# A replaced program is no reason to restart a node.
first=$(node bank-0); cp althing-node new; echo '# newer' >>new; mv new althing-node
eventually '(althing doctor || true) | grep "althing-node has changed"'
[ $(node bank-0) = $first ]
"#)
    .await;
    assert!(said.contains("starts: "), "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn certificates_are_renewed_for_a_new_time_only_once_it_is_accepted() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let consortium = Consortium::start_with_clock(&Manifests::uniform(1, 1)).await?;
    let view = LocalView::new(&consortium.state());
    let file = consortium.member(0)?.folder.join("conf/node.crt");
    let before = std::fs::read(&file)?;
    consortium.set_ahead(300)?;
    let is_noticed = || async { view.supervisor().is_some_and(|it| it.clock_jump.is_some()) };
    until("the supervisor notices the jump", PATIENCE, is_noticed).await?;
    assert_eq!(std::fs::read(&file)?, before);

    // Without the earlier reading, the time counts as having passed.
    std::fs::remove_file(view.layout().clock())?;
    let is_renewed = || async { std::fs::read(&file).is_ok_and(|it| it != before) };
    until("the renewal", PATIENCE, is_renewed).await
}

#[tokio::test(flavor = "multi_thread")]
async fn two_companies_get_a_second_group_and_down_asks_before_it_stalls_the_other() {
    run(r#"
a init trade --agency a --nodes 1 -f a
a invite b -f a
b join b-invitation.yaml -f b
a admit b-application.yaml -f a
a accept group-1-welcome.yaml --phrase "$(cat a/founding-phrase.txt)" --no-wait -f a
b accept group-1-welcome.yaml --phrase "$(cat a/founding-phrase.txt)" -f b
tee a/rates.yaml >b/rates.yaml <<END
apiVersion: althing.dev/v1alpha1
kind: Group
metadata: {name: rates}
spec:
  consortium: trade
  groupId: 2
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    sealers: [a-0, b-0]
    committee: {seats: [{agency: a}, {agency: b}], threshold: 50}
END
a up -f a --timeout 2
b up -f b
refused 'the other agencies cannot make blocks' a down
a status | grep -E '^2 +rates .* 2 of 2'
"#)
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn service_of_another_version_is_named_and_given_no_work() {
    run(r#"
althing up -f sample
(exec althing up --foreground >service.log 2>&1) & service=$!
trap 'kill -KILL $service' EXIT
eventually '[ "$(supervisor)" = $service ] && althing doctor'
kill -STOP $service
sed -i 's/"version": "[^"]*"/"version": "0.0.9"/' "$ALTHING_STATE/supervisor.json"
applied=$(cksum "$ALTHING_STATE"/*/applied.json)
sed -i '0,/^spec:/s//spec:\n  settings: {log.level: debug}/' sample/nodes.yaml
refused 'is of version 0.0.9' althing up -f sample
doctor | grep 'version 0.0.9'
[ "$(cksum "$ALTHING_STATE"/*/applied.json)" = "$applied" ]
"#)
    .await;
}

/// It needs root, for a small file system in a mount namespace of its own.
#[tokio::test(flavor = "multi_thread")]
async fn full_disk_is_named_and_loses_nothing() {
    let script = r#"
mkdir disk; mount -t tmpfs -o size=1500m none disk
export ALTHING_STATE=$PWD/disk/state
trap 'rm -f disk/filler; althing down --yes' EXIT
althing up -f sample
keys() { find "$ALTHING_STATE"/*/identities -name key.pem | sort | xargs cat | cksum; }
ticks() { awk '{ print $14 + $15 }' /proc/$(supervisor)/stat; }
before=$(keys) first=$(supervisor) killed=$(node carrier-0)
cat /dev/zero >disk/filler || true
kill -KILL $killed
began=$SECONDS used=$(ticks)
eventually 'doctor | grep "No space left"'
doctor | grep 'disk is full'
# A supervisor that spins would use a whole core, which is 100 ticks a second.
eventually '[ $((SECONDS - began)) -ge 10 ]'
[ $(($(ticks) - used)) -lt $((30 * (SECONDS - began))) ]
rm disk/filler
eventually 'status | grep -E "^1 .* 4 of 4"'
[ "$(keys)" = "$before" ] && [ $(supervisor) = $first ]
"#;
    run(&format!(
        "cat >inner.sh <<'END'\n{MACHINE_FUNCTIONS}{script}END\nunshare --mount bash -e -u -o pipefail -x inner.sh"
    ))
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn founding_commands_do_not_undo_down() {
    run(r#"
a init grain --agency farm -f farm
a invite mill -f farm
b join mill-invitation.yaml -f mill
a down --yes
a admit mill-application.yaml -f farm
a accept group-1-welcome.yaml --phrase "$(cat farm/founding-phrase.txt)" --no-wait -f farm
(a status || true) 2>&1 | grep 'no node runs'
# Waiting for the welcome file is one finding.
[ $(b doctor | grep -c '^warning') = 1 ]
a up --timeout 1 || true
b accept group-1-welcome.yaml --phrase "$(cat farm/founding-phrase.txt)" -f mill
"#)
    .await;
}

/// It needs root, to be refused.
#[tokio::test(flavor = "multi_thread")]
async fn root_leaves_another_users_state_directory_alone() {
    run(r#"
install -d -o 65532 theirs
refused 'belongs to the user with id 65532' althing up -f sample --state theirs
[ -z "$(ls theirs)" ]
"#)
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn doctor_reports_an_outdated_change_number() {
    run(r#"
echo '  agreed: {systemConfig: [{key: tx_count_limit, value: "2000", change: 1}]}' >>sample/groups.yaml
althing up -f sample
sed -i 's/"2000"/"3000"/' sample/groups.yaml
althing up -f sample
doctor | tr -s ' \n' ' ' | grep 'set change to 2'
"#)
    .await;
}
