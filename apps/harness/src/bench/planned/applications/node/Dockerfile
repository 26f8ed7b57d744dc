ARG REGISTRY
FROM ${REGISTRY}/python:1
COPY node /usr/local/bin/
WORKDIR /app
COPY shop.mjs time-restart.sh version ./
