import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { writeFiles } from "../images/support.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { forward } from "./forwarding.js";
import { shellProject } from "./project.js";

const ECHO = {
  image: BUSYBOX,
  command: ["nc", "-ll", "-p", "7000", "-e", "cat"],
  stop_signal: "SIGKILL",
  deploy: { update_config: { monitor: "2s" } },
};

/** Sends random bytes on many connections at once, closes its side, and compares what comes back. */
const CLIENT = `const [port, count, size] = process.argv.slice(2).map(Number);
Promise.all(Array.from({ length: count }, async () => {
  const sent = require("crypto").randomBytes(size);
  const socket = require("net").connect({ port, host: "127.0.0.1", allowHalfOpen: true }).end(sent);
  return Buffer.concat(await socket.toArray()).equals(sent);
})).then((all) => console.log(all.filter(Boolean).length));`;

// The cases build on each other. The service runs on a worker, so each connection is relayed.
describe.runIf(canRunNetworkCluster)("a manager and two workers", () => {
  let cluster: NetworkCluster;
  let shop: ReturnType<typeof shellProject>;
  const echoed = async (port: string, count: number, size: number) =>
    Number(await shop.ok(`"${process.execPath}" client.cjs ${port} ${count} ${size}`));

  beforeAll(async () => {
    const flags = ["--machine-ttl=10", "--ingress=false", "--build-memory=64M"];
    cluster = await startNetworkCluster({ workers: 2, flags });
    await cluster.loadBusybox();
    await cluster.ok("machine", "cordon", "n1");
    const options = { isRemote: true, isLimited: true };
    const files = { "client.cjs": CLIENT };
    shop = shellProject(cluster, "shop", { services: { db: ECHO } }, files, options);
    await shop.ok("flotilla compose up -d");
  }, 240_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("carry many connections intact for a limited credential, and audit them", async () => {
    const { port } = await forward(shop, "db :7000");
    expect(await echoed(port, 1, 32 * 2 ** 20)).toBe(1);
    expect(await echoed(port, 40, 100_000)).toBe(40);
    expect(await shop.ok(`ss -Hltn sport = :${port}`)).toContain(`127.0.0.1:${port}`);
    const audit = () => cluster.ok("audit", "--project", "shop");
    await waitFor("an entry", async () => /port-forward.*shop-db@1/.test(await audit()));
  });

  it("refuse a reader, and another project's credential", async () => {
    const reader = await cluster.api.createToken({ name: "r", role: "read", project: "shop" });
    await cluster.api.projects.create("blog");
    const other = await cluster.api.createToken({ name: "b", role: "deploy", project: "blog" });
    for (const { token } of [reader, other]) {
      const { exited, output } = await forward(shop, "db :7000", { FLOTILLA_TOKEN: token });
      expect(await exited, output()).toBe(1);
      expect(output()).not.toContain("Forwarding");
    }
  });

  it("say why a connection waits", async () => {
    const { port, output } = await forward(shop, "db :7001");
    const waiting = shop.run(`timeout 5 busybox nc 127.0.0.1 ${port}`);
    await waitFor("a warning", () => output().includes("accepts no connection on port 7001"));
    await waiting;
  });

  it("close the connections of a credential that is revoked", async () => {
    const { token, id } = await cluster.api.createToken({
      name: "gone",
      role: "deploy",
      project: "shop",
    });
    const { port, exited } = await forward(shop, "db :7000", { FLOTILLA_TOKEN: token });
    const hold = `const s = require("net").connect(${port}); s.write("x"); s.on("error", ({ code }) => console.log(code)).once("data", () => require("fs").writeFileSync("open", ""))`;
    const held = shop.run(`"${process.execPath}" -e '${hold}'`);
    await waitFor("the connection", () => shop.read("open") === "");
    await cluster.api.revokeToken(id);
    // An orderly close would pass for the end of the data.
    expect((await held).stdout).toBe("ECONNRESET\n");
    await shop.run(`busybox nc 127.0.0.1 ${port}`);
    expect(await exited).toBe(1);
  });

  it("kill a build step that exceeds its memory limit, before any service", async () => {
    const Dockerfile = `FROM ${BUSYBOX}
RUN test $(cat /proc/self/oom_score_adj) = 1000
RUN dd if=/dev/zero of=/dev/null bs=200M count=1`;
    const context = writeFiles(cluster.root, { Dockerfile });
    const { stderr } = await cluster.flotilla("image", "build", context);
    expect(stderr).toMatch(/ran out of memory.*limit: 64 MiB.*\n.*build-memory/);
  });

  it("follow the service when its machine loses power", { timeout: 180_000 }, async () => {
    const { port } = await forward(shop, "db :7000");
    expect(await echoed(port, 1, 10)).toBe(1);
    const [{ machine }] = await cluster.api.states();
    await cluster.machines.find(({ id }) => id === machine).powerOff();
    expect(await echoed(port, 1, 10)).toBe(1);
  });
});
