#!/usr/bin/env bash
# Installs the named parts on Debian 12. Each target of make asks for the parts that it needs, and nothing is installed twice.
#
#   scripts/setup.sh build     what compiling and running needs (make up)
#   scripts/setup.sh demo      the npm packages of the example application (make demo)
#   scripts/setup.sh deny      cargo-deny, which needs no root (make test)
#
# make test-e2e also needs these, and e2e/third-party.txt says which case needs which:
#
#   scripts/setup.sh toolchains  nothing; it only checks that Go and Node.js are there
#   scripts/setup.sh npm       the npm packages: Ethereum's clients, Foundry, and the contracts of tests and benchmarks
#   scripts/setup.sh bridge    Hyperlane's and Safe's contracts, which `althing bridge deploy` needs
#   scripts/setup.sh browser   Chromium, Playwright, axe-core and fonts, for the web console
#   scripts/setup.sh solc      FISCO's Solidity compilers
#   scripts/setup.sh java      FISCO's current Java SDK with those compilers; it also checks that a JDK is there
#   scripts/setup.sh faketime  the library with which tests move a program's clock
#   scripts/setup.sh softhsm   SoftHSM, a hardware security module in software
#   scripts/setup.sh pkcs11-tool  OpenSC's program, which changes the PIN of a token
#   scripts/setup.sh postgres  the PostgreSQL that tests start as a store
#   scripts/setup.sh cluster   the programs of the Kubernetes cluster that the end-to-end suite starts
#   scripts/setup.sh helm4     the current Helm
#   scripts/setup.sh kube-checks  what checks charts, manifests and alert rules
#
# Only make test-full, make conformance, make bench and the targets for releases need:
#
#   scripts/setup.sh audit     cargo-audit
#   scripts/setup.sh coverage  the programs that read the coverage counters of the compiler's LLVM
#   scripts/setup.sh node      nothing; it only checks that Node.js is there
#   scripts/setup.sh web3py    web3.py with its test suite
#   scripts/setup.sh ethclient the test program for go-ethereum's client library
#   scripts/setup.sh sm-peers  OpenSSL 4, Tongsuo and Go's gmsm, what the SM edition's TLS and certificates are held against
#   scripts/setup.sh mongodb   the MongoDB that tests start as a store
#   scripts/setup.sh vault     the Vault that wraps the data key of an encrypted node
#   scripts/setup.sh seaweedfs the S3 server that tests back ledgers up to
#   scripts/setup.sh azurite   the emulator of Azure Blob Storage
#   scripts/setup.sh fake-gcs  the emulator of Google Cloud Storage
#   scripts/setup.sh images    what packs images
#   scripts/setup.sh age       the program that makes keys for backups
#   scripts/setup.sh container Podman and Docker Compose, which run the image of a machine; needs root
#   scripts/setup.sh debian-root  a minimal Debian root file system, in which a release is tested; needs root
#   scripts/setup.sh actionlint   the linter of GitHub's workflows
#   scripts/setup.sh helm3     the Helm before the current one
#   scripts/setup.sh gitops    Flux's controller, for the GitOps cases
#   scripts/setup.sh argocd    Argo CD with kustomize and Redis, for the GitOps cases
#   scripts/setup.sh cert-manager  cert-manager's controllers, for a case of disaster recovery
#   scripts/setup.sh traefik   the Gateway behind which a company's nodes share one address
#   scripts/setup.sh scale     what plays thousands of pods
#   scripts/setup.sh book      mdBook, and Mermaid for its diagrams, for make book
#   scripts/setup.sh java-older  every SDK in e2e/clients/java/sdks
#   scripts/setup.sh caliper   Caliper with its adapter for FISCO
#   scripts/setup.sh zk        circom, snarkjs and solc, for the zero-knowledge example
#   scripts/setup.sh poco      iExec's contracts, for the home chain
#   scripts/setup.sh hyperlane Hyperlane's command line, which reads a bridge
#   scripts/setup.sh slither   Slither, which analyses the bridge's contracts
#   scripts/setup.sh specification  Ethereum's executable specification, with which execution is compared
#   scripts/setup.sh go-sdk    the test program for FISCO's go-sdk
#   scripts/setup.sh etl       ethereum-etl, which exports traces
#   scripts/setup.sh geth      a current geth, whose state a test moves into a group
#   scripts/setup.sh peers     the peer of the benchmarks
#   scripts/setup.sh conformance  web3.py, and the clock that OpenZeppelin's tests move
set -euo pipefail
source "$(dirname "$0")/common.sh"
source "$(dirname "$0")/setup/conda.sh"
source "$(dirname "$0")/setup/databases.sh"
source "$(dirname "$0")/setup/go_tools.sh"
source "$(dirname "$0")/setup/maven.sh"
source "$(dirname "$0")/setup/rocksdb.sh"
source "$(dirname "$0")/setup/sm_peers.sh"

