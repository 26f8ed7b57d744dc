ARG REGISTRY
FROM ${REGISTRY}/python:1
WORKDIR /app
COPY shop.py time-restart.sh version ./
