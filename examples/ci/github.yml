# Save as .github/workflows/deploy.yml, with deploy.sh at the top of the repository.
name: Deploy
on:
  push:
    branches: [main]
  pull_request:
    types: [opened, synchronize, reopened, closed]
  # Unlike pull_request, this event also starts a run if the pull request has a merge conflict.
  # In a public repository, GitHub runs it only if an Actions policy allows pull_request_target.
  pull_request_target:
    types: [closed]
permissions:
  contents: read

env:
  PACKAGE_URL: ${{ vars.PACKAGE_URL }}
  PREVIEW_SOURCE: shop
  PREVIEW_DOMAIN: preview.example.com

jobs:
  production:
    if: github.event_name == 'push'
    runs-on: ubuntu-latest
    # Deployments run one at a time, and deploy.sh skips a commit that is no longer the branch's head.
    concurrency: production
    # Keep DEPLOY_CONTEXT in this environment, and allow it for the branch main only.
    environment: production
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with: { node-version: 26 }
      - run: npm install -g --allow-git=all --allow-remote=all "$PACKAGE_URL"
      - run: ./deploy.sh production
        env:
          DEPLOY_BRANCH: ${{ github.ref_name }}
          DEPLOY_CONTEXT: ${{ secrets.DEPLOY_CONTEXT }}

  preview:
    # A pull request from a fork or from Dependabot gets no secrets.
    if: >-
      github.event_name == 'pull_request' && github.event.action != 'closed' &&
      github.event.pull_request.head.repo.full_name == github.repository &&
      github.event.pull_request.user.login != 'dependabot[bot]'
    runs-on: ubuntu-latest
    # Two jobs must not choose the same free project.
    concurrency: previews
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with: { node-version: 26 }
      - run: npm install -g --allow-git=all --allow-remote=all "$PACKAGE_URL"
      - run: ./deploy.sh preview "$NUMBER"
        env:
          NUMBER: ${{ github.event.number }}
          PREVIEW_CONTEXTS: ${{ secrets.PREVIEW_CONTEXTS }}

  remove-preview:
    if: >-
      github.event.action == 'closed' &&
      github.event.pull_request.head.repo.full_name == github.repository &&
      github.event.pull_request.user.login != 'dependabot[bot]'
    runs-on: ubuntu-latest
    concurrency: previews
    steps:
      # Run the script of your own branch. Never check out the pull request's ref here.
      - uses: actions/checkout@v4
        with: { ref: "${{ github.event.repository.default_branch }}" }
      - uses: actions/setup-node@v4
        with: { node-version: 26 }
      - run: npm install -g --allow-git=all --allow-remote=all "$PACKAGE_URL"
      - run: ./deploy.sh remove "$NUMBER"
        env:
          NUMBER: ${{ github.event.number }}
          PREVIEW_CONTEXTS: ${{ secrets.PREVIEW_CONTEXTS }}
