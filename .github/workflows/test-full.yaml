# Runs `make test-full` every night and before a release. Nothing is cached, and Kubernetes and Helm are built from their newest pins.
name: test-full
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      # The cluster of the end-to-end cases needs root.
      - run: sudo --preserve-env=CI,HOME,PATH make test-full
