# Save as .github/workflows/deploy.yml, with deploy.sh at the top of the repository.
name: Deploy
on:
  push:
    branches: [main]
  pull_request:
    types: [opened, synchronize, reopened, closed]
permissions:
  contents: read

jobs:
  production:
    if: github.event_name == 'push'
    runs-on: ubuntu-latest
    # Keep DEPLOY_CONTEXT in this environment, and allow it for the branch main only.
    environment: production
    steps:
      - uses: actions/checkout@v4
      - run: npm install -g "$PACKAGE_URL"
        env:
          PACKAGE_URL: ${{ vars.PACKAGE_URL }}
      - run: ./deploy.sh production
        env:
          DEPLOY_CONTEXT: ${{ secrets.DEPLOY_CONTEXT }}

  preview:
    # A pull request from a fork gets no secrets.
    if: github.event.pull_request.head.repo.full_name == github.repository
    runs-on: ubuntu-latest
    # Two jobs must not choose the same free project.
    concurrency: previews
    steps:
      - uses: actions/checkout@v4
      - run: npm install -g "$PACKAGE_URL"
        env:
          PACKAGE_URL: ${{ vars.PACKAGE_URL }}
      - run: ./deploy.sh "$ACTION" "$NUMBER"
        env:
          ACTION: ${{ github.event.action == 'closed' && 'remove' || 'preview' }}
          NUMBER: ${{ github.event.number }}
          PREVIEW_CONTEXTS: ${{ secrets.PREVIEW_CONTEXTS }}
          PREVIEW_SOURCE: shop
          PREVIEW_DOMAIN: preview.example.com