as_root() {
  if [ "$(id -u)" -eq 0 ]; then
    "$@"
  elif has sudo; then
    sudo "$@"
  else
    say "there is no sudo here: run \`$*\` as root, and begin again" >&2
    return 1
  fi
}

# The bindings to RocksDB need libclang, other crates a C compiler, and the downloaders a virtual environment.
packages_of_build=(build-essential clang libclang-dev pkg-config python3-venv)
packages_of_browser=(chromium fonts-inter fonts-wqy-microhei)
# Containers, their network, and the images, one of which contains SoftHSM.
packages_of_cluster=(age containerd runc containernetworking-plugins nftables iptables iproute2 buildah binutils util-linux softhsm2)

# debian_packages PACKAGE… installs those that are missing.
debian_packages() {
  local wanted=() package
  for package in "$@"; do
    # Docker's packages bring these two as well, and conflict with Debian's.
    case $package in containerd | runc) ! PATH=/usr/sbin:/usr/bin:/sbin:/bin has "$package" || continue ;; esac
    dpkg-query -W -f '${Status}' "$package" 2>/dev/null | grep -q 'install ok installed' || wanted+=("$package")
  done
  if [ ${#wanted[@]} -eq 0 ]; then
    say 'all there'
    return
  fi
  if ! has apt-get; then
    say "this is no Debian: have the equivalents of ${wanted[*]}"
    return
  fi
  if [ "$(id -u)" -ne 0 ] && ! has sudo; then
    say "there is no sudo here: run \`apt-get install --no-install-recommends ${wanted[*]}\` as root, and begin again" >&2
    return 1
  fi
  say "installing ${wanted[*]}"
  export DEBIAN_FRONTEND=noninteractive
  as_root apt-get update -qq
  as_root apt-get install -y -qq -o DPkg::Lock::Timeout=300 --no-install-recommends "${wanted[@]}" >/dev/null
}

# is_at_least VERSION MINIMUM
is_at_least() {
  printf '%s\n' "$2" "$1" | sort --version-sort --check=quiet
}

# toolchains PROGRAM… fails unless each program is installed and recent enough. rustup and Go fetch the release that the project names.
toolchains() {
  local missing=() tool found minimum
  for tool in "$@"; do
    if ! has "$tool"; then
      missing+=("$tool")
      continue
    fi
    case $tool in
      python3) found=$(python3 --version) minimum=$(cat "$root/.python-version") ;;
      node) found=$(node --version) minimum=26 ;;
      javac) found=$(javac --version) minimum=25 ;;
      # The first release that fetches later ones.
      go) found=$(go env GOVERSION) minimum=1.21 ;;
      *) continue ;;
    esac
    found=$(grep -oE '[0-9]+(\.[0-9]+)*' <<<"$found" | head -n 1)
    is_at_least "$found" "$minimum" || missing+=("$tool $minimum or later (found $found)")
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  printf '    missing: %s\n' "${missing[@]}" >&2
  say 'Every target needs Rust (rustup) and Python 3.14 or later.' >&2
  say 'make test-e2e and make test-full also need Go 1.27 (go.dev/dl), Node.js 26 with npm, and a JDK 25.' >&2
  return 1
}

