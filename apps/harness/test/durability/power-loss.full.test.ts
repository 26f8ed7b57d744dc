import { createHash, randomBytes } from "node:crypto";
import { appendFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { RealProcess } from "../../src/index.js";
import { busyboxContext, canRunImages, writeFiles } from "../images/support.js";
import { BUSYBOX, type NetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { hasDisks } from "../network/disk.js";
import { untilRunIn } from "../observe.js";
import { canRunStandby } from "../standby/support.js";

const REGISTRY = "10.77.0.2:5000";
const BLOCK_BYTES = 8_192;
/** Overwrites one file and extends another, and prints the number of each block once it is synced. */
const WRITER = `use IO::Handle; $| = 1;
my @files = map { open my $file, "+<", "$ARGV[0]/$_" or die $!; $file } qw(overwritten extended);
for my $block (1 .. 4096) {
  my $data = pack("N", $block) x ${BLOCK_BYTES / 4};
  syswrite($_, $data) == ${BLOCK_BYTES} && $_->sync or die $! for @files;
  print "synced $block\\n";
}`;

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
      await cluster.loadBusybox();
      const name = `rows-${snapshots}`;
      const content = `[Container]
Image=${BUSYBOX}
Exec=sleep 9999
StopSignal=KILL
Volume=${name}:/data
[X-Flotilla]
VolumePolicy=${name} snapshots=${snapshots}`;
      await cluster.api.put(`${name}.container`, { content, desired: "launched" });
      const inside = (script: string) => untilRunIn(cluster.api, name, script);
      const rows = await inside("seq 1000 >/data/rows; sync /data/rows /data; cat /data/rows");
      await reboot();
      expect(rows.split("\n")).toHaveLength(1001);
      expect(await inside("cat /data/rows || echo gone")).toBe(rows);
    },
  );

  it("keeps every block that was synced in the pool, also after a snapshot", async () => {
    const [machine] = cluster.machines;
    const { name, id } = (await cluster.api.volumes.list()).find(({ snapshots }) => snapshots);
    const directory = join(machine.data, "volumes", name, id);
    const prepare = `cd ${directory}; head -c 32M /dev/zero >overwritten; : >extended; sync -f .`;
    expect(await machine.exec("sh", "-ec", prepare)).toMatchObject({ code: 0 });
    const [command, ...args] = [...machine.enter, "perl", "-e", WRITER, directory];
    const writer = new RealProcess({ command, args, log: join(cluster.root, "writer.log") });
    const synced = () => writer.output().match(/^synced \d+$/gm)?.length ?? 0;
    await waitFor("writes", () => synced() > 50);
    await cluster.api.volumes.createSnapshot(name);
    const before = synced();
    await waitFor("more writes", () => synced() >= Math.min(before + 50, 4_096));
    await reboot();
    await writer.exited;
    const blocks = Array.from({ length: synced() }, (_, i) => i + 1);
    for (const file of ["overwritten", "extended"]) {
      const content = readFileSync(join(directory, file)).subarray(0, blocks.length * BLOCK_BYTES);
      const isLost = (block: number) => {
        const expected = Buffer.alloc(BLOCK_BYTES, block.toString(16).padStart(8, "0"), "hex");
        return !content.subarray((block - 1) * BLOCK_BYTES, block * BLOCK_BYTES).equals(expected);
      };
      expect(blocks.filter(isLost), file).toEqual([]);
    }
  });
});
