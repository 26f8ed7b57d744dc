import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import { BUSYBOX, startNetworkCluster } from "../network/cluster.js";
import { canBackUp, passwordFile, settleFiles } from "./support.js";

it.runIf(canBackUp)(
  "keeps the backups that restic has tagged, and reports those of unknown state",
  { timeout: 900_000 },
  async () => {
    await using cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
    const volumes = ["./library:/library"];
    const photos = { image: BUSYBOX, init: true, command: "sleep 100000", volumes };
    const project = shellProject(cluster, "app", { services: { photos } });
    const library = join(project.directory, "library");
    mkdirSync(library);
    writeFileSync(join(library, "first"), "first\n");
    await project.ok("flotilla compose up -d");

    const repository = join(cluster.root, "repository");
    const password = passwordFile(cluster);
    const env = {
      PATH: process.env.PATH,
      RESTIC_REPOSITORY: repository,
      RESTIC_PASSWORD_FILE: password,
      RESTIC_CACHE_DIR: join(cluster.root, "restic-cache"),
    };
    const sh = (script: string) => execFileSync("sh", ["-ec", script], { env, encoding: "utf8" });
    const snapshots = () => JSON.parse(sh("restic snapshots --json"));
    const findings = async () => {
      const diagnosis = await cluster.api.doctor();
      return diagnosis.findings.filter(({ code }) => code === "backup-snapshot-unknown");
    };
    const options = ["--password-file", password, "--schedule=yearly"];
    await cluster.ok("backup", "configure", repository, ...options);
    await settleFiles();
    await cluster.ok("backup", "run");
    writeFileSync(join(library, "photo"), "photo\n");
    await cluster.ok("backup", "run");
    const [, second] = await cluster.api.backups.list();

    const confirmations = snapshots().filter(({ paths }) => paths[0] === "/confirmed");
    expect(confirmations).toHaveLength(1);
    sh("restic tag --add keep");
    rmSync(join(library, "photo"));
    await cluster.ok("backup", "run");
    const readPhoto = () => cluster.ok("backup", "cat", `${library}/photo`, "--backup", second.id);
    expect(await readPhoto()).toBe("photo\n");

    const notes = snapshots().filter(({ paths }) => paths[0] === "/confirmed");
    sh(`restic forget ${notes.map(({ id }) => id).join(" ")}; restic tag --set mine`);
    await cluster.ok("backup", "verify");
    expect(await readPhoto()).toBe("photo\n");

    // These look like snapshots of release 0.6.0 after `restic tag --set`.
    for (const name of ["first", "other"]) {
      const data = join(cluster.root, `scratch/abcdef/root-${name}0/data`);
      sh(`mkdir -p ${data}; restic backup --tag ${name} ${data}`);
    }
    const { code, stderr } = await cluster.flotilla("backup", "run");
    expect([code, stderr]).toEqual([0, expect.stringContaining("2 snapshots are neither")]);
    const [{ hint }] = await findings();
    const [, keep, forget] = /keep them with (.*), or delete them with (.*), and/.exec(hint);
    const withoutLastId = (command: string) => command.replace(/ \w+$/, "");
    sh(withoutLastId(keep));
    sh(forget.replace(/ \w+( \w+)$/, "$1"));
    await cluster.ok("backup", "run");
    expect(await findings()).toEqual([]);
    expect(snapshots().filter(({ tags }) => tags.includes("flotilla-keep"))).toHaveLength(1);

    const backups = await cluster.api.backups.list();
    expect(backups.map(({ complete }) => complete)).toEqual([true, true, true, true, true]);
  },
);
