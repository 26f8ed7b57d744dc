import { createHash, randomBytes } from "node:crypto";
import { appendFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { RealProcess } from "../../src/index.js";
import { busyboxContext, canRunImages, writeFiles } from "../images/support.js";
import { BUSYBOX, type NetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { hasDisks } from "../network/disk.js";
import { canRunStandby } from "../standby/support.js";

const REGISTRY = "10.77.0.2:5000";

describe.runIf(canRunStandby && canRunImages && hasDisks)("a power loss", () => {
  let cluster: NetworkCluster;

  beforeAll(async () => {
    const flags = ["--machine-ttl=5", "--ingress=false", `--insecure-registries=${REGISTRY}`];
    cluster = await startNetworkCluster({ machines: 1, flags, diskBytes: 2 ** 31 });
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  async function reboot(): Promise<void> {
    await cluster.powerOff();
    await cluster.powerOn();
  }

  /** Builds an image with a file of random bytes, and returns that file's hash. */
  async function build(tag: string): Promise<string> {
    const [context, content] = [busyboxContext(cluster.root), randomBytes(2 ** 20)];
    writeFileSync(join(context, "content"), content);
    appendFileSync(join(context, "Dockerfile"), "\nCOPY content /content\n");
    await cluster.ok("image", "build", "-t", tag, context);
    return createHash("sha256").update(content).digest("hex");
  }

  /** The first run unpacks the image, and the second uses what a power loss has left of that. */
  async function expectIntact(tag: string, hash: string): Promise<void> {
    for (let run = 0; run < 2; run++) {
      await reboot();
      expect(await cluster.ok("run", "--rm", tag, "sha256sum", "/content")).toContain(hash);
    }
  }

  it("drops the writes that were not synced", async () => {
    const { files } = cluster.machines[0].disk;
    writeFileSync(join(files, "synced"), "row", { flush: true });
    writeFileSync(join(files, "cached"), "row");
    await reboot();
    const read = (file: string) => (existsSync(file) ? readFileSync(file, "utf8") : "");
    expect([read(join(files, "synced")), read(join(files, "cached"))]).toEqual(["row", ""]);
  });

  it("keeps an image that was just built", async () => {
    await expectIntact("localhost/built", await build("localhost/built"));
  });

  it("keeps an image that was just pulled", async () => {
    const directory = writeFiles(cluster.root, {});
    const storage = { filesystem: { rootdirectory: directory } };
    const settings = join(directory, "registry.yml");
    writeFileSync(settings, JSON.stringify({ version: "0.1", storage, http: { addr: REGISTRY } }));
    const [command, ...args] = [...cluster.client.enter, "docker-registry", "serve", settings];
    const registry = new RealProcess({ command, args, log: join(directory, "log") });
    const tag = `${REGISTRY}/pulled:1`;
    const hash = await build(tag);
    try {
      await waitFor("the registry", () => registry.output().includes("listening on"));
      await cluster.ok("image", "push", tag);
      await cluster.ok("image", "rm", tag);
      await cluster.ok("image", "prune");
      await cluster.ok("image", "pull", tag);
    } finally {
      await registry.kill();
    }
    await expectIntact(tag, hash);
  });

  it.each(["no", "yes"])(
    "keeps the synced rows of a new volume with snapshots=%s",
    async (snapshots) => {
      await cluster.buildBusybox();
      const name = `rows-${snapshots}`;
      const content = `[Container]
Image=${BUSYBOX}
Exec=sleep 9999
StopSignal=KILL
Volume=${name}:/data
[X-Flotilla]
VolumePolicy=${name} snapshots=${snapshots}`;
      await cluster.api.put(`${name}.container`, { content, desired: "launched" });
      const inside = (script: string) =>
        waitFor("the container", () => cluster.ok("exec", name, "sh", "-ec", script));
      const rows = await inside("seq 1000 >/data/rows; sync /data/rows /data; cat /data/rows");
      await reboot();
      expect(rows.split("\n")).toHaveLength(1001);
      expect(await inside("cat /data/rows || echo gone")).toBe(rows);
    },
  );
});
