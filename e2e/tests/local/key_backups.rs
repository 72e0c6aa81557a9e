//! Key backups and restores on one machine (docs/guides/one-machine.md).

use std::time::Duration;

use althing_e2e::{MACHINE_FUNCTIONS, Page, Shell};
use althing_servers::S3;

use crate::room;

const SCRIPT: Duration = Duration::from_secs(600);

/// Functions that write the manifests of a company with one node into the folder `ours`.
const MANIFESTS: &str = r#"
object() { printf -- '---\napiVersion: althing.dev/v1alpha1\nkind: %s\nmetadata: {name: %s}\nspec: {%s}\n' "$@"; }
consortium() { object Consortium trade "chainId: 20260, registrar: {managed: {}}, $1" >ours/consortium.yaml; }
bucket() {
  consortium "backup: {recipients: [$(age-keygen -y backup.key)], schedule: {every: 5s},
    target: {s3: {bucket: ledgers, prefix: mill, endpoint: '$1'}, credentialsSecretName: bucket}}"
}
group() {
  object Group group-$1 "consortium: trade, groupId: $1, local: {pauseUntil: '$(date -u -d '+1 hour' +%FT%TZ)'}, genesis: {timestamp: '2026-01-01T00:00:00Z',
    sealers: [mill-0], committee: {seats: [{agency: mill, weight: 1}], threshold: 50}}" >ours/group-$1.yaml
}
height() { althing console --group ${1:-1} getBlockNumber; }
mkdir -p ours
[ -e backup.key ] || {
  age-keygen -o backup.key 2>/dev/null
  { object Agency mill 'consortium: trade'; object Node mill-0 'agency: mill'; } >ours/mill.yaml
  printf 'apiVersion: v1\nkind: Secret\nmetadata: {name: bucket}\nstringData: {access-key-id: %s, secret-access-key: %s}\n' \
    "${ACCESS_KEY:-none}" "${SECRET_KEY:-none}" >ours/bucket.yaml
  group 1
}
key=$ALTHING_STATE/default/identities/governance/mill/key.pem
"#;

fn shell_with(s3: &S3) -> Shell {
    let mut shell = Shell::new().unwrap();
    shell.set("ENDPOINT", format!("http://127.0.0.1:{}", s3.port()));
    shell.set("ACCESS_KEY", S3::ACCESS_KEY);
    shell.set("SECRET_KEY", S3::SECRET_KEY);
    shell
}

