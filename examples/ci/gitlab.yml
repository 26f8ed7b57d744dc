# Save as .gitlab-ci.yml, with deploy.sh at the top of the repository.
# Mask DEPLOY_CONTEXT and PREVIEW_CONTEXTS, and protect DEPLOY_CONTEXT.
default:
  image: node:26
  before_script:
    - npm install -g --allow-git=all --allow-remote=all "$PACKAGE_URL"

variables:
  PREVIEW_SOURCE: shop
  PREVIEW_DOMAIN: preview.example.com

production:
  rules:
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  # Deployments run one at a time, and deploy.sh skips a commit that is no longer the branch's head.
  resource_group: production
  environment: production
  variables:
    DEPLOY_BRANCH: $CI_COMMIT_BRANCH
  script:
    - ./deploy.sh production

preview:
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  # Two jobs must not choose the same free project.
  resource_group: previews
  environment:
    name: review/$CI_MERGE_REQUEST_IID
    url: https://pr-$CI_MERGE_REQUEST_IID.$PREVIEW_DOMAIN
    on_stop: remove-preview
  script:
    - ./deploy.sh preview "$CI_MERGE_REQUEST_IID"

remove-preview:
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
      when: manual
      allow_failure: true
  resource_group: previews
  environment:
    name: review/$CI_MERGE_REQUEST_IID
    action: stop
  script:
    - ./deploy.sh remove "$CI_MERGE_REQUEST_IID"
