//! Companies on the cluster and on machines found a ledger together.
//!
//! The machines are the host, which pods reach through their gateway. They cannot resolve the names of the cluster's nodes,
//! so those open the connections.

use std::time::Duration;

use althing_e2e::cluster::Case;
use althing_e2e::{Edition, Shell};

use super::sovereign::{Home, Reach};

const PATIENCE: Duration = Duration::from_secs(900);

/// Makes `a` and `b` the plugin in two namespaces, and lets `apply` apply the folder of any company. It does not wait for the
/// other companies, which the same shell has yet to play.
const FUNCTIONS: &str = r#"
a() { kubectl althing "$@" -n $A; }
b() { kubectl althing "$@" -n $B; }
namespace() { case $1 in a) echo $A ;; b) echo $B ;; esac; }
apply() {
  if [ -z "$(namespace $1)" ]; then $1 up --timeout 1 -f $1 || true; else kubectl apply --server-side --force-conflicts -n $(namespace $1) -f $1; fi
}
has_sealers() { until [ "$($1 console getSealerList | grep -cE '[0-9a-f]{128}')" = $2 ]; do sleep 1; done; }
node() { printf -- '---\napiVersion: althing.dev/v1alpha1\nkind: Node\nmetadata: {name: %s}\nspec: %s\n' "$@"; }
agree() { for x in a b c d; do sed -i "/^  agreed:/d; s/^spec:/&\n  agreed: {$1}/" $x/group-1.yaml; apply $x; done; }
"#;

const FOUND: &str = r#"
a init trade --sm --agency a --invite b,c,d,e -f a
b join b-invitation.yaml -f b
for x in c d e; do $x join $x-invitation.yaml --advertise $HOST -f $x; done
a admit ?-application.yaml -f a
for x in a b c d; do $x accept group-1-welcome.yaml --phrase "$(cat a/founding-phrase.txt)" --no-wait -f $x; done
e accept group-1-welcome.yaml --phrase "$(cat a/founding-phrase.txt)" -f e
for x in a b c d e; do has_sealers $x 5; done
"#;

/// Replaces the nodes of four founders, removes the fifth founder, and deletes all their manifests, as docs/guides/members.md says.
const REPLACE: &str = r#"
for x in a b c d; do for y in a b c d; do
  spec="{agency: $y, external: {}}"
  if [ $x = $y ] && [ -n "$(namespace $x)" ]; then spec="{agency: $x}"; elif [ $x = $y ]; then
    port=$(($(grep -oP 'port: \K\d+' $x/nodes.yaml) + 1))
    spec="{agency: $x, p2p: {listen: 0.0.0.0, port: $port, advertise: '$HOST:$port'}}"
  fi
  node $y-1 "$spec" >>$x/successors.yaml
done; done
new=$(printf '{node: %s-1, role: Sealer, change: 1}, ' a b c d)
old=$(printf '{node: %s-0, role: Free, change: 1}, ' a b c d e)
agree "members: [$new]"
has_sealers a 9
agree "members: [$new $old], committee: [{agency: e, weight: 0, change: 1}]"
has_sealers a 4
for x in a b c; do
  until id=$($x approvals | grep -B1 'seat of e' | grep -o '^0x[0-9a-f]*'); do sleep 1; done
  $x vote $id --as $x
done
e down --yes

hash=$(kubectl get -n $A lgroup group-1 -o jsonpath='{.status.genesisHash}')
for x in a b c d; do
  sed -i "/^  agreed:/d; s/^  genesis:/&\n    hash: '$hash'/" $x/group-1.yaml
  rm $x/nodes.yaml $x/from-e.yaml
  sed -i '/^---/,$d' $x/from-*.yaml
  apply $x
done
for namespace in $A $B; do
  for x in a b c d e; do until kubectl delete -n $namespace lnode $x-0; do sleep 1; done; done
  kubectl annotate -n $namespace agency e althing.dev/allow-delete=true
  kubectl delete -n $namespace agency e
done
"#;

