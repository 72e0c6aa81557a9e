# A tag vX.Y.Z on a commit of main publishes what `make dist` makes on a machine of each architecture, once all tests have passed.
#
# The files of a release and the images in the registry are attested; docs/guides/install.md says how they are verified.
# "Publish a release" in CONTRIBUTING.md lists the settings that this workflow needs.
name: release
on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']
permissions:
  contents: read
jobs:
  tag:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: The tag is on main, and is the version of the workspace
        run: |
          git merge-base --is-ancestor HEAD refs/remotes/origin/main
          grep -qx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - name: The address in Cargo.toml is that of this repository
        run: grep -qixF "repository = \"$GITHUB_SERVER_URL/$GITHUB_REPOSITORY\"" Cargo.toml
  test:
    needs: tag
    uses: ./.github/workflows/test-full.yaml
  # Nothing but the build runs on the machines whose results are attested.
  build:
    needs: test
    strategy:
      matrix:
        include:
          - {arch: amd64, runner: ubuntu-24.04}
          - {arch: arm64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    # Any job of a run can upload an artifact of any name, so these are taken by their ids.
    outputs:
      amd64: ${{ steps.name.outputs.amd64 }}
      arm64: ${{ steps.name.outputs.arm64 }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/toolchains
      - run: make dist
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        id: upload
        with:
          name: dist-${{ matrix.arch }}
          path: dist
          if-no-files-found: error
      - id: name
        run: echo "${{ matrix.arch }}=${{ steps.upload.outputs.artifact-id }}" >>"$GITHUB_OUTPUT"
  # The tests ran development builds; this job tests the files that are published.
  test-release:
    needs: build
    strategy:
      matrix:
        include:
          - {arch: amd64, runner: ubuntu-24.04}
          - {arch: arm64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/toolchains
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8
        with:
          artifact-ids: ${{ needs.build.outputs[matrix.arch] }}
          path: dist
      - run: sudo --preserve-env=CI,HOME,PATH make test-release
  publish:
    needs: [build, test-release]
    runs-on: ubuntu-24.04
    environment: release
    permissions:
      contents: write
      id-token: write
      attestations: write
    env:
      VERSION: ${{ github.ref_name }}
      REGISTRY: ${{ vars.IMAGE_REGISTRY }}
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8
        with:
          artifact-ids: ${{ needs.build.outputs.amd64 }},${{ needs.build.outputs.arm64 }}
          path: built
      - name: One folder and one list of checksums for both architectures; the charts are those of the last
        run: |
          mkdir dist
          for arch in arm64 amd64; do
            (cd "built/dist-$arch" && sha256sum --check --strict SHA256SUMS && rm SHA256SUMS)
            mv "built/dist-$arch"/* dist
          done
          cd dist
          sha256sum -- * >SHA256SUMS
      - name: The tag still names the commit that was tested, and nothing is published under it
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          [ "$(gh api "repos/$GITHUB_REPOSITORY/commits/$VERSION" --jq .sha)" = "$GITHUB_SHA" ]
          ! gh release view "$VERSION" --repo "$GITHUB_REPOSITORY"
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        with:
          subject-checksums: dist/SHA256SUMS
      - name: Images of both architectures under one name, and charts
        id: push
        if: vars.IMAGE_REGISTRY != ''
        env:
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
          REGISTRY_USER: ${{ vars.REGISTRY_USER }}
        run: |
          version=${GITHUB_REF_NAME#v}
          docker login --username "$REGISTRY_USER" --password-stdin "${REGISTRY%%/*}" <<<"$REGISTRY_PASSWORD"
          for image in node operator bridge console machine; do
            buildah manifest create "$image"
            for arch in amd64 arm64; do
              buildah manifest add "$image" "docker-archive:dist/althing-$image-$version-linux-$arch.tar"
            done
            buildah manifest push --all --digestfile "$RUNNER_TEMP/digest" "$image" "docker://$REGISTRY/althing/$image:$version"
            echo "$image=$(cat "$RUNNER_TEMP/digest")" >>"$GITHUB_OUTPUT"
          done
          for chart in dist/*.tgz; do helm push "$chart" "oci://$REGISTRY/charts"; done
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        if: vars.IMAGE_REGISTRY != ''
        with:
          subject-name: ${{ vars.IMAGE_REGISTRY }}/althing/node
          subject-digest: ${{ steps.push.outputs.node }}
          push-to-registry: true
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        if: vars.IMAGE_REGISTRY != ''
        with:
          subject-name: ${{ vars.IMAGE_REGISTRY }}/althing/operator
          subject-digest: ${{ steps.push.outputs.operator }}
          push-to-registry: true
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        if: vars.IMAGE_REGISTRY != ''
        with:
          subject-name: ${{ vars.IMAGE_REGISTRY }}/althing/bridge
          subject-digest: ${{ steps.push.outputs.bridge }}
          push-to-registry: true
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        if: vars.IMAGE_REGISTRY != ''
        with:
          subject-name: ${{ vars.IMAGE_REGISTRY }}/althing/console
          subject-digest: ${{ steps.push.outputs.console }}
          push-to-registry: true
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        if: vars.IMAGE_REGISTRY != ''
        with:
          subject-name: ${{ vars.IMAGE_REGISTRY }}/althing/machine
          subject-digest: ${{ steps.push.outputs.machine }}
          push-to-registry: true
      # Last, so that a release is whole when it shows.
      - name: Release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$VERSION" dist/* --repo "$GITHUB_REPOSITORY" --title "Althing $VERSION" --generate-notes --verify-tag
