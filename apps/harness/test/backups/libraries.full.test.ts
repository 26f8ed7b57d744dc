// PHOTOS=1250 makes each library 5 GB.
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { startNetworkCluster } from "../network/cluster.js";
import { expectExactAndIncremental, LIBRARY_SCRIPT } from "./library.js";
import { canBackUp, passwordFile } from "./support.js";

const PHOTOS = Number(process.env["PHOTOS"] ?? 100);
const NEEDED = ["/usr/sbin/mkfs.xfs", "/usr/bin/mergerfs", "/dev/fuse", "/dev/loop-control"];
const canRun = canBackUp && NEEDED.every(existsSync);
if (!canRun) console.warn("skipped: needs xfsprogs, mergerfs, FUSE and loop devices");

const xfs = (name: string) =>
  `mkdir ${name}; truncate -s 14G ${name}.img; mkfs.xfs -q ${name}.img; mount -o loop ${name}.img ${name}`;
const OPTIONS = "allow_other,use_ino,cache.files=partial,dropcacheonclose=true,category.create=mfs";

/** Each mounts `disk`. */
const FILE_SYSTEMS = {
  XFS: xfs("disk"),
  mergerfs: `${xfs("a")}; ${xfs("b")}; mkdir disk; mergerfs -o ${OPTIONS} "$PWD/a:$PWD/b" disk`,
};

it.runIf(canRun).each(Object.keys(FILE_SYSTEMS))(
  "reads only the changes of a library on %s, and restores it exactly",
  { timeout: 3_600_000 },
  async (name) => {
    const root = mkdtempSync(join(tmpdir(), "flotilla-library-"));
    onTestFinished(() => {
      spawnSync("umount", ["--lazy", "disk", "a", "b"], { cwd: root });
      rmSync(root, { recursive: true });
    });
    execFileSync("sh", ["-ec", `${FILE_SYSTEMS[name]}; mkdir disk/library`], { cwd: root });
    const library = join(root, "disk/library");

    await using cluster = await startNetworkCluster({ machines: 1, flags: ["--ingress=false"] });
    await cluster.loadBusybox();
    // A path below /tmp is saved only if it has a method.
    const mount = {
      type: "bind",
      source: library,
      target: "/library",
      "x-flotilla": { backup: "freeze" },
    };
    const project = shellProject(cluster, "photos", {
      services: { app: script("exec sleep 100000", { volumes: [mount] }) },
    });
    await project.ok("flotilla compose up -d");
    const options = ["--password-file", passwordFile(cluster), "--schedule=2099-01-01"];
    await cluster.ok("backup", "configure", join(cluster.root, "repository"), ...options);

    const [{ daemonPid }] = cluster.machines;
    const { code, stdout, stderr } = await project.run(
      `PATH=${REPOSITORY}/bin:$PATH bash ${LIBRARY_SCRIPT} ${library} ${PHOTOS} ${daemonPid}`,
    );
    console.log(`${name}, at a load average of ${loadavg()[1].toFixed(0)}:\n${stdout}`);
    expect(code, stderr).toBe(0);
    expectExactAndIncremental(stdout);
  },
);
