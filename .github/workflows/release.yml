name: Release

# While main has changesets, this keeps a pull request that applies them. Merging it publishes the packages, and
# makes a release with install.sh and the archives.
# It starts only after CI has passed on main, and needs the secret NPM_TOKEN.
on:
  workflow_run:
    workflows: [CI]
    types: [completed]
    branches: [main]

permissions:
  contents: write
  pull-requests: write

concurrency: release

jobs:
  release:
    if: github.event.workflow_run.conclusion == 'success' && github.event.workflow_run.event == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          # A job that publishes must not use a cache that other jobs write.
          package-manager-cache: false
          # npm then reads its token from NODE_AUTH_TOKEN.
          registry-url: https://registry.npmjs.org
      - run: npm install
      - uses: changesets/action@v2
        id: changesets
        # A later commit has a CI run of its own, which may still fail.
        if: github.sha == github.event.workflow_run.head_sha
        with:
          github-token: ${{ secrets.GITHUB_TOKEN }}
          version-script: npm run release:version
          publish-script: npm run release
          commit-message: Release the packages
          pr-title: Release the packages
          # install.sh reads the latest release, which must not be that of a library.
          create-github-releases: false
        env:
          NODE_AUTH_TOKEN: ${{ secrets.NPM_TOKEN }}
      # After a failure here, a repeated run publishes no package, but still makes the release.
      - name: Make a release, unless this version has one
        if: steps.changesets.outputs.has-changesets == 'false'
        env:
          GH_TOKEN: ${{ secrets.GITHUB_TOKEN }}
        run: |
          version=$(node -p 'require("./package.json").version')
          # Without releases of its own, the action may leave the libraries' tags here.
          git push origin --tags
          # An interrupted upload leaves a draft.
          case $(gh release view "v$version" --json isDraft --jq .isDraft 2>/dev/null) in
            false) exit 0 ;;
            true) gh release delete "v$version" --yes ;;
          esac
          npm run package -- --arch arm64
          npm run package -- --arch x64
          gh release create "v$version" --target "$GITHUB_SHA" --title "Flotilla $version" \
            --notes "[Changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/v$version/CHANGELOG.md)" \
            dist/install.sh dist/SHA256SUMS dist/flotilla-"$version"*
