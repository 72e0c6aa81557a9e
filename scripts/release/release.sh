# Sourced by the scripts that build and test a release.
#
# Its programs are static: a machine that runs them needs no library, and its glibc may be older. RocksDB is compiled for that, which
# takes 10 to 25 minutes the first time.
# shellcheck shell=bash

host=$(rustc --version --verbose | sed -n 's/^host: //p')
release_programs=${CARGO_TARGET_DIR:-$root/target}/$host/release

case $(uname -m) in
  x86_64) arch=amd64 ;;
  aarch64) arch=arm64 ;;
  *) arch=$(uname -m) ;;
esac
dist=$root/dist
name=althing-$version-linux-$arch

# Package and program.
released=(althing-node=althing-node althing-local=althing althing-bridge=althing-bridge althing-kubectl=kubectl-althing althing-operator=althing-operator)

# build_release OPTION… builds the one program that these options of cargo name. Every amd64 processor since 2009 is x86-64-v2; it has the
# instructions for RocksDB's checksums.
build_release() {
  local flags='-C target-feature=+crt-static'
  # Cargo does not watch this file, so its sum is among the arguments.
  local lookups=$root/scripts/release/static_lookups.c
  [ "$(uname -m)" != x86_64 ] || flags="$flags -C target-cpu=x86-64-v2"
  # In the node, libstdc++ and mimalloc both define C++'s `new` and `delete`. Either will do, because those of libstdc++ call
  # mimalloc's `malloc` and `free`.
  local duplicates=()
  [[ $* != *'--bin althing-node'* ]] || duplicates=(-C 'link-arg=-Wl,--allow-multiple-definition')
  RUSTFLAGS=$flags ROCKSDB_COMPILE=true cargo rustc --locked --release --target "$host" "$@" -- \
    -C "link-arg=$lookups" -C "link-arg=-DSUM=$(sha256sum <"$lookups" | cut -c 1-16)" "${duplicates[@]}"
}

# Builds the signer of HSMs. It must load a vendor's library, so it is the one program that is linked dynamically.
build_signer() {
  cargo build --locked --release --target "$host" --package althing-signer
}

# build_programs PACKAGE=PROGRAM…
build_programs() {
  local program features
  for program in "$@"; do
    # licences.py names the same feature.
    features=()
    [ "${program%%=*}" != althing-node ] || features=(--features mongodb)
    build_release --package "${program%%=*}" --bin "${program#*=}" "${features[@]}"
  done
}

# use_release FOLDER verifies the files in dist/, and unpacks and installs the archive in FOLDER. It sets the variables that make
# the end-to-end cases use these programs and images instead of the checkout's.
use_release() {
  if [ "$(id -u)" -ne 0 ]; then
    say 'this test starts a Kubernetes cluster, which needs root: run it with `sudo --preserve-env=HOME,PATH`.' >&2
    exit 1
  fi
  if [ ! -f "$dist/SHA256SUMS" ]; then
    say 'dist/ has no complete release: run `make dist` first.' >&2
    exit 1
  fi
  (cd "$dist" && sha256sum --check --strict --quiet SHA256SUMS)
  tar --extract --gzip --file "$dist/$name.tar.gz" --directory "$1"
  "$1/$name/install.sh" "$1/installed" >/dev/null
  export ALTHING_BIN=$1/installed/bin ALTHING_IMAGES=$dist
}
