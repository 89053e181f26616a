# Publishes a release for a tag such as v1.2.3: the files of deploy/release, and an image for amd64
# and arm64. Only the job that cannot write runs the repository's code and its dependencies.
name: Release

on:
  push:
    tags: ["v*"]

permissions: {}

concurrency:
  group: release-${{ github.ref }}

defaults:
  run:
    shell: bash

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: deploy/verify tag "$GITHUB_REF_NAME"
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27" # the newest patch release, because the program contains its TLS code
          check-latest: true
          cache: false # other workflows can write to the cache
      - run: go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: "25"
      - name: Install the Maven that the Java package requires
        run: .ci/setup java && echo "$(go env GOPATH)/coordd-tools/bin" >>"$GITHUB_PATH"
      - run: deploy/release
      # deploy/release leaves out a lock package that it cannot build, but a release needs all.
      - run: ls dist/*.whl dist/*.tgz dist/*.jar
      - run: deploy/verify files dist
      # An artifact loses the modes of its files, so the image's program travels in an archive.
      - run: tar -cf release.tar dist deploy/container
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: release.tar
          if-no-files-found: error
          retention-days: 7

  image:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      packages: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - run: tar -xf release.tar
      # The Dockerfile only copies files, so the other architecture needs no emulator.
      - name: Push the image
        env:
          TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          docker buildx create --use
          docker buildx build --push --platform linux/amd64,linux/arm64 \
            --file deploy/container/Dockerfile \
            --tag "ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}" \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            --label "org.opencontainers.image.revision=$GITHUB_SHA" .

  # The release comes last, so that it appears only when its image exists.
  files:
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - run: tar -xf release.tar
      - name: Create the release
        working-directory: dist
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum --check --strict SHA256SUMS
          mapfile -t files < <(cut -c 67- SHA256SUMS)
          changelog=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "coordd ${GITHUB_REF_NAME#v}" \
            --notes "The [changelog]($changelog) says who must upgrade, and how." \
            SHA256SUMS "${files[@]}"