# Cargo takes what another checkout of the project left in a shared folder for its own when this one's files are older: it knows
# packages by their place in the workspace. So what belongs to another checkout is made to look changed.
checkout() {
  local mark
  [ -n "${CARGO_TARGET_DIR:-}" ] || return 0
  mark=$CARGO_TARGET_DIR/checkout
  if [ ! -f "$mark" ] || [ "$(cat "$mark")" != "$root" ]; then
    say "$CARGO_TARGET_DIR was last used by another checkout: the project's own packages are built again"
    (cd "$root" && find . -name target -prune -o -name node_modules -prune -o \( -name '*.rs' -o -name Cargo.toml \) -exec touch {} +)
    mkdir -p "$CARGO_TARGET_DIR"
    printf '%s' "$root" >"$mark"
  fi
}

# npm_packages [FOLDER] installs those of e2e/clients/FOLDER.
npm_packages() {
  local folder=$root/e2e/clients/${1:-js}
  local stamp=$folder/node_modules/.installed
  if stamp_is_fresh "$stamp" "$folder/package-lock.json"; then
    say 'unchanged'
    return
  fi
  toolchains node npm
  (cd "$folder" && npm ci --ignore-scripts --no-fund --no-audit --loglevel=error)
  write_stamp "$stamp" "$folder/package-lock.json"
}

# npm_archive PACKAGE@VERSION SHA256 FOLDER fetches a package without its dependencies, and prints the name of its file.
npm_archive() {
  local archive
  archive=$3/$(cd "$3" && npm pack --loglevel=error --ignore-scripts "$1") || return
  if ! sha256sum --check --status <<<"$2  $archive"; then
    say "$1 is not what scripts/setup.sh pins; check your npm registry" >&2
    rm -r "$3"
    return 1
  fi
  echo "$archive"
}

# Only the packages themselves, which have the bytecode: PoCo's dependencies are sources, two of them on GitHub.
poco() {
  unpacked @iexec/poco@6.1.0 3ee5d88d5531ca9ef13f30ef434fb92b40562edcc1a23e852715dff3e655ff1a "$cache/poco-6.1.0"
  unpacked rlc-faucet-contract@2.0.0 6298882eea2dada24fb00fe6441a39193417917a117454276f4bf3d3d22818d0 "$cache/rlc-2.0.0"
}

# unpacked PACKAGE@VERSION SHA256 FOLDER
unpacked() {
  local folder archive
  if [ -d "$3" ]; then
    say 'already there'
    return
  fi
  toolchains npm
  mkdir -p "$cache"
  folder=$(mktemp -d -p "$cache")
  archive=$(npm_archive "$1" "$2" "$folder")
  tar -xzf "$archive" -C "$folder"
  mv "$folder/package" "$3"
  rm -r "$folder"
}

bridge_contracts() {
  local folder hyperlane lock safe
  if [ -d "$bridge_contracts" ]; then
    say 'already there'
    return
  fi
  toolchains npm python3
  mkdir -p "$(dirname "$bridge_contracts")"
  folder=$(mktemp -d -p "$cache")
  say 'fetching 110 MB, of which 400 kB are kept'
  hyperlane=$(npm_archive @hyperlane-xyz/core@12.1.0 db6e7cbb2b9ff1affbabbfae2b2185e887d0a56e8607f393687c8e9e21f00051 "$folder")
  lock=$(npm_archive @hyperlane-xyz/core@7.1.2 245d231fedd3f6557c7ec750496b4f8287571c9231b70f0633f093622fbcbc67 "$folder")
  safe=$(npm_archive @safe-global/safe-contracts@1.4.1 8803f7cf26e2c58300b8136342faa7b8bce59436e300f52115fa25b095e0bf79 "$folder")
  "$root/scripts/setup/bridge_contracts.py" "$hyperlane" "$lock" "$safe" "$folder/kept"
  mv --no-target-directory "$folder/kept" "$bridge_contracts"
  rm -r "$folder"
}

# The dependencies of ethereum-etl and of Ethereum's executable specification have no builds for a current Python.
debian_python=/usr/bin/python3

# python_packages [REQUIREMENTS FOLDER [PYTHON]] installs them in a virtual environment; without arguments, those of the Python clients.
python_packages() {
  local wanted=${1:-$root/e2e/clients/python/requirements.txt} folder=${2:-$venv}
  local stamp=$folder/.installed
  if stamp_is_fresh "$stamp" "$wanted"; then
    say 'unchanged'
    return
  fi
  "${3:-python3}" -m venv --clear "$folder"
  # Debian's pip would otherwise write launchers that refuse the newer dependencies which a list pins on purpose.
  PIP_USE_PEP517=1 "$folder/bin/pip" install --quiet --disable-pip-version-check --no-deps -r "$wanted"
  write_stamp "$stamp" "$wanted"
}

