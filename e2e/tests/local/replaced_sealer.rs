//! A company replaces its only sealer, which is down for good, as "Remove or replace a node" in docs/guides/members.md describes.

use std::time::Duration;

use althing_e2e::{MACHINE_FUNCTIONS, Shell};

use crate::room;

const SCRIPT: &str = r#"
manifest() { printf -- '---\napiVersion: althing.dev/v1alpha1\nkind: Node\nmetadata: {name: c-1}\nspec: {%s}\n' "$1"; }
declare_at_c() { sed -i "/^  agreed:/d; s/^spec:/&\n  agreed: {$1}/" c/group-1.yaml; }
said() { "$@" 2>&1 | tr -s '\n ' ' ' || true; }
open_id() { $1 approvals 2>/dev/null | grep -om1 '^0x[0-9a-f]\{64\}'; }
has_sealers() { [ "$($1 console getSealerList | grep -cE '[0-9a-f]{128}')" = $2 ]; }

a init trade --agency a --invite b,c,d --closed -f a
for x in b c d; do $x join $x-invitation.yaml -f $x; done
a admit ?-application.yaml -f a
for x in a b c; do $x accept group-1-welcome.yaml --phrase "$(cat a/founding-phrase.txt)" --no-wait -f $x; done
d accept group-1-welcome.yaml --phrase "$(cat a/founding-phrase.txt)" -f d
eventually 'has_sealers c 4'

c stop c-0
sed -i 's/^  agency: c$/&\n  suspend: true/' c/nodes.yaml
manifest 'agency: c' >>c/nodes.yaml
declare_at_c 'members: [{node: c-0, role: Free, change: 1}, {node: c-1, role: Observer, change: 1}]'
c up -f c 2>&1 | tee up.txt
! grep 'c votes' up.txt || exit 1
eventually 'said c approvals | grep "you cannot vote"'
! said c approvals | grep 'althing vote' || exit 1

for x in a b d; do manifest 'agency: c, external: {}' >$x/c-1.yaml; $x up -f $x; done
for x in a b d; do
  eventually "said $x approvals | grep 'c-1' && open_id $x"
  $x vote $(open_id $x) -f $x
done
eventually 'has_sealers c 3'

declare_at_c 'members: [{node: c-0, role: Free, change: 1}, {node: c-1, role: Sealer, change: 2}]'
c up -f c
for x in a b; do
  eventually "open_id $x"
  $x vote $(open_id $x) -f $x
done
eventually 'has_sealers c 4'
"#;

#[tokio::test(flavor = "multi_thread")]
async fn company_without_a_running_member_requests_the_replacement_of_its_sealer() {
    let _room = room::enter().await;
    let mut desk = Shell::new().unwrap();
    for company in ["a", "b", "c", "d"] {
        desk.add_machine(company).unwrap();
    }
    let script = format!("{MACHINE_FUNCTIONS}{SCRIPT}");
    println!(
        "{}",
        desk.run_commands(&script, Duration::from_secs(600)).await.unwrap()
    );
}
