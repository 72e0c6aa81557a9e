# Runs the parts of `make test-full` side by side, every night and before a release. Nothing is cached, and Kubernetes and Helm are
# built from their newest pins.
name: test-full
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
  workflow_call:
permissions:
  contents: read
jobs:
  parts:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: |
          names=$(scripts/test.sh parts | jq --raw-input --null-input --compact-output '[inputs | split(" ")[0]]')
          echo "names=$names" >>"$GITHUB_OUTPUT"
  test:
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    env:
      ALTHING_FROM_SOURCE: '1'
      PART: ${{ matrix.part }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/toolchains
      - name: Install micromamba, which fetches MongoDB, Vault, SeaweedFS and Argo CD
        run: |
          "$CONDA/bin/conda" create --yes --quiet --prefix "$RUNNER_TEMP/micromamba" --override-channels --channel conda-forge micromamba
          sudo ln -s "$RUNNER_TEMP/micromamba/bin/micromamba" /usr/local/bin/micromamba
      # The cluster of the end-to-end cases needs root.
      - run: sudo --preserve-env=ALTHING_FROM_SOURCE,CI,HOME,PATH make test-full PART="$PART"
  simulator:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/toolchains
      - run: sudo --preserve-env=CI,HOME,PATH make sim MINUTES=60
