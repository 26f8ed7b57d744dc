import { mkdirSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { commandsOf } from "../compose/project.js";
import { writeFiles } from "../images/support.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";

const COMPOSE = `
services:
  web:
    image: ${BUSYBOX}
    command: sleep 1000
    stop_signal: SIGKILL
    env_file: variables
    volumes: [./html:/html:ro]
x-flotilla: { binds: { ./html: upload } }
`;

describe.runIf(canRunNetworkCluster).concurrent("an ageing server", { timeout: 900_000 }, () => {
  let cluster: NetworkCluster;
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("keeps only the uploads and variables of its ten revisions", async () => {
    const directory = writeFiles(cluster.root, { "compose.yaml": COMPOSE, "html/page": "" });
    const site = commandsOf(cluster, "site", join(directory, "compose.yaml"), false);
    const count = async (kind) => (await cluster.api.secrets.list(kind)).length;
    for (let version = 1; version <= 12; version++) {
      writeFileSync(join(directory, "variables"), `VERSION=${version}\n`);
      writeFileSync(join(directory, "html/page"), `page ${version}\n`);
      await site.ok("up");
    }
    // One config file is the key of the project's fingerprints.
    expect([await count("secret"), await count("config")]).toEqual([10, 11]);

    await site.ok("rollback", "3");
    const seen = await site.ok("exec", "-T", "web", "sh", "-c", "echo $VERSION; cat /html/page");
    expect(seen).toBe("3\npage 3\n");
    await site.ok("down", "-v");
    expect([await count("secret"), await count("config")]).toEqual([0, 0]);
  });

  it("reports a background error for as long as it repeats", async () => {
    const obstacle = join(cluster.machines[0].data, "last-state.json.new");
    const finding = async () => {
      const { findings } = await cluster.api.doctor();
      return findings.find(({ what }) => what.includes("save the state"));
    };
    const slowly = { intervalMs: 3_000, timeoutMs: 180_000 };

    // The daemon's own file has this name for a moment.
    await waitFor("the obstacle", () => mkdirSync(obstacle, { recursive: true }));
    await cluster.ok("run", "--rm", BUSYBOX, "true");
    expect(await waitFor("the finding", finding, slowly)).toMatchObject({
      code: "task-failing",
      what: expect.stringContaining("EISDIR"),
    });

    rmdirSync(obstacle);
    await waitFor("the finding to end", async () => (await finding()) === undefined, slowly);
  });
});