go_client() {
  toolchains go
  mkdir -p "$(dirname "$go_clients")"
  (cd "$root/e2e/clients/go" && go build -o "$go_clients" .)
}

fisco_go_client() {
  toolchains go
  mkdir -p "$cache/bin"
  (cd "$root/e2e/clients/fisco-go" && go build -o "$cache/bin/fisco-go" .)
}

# Makes $cache/llvm/bin have llvm-cov and llvm-profdata. The format of the counters changes with LLVM's major version.
coverage() {
  local major of_rustup
  major=$(rustc -vV | sed -n 's/^LLVM version: \([0-9]*\).*/\1/p')
  if [[ $("$cache/llvm/bin/llvm-cov" --version 2>/dev/null) == *"version $major."* ]]; then
    say 'unchanged'
    return
  fi
  rm -rf "$cache/llvm"
  if rustup component add llvm-tools; then
    of_rustup=$(dirname "$(rustc --print target-libdir)")
    mkdir -p "$cache" && ln -s "$of_rustup" "$cache/llvm"
  elif has micromamba; then
    MAMBA_REGISTER_ENVS=false micromamba create --yes --quiet --prefix "$cache/llvm" --override-channels --channel conda-forge "llvm-tools=$major" </dev/null
  else
    say "rustup cannot install its component llvm-tools: put llvm-cov and llvm-profdata of LLVM $major into $cache/llvm/bin" >&2
    return 1
  fi
}

# cargo_tool NAME installs the version that scripts/setup/tools.txt pins into $tools/NAME. It comes ready made from the maintainers of a
# public tool chain, or from source where that fails.
cargo_tool() {
  local folder=$tools/$1 pins=$root/scripts/setup/tools.txt pin
  if stamp_is_fresh "$folder/.installed" "$pins"; then
    say 'unchanged'
    return
  fi
  pin=$(grep -F -- "-$1==" "$pins")
  python3 -m venv --clear "$folder"
  echo "$pin" >"$folder/requirements.txt"
  if ! "$folder/bin/pip" install --quiet --disable-pip-version-check --no-deps --require-hashes -r "$folder/requirements.txt"; then
    say "there is no ready-made $1 with the pinned hash for this machine (see above), so it is built, which takes several minutes"
    env -u CARGO_TARGET_DIR cargo install --locked --quiet --root "$folder" "$1@$(grep -oP '==\K\S+' <<<"$pin")"
  fi
  write_stamp "$folder/.installed" "$pins"
}

# The last go-ethereum that seals with Clique. Its linker flag: a dependency of it reaches into the Go runtime, which Go
# refuses since 1.23. A benchmark without its peer is still one, so failing here is told and no error.
geth() {
  local version=1.13.15 said
  local folder=$cache/bin/geth-$version
  if [ -x "$folder/geth" ]; then
    say 'already there'
    return
  fi
  if ! has go; then
    say "geth $version is missing: there is no Go here to build it with; peers will say 'not run'"
    return
  fi
  # Not with the options of common.sh: without cgo it recovers senders by a slower library, which would flatter our ratio.
  if ! said=$(GOBIN=$folder command go install -ldflags=-checklinkname=0 \
    "github.com/ethereum/go-ethereum/cmd/geth@v$version" 2>&1); then
    say "geth $version is missing: ${said##*$'\n'}; peers will say 'not run'"
  fi
}

# The release above cannot dump its state.
current_geth() {
  local version=1.17.12
  local folder=$cache/bin/geth-$version
  [ -x "$folder/geth" ] || GOBIN=$folder go install "github.com/ethereum/go-ethereum/cmd/geth@v$version"
}