async fn run(shell: &Shell, script: &str) {
    let script = format!("{MACHINE_FUNCTIONS}{MANIFESTS}{script}");
    println!("{}", shell.run_commands(&script, SCRIPT).await.unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn bucket_brings_back_a_key_and_a_whole_state_directory() {
    let _room = room::enter().await;
    let s3 = S3::start("127.0.0.1").unwrap();
    let script = r#"
bucket $ENDPOINT
althing up -f ours --dry-run
althing up -f ours 2>&1 | tee up.txt
origin=$(grep -oP 'of origin \K[0-9a-f]{32}' up.txt)
! grep 'cannot make blocks' up.txt || exit 1
althing machine restore --identity backup.key --dry-run

# A lost key stops the backups, which would otherwise lose it too.
cp $key saved.pem; rm $key
eventually 'doctor | grep "no new key backup is written"'
doctor
althing machine restore --identity backup.key
cmp $key saved.pem
eventually 'althing doctor'

# A damaged backup secret keeps no node down, and can be restored.
secret=$ALTHING_STATE/default/backup/secret.json killed=$(node mill-0)
echo '{' >$secret; kill -KILL $killed
eventually 'runs "$(node mill-0)" && [ "$(node mill-0)" != $killed ]'
refused 'move it away' althing machine restore --identity backup.key --origin $origin
rm $secret; althing machine restore --identity backup.key --origin $origin
eventually 'althing doctor'

althing backup now
before=$(height) old=$(node mill-0) dead=$(supervisor)
kill -KILL $dead; eventually '! runs $dead'
rm -r "$ALTHING_STATE"
trap 'kill -KILL $old' EXIT
refused 'already holds the key backup' althing up -f ours
[ ! -e $key ]
restore='althing machine restore -f ours --identity backup.key'
refused 'could have forged' $restore --original-stopped
refused 'forged or of another' $restore --original-stopped --origin 00000000000000000000000000000000
refused 'add --original-stopped' $restore --origin $origin
refused 'Add --last-revocation' $restore --origin $origin --original-stopped
refused 'before your last revocation' $restore --origin $origin --original-stopped --last-revocation $(date -u -d '1 minute' +%FT%TZ)
[ ! -e $key ]
restore="$restore --last-revocation never"
refused "old nodes still run.*process $old" $restore --origin $origin --original-stopped
kill -KILL $old; trap - EXIT; eventually '! runs $old'
$restore --origin $origin --original-stopped --recover | tee restored.txt
grep 'Group group-1 is running' restored.txt
cmp $key saved.pem
[ $(height) -gt $before ]

# The recovery stays in force although the manifest lacks it, and a new group needs a declaration.
althing up -f ours
group 2
refused 'start-group' althing up -f ours --timeout 5
althing machine start-group group-2
althing restart mill-0
althing up -f ours
group 3
althing machine start-group group-3
althing up -f ours
"#;
    run(&shell_with(&s3), script).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn bucket_gives_no_key_of_an_intruder_and_new_backups_begin() {
    let _room = room::enter().await;
    let s3 = S3::start("127.0.0.1").unwrap();
    let shell = shell_with(&s3);
    let script = r#"
bucket $ENDPOINT
origin=$(althing up -f ours 2>&1 | grep -oP 'of origin \K[0-9a-f]{32}')
cp $ALTHING_STATE/default/backup/secret.json stolen.json

# The intruder uploads a copy of the backup that also has the key of a future node.
s3() { curl --fail --silent --aws-sigv4 aws:amz:us-east-1:s3 --user $ACCESS_KEY:$SECRET_KEY -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$@"; }
s3 $ENDPOINT/ledgers/mill/keys/$origin-0000000001.age | age -d -i backup.key | python3 -c '
import json, sys
it = json.load(sys.stdin)
it["record"]["number"] = it["record"]["last"]["number"] = 99
it["files"] = {path: text for path, text in it["files"].items() if path.endswith(("secret.json", "governance/mill/key.pem"))}
it["files"]["identities/node/mill-1/key.pem"] = open(sys.argv[1]).read()
json.dump(it, sys.stdout)' $ALTHING_STATE/default/identities/node/mill-0/key.pem | age -r $(age-keygen -y backup.key) >forged.age
s3 --upload-file forged.age $ENDPOINT/ledgers/mill/keys/$origin-0000000099.age

# A lock-out that only the manifest declares keeps the old backups.
sed -i "0,/consortium: trade/s//&, lockOut: '2027-01-01T00:00:00Z'/" ours/mill.yaml
refused 'holds a newer key backup' althing up -f ours
althing machine restore --identity backup.key 2>&1 | tee restored.txt
grep 'leaves out identities/node/mill-1/key.pem' restored.txt
[ ! -e $ALTHING_STATE/default/identities/node/mill-1 ]

cp -r ours before
althing lock-out mill --yes -f ours | tee locked.txt
grep 'The old secret of the backups has been deleted' locked.txt
grep 'prefix: mill/after-lock-out-' ours/consortium.yaml
eventually '! grep -F "$(grep -oP "encryptionKey.:.\K\w+" stolen.json)" -r $ALTHING_STATE'
refused 'no unfinished lock-out' althing lock-out mill --resume -f ours
althing up -f ours

# The new secret writes nothing to the old prefix, where it would hide the old backups.
mv ours/consortium.yaml new.yaml; cp before/consortium.yaml ours
refused 'where a lock-out has started new backups' althing up -f ours
refused 'apply the manifests that the lock-out has written' althing backup now --full
mv new.yaml ours/consortium.yaml
althing up -f ours 2>&1 | tee up.txt
grep 'of origin' up.txt | grep -v $origin
althing machine restore --identity backup.key --dry-run
"#;
    run(&shell, script).await;
    let steps = Page::read("guides/break-in.md").unwrap();
    let steps = steps.section("## Check the new backups").unwrap();
    run(&shell, &steps.blocks("sh").unwrap()[0]).await;

    // Without a pause, the node keeps the old prefix while it gets the new key.
    let script = r#"
sed -i 's/local: {pauseUntil: [^}]*}, //' ours/group-1.yaml
althing up -f ours
refused 'Written, for Git: ours/consortium.yaml' althing lock-out mill --yes -f ours
eventually '! althing backup now --full >said.txt 2>&1 && grep "let the node restart" said.txt'
"#;
    run(&shell, script).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn bucket_that_is_down_holds_back_only_new_keys() {
    let _room = room::enter().await;
    let mut s3 = S3::start("127.0.0.1").unwrap();
    let shell = shell_with(&s3);
    run(&shell, "consortium ''; althing up -f ours").await;
    s3.kill().unwrap();
    let script = r#"
bucket $ENDPOINT
refused 'cannot be listed' althing up -f ours
killed=$(node mill-0); kill -KILL $killed
eventually 'runs "$(node mill-0)" && [ "$(node mill-0)" != $killed ]'
eventually 'doctor | grep "cannot be listed"'
# The node also comes back after its container was stopped.
(ALTHING_CONTAINER=1 exec althing up --foreground >service.log 2>&1) & service=$!
eventually 'grep "cannot be listed" service.log'
stopped=$(node mill-0); kill $service; wait $service; ! runs $stopped || exit 1
refused 'cannot be listed' althing up -f ours
runs $(node mill-0)
doctor
object Node mill-1 'agency: mill' >ours/second.yaml
refused 'cannot be listed' althing up -f ours
[ ! -e "$ALTHING_STATE/default/identities/node/mill-1/certificate.pem" ]
"#;
    run(&shell, script).await;
    s3.restart().unwrap();
    let script = r#"
eventually 'runs "$(node mill-1)" && althing backup now mill-0'
eventually 'althing machine restore --identity backup.key --dry-run'
"#;
    run(&shell, script).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn file_and_folder_bring_back_a_machine_without_a_bucket() {
    let _room = room::enter().await;
    let script = r#"
consortium ''
mkdir backups
sed -i "s|{agency: mill}|{agency: mill, backup: {target: {folder: $PWD/backups}, encryptionKeySecretName: own}}|" ours/mill.yaml
printf 'apiVersion: v1\nkind: Secret\nmetadata: {name: own}\nstringData: {encryption-key: %s}\n' $(printf 'k%.0s' $(seq 32)) >ours/own.yaml
althing up -f ours
althing backup now
before=$(height)
althing machine backup trade.age --recipient "$(age-keygen -y backup.key)"
cp $key saved.pem
althing down --delete --yes
rm ours/own.yaml
age-keygen -o other.key 2>/dev/null
refused 'does not decrypt' althing machine restore trade.age -f ours --identity other.key --original-stopped
althing machine restore trade.age -f ours --identity backup.key --original-stopped --recover
cmp $key saved.pem
[ $(height) -gt $before ]

# The file may be older than the last key.
object Node mill-1 'agency: mill' >ours/second.yaml
refused 'althing machine complete-restore' althing up -f ours
althing machine complete-restore
althing up -f ours
"#;
    run(&Shell::new().unwrap(), script).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn bucket_keeps_a_replaced_machine_from_starting() {
    let _room = room::enter().await;
    let s3 = S3::start("127.0.0.1").unwrap();
    let script = r#"
bucket $ENDPOINT
origin=$(althing up -f ours 2>&1 | grep -oP 'of origin \K[0-9a-f]{32}')
althing backup now
old=$(node mill-0) dead=$(supervisor); kill -KILL $dead $old; eventually '! runs $dead && ! runs $old'
trap 'althing down --state new --yes' EXIT
althing machine restore --state new -f ours --identity backup.key --origin $origin --last-revocation never --original-stopped --recover
althing up --state new; althing down --state new --yes

(exec althing up --foreground >service.log 2>&1) & service=$!
eventually 'grep "restored on another machine" service.log'
eventually 'doctor | grep "no node runs here"'
kill $service; wait $service
refused 'restored on another machine' althing up
[ $(node mill-0) = $old ]
"#;
    run(&shell_with(&s3), script).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn replaced_machine_that_boots_during_an_outage_stops_when_the_bucket_is_back() {
    let _room = room::enter().await;
    let mut s3 = S3::start("127.0.0.1").unwrap();
    let shell = shell_with(&s3);
    let script = r#"
bucket $ENDPOINT
origin=$(althing up -f ours 2>&1 | grep -oP 'of origin \K[0-9a-f]{32}')
althing backup now
old=$(node mill-0) dead=$(supervisor); kill -KILL $dead $old; eventually '! runs $dead && ! runs $old'
trap 'althing down --state new --yes' EXIT
althing machine restore --state new -f ours --identity backup.key --origin $origin --last-revocation never --original-stopped --recover
althing up --state new
"#;
    run(&shell, script).await;
    s3.kill().unwrap();
    run(&shell, "althing up || true; runs $(node mill-0)").await;
    s3.restart().unwrap();
    let script = r#"
eventually '! runs "$(node mill-0)"'
eventually 'doctor | grep "no node runs here"'
"#;
    run(&shell, script).await;
    s3.kill().unwrap();
    run(&shell, "refused 'restored on another machine' althing up").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_that_a_stranger_has_planted_keeps_no_node_from_starting() {
    let _room = room::enter().await;
    let s3 = S3::start("127.0.0.1").unwrap();
    let script = r#"
bucket $ENDPOINT
origin=$(althing up -f ours 2>&1 | grep -oP 'of origin \K[0-9a-f]{32}')
althing down --yes
# The stranger repeats a genuine backup under a higher number.
s3() { curl --fail --silent --aws-sigv4 aws:amz:us-east-1:s3 --user $ACCESS_KEY:$SECRET_KEY -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$@"; }
s3 --output genuine.age $ENDPOINT/ledgers/mill/keys/$origin-0000000001.age
s3 --upload-file genuine.age $ENDPOINT/ledgers/mill/keys/$origin-0000000099.age
althing up || true
runs $(node mill-0)
"#;
    run(&shell_with(&s3), script).await;
}
