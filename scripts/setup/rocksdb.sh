# Sourced by setup.sh: RocksDB as its maintainers publish it, so that Cargo does not compile its 343 C++ files.
#
# Their library for Java also exports the whole C interface, which the crate `rocksdb` binds to. Cargo is told of it in
# .cargo/config.toml, so it is linked however cargo is called. Releases compile RocksDB instead (release.sh): they link it statically.
# shellcheck shell=bash

rocksdb_artifact=org.rocksdb:rocksdbjni:jar:linux64
rocksdb_version=11.8.1

# The library inside the artifact for this machine's processor, and its SHA-256.
rocksdb_library() {
  case $(uname -m) in
    x86_64) echo 265c656af5c6502cb8d71db1a74858509f706cc47f1a5b6f603c736d11ce677d librocksdbjni-linux64.so ;;
    aarch64) echo 7b2d0808c6afae32db39f11cb61cbefffcf460895b1c64ee6193ba02d6bdd23a librocksdbjni-linux-aarch64.so ;;
    *) return 1 ;;
  esac
}

# rocksdb_download FILE TARGET takes the library FILE out of the artifact.
rocksdb_download() {
  local folder code=0
  folder=$(mktemp -d)
  { maven_download "$rocksdb_artifact:$rocksdb_version" "$folder" &&
    python3 -m zipfile --extract "$folder/artifact.jar" "$folder" &&
    mv "$folder/$1" "$2"; } || code=$?
  rm -r "$folder"
  return "$code"
}

# write_if_changed FILE TEXT. A cargo that starts meanwhile and finds its configuration empty would compile RocksDB.
write_if_changed() {
  [ "$(cat "$1" 2>/dev/null)" = "$2" ] || echo "$2" >"$1"
}

# The library lies in the checkout, beside the line that tells Cargo of it: programs load it from there, so it must neither go with a
# cache nor be writable for those who share one. It is verified each time. `librocksdb.so` sends the linker to it, which then notes
# the full path in a program: it starts without LD_LIBRARY_PATH.
rocksdb() {
  local folder=$root/.cargo/rocksdb config=$root/.cargo/config.toml wanted sum file
  local mark='# Written by scripts/setup.sh: RocksDB comes ready made'
  wanted=$(sed -n 's/^version = ".*+\([0-9.]*\)"$/\1/p' <(grep -A 1 '^name = "librocksdb-sys"$' "$root/Cargo.lock"))
  if [ "$wanted" != "$rocksdb_version" ]; then
    say "Cargo.lock has RocksDB $wanted, scripts/setup/rocksdb.sh has $rocksdb_version: set version and hashes there" >&2
    return 1
  fi
  if ! read -r sum file < <(rocksdb_library); then
    say "RocksDB does not come ready made for $(uname -m): Cargo compiles it (10 to 25 minutes more)"
    return
  fi
  mkdir -p "$folder"
  is_verified() { echo "$sum  $folder/$file" | sha256sum --check --status 2>/dev/null; }
  if ! is_verified; then
    if ! rocksdb_download "$file" "$folder/$file"; then
      say 'RocksDB could not be had ready made: Cargo compiles it (10 to 25 minutes more)'
      rm -r "$folder"
      ! grep -qF "$mark" "$config" 2>/dev/null || rm "$config"
      return
    elif ! is_verified; then
      rm "$folder/$file"
      say "$file of $rocksdb_artifact:$rocksdb_version is not what scripts/setup/rocksdb.sh pins; check your Maven mirror" >&2
      return 1
    fi
  fi
  write_if_changed "$folder/librocksdb.so" "INPUT(\"$folder/$file\")"
  if [ -f "$config" ] && ! grep -qF "$mark" "$config"; then
    grep -q ROCKSDB_LIB_DIR "$config" ||
      say "$config is yours and stays. To spare Cargo compiling RocksDB, add below [env]: ROCKSDB_LIB_DIR = \"$folder\""
    return
  fi
  write_if_changed "$config" "$(printf '%s\n[env]\nROCKSDB_LIB_DIR = "%s"' "$mark" "$folder")"
  say "$rocksdb_version, ready made"
}
