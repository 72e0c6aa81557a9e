# Sourced by the scripts here: where caches are, and how progress is told.
# shellcheck shell=bash

# With job control, which an exported SHELLOPTS can bring, `setsid` in `begin` would fork, and the exit code of its command would be lost.
set +m

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cache=${ALTHING_CACHE:-$HOME/.cache/althing}
version=$(sed -n 's/^version = "\(.*\)"$/\1/p' "$root/Cargo.toml" | head -n 1)
repository=$(sed -n 's/^repository = "\(.*\)"$/\1/p' "$root/Cargo.toml")
programs=${CARGO_TARGET_DIR:-$root/target}/debug
venv=$cache/venv
tools=$cache/tools
go_clients=$cache/bin/ethclient
bridge_contracts=$cache/bridge-contracts/hyperlane-12.1.0-lock-7.1.2-safe-1.4.1

# Go compiles a package again for each set of options, its standard library too, so all programs here get the same. Nobody debugs
# them, and the compiler is faster when it collects garbage less often.
go() {
  CGO_ENABLED=0 GOWORK=off GOGC=400 GOFLAGS="${GOFLAGS:-} -trimpath -buildvcs=false -gcflags=all=-dwarf=false" command go "$@"
}

# Prints a heading, runs the command, prints how long it took; its failure ends the script.
# The command stands alone, not in a condition: only so `set -e` reaches into functions.
running=
step() {
  running=$1
  local started=$SECONDS
  shift
  printf '\n=== %s\n' "$running"
  "$@"
  printf '=== %s: %d s (the whole run: %d s)\n' "$running" $((SECONDS - started)) "$SECONDS"
  running=
}

# begin NAME NICENESS COMMAND… runs the command in the background at this niceness (0 to 19).
# `finish` waits for the oldest of them and prints its output.
begun_names=() begun_logs=() begun_pids=()
begin() {
  begun_names+=("$1") begun_logs+=("$(mktemp)")
  printf '\n=== %s: started in the background\n' "$1"
  # Linux shares time between sessions first, by the niceness of each (sched(7), autogroup).
  setsid nice -n "$2" bash -c 'echo "$0" >/proc/self/autogroup; exec "$@"' "${@:2}" >"${begun_logs[-1]}" 2>&1 </dev/null &
  begun_pids+=($!)
}

finish() {
  local code=0 started=$SECONDS name=${begun_names[0]} log=${begun_logs[0]}
  wait "${begun_pids[0]}" || code=$?
  begun_names=("${begun_names[@]:1}") begun_logs=("${begun_logs[@]:1}") begun_pids=("${begun_pids[@]:1}")
  printf '\n=== %s: waited %d s for it\n' "$name" $((SECONDS - started))
  cat "$log"
  rm "$log"
  [ "$code" -eq 0 ] || running=$name
  return "$code"
}

# Tells which step failed, and ends what runs beside it. Under sudo it gives the checkout's folders and the caches back to the person.
ended() {
  [ -z "$running" ] || printf '=== %s: FAILED (the whole run: %d s)\n' "$running" "$SECONDS" >&2
  local pid
  for pid in "${begun_pids[@]}"; do kill -- -"$pid" 2>/dev/null || true; done
  rm -f "${begun_logs[@]}"
  if [ "$(id -u)" -eq 0 ] && [ -n "${SUDO_UID:-}" ]; then
    chown -R "$SUDO_UID:$SUDO_GID" "$root"/{.cargo,target,dist,examples/shipment,e2e/clients/{js,browser,zk,caliper,hyperlane,azurite}/node_modules} 2>/dev/null || true
    # The files of a running cluster belong to its programs.
    [ -O "$HOME" ] || find "$HOME"/{.cargo,.rustup,.npm,go,.cache/go-build,.cache/pip} "$cache" -path "$cache/cluster/state/*" -prune -o \
      -user root -exec chown --no-dereference "$SUDO_UID:$SUDO_GID" {} + 2>/dev/null || true
  fi
}
trap ended EXIT

# require_root TARGET ends the script unless it runs as root. This target of make starts its own cluster: one that is running already
# has the images of an earlier build, and some cases stop its programs.
require_root() {
  [ "$(id -u)" -ne 0 ] || return 0
  say "make $1 starts a Kubernetes cluster, which needs root: run \`sudo --preserve-env=HOME,PATH make $1\`." >&2
  say '`make test` needs no root.' >&2
  exit 1
}

# require_full_run TARGET ends the script if the tests of this target of make would do less than usual, or would test other programs
# than this checkout's.
require_full_run() {
  local variable built
  for variable in CARGO_BUILD_TARGET PROPTEST_CASES INSTA_{FORCE_PASS,UPDATE} ALTHING_{TORTURE,CHURN,SAMPLE}_ROUNDS \
    ALTHING_{BIN,IMAGES,NODE_BINARY,E2E_KUBECONFIG,E2E_PEER,E2E_BOUNDS,MISTAKES,MISTAKES_WORLDS,POINTS,TEST_EDITION}; do
    [ -n "${!variable+set}" ] || continue
    say "make $1 runs its tests in full and on this checkout's programs, and $variable changes that: unset it." >&2
    exit 1
  done
  # Without Cargo, setup.sh says what to install.
  has cargo || return 0
  built=$(cargo metadata --no-deps --format-version 1 | grep -oP '"target_directory":"\K[^"]+')
  [ "$(realpath -m "$built/debug")" != "$(realpath -m "$programs")" ] || return 0
  say "Cargo builds into $built, and the tests would run the programs in $programs: export CARGO_TARGET_DIR=$built." >&2
  exit 1
}

has() {
  type -P "$1" >/dev/null
}

say() {
  printf '    %s\n' "$*"
}

# A stamp lies beside the others, or at a path of its own: in a folder that the step makes anew, it goes when the step begins.
stamp() {
  case $1 in
    /*) echo "$1" ;;
    *) echo "$cache/stamps/$1" ;;
  esac
}

# Whether a step whose inputs are these files has been done with these very files.
stamp_is_fresh() {
  local stamp
  stamp=$(stamp "$1")
  shift
  [ -f "$stamp" ] && [ "$(cat "$stamp")" = "$(cat "$@" | sha256sum)" ]
}

# Notes that it has.
write_stamp() {
  local stamp
  stamp=$(stamp "$1")
  shift
  mkdir -p "$(dirname "$stamp")"
  cat "$@" | sha256sum >"$stamp"
}
