import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { connect, createServer, type Server as Listener, type Socket } from "node:net";
import { join } from "node:path";
import { childOf } from "../../src/cluster/boot.js";
import type { RealProcess } from "../../src/index.js";
import type { LightServer } from "./light-server.js";
import type { Outcome } from "./server.js";
import { type Direction, migrate } from "./sides.js";

/** A moment of a move at which a daemon has answered, and the command does not know it yet. */
export interface Point {
  /** The step that the command has announced last, or "plan". */
  readonly step: string;
  /** The kind of request, such as "POST /containers/ID/stop". All reads are "GET". */
  readonly request: string;
}

/** Runs at each point. The answer is held back meanwhile. */
type Observer = (point: Point, kill: (signal: NodeJS.Signals) => Promise<void>) => Promise<void>;

const REQUEST_LINE = /^(GET|POST|PUT|PATCH|DELETE) (\/[^ ?]*)\S* HTTP\/1\.1\r\n/;

/** Runs `flotilla migrate` with proxies in front of the server's two sockets. */
export async function observeMove(
  server: LightServer,
  direction: Direction,
  observe: Observer,
  projects: readonly string[] = [],
): Promise<Outcome> {
  const directory = mkdtempSync(join(server.scratch, "proxy-"));
  const [docker, flotilla] = [join(directory, "docker.sock"), join(directory, "api.sock")];
  let command: RealProcess;
  let observed = Promise.resolve();

  async function kill(signal: NodeJS.Signals): Promise<void> {
    process.kill(childOf(command.pid), signal);
    if (signal === "SIGKILL") await command.exited;
  }
  function onAnswer(request: string): Promise<void> {
    observed = observed.then(async () => {
      const step = stepsIn(command.output()).at(-1) ?? "plan";
      if (command.running) await observe({ step, request }, kill);
    });
    return observed;
  }

  const proxies = [
    await startProxy(docker, server.pathOf("/run/docker.sock"), onAnswer),
    await startProxy(flotilla, join(server.machine.data, "api.sock"), onAnswer),
  ];
  try {
    const variables = `DOCKER_HOST=unix://${docker} FLOTILLA_ENDPOINT=unix://${flotilla}`;
    command = server.launch(`${variables} exec ${migrate(direction, ...projects)}`);
    const { code } = await command.exited;
    await observed;
    if (process.env["VERBOSE"]) process.stderr.write(`$ ${direction}\n${command.output()}\n`);
    return { code: code ?? -1, output: command.output() };
  } finally {
    for (const proxy of proxies) proxy.close();
  }
}

/** Returns the steps that a move has announced, in order. */
export function stepsIn(output: string): string[] {
  return [...output.matchAll(/^\[([a-z-]+)\]/gm)].map(([, step]) => step);
}

type OnAnswer = (request: string) => Promise<void>;

async function startProxy(path: string, target: string, onAnswer: OnAnswer): Promise<Listener> {
  const listener = createServer((client) => relay(client, connect(target), onAnswer));
  await once(listener.listen(path), "listening");
  return listener;
}

async function relay(client: Socket, daemon: Socket, onAnswer: OnAnswer): Promise<void> {
  let unanswered: string | undefined;
  client.on("data", (chunk) => {
    unanswered = kindOfRequest(chunk) ?? unanswered;
  });
  client.on("error", () => {}).on("close", () => daemon.destroy());
  client.pipe(daemon);
  try {
    for await (const chunk of daemon) {
      const request = unanswered;
      unanswered = undefined;
      if (request !== undefined) await onAnswer(request);
      client.write(chunk);
    }
    client.end();
  } catch {
    client.destroy();
  }
}

/** Leaves out generated names, so that each attempt of a move has the same kinds. */
function kindOfRequest(chunk: Buffer): string | undefined {
  const [, method, path] = REQUEST_LINE.exec(chunk.toString("latin1", 0, 4_096)) ?? [];
  if (method === undefined || method === "GET") return method;
  return `${method} ${path.replace(/[^/]*[0-9a-f]{8}[^/]*/g, "ID")}`;
}
