# Sourced by setup.sh: artifacts from Maven, without Java.
# shellcheck shell=bash

# maven_download ARTIFACT FOLDER writes FOLDER/artifact.jar. Each folder has its own downloader, because parts of the setup run side by side.
maven_download() {
  if [ ! -x "$2/downloader/bin/maven-artifact" ]; then
    python3 -m venv "$2/downloader" &&
      "$2/downloader/bin/python" -m pip install --quiet --disable-pip-version-check --only-binary=:all: --require-hashes -r "$root/scripts/setup/maven.txt" ||
      return
  fi
  # An SDK has dozens of jars, and one dropped connection should not fail the whole installation.
  local attempt
  for attempt in 1 2 3; do
    "$2/downloader/bin/maven-artifact" "$1" "$2/artifact.jar" >/dev/null && return
    say "attempt $attempt of 3 to download $1 has failed" >&2
  done
  return 1
}

# java_sdk NAME installs the jars that e2e/clients/java/sdks/NAME.txt pins into $cache/java/NAME.
java_sdk() {
  local wanted=$root/e2e/clients/java/sdks/$1.txt target=$cache/java/$1 folder artifact sum
  if stamp_is_fresh "$target/.installed" "$wanted"; then
    say 'unchanged'
    return
  fi
  rm -rf "$target"
  folder=$target/.download
  mkdir -p "$folder"
  while read -r sum artifact; do
    maven_download "$artifact" "$folder" </dev/null
    if ! sha256sum --check --status <<<"$sum  $folder/artifact.jar"; then
      say "$artifact is not what ${wanted#"$root"/} pins; check your Maven mirror" >&2
      return 1
    fi
    mv "$folder/artifact.jar" "$target/${artifact//:/_}.jar"
  done <"$wanted"
  rm -r "$folder"
  write_stamp "$target/.installed" "$wanted"
}

# fisco_compiler VERSION SHA256 installs FISCO's Solidity compilers as $cache/bin/solcJ-VERSION-ecdsa and -sm.
fisco_compiler() {
  local folder edition programs=linux code=0
  if [ -x "$cache/bin/solcJ-$1-sm" ]; then
    say 'already there'
    return
  fi
  [ "$(uname -m)" != aarch64 ] || programs=linux/arm
  folder=$(mktemp -d)
  if ! maven_download "org.fisco-bcos:solcJ:$1" "$folder"; then
    code=1
  elif ! sha256sum --check --status <<<"$2  $folder/artifact.jar"; then
    say "org.fisco-bcos:solcJ:$1 is not what scripts/setup.sh pins; check your Maven mirror" >&2
    code=1
  else
    python3 -m zipfile --extract "$folder/artifact.jar" "$folder"
    for edition in ecdsa sm; do
      install -D "$folder/native/$edition/$programs/solc/solc" "$cache/bin/solcJ-$1-$edition"
    done
  fi
  rm -r "$folder"
  return "$code"
}
