import { type ChildProcess, spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestHost, waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  type NetworkMachine,
  runOn,
  startNetworkCluster,
} from "../network/cluster.js";
import { attachmentOf, containerFile } from "../network/containers.js";
import { writeFiles } from "./support.js";

/** The third host of the test's network is not a machine of the cluster. */
const OUTSIDE = "10.77.0.3";
/** Accepts connections on port 7000, and answers each DNS query for an address with OUTSIDE. */
const SERVER = `
require("net").createServer((socket) => socket.on("error", () => {}).end()).listen(7000);
const dns = require("dgram").createSocket("udp4").on("message", (query, { port, address }) => {
  const question = query.subarray(12, query.indexOf(0, 12) + 5);
  const count = Number(question.at(-3) === 1);
  const header = [query[0], query[1], 0x81, 0x80, 0, 1, 0, count, 0, 0, 0, 0];
  const answer = count ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 9, 0, 4, ...[${OUTSIDE.split(".")}]] : [];
  dns.send(Buffer.from([...header, ...question, ...answer]), port, address);
});
dns.bind(5300);`;

// The cases share one cluster and build on each other.
describe.skipIf(!canRunNetworkCluster)("builds on two managers", () => {
  let cluster: NetworkCluster;
  let n1: NetworkMachine;
  let n2: NetworkMachine;
  const servers: ChildProcess[] = [];

  async function serveOn(host: TestHost) {
    const [command = "", ...args] = host.enter;
    servers.push(spawn(command, [...args, process.execPath, "-e", SERVER], { stdio: "inherit" }));
    const connect = () => runOn(host, "busybox", "nc", "127.0.0.1", "7000", "-e", "true");
    await waitFor("the server", async () => (await connect()).code === 0);
  }

  /** Returns those `HOST PORT` pairs that a RUN instruction on n1 can connect to. */
  async function reachable(targets: readonly string[], ...flags: string[]) {
    const tries = targets.map((to) => `nc -w 20 ${to} -e true && echo "open ${to}";`);
    const Dockerfile = `FROM ${BUSYBOX}\nRUN ${tries.join(" ")} true`;
    const context = writeFiles(cluster.root, { Dockerfile });
    const { code, stderr } = await n1.flotilla("image", "build", "--no-cache", ...flags, context);
    expect(code, stderr).toBe(0);
    return [...stderr.matchAll(/^\s*open (.+)$/gm)].map((match) => match[1]);
  }

  beforeAll(async () => {
    const flags = ["--machine-ttl=600", `--dns-forward=${OUTSIDE}:5300`];
    cluster = await startNetworkCluster({ machines: 2, flags });
    [n1, n2] = cluster.machines;
    await Promise.all([cluster.client, n1.host, n2.host].map(serveOn));
    await cluster.buildBusybox();
  }, 300_000);
  afterAll(async () => {
    for (const server of servers) server.kill();
    await cluster?.[Symbol.asyncDispose]();
  });

  it("a private network reaches the outside by name, before any unit needs a network", async () => {
    const targets = ["outside.test 7000", `${n1.ip} 7000`];
    expect(await reachable(targets, "--network=private")).toEqual(["outside.test 7000"]);
    expect((await runOn(n1.host, "ip", "-brief", "link")).stdout).not.toMatch(/flotillav\d/);
  }, 300_000);

  it("the default keeps RUN from loopback and containers, and `private` from machines too", async () => {
    const content = containerFile(n1, "Network=shop", "PublishPort=8080:80");
    await n1.api.put("web.service", { content, desired: "launched" });
    const { address } = await attachmentOf(n1, "web");
    const inside = [
      ...[
        "127.0.0.1 7000",
        `${n1.ip} 7000`,
        `${n2.ip} 7000`,
        `${address.replace(/\d+$/, "1")} 7000`,
      ],
      ...[`${n1.ip} 49153`, `${n2.ip} 2379`, `${n1.ip} 8080`, `${address} 80`],
    ];
    const targets = [...inside, `${OUTSIDE} 7000`];
    expect(await n1.ok("image", "build-settings")).toBe("network: bridge\n");
    await waitFor("the web server", async () => {
      const { code } = await runOn(n1.host, "busybox", "nc", address, "80", "-e", "true");
      return code === 0;
    });
    expect(await reachable(targets, "--network=host")).toEqual(targets);
    const closed = ["127.0.0.1 7000", `${n1.ip} 49153`, `${n2.ip} 2379`, `${address} 80`];
    expect(await reachable(targets)).toEqual(targets.filter((to) => !closed.includes(to)));
    await n2.ok("image", "build-settings", "--network=private");
    expect(await reachable(targets)).toEqual([`${OUTSIDE} 7000`]);
    expect(await reachable(["127.0.0.1 7000"], "--network=host")).toHaveLength(1);
    expect(await reachable(["127.0.0.1 7000"], "--network=default")).toEqual([]);

    const Dockerfile = `FROM ${BUSYBOX}\nRUN --network=host true`;
    const refused = await n1.flotilla("image", "build", writeFiles(cluster.root, { Dockerfile }));
    expect(refused.stderr).toContain("Dockerfile:2: RUN --network=host is not allowed");
    await n2.ok("image", "build-settings", "--network=bridge");
    expect(await n1.ok("image", "build-settings")).toBe("network: bridge\n");
  }, 300_000);

  it("an unchanged `up --build` restarts nothing, through either manager", async () => {
    const directory = writeFiles(cluster.root, {
      "compose.yaml": `name: shop
services:
  tools: {build: tools, scale: 0}
  app:
    build: {context: app, additional_contexts: {shared: shared, tools: "service:tools"}}
    stop_signal: SIGKILL
`,
      "tools/Dockerfile": `FROM ${BUSYBOX}\nRUN echo $https_proxy >/proxy`,
      "app/Dockerfile": `FROM tools AS compile
RUN cat /proc/sys/kernel/random/uuid >/random
FROM ${BUSYBOX}
COPY --from=compile /random /proxy /
COPY --from=shared version /
CMD ["sleep", "1000"]`,
      "shared/version": "1\n",
      "config.json": JSON.stringify({ proxies: { default: { httpsProxy: "http://proxy.test" } } }),
    });
    const compose = (machine: NetworkMachine, ...args: string[]) => {
      Object.assign(machine.env, { DOCKER_CONFIG: directory });
      return machine.ok("compose", "-f", join(directory, "compose.yaml"), ...args);
    };
    const script = "cat /proxy /version; cut -d' ' -f22 /proc/1/stat; cat /random";
    async function upThrough(machine: NetworkMachine) {
      await compose(machine, "up", "--build");
      const digests = (await machine.api.images.list()).map(({ digest }) => digest).sort();
      return { digests, state: await compose(machine, "exec", "-T", "app", "sh", "-c", script) };
    }
    const first = await upThrough(n1);
    expect(first.state).toMatch(/^http:\/\/proxy.test\n1\n/);
    expect(await upThrough(n1)).toEqual(first);
    expect(await upThrough(n2)).toEqual(first);
    writeFileSync(join(directory, "shared/version"), "2\n");
    expect((await upThrough(n2)).state).toMatch(/^http:\/\/proxy.test\n2\n/);
  }, 400_000);

  it("builds a `service:` context once, first and with the command's flags", async () => {
    const user = '{build: {context: user, additional_contexts: {base: "service:base"}}}';
    const directory = writeFiles(cluster.root, {
      // One user comes before the base, and one after it.
      "compose.yaml": `name: chain
services:
  api: ${user}
  base: {build: base}
  web: ${user}
`,
      "base/Dockerfile": `FROM ${BUSYBOX}
ARG VERSION=default
LABEL version=$VERSION
RUN cat /proc/sys/kernel/random/uuid >/random`,
      "user/Dockerfile": "FROM base",
    });
    const build = (...args: string[]) =>
      n1.ok("compose", "-f", join(directory, "compose.yaml"), "build", ...args);
    const names = ["base", "api", "web"].map((name) => `localhost/chain-${name}`);
    expect((await build("--no-cache", "--build-arg=VERSION=2")).trim().split("\n")).toEqual(
      names.map((name) => `Building ${name}`),
    );
    const contents = await Promise.all(
      names.map((name) => n1.ok("run", "--rm", name, "cat", "/random")),
    );
    expect(new Set(contents).size).toBe(1);
    const inspect = () => n1.ok("image", "inspect", "localhost/chain-base");
    expect(await inspect()).toContain('"version": "2"');
    await build("--build-arg=VERSION=3", "web");
    expect(await inspect()).toContain('"version": "3"');
  }, 400_000);
});
