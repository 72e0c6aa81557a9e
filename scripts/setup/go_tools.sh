# Sourced by setup.sh: programs of the end-to-end cluster and of checks, each built from a Go module of its own that pins it.
# Their dependency trees disagree, so e2e/cluster/tools holds a module for nearly each tool, with its go.mod and go.sum.
# shellcheck shell=bash

cluster_bin=$cache/cluster/bin

# go_tools MODULE FLAGS NAME=PACKAGE… builds each package into $cluster_bin/NAME, unless that was done with these very pins
# or the programs come ready made (conda.sh).
go_tools() {
  local module=$1 flags=$2 folder=$root/e2e/cluster/tools/$1 program missing=
  shift 2
  ! conda_tool "$module" || return 0
  for program in "$@"; do [ -x "$cluster_bin/${program%%=*}" ] || missing=yes; done
  local inputs=() file
  for file in "$folder"/{go.mod,go.sum,main.go,*/main.go}; do [ ! -f "$file" ] || inputs+=("$file"); done
  if [ -z "$missing" ] && stamp_is_fresh "tool-$module" "${inputs[@]}" <(echo "$flags" "$@"); then
    say 'unchanged'
    return
  fi
  mkdir -p "$cluster_bin"
  rm -f "$(stamp "tool-$module")"
  ! conda_rows "$module" >/dev/null || say 'from source, which takes some minutes; on amd64 it comes ready made with micromamba on PATH'
  for program in "$@"; do
    say "building ${program%%=*}"
    # A program that runs is replaced, never written into.
    (cd "$folder" && eval "go build $flags" \
      -o '"$cluster_bin/.${program%%=*}.$$"' "${program#*=}")
    mv "$cluster_bin/.${program%%=*}.$$" "$cluster_bin/${program%%=*}"
  done
  write_stamp "tool-$module" "${inputs[@]}" <(echo "$flags" "$@")
}

# The version is what `kubectl version` and the user agent tell; without it clients take the server for v0.0.0.
kubernetes() {
  local version=k8s.io/component-base/version package=k8s.io/kubernetes/cmd program programs=()
  for program in kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy kubectl; do
    programs+=("$program=$package/$program")
  done
  go_tools kubernetes \
    "-ldflags '-s -w -X $version.gitVersion=v1.35.4 -X $version.gitMajor=1 -X $version.gitMinor=35'" "${programs[@]}"
}

stripped="-ldflags '-s -w'"

etcd() { go_tools etcd "$stripped" etcd=go.etcd.io/etcd/server/v3; }

addons() { go_tools addons "$stripped" coredns=./coredns volumes=./volumes policies=./policies; }

cluster_programs() {
  local program
  for program in pause lookup; do go_tools "$program" "$stripped" "$program=."; done
}

helm4() { go_tools helm4 "-ldflags '-s -w -X helm.sh/helm/v4/internal/version.version=v4.3.1'" helm4=helm.sh/helm/v4/cmd/helm; }

helm3() { go_tools helm3 "-ldflags '-s -w -X helm.sh/helm/v3/internal/version.version=v3.22.0'" helm3=helm.sh/helm/v3/cmd/helm; }

kubeconform() { go_tools kubeconform "$stripped" kubeconform=github.com/yannh/kubeconform/cmd/kubeconform; }

helm_unittest() { go_tools helm-unittest "$stripped" helm-unittest=github.com/helm-unittest/helm-unittest/cmd/helm-unittest; }

# Debian's, without the server that its package would start.
promtool() {
  local folder installed
  mkdir -p "$cluster_bin"
  if [ -x "$cluster_bin/promtool" ]; then
    say 'already there'
  elif installed=$(type -P promtool); then
    ln -sf "$installed" "$cluster_bin/promtool"
  elif has apt-get; then
    folder=$(mktemp -d)
    (
      cd "$folder" || exit
      apt-get download -qq -o APT::Sandbox::User=root prometheus 2>/dev/null ||
        { as_root apt-get update -qq && apt-get download -qq -o APT::Sandbox::User=root prometheus; }
      dpkg --extract prometheus_*.deb .
    )
    mv "$folder/usr/bin/promtool" "$cluster_bin/promtool"
    rm -r "$folder"
  else
    say 'promtool is missing: install Prometheus, which has it' >&2
    return 1
  fi
}

kustomize_controller() { go_tools flux "$stripped" kustomize-controller=github.com/fluxcd/kustomize-controller; }

cert_manager() { go_tools cert-manager "$stripped" cert-manager=.; }
fake_gcs() { go_tools fake-gcs "$stripped" fake-gcs=.; }

kwok() { go_tools kwok "$stripped" kwok=sigs.k8s.io/kwok/cmd/kwok; }
