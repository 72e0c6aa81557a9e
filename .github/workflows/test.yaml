# Runs `make test` for every change. Nothing is cached, and Kubernetes and Helm are built from their newest pins.
# Helm 3 from source runs too, until scripts/peers.txt has a note for it: `ALTHING_FROM_SOURCE=1 scripts/peers.sh helm3` writes one.
name: test
on:
  pull_request:
  push:
    branches: [main]
  workflow_call:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      # The cluster of the end-to-end cases needs root.
      - run: sudo --preserve-env=CI,HOME,PATH make test
