import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { SLEEPER } from "./machine.js";
import { REGISTRY } from "./registry.js";

const FILES = 20_000;
const DIRECTORIES = 200;

/** The host name of the replicas' route. */
export const HOST_NAME = "shop.example.com";
/** The image of the replicas. */
export const WEB_IMAGE: string = `${REGISTRY}/web`;

function write(path: string, ...lines: string[]): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `${lines.join("\n")}\n`);
}

/** Timings of a health check. They decide how long a first start on new data waits. */
export const TIMINGS = {
  /** Docker's defaults: the first check runs after 30 s. */
  defaults: {},
  everySecond: { interval: "1s", retries: 60 },
  eager: { interval: "1s", retries: 60, start_period: "1m", start_interval: "250ms" },
} as const;

function check(test: string, timing: object = TIMINGS.everySecond): object {
  return { test, ...timing };
}

/** Variations of the application. */
export interface ApplicationOptions {
  /** The web service's `update_config.monitor`. */
  readonly monitor?: string;
  /** One of {@link TIMINGS}, for the database. */
  readonly timing?: object;
}

/** Writes a Flask application that answers with `text`, and its PostgreSQL and Redis. */
export function writeApplication(
  directory: string,
  text: string,
  { monitor, timing }: ApplicationOptions = {},
): void {
  const services = {
    web: {
      build: "web",
      restart: "always",
      ports: ["8000:8000"],
      healthcheck: check("curl --fail localhost:8000"),
      depends_on: { db: { condition: "service_healthy" }, cache: { condition: "service_started" } },
      ...(monitor && { deploy: { update_config: { monitor } } }),
    },
    db: {
      image: `${REGISTRY}/postgres`,
      restart: "always",
      volumes: ["data:/var/lib/postgresql/data"],
      healthcheck: check("pg_isready --host 127.0.0.1", timing),
    },
    cache: { image: `${REGISTRY}/redis`, restart: "always" },
  };
  write(join(directory, "compose.yaml"), JSON.stringify({ services, volumes: { data: {} } }));
  writeFlask(directory, text);
}

/** Writes three replicas of the Flask application. `own` is what only one side needs to route to them. */
export function writeReplicas(directory: string, text: string, own: OwnKeys): void {
  const update = { parallelism: 1, order: "stop-first", monitor: "2s", failure_action: "rollback" };
  const web = {
    build: "web",
    image: WEB_IMAGE,
    healthcheck: check("curl --fail localhost:8000"),
    ...own.service,
    deploy: { replicas: 3, update_config: update, ...own.deploy },
  };
  write(join(directory, "compose.yaml"), JSON.stringify({ services: { web }, ...own.top }));
  writeFlask(directory, text);
}

/** Additions to a Compose file, at three levels. */
export type OwnKeys = Partial<Record<"top" | "service" | "deploy", object>>;

function writeFlask(directory: string, text: string): void {
  write(
    join(directory, "web/Dockerfile"),
    `FROM ${REGISTRY}/python`,
    "WORKDIR /app",
    "COPY app.py .",
    'CMD ["gunicorn", "--bind", ":8000", "app:app"]',
  );
  write(
    join(directory, "web/app.py"),
    "from flask import Flask",
    "app = Flask(__name__)",
    `app.add_url_rule("/", "index", lambda: "${text}")`,
  );
}

/** Writes a project with one service of sleepers. */
export function writeSleepers(directory: string, replicas: number, more: object = {}): void {
  const service = { image: `${REGISTRY}/busybox`, command: SLEEPER, stop_signal: "SIGKILL" };
  const services = { s: { ...service, ...more, deploy: { replicas } } };
  write(join(directory, "compose.yaml"), JSON.stringify({ services }));
}

/** Writes the project of the running costs. `talker` logs what is written to its /pipe. */
export function writeServing(directory: string): void {
  const redis = { image: `${REGISTRY}/redis` };
  const services = {
    cache: { ...redis, command: "redis-server --protected-mode no" },
    peer: { ...redis, command: "sleep infinity" },
    client: { image: `${REGISTRY}/python`, command: "sleep infinity", volumes: ["data:/data"] },
    talker: {
      image: `${REGISTRY}/debian`,
      command: ["sh", "-c", "mkfifo /pipe; while :; do cat /pipe; done"],
      logging: { options: { "max-size": "100m" } },
    },
  };
  write(join(directory, "compose.yaml"), JSON.stringify({ services, volumes: { data: {} } }));
}

/** Writes a build context of 40 MB, whose Dockerfile has eleven RUN steps and copies all of it. */
export function writeLargeContext(directory: string): void {
  for (let index = 0; index < FILES; index++) writeSourceFile(directory, index);
  write(
    join(directory, "Dockerfile"),
    `FROM ${REGISTRY}/debian`,
    ...Array.from({ length: 10 }, (_, step) => `RUN echo ${step} >/step-${step}`),
    "COPY src /src",
    "RUN ls /src >/listing",
  );
}

/** Gives one file of the large context new content, and returns that. */
export function writeSourceFile(directory: string, index: number): string {
  const content = randomBytes(1_000).toString("hex");
  write(join(directory, "src", String(index % DIRECTORIES), String(index)), content);
  return content;
}