# It has only Debian's essential packages and curl: no compiler and no Python.
debian_root() {
  local folder=$cache/debian-root
  if [ -d "$folder" ]; then
    say 'already there'
    return
  fi
  debian_packages debootstrap debian-archive-keyring
  rm -rf "$folder.new"
  PATH=$PATH:/usr/sbin debootstrap --variant=minbase --include=curl bookworm "$folder.new" >/dev/null
  mv "$folder.new" "$folder"
}

actionlint() {
  local version=1.7.7
  [ -x "$cache/bin/actionlint-$version/actionlint" ] ||
    GOBIN=$cache/bin/actionlint-$version go install "github.com/rhysd/actionlint/cmd/actionlint@v$version"
  ln -sf "actionlint-$version/actionlint" "$cache/bin/actionlint"
}

mdbook() {
  local version
  ! conda_tool mdbook || return 0
  version=$(conda_rows mdbook | cut -d = -f 2)
  if [ "$("$cluster_bin/mdbook" --version 2>/dev/null)" = "mdbook v$version" ]; then
    say 'already there'
    return
  fi
  say 'from source, which takes some minutes; on amd64 it comes ready made with micromamba on PATH'
  env -u CARGO_TARGET_DIR cargo install --locked --quiet --force --no-track --root "${cluster_bin%/bin}" "mdbook@$version"
}

build() {
  step 'Debian packages' debian_packages "${packages_of_build[@]}"
  step 'tool chains' toolchains cargo rustc python3
  step 'RocksDB' rocksdb
  checkout
}

fisco_compilers() {
  step "FISCO's Solidity 0.4.25" fisco_compiler 0.4.25.1 6fd9cf44295083024cead550bfc1b8254953af5292745f08a74d5ab1fa75bb8c
  step "FISCO's Solidity 0.5.2" fisco_compiler 0.5.2.0 83fadc9f5c221fa42995d19bd74d8ff22f9310bce0e9d93df06e85b11daea357
}

browser() {
  step 'Debian packages of the browser' debian_packages "${packages_of_browser[@]}"
  step 'npm packages (Playwright, axe-core)' npm_packages browser
}

java() {
  step 'the JDK' toolchains javac
  step "FISCO's java-sdk 2.10.1" java_sdk java-sdk-2.10.1
  fisco_compilers
}

