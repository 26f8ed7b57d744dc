name: Release

# While main has changesets, this keeps a pull request that applies them. Merging it publishes the packages.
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
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: npm install
      - uses: changesets/action@v1
        # A later commit has a CI run of its own, which may still fail.
        if: github.sha == github.event.workflow_run.head_sha
        with:
          version: npm run release:version
          publish: npm run release
          commit: Release the packages
          title: Release the packages
        env:
          GITHUB_TOKEN: ${{ secrets.GITHUB_TOKEN }}
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
