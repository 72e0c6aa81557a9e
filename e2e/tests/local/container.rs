//! The image of a machine, by the commands of docs/guides/containers.md. Podman stands in for Docker, in namespaces of its own, so
//! that neither its ports nor its firewall rules reach the host.

use std::time::Duration;

use althing_e2e::{MACHINE_FUNCTIONS, Page, Shell, binary, repository};

use crate::room;

const PAGE: &str = "guides/containers.md";

/// Packs and loads the image, and defines `docker`.
const RUNTIME: &str = r#"
ONLY_IMAGES=machine "$REPOSITORY/scripts/release/images.sh" "$PROGRAMS" "$PWD/images"
mount -t tmpfs none /run
ip link set lo up
ip link add outside type veth peer name inside; ip address add 198.51.100.1/24 dev outside
ip link set outside up; ip link set inside up; ip route add default dev outside
printf '[storage]\ndriver = "vfs"\ngraphroot = "%s/storage"\nrunroot = "/run/storage"\n' "$PWD" >storage.conf
printf '[containers]\ndefault_ulimits = ["nproc=4096:4096", "nofile=4096:4096"]\n[engine]\ncgroup_manager = "cgroupfs"\nevents_logger = "file"\nruntime = "runc"\n' >containers.conf
printf '[network]\nnetwork_backend = "netavark"\nnetwork_config_dir = "%s/networks"\n' "$PWD" >>containers.conf
export CONTAINERS_STORAGE_CONF=$PWD/storage.conf CONTAINERS_CONF=$PWD/containers.conf DOCKER_HOST=unix:///run/podman.sock
docker() { if [ "$1" = compose ]; then "$COMPOSE" "${@:2}" </dev/null; else podman "$@"; fi; }
podman system service --time 0 $DOCKER_HOST &
trap 'podman rm --all --force --time 0' EXIT
docker load -i images/machine.tar
"#;

async fn run(script: &str) -> String {
    let _room = room::enter().await;
    let mut shell = Shell::new().unwrap();
    shell.set("REPOSITORY", repository());
    shell.set("PROGRAMS", binary("althing").unwrap().parent().unwrap());
    shell.set(
        "COMPOSE",
        althing_servers::program("docker-compose", "docker-compose").unwrap(),
    );
    let script = format!("{MACHINE_FUNCTIONS}{RUNTIME}{script}");
    std::fs::write(shell.folder().join("script.sh"), script).unwrap();
    let command = "unshare --net --mount --pid --mount-proc --kill-child bash -E -e -u -o pipefail -x script.sh";
    shell.run_commands(command, Duration::from_secs(600)).await.unwrap()
}

fn commands(heading: &str) -> Vec<String> {
    let section = Page::read(PAGE).unwrap().section(heading).unwrap();
    section.blocks("sh").unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn quickstart_gives_a_receipt_and_a_web_console() {
    let [start, status] = commands("## Try the quickstart").try_into().unwrap();
    let start = start.trim();
    let said = run(&format!(
        r#"
began=$(date +%s%3N)
{start} >quickstart.log 2>&1 & container=$!
send() {{ curl -sS -d @deploy/samples/quickstart/requests/$1.json http://127.0.0.1:8545/group/1; }}
eventually 'send send | grep result || ! cat quickstart.log'
eventually 'send receipt | grep "\"status\":\"0x1\""'
echo "a receipt after $(($(date +%s%3N) - began)) ms"
eventually 'grep key= quickstart.log'
curl -fsSL -c cookies -b cookies "$(grep key= quickstart.log)" | grep -i '<html' >/dev/null
{status}
docker stop althing
wait $container
"#
    ))
    .await;
    println!("{}", said.lines().find(|it| it.starts_with("a receipt after")).unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn member_joins_and_keeps_its_ledger_in_the_volume() {
    let [start, join, accept] = commands("## Run a member").try_into().unwrap();
    let join = join.replace("ledger.mill.example", "198.51.100.1");
    let accept = accept.replace("PHRASE", "$(cat farm/founding-phrase.txt)");
    run(&format!(
        r#"
cp deploy/compose/compose.yaml .
install -d -o 65532 work
{start}
althing init grain --agency farm --advertise 198.51.100.1 -f farm
althing invite mill -f farm --out work/mill-invitation.yaml
{join}
althing admit work/mill-application.yaml -f farm --out work/group-1-welcome.yaml
althing accept work/group-1-welcome.yaml --phrase "$(cat farm/founding-phrase.txt)" --no-wait -f farm
{accept}
eventually 'status | grep -E "^1 .* 4 of 4"'
docker compose down
eventually 'status | grep -E "^1 .* 2 of 4"'
docker compose up -d
eventually 'status | grep -E "^1 .* 4 of 4"'
eventually 'docker compose exec member althing doctor'
docker compose exec member althing web >web.log 2>&1 &
eventually 'grep key= web.log'
curl -fsSL -c cookies -b cookies "$(grep -o 'http://.*key=[0-9a-zA-Z_-]*' web.log)" | grep -i '<html' >/dev/null
althing down --yes
"#
    ))
    .await;
}
