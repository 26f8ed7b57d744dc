import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { SLEEPER } from "./machine.js";
import { REGISTRY } from "./registry.js";

const FILES = 20_000;
const DIRECTORIES = 200;

function write(path: string, ...lines: string[]): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `${lines.join("\n")}\n`);
}

/** Writes a Flask application that answers with `text`, and its PostgreSQL and Redis. */
export function writeApplication(directory: string, text: string): void {
  const check = (test: string): object => ({ test, interval: "1s", retries: 60 });
  const services = {
    web: {
      build: "web",
      restart: "always",
      ports: ["8000:8000"],
      healthcheck: check("curl --fail localhost:8000"),
      depends_on: { db: { condition: "service_healthy" }, cache: { condition: "service_started" } },
    },
    db: {
      image: `${REGISTRY}/postgres`,
      restart: "always",
      volumes: ["data:/var/lib/postgresql/data"],
      healthcheck: check("pg_isready --host 127.0.0.1"),
    },
    cache: { image: `${REGISTRY}/redis`, restart: "always" },
  };
  write(join(directory, "compose.yaml"), JSON.stringify({ services, volumes: { data: {} } }));
  write(
    join(directory, "web/Dockerfile"),
    ...[`FROM ${REGISTRY}/python`, "WORKDIR /app", "COPY app.py ."],
    'CMD ["gunicorn", "--bind", ":8000", "app:app"]',
  );
  write(
    join(directory, "web/app.py"),
    ...["from flask import Flask", "app = Flask(__name__)"],
    `app.add_url_rule("/", "index", lambda: "${text}")`,
  );
}

/** Writes a project with one service of sleepers. */
export function writeSleepers(directory: string, replicas: number): void {
  const service = { image: `${REGISTRY}/busybox`, command: SLEEPER, stop_signal: "SIGKILL" };
  const services = { s: { ...service, deploy: { replicas } } };
  write(join(directory, "compose.yaml"), JSON.stringify({ services }));
}

/** Writes a build context of 40 MB, whose Dockerfile has eleven RUN steps and copies all of it. */
export function writeLargeContext(directory: string): void {
  for (let index = 0; index < FILES; index++) writeSourceFile(directory, index);
  write(
    join(directory, "Dockerfile"),
    `FROM ${REGISTRY}/debian`,
    ...Array.from({ length: 10 }, (_, step) => `RUN echo ${step} >/step-${step}`),
    ...["COPY src /src", "RUN ls /src >/listing"],
  );
}

/** Gives one file of the large context new content, and returns that. */
export function writeSourceFile(directory: string, index: number): string {
  const content = randomBytes(1_000).toString("hex");
  write(join(directory, "src", String(index % DIRECTORIES), String(index)), content);
  return content;
}
