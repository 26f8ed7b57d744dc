import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { gzipSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { busyboxContext, writeFiles } from "../images/support.js";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { doctorNames } from "../operations/support.js";
import { hasBtrfs } from "./btrfs.js";

const IMAGE = "localhost/store:1";
const DOCKERFILE = `
RUN mkdir -p /data /cache && echo seed > /data/seed && chown -R 70:71 /data /cache && chmod 750 /data
VOLUME /cache
USER 70
`;

/** Appends a line to /data/NAME and to /cache/starts at each start. */
const container = (name: string, lines: string): string => `[Container]
Image=${IMAGE}
Network=none
StopSignal=SIGKILL
Exec=sh -c 'echo x >> /cache/starts; echo x >> /data/${name}; exec sleep 9999'
${lines}
`;

// n1 is the only manager.
describe.skipIf(!canRunNetworkCluster)("volumes", () => {
  let cluster: NetworkCluster;
  beforeAll(async () => {
    cluster = await startNetworkCluster({
      workers: 2,
      flags: ["--network=false"],
      prepare: wrapPrograms,
    });
    const context = busyboxContext(cluster.root);
    appendFileSync(join(context, "Dockerfile"), DOCKERFILE);
    await cluster.ok("image", "build", "-t", IMAGE, context);
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  /** Before flotillad runs one of these programs, a script named by {@link scriptOf} runs once. */
  function wrapPrograms(machine): void {
    const bin = `${machine.data}.bin`;
    mkdirSync(bin);
    for (const program of ["tar", "sync", "rm"]) {
      const script = scriptOf(machine, program);
      const text = `#!/bin/sh
[ -e ${script} ] && mv ${script} ${script}.ran && . ${script}.ran
exec /usr/bin/env PATH=/usr/bin:/bin ${program} "$@"
`;
      writeFileSync(join(bin, program), text, { mode: 0o755 });
    }
    machine.env["PATH"] = `${bin}:${process.env["PATH"]}`;
  }
  const scriptOf = (machine, program: string): string => `${machine.data}.bin/before-${program}`;

  /** Makes the next run of a program hang, and resolves when it does. */
  async function hangsIn(machine, program: string): Promise<void> {
    const script = scriptOf(machine, program);
    writeFileSync(script, "exec sleep 9999");
    await waitFor(`${machine.name} to run ${program}`, () => !existsSync(script));
  }

  const launch = (name: string, lines: string) =>
    cluster.api.put(`${name}.service`, { content: container(name, lines), desired: "launched" });
  const volume = async (name: string) =>
    (await cluster.api.volumes.list()).find(
      (one) =>
        (one.name === name || one.units.join() + one.destination === name) && one.state === "ready",
    );
  async function pathOf(name: string): Promise<string> {
    const found = await waitFor(`volume ${name}`, () => volume(name));
    const { data } = cluster.machines.find(({ id }) => id === found.machine);
    return join(data, "volumes", found.name, found.id);
  }
  const linesIn = async (name: string, file: string): Promise<number> =>
    readFileSync(join(await pathOf(name), file), "utf8").split("\n").length - 1;
  const started = (unit: string, times: number) =>
    waitFor(`start ${times} of ${unit}`, async () => (await linesIn("pg", unit)) >= times);
  const copiesOn = ({ data }): string[] =>
    ["pg", ".scratch"].flatMap((name) => {
      const path = join(data, "volumes", name);
      return existsSync(path) ? readdirSync(path) : [];
    });
  const payload = randomBytes(3 << 20);

  it("are filled from the image with its owners, and keep the units that share them together", async () => {
    await cluster.api.put("side.service", {
      content: container("side", "Volume=pg.volume:/data\n[X-Flotilla]\nMachine=n2 n3"),
      desired: "inactive",
    });
    await launch(
      "db",
      "Volume=pg:/data\nVolume=bare:/etc/old:nocopy\n[X-Flotilla]\nAffinity=flotilla.name=n1",
    );
    await cluster.api.put("side.service", { desired: "launched" });
    await Promise.all([started("db", 1), started("side", 1)]);
    const path = await pathOf("pg");
    expect(statSync(path)).toMatchObject({ uid: 70, gid: 71, mode: 0o40750 });
    expect(readFileSync(join(path, "seed"), "utf8")).toBe("seed\n");
    expect(await volume("pg")).toMatchObject({ units: ["db.service", "side.service"] });
    expect(await cluster.ok("volume", "ls")).toMatch(
      /^pg\s+n[23]\s+ready\s+db.service, side.service/m,
    );
    writeFileSync(join(path, "payload"), payload);
  });

  it("keep the image's VOLUME paths over a restart", async () => {
    await cluster.api.restart("db.service");
    await started("db", 2);
    expect(await linesIn("db.service/cache", "starts")).toBe(2);
  });

  it("cannot be read by another worker", async () => {
    const { id, machine } = await volume("pg");
    const holder = cluster.machines.find((one) => one.id === machine);
    const other = cluster.machines.find((one) => one !== holder && one.name !== "n1");
    const { api } = (await cluster.api.machines()).find((one) => one.id === machine);
    const identity = [
      "--cert",
      join(other.data, "pki/machine.crt"),
      "--key",
      join(other.data, "pki/machine.key"),
    ];
    const read = async (what: string) =>
      (
        await other.exec(
          "curl",
          "-sk",
          ...identity,
          `${api}/flotilla/v1/local/volumes/pg/${id}/${what}`,
        )
      ).stdout;
    expect(await read("archive")).toContain("is not being moved to the caller");
    expect(await read("backup?live=true")).toContain("only managers may");
  });

  it("are seeded from an archive, and a subpath mounts one file but no link", async () => {
    const files = writeFiles(cluster.root, { "app.conf": "port=1\n" });
    symlinkSync(files, join(files, "link"));
    await cluster.api.volumes.restore(
      "conf",
      Readable.from([execFileSync("tar", ["-cC", files, "."])]),
    );
    await launch("reader", "Volume=conf:/etc/app.conf:ro,subpath=app.conf");
    await launch("linked", "Volume=conf:/host:ro,subpath=link/app.conf");
    await cluster.machineOf("reader.service");
    expect(await cluster.ok("exec", "reader", "--", "cat", "/etc/app.conf")).toBe("port=1\n");
    await waitFor(
      "the link to be refused",
      async () => (await cluster.api.unit("linked.service")).states[0].active === "failed",
    );
    await Promise.all(
      ["reader.service", "linked.service"].map((name) => cluster.api.destroy(name)),
    );
  });

  it("move with their units, and stay where they are if the copy differs", async () => {
    const from = await cluster.machineOf("db.service");
    const to = cluster.machines.find((one) => one !== from && one.name !== "n1");
    const refused = cluster.api.volumes.move("pg", { machine: "n1" });
    await expect(refused).rejects.toThrow(/side.service cannot run on n1/);

    const damage = scriptOf(to, "sync");
    writeFileSync(damage, `chown 5 "$2"; cp ${damage}.ran ${damage}`);
    const damaged = cluster.api.volumes.move("pg", { machine: to.name });
    await expect(damaged).rejects.toThrow(/the copy differs from the original/);
    await doctorNames(cluster.api, "volume-move-failed");
    await waitFor("the copies to be deleted", () => copiesOn(to).length === 0);
    rmSync(damage, { force: true });
    await started("db", 3);
    expect((await volume("pg")).machine).toBe(from.id);

    // The first copy is made while the unit runs, so the unit can still write to the original.
    const gate = `${to.data}.gate`;
    const hold = `[ -e "$2/payload" ] || { cp ${damage}.ran ${damage}; exit; }
stat -c %.9W "$2/payload" > ${gate}.new && mv ${gate}.new ${gate}
while [ -e ${gate} ]; do sleep 0.05; done`;
    writeFileSync(damage, hold);
    writeFileSync(join(await pathOf("pg"), "early"), "");
    const moved = cluster.ok("volume", "move", "pg", to.name);
    const createdAt = await waitFor("the first copy", () => Number(readFileSync(gate, "utf8")));
    await cluster.ok("exec", "db", "--", "sh", "-c", "echo late > /data/late; rm /data/early");
    rmSync(gate);
    expect(await moved).toContain(`volume bare to ${to.name}`);
    const path = await pathOf("pg");
    expect(readdirSync(path).sort()).toEqual(["db", "late", "payload", "seed", "side"]);
    expect(statSync(join(path, "payload")).birthtimeMs / 1_000).toBeCloseTo(createdAt, 3);
    await started("db", 4);
    expect((await cluster.machineOf("side.service")).name).toBe(to.name);
    expect(await linesIn("db.service/cache", "starts")).toBe(4);
    await waitFor("the old copy to be deleted", () => copiesOn(from).length === 0);
  });

  it("finish a move although each daemon crashes in the middle of it", async () => {
    const [manager] = cluster.machines;
    const from = await cluster.machineOf("db.service");
    const to = cluster.machines.find((one) => one !== from && one !== manager);
    const reading = hangsIn(from, "tar");
    const syncing = hangsIn(to, "sync");
    const deleting = hangsIn(from, "rm");
    const moving = cluster.api.volumes.move("pg", { machine: to.name }).catch(() => undefined);
    await reading;
    await expect(cluster.api.volumes.remove("pg", { force: true })).rejects.toThrow(/in progress/);
    await from.restartDaemon("SIGKILL");
    await syncing;
    await manager.restartDaemon("SIGKILL");
    await moving;
    await to.restartDaemon("SIGKILL");
    await deleting;
    await from.restartDaemon("SIGKILL");

    await started("db", 5);
    expect((await volume("pg")).machine).toBe(to.id);
    expect(readFileSync(join(await pathOf("pg"), "payload")).equals(payload)).toBe(true);
    await waitFor("one copy to remain", () => copiesOn(from).length + copiesOn(to).length === 1);
  });

  it("are backed up, and never start empty after their directory was lost", async () => {
    const file = join(cluster.root, "pg.tar");
    await expect(cluster.api.volumes.backup("pg")).rejects.toThrow(/uses? it/);
    await cluster.api.destroy("side.service");
    await cluster.api.put("db.service", { desired: "inactive" });
    await waitFor("the units to stop", async () => (await cluster.api.states()).length === 0);
    await cluster.ok("volume", "backup", "pg", file);
    expect(statSync(file).mode & 0o777).toBe(0o600);
    expect(execFileSync("tar", ["-xOf", file, "./seed"], { encoding: "utf8" })).toBe("seed\n");

    const [path, before] = [await pathOf("pg"), await linesIn("pg", "db")];
    rmSync(path, { recursive: true });
    await cluster.api.put("db.service", { desired: "launched" });
    await waitFor("db to fail", async () => (await cluster.api.states())[0]?.active === "failed");
    expect(await cluster.ok("journal", "db")).toContain("the data of volume pg is missing");
    await doctorNames(cluster.api, "volume-missing", "pg");
    expect(existsSync(path)).toBe(false);

    const archive = readFileSync(file);
    const restore = (bytes: Buffer, replace: boolean) =>
      cluster.api.volumes.restore("pg", Readable.from([bytes]), { replace });
    await expect(restore(archive, false)).rejects.toThrow(/exists already/);
    await expect(restore(archive.subarray(0, 1 << 20), true)).rejects.toThrow(/Unexpected EOF/);
    writeFileSync(`${file}.gz`, gzipSync(archive, { level: 1 }));
    await cluster.ok("volume", "restore", "--replace", "pg", `${file}.gz`);
    await started("db", before + 1);
    expect(readFileSync(join(await pathOf("pg"), "payload")).equals(payload)).toBe(true);
  });

  it("make their unit wait for a lost machine until they are restored elsewhere", async () => {
    const lost = await cluster.machineOf("db.service");
    await lost.stop();
    const { hint } = await doctorNames(cluster.api, "data-machine-down", "db.service");
    expect(hint).toMatch(/run flotilla volume move --no-copy \w+ n\d, .*pg starts empty/);
    await expect(cluster.api.volumes.move("pg", { machine: "n1" })).rejects.toMatchObject({
      message: expect.stringContaining("is down"),
      hint: expect.stringContaining("flotilla volume move --no-copy pg n"),
    });
    await expect(cluster.api.volumes.remove("bare")).rejects.toThrow(/is down/);
    const archive = Readable.from([readFileSync(join(cluster.root, "pg.tar"))]);
    await cluster.api.volumes.restore("pg", archive, { machine: "n1", replace: true });
    await doctorNames(cluster.api, "data-split", "db.service");
    await expect(cluster.api.volumes.remove("pg", { orphaned: true })).rejects.toMatchObject({
      message: expect.stringMatching(/cannot remove the orphaned copy of volume pg: .* is down/),
      // Without the ID, --force would also delete newer copies on live machines.
      hint: expect.stringMatching(/volume rm --force pg@\w{16} /),
    });
    await cluster.api.volumes.remove("bare", { force: true });
    expect((await cluster.machineOf("db.service")).name).toBe("n1");

    lost.start();
    await waitFor(
      "the removed volume to be deleted",
      () => !existsSync(join(lost.data, "volumes/bare")),
    );
    await doctorNames(cluster.api, "volume-orphaned", "pg");
    expect(copiesOn(lost)).toHaveLength(1);
  });

  it("switch between copies without copying, and keep a newer orphan unless forced", async () => {
    const orphan = async () =>
      (await cluster.api.volumes.list()).find(
        ({ name, state }) => name === "pg" && state === "orphaned",
      );
    const { machineName } = await orphan();
    await cluster.api.put("db.service", { desired: "inactive" });
    await waitFor("the unit to stop", async () => (await cluster.api.states()).length === 0);
    const switchTo = (machine: string) =>
      cluster.api.volumes.move("pg", { machine, copy: false, force: true });
    await switchTo(machineName);
    await expect(cluster.api.volumes.remove("pg", { orphaned: true })).rejects.toThrow(
      /on n1: it is newer than the one in effect/,
    );
    // This is the state after restoring a backup of the cluster from before a move.
    rmSync(await pathOf("pg"), { recursive: true });
    const missing = async () =>
      (await cluster.flotilla("doctor")).stdout.match(/pg: its data is missing.*\n.*/)?.[0];
    expect(await waitFor("doctor to miss the data", missing)).toMatch(/volume move pg@\w{16} n1/);
    await switchTo("n1");
    await waitFor("doctor to ignore the orphan's data", async () => !(await missing()));
    await cluster.api.volumes.remove("pg", { orphaned: true });
    await waitFor("the older copy to be deleted", async () => (await orphan()) === undefined);
    await cluster.api.put("db.service", { desired: "launched" });
    await waitFor("db to run", async () => (await cluster.api.states())[0]?.active === "active");
  });

  it("outlive their units, and are deleted only by volume rm", async () => {
    await expect(cluster.api.volumes.remove("pg", { force: true })).rejects.toThrow(
      /db.service uses it/,
    );
    await cluster.api.destroy("db.service");
    await waitFor("the unit to stop", async () => (await cluster.api.states()).length === 0);
    expect(existsSync(join(await pathOf("pg"), "payload"))).toBe(true);
    const names = (await cluster.api.volumes.list()).map(({ name }) => name);
    await cluster.ok("volume", "rm", ...names);
    await waitFor(
      "all volumes to be gone",
      async () => (await cluster.api.volumes.list()).length === 0,
    );
    expect(cluster.machines.flatMap(copiesOn)).toEqual([]);
  });

  it.skipIf(!hasBtrfs)("return to a snapshot, and keep the data that it replaces", async () => {
    await launch(
      "db",
      "Volume=snap:/data\n[X-Flotilla]\nMachine=n2\nVolumePolicy=snap snapshots=yes",
    );
    const sh = async (script: string) =>
      (await cluster.machines[1].exec("sh", "-c", script)).stdout;
    const replaced = await pathOf("snap");
    await waitFor("the first start", async () => (await sh(`cat ${replaced}/db`)) === "x\n");
    const { id } = await cluster.api.volumes.createSnapshot("snap");
    await sh(`echo later > ${replaced}/seed`);
    await cluster.api.volumes.restoreSnapshot(id);
    expect(await sh(`cat ${await pathOf("snap")}/seed ${replaced}/seed`)).toBe("seed\nlater\n");
  });
});
