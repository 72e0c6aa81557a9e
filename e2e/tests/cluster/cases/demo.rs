//! The example application on Kubernetes, with the commands of docs/tutorials/application.md.

use std::time::Duration;

use althing_e2e::cluster::Case;
use althing_e2e::operator::Operator;
use althing_e2e::{MACHINE_FUNCTIONS, Page, Shell, repository};

const BOUND: Duration = Duration::from_secs(900);

/// Copies the example and compiles its contracts, as `make demo` does.
const PREPARATION: &str = r#"
trap 'kill $(jobs -p) 2>/dev/null || true' EXIT
unset -f node
mkdir -p examples/shipment
cp -r "$EXAMPLE"/{backend,contracts,manifests,web,foundry.toml,package.json,setup.sh,solc.cjs} examples/shipment
ln -s "$EXAMPLE/node_modules" examples/shipment
npm --prefix examples/shipment run build
export PORT=$((8549 + ALTHING_PORT_OFFSET))
"#;

/// Does through the backend's API what a person does on its page.
const SHIPMENT: &str = r#"
act() { eventually "curl -fsS -X PUT -d '$3' http://127.0.0.1:$PORT/$1/actions/$2"; }
sees() { eventually "curl -fsS http://127.0.0.1:$PORT/$1/view | grep '$2'"; }
act carrier 1 '{"action": "issue", "goods": "Coffee", "document": "0x'$(printf %064d 7)'"}'
sees exporter Issued
act exporter 2 '{"action": "offer", "bill": "1", "price": "84500"}'
sees importer Offered
act importer 3 '{"action": "accept", "sale": "1"}'
sees importer Delivered
sees exporter '"balance":"84500"'
sees carrier 'not a member of a group named deal'
"#;

pub(crate) async fn example_application_completes_a_shipment(case: Case) -> anyhow::Result<()> {
    let _operator = Operator::start(&case).await?;
    let mut shell = Shell::new()?;
    case.install_kubectl(&mut shell)?;
    shell.set("EXAMPLE", repository().join("examples/shipment"));
    let page = Page::read("tutorials/application.md")?.section("## Run it on Kubernetes")?;
    // The case has a namespace and ports of its own, and the backend must run in the background.
    let commands = page
        .commands()?
        .replace("kubectl create namespace shipment\n", "")
        .replace("-n shipment", &format!("-n {}", case.namespace()))
        .replace("port=18545", "port=$((8545 + ALTHING_PORT_OFFSET))")
        .replace("backend/server.ts", "backend/server.ts &");
    let script = [MACHINE_FUNCTIONS, PREPARATION, &commands, SHIPMENT].concat();
    shell.run_commands(&script, BOUND).await.map(drop)
}