older_java_sdks() {
  local file
  for file in "$root"/e2e/clients/java/sdks/*.txt; do
    step "FISCO's $(basename "$file" .txt)" java_sdk "$(basename "$file" .txt)"
  done
}

conformance() {
  step 'Debian packages of the conformance suites' debian_packages faketime python3-venv
  step 'tool chains of the conformance suites' toolchains node npm python3 git curl
  step 'Python packages (web3.py)' python_packages
}

# Both are configured by Perl scripts that want more of Perl than a bare Debian has.
sm_peers() {
  step 'Debian packages of the SM peers' debian_packages build-essential perl
  step 'tool chains of the SM peers' toolchains cargo go python3
  step 'OpenSSL 4 (the first time takes some minutes)' openssl4
  step 'Tongsuo (the first time takes some minutes)' tongsuo
  step "Go's gmsm module" gmsm
}

peers() {
  step 'geth with Clique, the peer of the benchmarks (the first time takes some minutes)' geth
}

cluster() {
  step 'Debian packages of the cluster' debian_packages "${packages_of_cluster[@]}"
  # A container cannot load modules, and a cluster of the user's needs none: `althing-cluster up` names it when it is missing.
  [ -d /proc/sys/net/bridge ] || modprobe br_netfilter 2>/dev/null || true
  step 'tool chains of the cluster' toolchains go
  step 'Kubernetes' kubernetes
  step 'etcd' etcd
  step 'CoreDNS, volumes, policies' addons
  step 'helper programs of the cluster' cluster_programs
}

kube_checks() {
  step 'tool chains of the checks' toolchains go
  step 'Helm 4' helm4
  step 'helm-unittest' helm_unittest
  step 'kubeconform' kubeconform
  step 'promtool' promtool
}

gitops() {
  step 'tool chains of the GitOps cases' toolchains go
  step "Flux's kustomize-controller (the first time takes some minutes)" kustomize_controller
}

scale() {
  step 'tool chains of the scale benchmark' toolchains go
  step 'kwok' kwok
}

[ $# -gt 0 ] || set -- ''
for part in "$@"; do
  case $part in
    build) build ;;
    postgres) step 'PostgreSQL' postgres ;;
    mongodb) step 'MongoDB' conda_program mongodb mongod mongos ;;
    vault) step 'Vault' conda_program vault vault ;;
    seaweedfs) step 'SeaweedFS' conda_program seaweedfs weed ;;
    traefik) step 'Traefik' conda_program traefik traefik ;;
    azurite) step 'npm packages (Azurite)' npm_packages azurite ;;
    fake-gcs) step 'fake-gcs-server (the first time takes some minutes)' fake_gcs ;;
    faketime) step 'libfaketime' debian_packages faketime ;;
    softhsm) step 'SoftHSM' debian_packages softhsm2 ;;
    pkcs11-tool) step "OpenSC's pkcs11-tool" debian_packages opensc ;;
    node) step 'Node.js' toolchains node ;;
    web3py) step 'Python packages (web3.py)' python_packages ;;
    ethclient) step "Go modules (go-ethereum's ethclient)" go_client ;;
    browser) browser ;;
    npm) step 'npm packages (ethers, viem, web3.js, Foundry, contracts)' npm_packages ;;
    demo) step 'npm packages (the example application)' npm_packages ../../examples/shipment ;;
    solc) fisco_compilers ;;
    java) java ;;
    java-older) older_java_sdks ;;
    caliper) step 'npm packages (Caliper)' npm_packages caliper ;;
    zk) step 'npm packages (circom, snarkjs, solc)' npm_packages zk ;;
    poco) step "iExec's PoCo" poco ;;
    bridge) step "Hyperlane's and Safe's contracts" bridge_contracts ;;
    hyperlane) step "npm packages (Hyperlane's command line)" npm_packages hyperlane ;;
    slither) step 'Python packages (Slither)' python_packages "$root/scripts/setup/slither.txt" "$cache/slither" ;;
    specification)
      step "Python packages (Ethereum's executable specification)" \
        python_packages "$root/scripts/setup/ethereum-execution.txt" "$cache/ethereum-execution" "$debian_python"
      ;;
    go-sdk) step "Go modules (FISCO's go-sdk)" fisco_go_client ;;
    etl)
      step 'Python packages (ethereum-etl)' \
        python_packages "$root/scripts/setup/ethereum-etl.txt" "$cache/ethereum-etl" "$debian_python"
      ;;
    geth) step 'geth (the first time takes some minutes)' current_geth ;;
    deny) step 'cargo-deny' cargo_tool cargo-deny ;;
    audit) step 'cargo-audit' cargo_tool cargo-audit ;;
    coverage) step 'llvm-cov' coverage ;;
    toolchains) step 'Go and Node.js' toolchains go node npm ;;
    cluster) cluster ;;
    kube-checks) kube_checks ;;
    sm-peers) sm_peers ;;
    helm4) step 'Helm 4' helm4 ;;
    helm3) step 'Helm 3' helm3 ;;
    images) step 'Debian packages of images' debian_packages buildah binutils curl ;;
    age) step 'age' debian_packages age ;;
    container)
      step 'Podman' debian_packages buildah binutils podman netavark aardvark-dns runc iptables iproute2
      step 'Docker Compose' conda_program docker-compose docker-compose
      ;;
    debian-root) step 'a Debian root file system' debian_root ;;
    actionlint) step 'actionlint' actionlint ;;
    gitops) gitops ;;
    argocd) step 'Argo CD' conda_program argocd argocd kustomize redis-server ;;
    cert-manager) step "cert-manager's controllers (the first time takes some minutes)" cert_manager ;;
    scale) scale ;;
    book)
      step 'mdBook' mdbook
      step 'Mermaid' unpacked @mermaid-js/tiny@11.12.0 7cd00157439dbd5d33e3071c15e5995d81de11258c703740347eec4d45f0f1b5 "$cache/mermaid-11.12.0"
      ;;
    peers) peers ;;
    conformance) conformance ;;
    *)
      echo "setup.sh: expected one of these parts, found '$part':" >&2
      sed -n 's|^#   scripts/setup.sh |  |p' "$0" >&2
      exit 2
      ;;
  esac
done
