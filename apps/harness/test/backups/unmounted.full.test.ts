import { join } from "node:path";
import { expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import { BUSYBOX, startNetworkCluster } from "../network/cluster.js";
import { canBackUp, passwordFile } from "./support.js";

/** A disk at the path, one around it, one inside it, and one behind a link. */
const DISKS = {
  "/mnt/disk": { point: "/mnt/disk", file: "/mnt/disk/file" },
  "/mnt/nas/photos": { point: "/mnt/nas", file: "/mnt/nas/photos/file" },
  "/mnt/media": { point: "/mnt/media/films", file: "/mnt/media/films/file" },
  "/mnt/link": { point: "/mnt/usb", file: "/mnt/link/file" },
};
const PATHS = Object.keys(DISKS);
const POINTS = Object.values(DISKS).map(({ point }) => point);
const FILES = Object.values(DISKS).map(({ file }) => file);

async function sh(machine, script: string) {
  const { code, stdout, stderr } = await machine.exec("sh", "-ec", script);
  expect(code, stderr).toBe(0);
  return stdout;
}

it.runIf(canBackUp)("takes no missing disk for an empty folder", { timeout: 900_000 }, async () => {
  await using cluster = await startNetworkCluster({ machines: 1 });
  const [n1] = cluster.machines;
  const binds = POINTS.map((point, index) => `mount --bind /mnt/${index} ${point}`);
  const mount = () => sh(n1, binds.join("; "));
  const unmount = () => sh(n1, `umount ${POINTS.join(" ")}`);
  const backupsOf = async (path: string) =>
    (await cluster.api.backups.list()).filter(({ items }) =>
      items.some(({ name }) => name === path),
    );
  const findings = async () => {
    const diagnosis = await cluster.api.doctor();
    return diagnosis.findings.filter(({ code }) => code === "backup-partial");
  };
  async function expectPartialBackup(...options: string[]) {
    const { code, stderr } = await cluster.flotilla("backup", "run", ...options);
    expect([code, stderr]).toEqual([1, expect.stringContaining("the backup is partial")]);
    return (await findings()).map(({ where, what }) => [
      where,
      /mounted at (\S+);/.exec(what)?.[1],
    ]);
  }
  async function expectRefusedRestore(...names: string[]) {
    const { code, stderr } = await cluster.flotilla(
      "backup",
      "restore",
      "--accept=older-backup",
      ...names,
    );
    expect([code, stderr]).toEqual([1, expect.stringContaining("mount the disk")]);
    return stderr;
  }
  const allLost = PATHS.map((path) => [path, DISKS[path].point]).sort();

  await sh(n1, "mount -t tmpfs tmpfs /mnt; cd /mnt; mkdir -p 0 1/photos 2 3; ln -s usb link");
  await sh(n1, `mkdir -p ${POINTS.join(" ")}`);
  await mount();
  await sh(n1, `echo one | tee ${FILES.join(" ")}`);
  await cluster.loadBusybox();
  const volumes = PATHS.map((path) => `${path}:${path}`);
  const web = { image: BUSYBOX, init: true, command: "sleep 100000", volumes };
  const project = shellProject(cluster, "app", { services: { web } });
  await project.ok("flotilla compose up -d");
  const repository = [join(cluster.root, "repository"), "--password-file", passwordFile(cluster)];
  await cluster.ok("backup", "configure", ...repository, "--keep=last=1", "--schedule=yearly");
  await cluster.ok("backup", "run");

  // No container runs on the bare mount points.
  await project.ok("flotilla compose down");
  await unmount();
  // Nor does a restore write to them, although no backup has noticed yet.
  for (const name of [...PATHS, "/mnt/link/file"]) await expectRefusedRestore(name);
  expect(await sh(n1, `find ${POINTS.join(" ")} -mindepth 1`)).toBe("");
  expect((await expectPartialBackup()).sort()).toEqual(allLost);

  // The paths are saved again when their disks return.
  await mount();
  await sh(n1, `echo two | tee ${FILES.join(" ")}`);
  await project.ok("flotilla compose up -d");
  await cluster.ok("backup", "run");
  expect(await findings()).toEqual([]);
  const [whole] = await backupsOf("/mnt/disk");

  // A container that starts without the disks writes to the bare mount points.
  await project.ok("flotilla compose down");
  await unmount();
  await project.ok("flotilla compose up -d");
  await sh(n1, `echo bare | tee ${FILES.join(" ")}`);
  expect((await expectPartialBackup()).sort()).toEqual(allLost);

  // The finding's command ends it for one path.
  const { hint } = (await findings()).find(({ where }) => where === "/mnt/disk");
  const options = hint.split("flotilla backup run ").at(-1).split(" ");
  expect((await expectPartialBackup(...options)).sort()).toEqual(allLost.slice(1));
  for (const path of PATHS) {
    const backups = await backupsOf(path);
    expect(backups.map(({ complete }) => complete)).toEqual([true, false, false]);
    expect(backups[0].id).toBe(whole.id);
  }

  // The hint of a refused restore brings back the files of a disk that has failed.
  await expectRefusedRestore("--project", "app");
  const refusal = await expectRefusedRestore("/mnt/link");
  const [, moved, backup] = /--moved (\S+), .* --backup (\w+)/s.exec(refusal);
  await expectPartialBackup("--moved", moved);
  await cluster.ok("backup", "restore", "/mnt/link", "--backup", backup);
  expect(await sh(n1, "cat /mnt/link/file")).toBe("two\n");
  await expectPartialBackup();

  await cluster.machines.shift().powerOff();
  const fresh = await cluster.addMachine("fresh");
  await sh(fresh, "mount -t tmpfs tmpfs /mnt");
  expect(await fresh.setUp("init", "--restore-from", ...repository)).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/mounted at \/mnt\/nas.*--accept older-backup:/s),
  });
  await fresh.init("--restore-from", ...repository, "--accept", "older-backup");
  expect(await sh(fresh, `cat ${FILES.join(" ")}`)).toBe("bare\ntwo\ntwo\ntwo\n");
  expect(fresh.daemon.output()).toContain("it lacks the disk that was mounted at /mnt/nas.");
});
