#!/usr/bin/env bash
# Packs the images of the node, the operator, the bridge's agent, the shared web console and a whole machine, as archives that
# `ctr images import` and `docker load` read. It needs no daemon and no registry. The images are named
# localhost/althing/{node,operator,bridge,console,machine}:VERSION.
#
#   scripts/release/images.sh                           from the build of this checkout, into $ALTHING_CACHE/images: for clusters of this machine
#   scripts/release/images.sh PROGRAMS ARCHIVES FILE…   from the programs of one folder into another, with these licence files: for releases (dist.sh)
#
# ONLY_IMAGES names the images to pack instead of the usual ones.
#
# An image has its programs and the shared libraries that they name; a program of a release is static and names none.
set -euo pipefail
source "$(dirname "$0")/../common.sh"
cd "$root"
# Programs run as a user of their own.
umask 022
machine_programs=(althing althing-node althing-bridge)

# Copies the libraries that a program names to the places where it looks for them; a static one names none.
add_libraries() {
  local program=$1 folder=$2 library name
  # Lines such as `libz.so.1 => /lib/libz.so.1 (0x…)` and `/lib64/ld-linux-x86-64.so.2 (0x…)`.
  { ldd "$program" 2>/dev/null || true; } | sed -nE 's|^\s*(([^/ ]+) => )?(/.*) \(0x[0-9a-f]+\)$|\2:\3|p' | sort -u | while IFS=: read -r name library; do
    # An image has no ld.so.cache, so its loader would not find the libraries of a compiler that is installed elsewhere.
    if [[ -n $name && $library != /lib* && $library != /usr/lib* ]]; then
      install -D --mode=0555 "$library" "$folder/usr/lib/$name"
    else
      install -D --mode=0555 "$library" "$folder$library"
    fi
  done
}

# Mozilla's roots as the distribution ships them. The machine's own bundle may also hold those of its owner, such as a proxy's.
add_roots() {
  local roots=(/usr/share/ca-certificates/mozilla/*.crt)
  [ -f "${roots[0]}" ] || roots=(/etc/ssl/certs/ca-certificates.crt)
  awk 1 "${roots[@]}" | install -D --mode=0444 /dev/stdin "$1/etc/ssl/certs/ca-certificates.crt"
}

# Adds SoftHSM and a shell from this machine, so that the image can replace that of deploy/samples/hsm/softhsm without a registry.
add_softhsm() {
  local file
  for file in /usr/lib/softhsm/libsofthsm2.so /usr/bin/softhsm2-util /bin/sh; do
    install -D --mode=0555 "$file" "$1$file"
    add_libraries "$file" "$1"
  done
  # softhsm2-util looks for the library in the folder of the architecture.
  file=$(realpath /usr/lib/softhsm/libsofthsm2.so)
  install -D --mode=0555 "$file" "$1$file"
}

# Lays out the context of machine.Containerfile, in which `althing` finds the other programs beside itself.
add_machine() {
  local folder=$1/root program
  mkdir -p "$folder/usr/local/bin" "$folder/tmp" "$1/data"
  chmod 1777 "$folder/tmp"
  for program in "${machine_programs[@]}"; do
    add_program "$from/$program" "$folder" "usr/local/bin/$program"
  done
  install -D --mode=0444 --target-directory="$folder/usr/share/althing/quickstart" deploy/samples/quickstart/*.yaml
}

# add_program PROGRAM FOLDER PATH copies a program without its symbols, and the libraries that it names.
add_program() {
  strip --strip-all -o "$2/$3" "$1"
  chmod 0555 "$2/$3"
  add_libraries "$1" "$2"
}

# A storage of its own, so that nothing is left in the machine's.
pack() {
  local context=$1 archive=$2 storage=$1/storage
  local buildah=(buildah --storage-driver vfs --root "$storage/root" --runroot "$storage/run")
  "${buildah[@]}" bud --quiet --isolation chroot --timestamp 0 --build-arg "VERSION=$version" \
    ${repository:+--label "org.opencontainers.image.source=$repository"} \
    --tag "$name" --file "deploy/container/$image.Containerfile" "$context/files" >/dev/null
  rm -f "$archive.new"
  "${buildah[@]}" push --quiet "$name" "docker-archive:$archive.new:$name" >/dev/null
  mv "$archive.new" "$archive"
  # Layers are read-only, and only root could remove them.
  chmod -R u+w "$storage"
}

build_image() {
  local image=$1 program=$from/althing-$1 archive=$archives/$1.tar context=$archives/$1.new
  [ "$image" != console ] || program=$from/kubectl-althing
  [ "$image" != machine ] || program=$from/althing
  [ "$image" != signer-softhsm ] || program=$from/althing-signer
  local name=localhost/althing/$image:$version
  # The invented next release is packed like the node, under another tag.
  [ "$image" != node-next ] || image=node name=localhost/althing/node:next
  local inputs=("$program" "deploy/container/$image.Containerfile" scripts/release/images.sh Cargo.toml "${licences[@]}")
  [ "$image" != machine ] || inputs+=("${machine_programs[@]/#/$from/}" deploy/samples/quickstart/*.yaml)
  if [ -f "$archive" ] && stamp_is_fresh "$archive.stamp" "${inputs[@]}"; then
    say "$name: unchanged"
    return
  fi
  rm -rf "$context"
  local files=$context/files
  mkdir -p "$files"
  if [ "$image" = machine ]; then
    add_machine "$files"
    files+=/root
  else
    add_program "$program" "$files" "althing-$image"
  fi
  [ "$image" = operator ] || add_roots "$files"
  [ "$image" != signer-softhsm ] || add_softhsm "$files"
  [ ${#licences[@]} -eq 0 ] || install -D --mode=0444 --target-directory="$files/licenses" "${licences[@]}"
  pack "$context" "$archive"
  rm -rf "$context"
  write_stamp "$archive.stamp" "${inputs[@]}"
  say "$archive: $(du -m "$archive" | cut -f 1) MB"
}

if ! has buildah; then
  say 'missing: buildah, which packs images without a daemon; on Debian: apt-get install --no-install-recommends buildah' >&2
  exit 1
fi
from=${1:-$programs} archives=$(realpath -m "${2:-$cache/images}") licences=("${@:3}")
mkdir -p "$archives"
# One run at a time: the second finds everything done.
exec 9>"$archives/lock"
flock 9
[ $# -gt 0 ] || step 'build' cargo build --workspace --bins
images='node operator bridge console'
# A release has no image of the signer, because each user builds one with the library of their HSM.
# A cluster does not need the image of a machine.
if [ $# -gt 0 ]; then images+=' machine'; else images+=' signer-softhsm'; fi
for image in ${ONLY_IMAGES:-$images}; do
  step "image: $image" build_image "$image"
done
