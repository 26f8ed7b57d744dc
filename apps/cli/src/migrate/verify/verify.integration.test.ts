import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { type AddressInfo, createServer, type Server } from "node:net";
import { createInterface } from "node:readline";
import { expect, it, onTestFinished } from "vitest";
import type { DockerContainer } from "../docker/types.js";
import type { Sides } from "../sides.js";
import { recordAnswers } from "./answers.js";
import { describeProbe } from "./probe.js";
import { sitesOf } from "./sites.js";
import { differingVariables, hashVariables, type Variables } from "./variables.js";
import { verifyMove } from "./verify-move.js";

/** Returns a container that publishes a server of this process. */
async function publish(server: Server, port: number, Labels = {}): Promise<DockerContainer> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const HostPort = String((server.address() as AddressInfo).port);
  const HostConfig = { PortBindings: { [`${port}/tcp`]: [{ HostIp: "", HostPort }] } };
  return {
    State: { Pid: 0 },
    HostConfig,
    Mounts: [],
    Config: { Labels },
  } as unknown as DockerContainer;
}

it("reports lost sites and lost refusals, but no answer that was broken or unsteady", async () => {
  const statuses: Record<string, number> = { shop: 200, blog: 200, admin: 401, broken: 502 };
  let turns = 0;
  const proxy = createHttpServer(({ headers: { host = "" } }, response) => {
    response.writeHead(host === "unsteady" ? 400 + turns++ : (statuses[host] ?? 404)).end();
  });
  const answers = await recordAnswers([
    await publish(proxy, 80, { caddy: "shop blog admin broken unsteady" }),
  ]);

  Object.assign(statuses, { shop: 404, admin: 200, broken: 503 });
  const baseline = { direction: "from-docker", containers: [], answers } as const;
  const sides = { progress: () => undefined } as unknown as Sides;
  expect(await verifyMove(sides, baseline, { images: [], volumes: [], timeoutMs: 0 })).toEqual([
    expect.stringMatching(/admin.*401 before.*200 now/),
    expect.stringMatching(/shop.*200 before.*404 now/),
  ]);
});

it("sends nothing to a database, and ignores a port at which only Docker's proxy listens", async () => {
  const received: unknown[] = [];
  const database = createServer((socket) => socket.on("data", (data) => received.push(data)));
  const hollow = createServer((socket) => socket.end());
  const answers = await recordAnswers([await publish(database, 6379), await publish(hollow, 80)]);
  expect(answers).toMatchObject([{ answer: "open" }]);
  expect(received).toEqual([]);
});

it("finds the ports of a container on the host's network, also those of a child", async () => {
  const server = `require("node:http").createServer((_, response) => response.writeHead(401).end())
    .listen(0, "127.0.0.1", function () { console.log(String(this.address().port)) })`;
  const script = '"$0" -e "$1" & "$0" -e "$1" & wait';
  const main = spawn("sh", ["-c", script, process.execPath, server], { detached: true });
  onTestFinished(() => void process.kill(-main.pid));
  const ports: number[] = [];
  for await (const line of createInterface(main.stdout)) if (ports.push(Number(line)) === 2) break;
  const stranger = createServer();
  await publish(stranger, 80);

  // The kernel has chosen all three ports, so only an exposed one counts.
  const exposed = [ports[0], (stranger.address() as AddressInfo).port];
  const container = {
    State: { Pid: main.pid },
    HostConfig: { NetworkMode: "host" },
    Mounts: [],
    Config: { ExposedPorts: Object.fromEntries(exposed.map((port) => [`${port}/tcp`, {}])) },
  };
  const answers = await recordAnswers([container as unknown as DockerContainer]);
  const found = answers.map(({ probe, answer }) => `${describeProbe(probe)} ${answer}`);
  expect(found.sort()).toEqual([
    `http://127.0.0.1:${ports[0]} 401`,
    `tcp://127.0.0.1:${ports[0]} open`,
  ]);
  expect(await recordAnswers([container], ["127.0.0.0/24"])).toEqual([]);
});

it("reads the sites of three proxies", () => {
  const Labels = {
    "traefik.http.routers.a.rule":
      '(Host(`a.test`, `b.test`) || Host("c.test")) && PathPrefix(`/api`)',
    "traefik.http.routers.b.rule": "HostRegexp(`.+`)",
    caddy_1: "https://d.test:443, *.e.test",
  };
  const rules = sitesOf({ Labels, Env: ["VIRTUAL_HOST=f.test"] });
  expect(rules.map(({ host, path }) => host + path).join(" ")).toBe(
    "a.test/api b.test/api c.test/api d.test/ f.test/",
  );
});

function variables(declared: string[], actual?: string[], hasPrivate = false): Variables {
  return { declared: hashVariables(declared), actual: actual && hashVariables(actual), hasPrivate };
}

it.each([
  ["a changed value", variables(["A=1"]), variables(["A=2"]), ["A"]],
  ["a missing and a new one", variables(["A=1", "PATH=/bin"]), variables(["B=1"]), ["A", "B"]],
  ["an equal private value", variables(["A=1"], ["A=1"]), variables(["A=0"], ["A=1"], true), []],
  ["a changed private value", variables(["A=1"], ["A=1"]), variables([], ["A="], true), ["A"]],
  ["one that the entrypoint unsets", variables(["A=1"], []), variables([], [], true), []],
  ["a process with a title", variables(["A=1"], ["A=1"]), variables([], undefined, true), []],
])("compares variables: %s", (_, docker, flotilla, names) => {
  expect(differingVariables(docker, flotilla)).toEqual(names);
});
