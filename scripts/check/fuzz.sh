#!/usr/bin/env bash
# Random bytes for every decoder of bytes from outside: a panic, an input that takes over a second, or one that takes over 512 MiB ends
# the run with the bytes that did it.
#
#   scripts/check/fuzz.sh SECONDS [DECODER]   fuzz/src/main.rs has the decoders; RUNS=N ends each after so many inputs, BYTES=N bounds their length
set -euo pipefail
source "$(dirname "$0")/../common.sh"

seconds=$1 chosen=${2:-}
target=$(rustc -vV | sed -n 's/^host: //p')
found=$cache/fuzz
# What libFuzzer needs of the compiler (LLVM's SanitizerCoverage); for the host's own build scripts it is left out by `--target`.
coverage='-Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=4 -Cllvm-args=-sanitizer-coverage-inline-8bit-counters'
coverage+=' -Cllvm-args=-sanitizer-coverage-pc-table -Cllvm-args=-sanitizer-coverage-trace-compares'

build() {
  (cd "$root/fuzz" && ALTHING_DECODER=$1 RUSTFLAGS=$coverage CARGO_TARGET_DIR=$found/target cargo build --locked --target "$target")
}

# New inputs that reach new code are kept in the cache; those of the checkout are where each run begins.
run() {
  # An input of this target is several blocks, each of which is executed many times.
  local input_seconds=1
  [ "$1" != programs ] || input_seconds=30
  mkdir -p "$found/corpus/$1" "$found/failures"
  "$found/target/$target/debug/althing-fuzz" -max_total_time="$seconds" -runs="${RUNS:--1}" -timeout="$input_seconds" -rss_limit_mb=512 -max_len="${BYTES:-65536}" \
    -entropic_scale_per_exec_time=1 -print_final_stats=1 -verbosity=0 -artifact_prefix="$found/failures/$1-" "$found/corpus/$1" "$root/fuzz/corpus/$1" 2>&1 | grep -v '^#'
}

scripts/setup.sh build
cd "$root"
for decoder in fuzz/corpus/*/; do
  decoder=$(basename "$decoder")
  if [ -z "$chosen" ] || [ "$decoder" = "$chosen" ]; then
    step "the fuzzer for $decoder" build "$decoder"
    step "$decoder" run "$decoder"
  fi
done
