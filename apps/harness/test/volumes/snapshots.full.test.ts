import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { writeFiles } from "../images/support.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { hasBtrfs } from "./btrfs.js";

/** Appends a line to /a/log and then one to /b/log, so at any instant /a is at most one line ahead. */
const project = (settings: string): string => `name: app
services:
  db:
    image: ${BUSYBOX}
    network_mode: none
    stop_signal: SIGKILL
    command: [sh, -c, "head -n $$(cat /b/log | wc -l) /a/log > /a/cut; mv /a/cut /a/log; while :; do echo x >> /a/log; echo x >> /b/log; usleep 2000; done"]
    volumes: ["first:/a", "second:/b"]
    x-flotilla: { machine: n2 }
volumes:
  first: { x-flotilla: ${settings} }
  second: { x-flotilla: ${settings} }
`;

describe.skipIf(!canRunNetworkCluster || !hasBtrfs)("snapshots", () => {
  let cluster: NetworkCluster;
  let snapshot: string;
  const worker = () => cluster.machines[1];
  const pool = () => join(worker().data, "volumes/.pool");

  beforeAll(async () => {
    cluster = await startNetworkCluster({
      machines: 2,
      workers: 1,
      flags: ["--network=false"],
      async prepare(machine) {
        const volumes = join(machine.data, "volumes");
        mkdirSync(volumes, { recursive: true });
        // n1 has a btrfs of its own, and n2 a small disk for a pool file.
        const disk = `${machine.data}.disk`;
        const mkfs = machine.name === "n1" ? "mkfs.btrfs -q" : "mkfs.ext4 -q -m 0";
        await sh(`truncate -s 2G ${disk} && ${mkfs} ${disk}`, machine);
        await mountDisk(machine);
      },
    });
    await cluster.loadBusybox();
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const mountDisk = (machine) =>
    sh(`mount -o loop ${machine.data}.disk ${machine.data}/volumes`, machine);
  async function sh(script: string, machine = worker()): Promise<string> {
    const { code, stdout, stderr } = await machine.exec("sh", "-c", script);
    expect(code, stderr).toBe(0);
    return stdout.trim();
  }
  function up(settings: string): Promise<string> {
    const directory = writeFiles(cluster.root, { "compose.yaml": project(settings) });
    return cluster.ok("compose", "-f", join(directory, "compose.yaml"), "up", "-d");
  }
  const copies = async (name: string) =>
    (await cluster.api.volumes.list()).filter((one) => one.name === name);
  async function pathOf(name: string): Promise<string> {
    const { id } = await waitFor(name, async () =>
      (await copies(name)).find(({ state }) => state === "ready"),
    );
    return join(worker().data, "volumes", name, id);
  }
  async function isWritten(): Promise<void> {
    const lines = async () => Number(await sh(`cat ${await pathOf("app_second")}/log | wc -l`));
    const before = await lines();
    await waitFor("new lines", async () => (await lines()) > before);
  }
  const codes = async () => (await cluster.api.doctor()).findings.map(({ code }) => code);

  it("are refused for a plain volume, with the key that turns them on", async () => {
    await up("{}");
    await sh(`echo kept > ${await pathOf("app_first")}/note`);
    const { stderr } = await cluster.flotilla("volume", "snapshot", "create", "app_first");
    expect(stderr).toMatch(/plain directory[\s\S]*snapshots: true/);
    expect(await sh(`ls -A ${worker().data}/volumes`)).not.toContain(".pool");
  });

  it("convert a volume with its data, and delete the plain copy", async () => {
    await up("{ snapshots: true }");
    for (const name of ["app_first", "app_second"]) {
      await waitFor(`${name} on btrfs`, async () => {
        const [only, other] = await copies(name);
        return only.snapshots && other === undefined;
      });
    }
    expect(await sh(`cat ${await pathOf("app_first")}/note`)).toBe("kept");
    await isWritten();
    expect(await cluster.ok("volume", "ls")).toMatch(/^app_first\s+n2\s+ready\s.*\d[KM]\b/m);
  });

  it("are in a pool that is tuned for syncs, and keeps checksums and barriers", async () => {
    const options = (await sh(`findmnt -no OPTIONS ${pool()}`)).split(",");
    expect(options).toContain("ssd");
    expect(options.filter((one) => /^no(datacow|datasum|barrier)$/.test(one))).toEqual([]);
  });

  it("capture a service's volumes at one instant", async () => {
    for (let i = 0; i < 5; i++) {
      await isWritten();
      const { id, volumes } = await cluster.api.volumes.createSnapshot("app_second");
      expect(volumes).toEqual(["app_first", "app_second"]);
      const lines = (name) => sh(`cat ${pool()}/snapshots/user/${name}/${id}/log | wc -l`);
      expect([0, 1]).toContain(
        Number(await lines("app_first")) - Number(await lines("app_second")),
      );
      await cluster.ok("volume", "snapshot", "rm", id);
    }
    snapshot = (await cluster.ok("volume", "snapshot", "create", "app_first")).trim();
    expect(await cluster.ok("volume", "snapshot", "ls", "--no-legend")).toMatch(
      new RegExp(`^${snapshot}\\s.*\\sn2\\s+app_first, app_second\\n$`),
    );
  });

  it("survive a power loss, and are restored without deleting the present data", async () => {
    const replaced = await pathOf("app_first");
    await sh(`echo newer > ${replaced}/note && sync -f ${replaced}/note`);
    await worker().powerOff();
    await worker().host.reset();
    await worker().boot();
    await mountDisk(worker());
    worker().start();
    await worker().printed(/node is up/);
    await isWritten();

    await cluster.ok("volume", "snapshot", "restore", snapshot);
    expect(await sh(`cat ${await pathOf("app_first")}/note ${replaced}/note`)).toBe("kept\nnewer");
    await isWritten();
    await cluster.ok("volume", "rm", "--orphaned", "app_first", "app_second");
    await waitFor("the deletion", async () => (await sh(`ls ${pool()}/live | wc -l`)) === "2");
  });

  it("keep their units running through a restart of flotillad", async () => {
    const pid = () => sh("pgrep -of '^sh -c head'");
    const before = await pid();
    await worker().restartDaemon();
    await isWritten();
    expect(await pid()).toBe(before);
    await cluster.api.volumes.createSnapshot("app_first");
  });

  it("are refused for a volume that contains a subvolume", async () => {
    const nested = `${await pathOf("app_first")}/inner`;
    await sh(`btrfs subvolume create ${nested}`);
    await expect(cluster.api.volumes.createSnapshot("app_second")).rejects.toThrow(
      /"inner" is a btrfs subvolume/,
    );
    expect(await codes()).toContain("volume-snapshot-incomplete");
    await sh(`rmdir ${nested}`);
  });

  it("grow the pool until the disk is nearly full, and then give one clear error", async () => {
    const size = async () => Number(await sh(`stat -c %s ${pool()}.img`));
    const before = await size();
    const filler = `${await pathOf("app_first")}/filler`;
    await waitFor(
      "a full pool",
      async () => {
        await worker().exec(
          "sh",
          "-c",
          `fallocate -l 64M ${filler}.$$ || fallocate -l 8M ${filler}.$$`,
        );
        return cluster.api.volumes.createSnapshot("app_first").then(
          ({ id }) => cluster.api.volumes.removeSnapshot(id),
          ({ message }) => expect(message).toMatch(/snapshot pool has \d+ MiB left/) ?? true,
        );
      },
      { timeoutMs: 240_000 },
    );
    expect(await size()).toBeGreaterThan(before);
    expect(Number(await sh(`df --output=avail -BM ${pool()}.img | tr -dc 0-9`))).toBeGreaterThan(
      256,
    );
    expect(await codes()).toContain("volume-pool-full");
    await sh(`rm ${filler}.* && btrfs subvolume sync ${pool()} && sync -f ${pool()}`);
    await waitFor("room", async () => !(await codes()).includes("volume-pool-full"));
    expect(await sh(`cat ${pool()}/snapshots/user/app_first/${snapshot}/note`)).toBe("kept");
  });

  it("use the data directory's own btrfs after a move", async () => {
    const [manager] = cluster.machines;
    await cluster.ok("volume", "move", "--force", "app_first", "n1");
    expect(await cluster.api.volumes.createSnapshot("app_first")).toMatchObject({
      machineName: "n1",
    });
    expect(
      await sh(`cd ${manager.data}/volumes; ls -d .pool*; cat app_first/*/note`, manager),
    ).toBe(".pool\nkept");
    const { stderr } = await cluster.flotilla("volume", "snapshot", "restore", snapshot);
    expect(stderr).toContain("is on n2, but volume app_first is on n1");
  });
});
