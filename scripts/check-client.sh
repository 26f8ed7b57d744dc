#!/usr/bin/env bash
# Checks the `flotilla` on the PATH without a cluster: it saves a context, and converts a Compose project with local
# paths. CI runs this on macOS and Windows, and a test on Linux. It writes to the working directory and the user's
# configuration.
set -euxo pipefail
flotilla context set ci --endpoint http://127.0.0.1:1
flotilla context ls | grep 127.0.0.1:1
mkdir -p shop/env shop/site
cd shop
echo GREETING=hello >env/web.env
echo FROM scratch >site/Dockerfile
echo 'services: { web: { build: ./site, env_file: env/web.env } }' >compose.yaml
echo 'services: { web: { volumes: ["./state/db:/var/lib/db", "./site:/www:ro"] } }' >more.yaml
COMPOSE_FILE=$(node -p '["compose.yaml", "more.yaml"].map((file) => path.resolve(file)).join(path.delimiter)')
export COMPOSE_FILE
flotilla compose convert | tee units
grep 'Secret=compose.shop.env.web,type=variables' units
grep 'Volume=shop.*state.*db.*:/var/lib/db' units
grep 'Volume=.*/content:/www:ro' units