const JOIN: &str = r#"
a invite f -f a
f join f-invitation.yaml --advertise $HOST -f f
a admit f-application.yaml --phrase "$(cat f/phrase.txt)" -f a
[ "$(b phrase)" = "$(d phrase)" ]
f accept f-welcome.yaml --phrase "$(d phrase)" -f f
if grep -E 'name: (e|.-0)$' f/from-*.yaml; then exit 1; fi
for x in c d b; do
  until id=$($x approvals | grep -B1 'title.*admit f' | grep -o '^0x[0-9a-f]*'); do sleep 1; done
  $x vote $id --phrase "$(cat f/phrase.txt)" -f $x
done
has_sealers f 5
until f status | grep -E '^1 .* 5 of 5'; do sleep 1; done
"#;

/// Drops C, which then accepts after all, so that B's node gets the group that A has given up.
const DROP: &str = r#"
a init trade --agency a --invite b,c --nodes 1 -f a
b join b-invitation.yaml -f b
c join c-invitation.yaml --advertise $HOST -f c
a admit ?-application.yaml -f a
for x in a b; do $x accept group-1-welcome.yaml --phrase "$(cat a/founding-phrase.txt)" --no-wait -f $x; done
until kubectl get -n $B lgroup group-1 -o yaml | grep 'waits for c to'; do sleep 1; done
a admit --without c -f a
c accept group-1-welcome.yaml --phrase "$(cat b/founding-phrase.txt)" --no-wait -f c
while kubectl get -n $B lgroup group-1 -o yaml | grep GenesisUnconfirmed; do sleep 1; done
a accept group-2-welcome.yaml --phrase "$(cat a/founding-phrase.txt)" --no-wait -f a
b accept group-2-welcome.yaml --phrase "$(cat a/founding-phrase.txt)" -f b
for namespace in $A $B; do
  until kubectl get -n $namespace consortium trade -o json | grep 'all revocations are enforced'; do sleep 1; done
  if kubectl get -n $namespace lgroup,lnode,agency -o name | grep -E '/(group-1|c-0|c)$'; then exit 1; fi
done
"#;

/// Drops C before the registrar has accepted, so that B must record another genesis under the same name.
const DROP_EARLY: &str = r#"
a init trade --agency a --invite b,c --nodes 1 -f a
b join b-invitation.yaml -f b
c join c-invitation.yaml --advertise $HOST -f c
a admit ?-application.yaml -f a
b accept group-1-welcome.yaml --phrase "$(cat a/founding-phrase.txt)" --no-wait -f b
a admit --without c -f a
a accept group-1-welcome.yaml --phrase "$(cat a/founding-phrase.txt)" --no-wait -f a
b accept group-1-welcome.yaml --phrase "$(cat a/founding-phrase.txt)" -f b
has_sealers b 2
"#;

pub(crate) async fn founder_replaces_a_genesis_that_the_registrar_never_signed(case: Case) -> anyhow::Result<()> {
    follow(case, Edition::Standard, &[DROP_EARLY]).await
}

pub(crate) async fn sixth_company_joins_after_all_founding_nodes_are_gone(case: Case) -> anyhow::Result<()> {
    follow(case, Edition::Sm, &[FOUND, REPLACE, JOIN]).await
}

pub(crate) async fn founder_that_accepts_too_late_is_dropped(case: Case) -> anyhow::Result<()> {
    follow(case, Edition::Standard, &[DROP]).await
}

/// Runs scripts in which `a` and `b` are companies on the cluster, and `c` to `f` are companies on machines.
async fn follow(case: Case, edition: Edition, steps: &[&str]) -> anyhow::Result<()> {
    let Some(cluster) = case.target().cluster() else {
        return Ok(());
    };
    let a = Home::new(&case, edition, ("a", &["a-0"]), Reach::Names).await?;
    let b = Home::new(&case, edition, ("b", &["b-0"]), Reach::Names).await?;
    let mut desk = Shell::new()?;
    a.case.install_kubectl(&mut desk)?;
    for company in ["c", "d", "e", "f"] {
        desk.add_machine(company)?;
    }
    desk.set("HOST", cluster.network().gateway().to_string());
    desk.set("A", a.case.namespace());
    desk.set("B", b.case.namespace());
    for step in steps {
        desk.run_commands(&format!("{FUNCTIONS}{step}"), PATIENCE).await?;
    }
    Ok(())
}
