import { execFileSync } from "node:child_process";
import { closeSync, existsSync, openSync, readdirSync, statSync, writeSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { newestPath } from "../../../../scripts/tested-programs.mjs";
import { shellProject } from "../compose/project.js";
import { BUSYBOX, startNetworkCluster } from "../network/cluster.js";
import { runIn } from "../observe.js";
import { canBackUp, passwordFile, settleFiles } from "./support.js";

const NEWEST_RESTIC = newestPath("restic");
if (!existsSync(NEWEST_RESTIC)) console.warn("skipped: needs the newest tested restic");

/** Changes four bytes in the middle of the largest pack. */
function rot(repository: string): void {
  const data = join(repository, "data");
  const files = readdirSync(data, { recursive: true }).map((name) => join(data, `${name}`));
  const [pack] = files.sort((a, b) => statSync(b).size - statSync(a).size);
  const descriptor = openSync(pack, "r+");
  writeSync(descriptor, "rot!", statSync(pack).size >> 1);
  closeSync(descriptor);
}

it.runIf(canBackUp && existsSync(NEWEST_RESTIC))(
  "restores all but a damaged photo, and heals the backups by the finding's steps",
  { timeout: 900_000 },
  async () => {
    await using cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
    const web = { image: BUSYBOX, init: true, command: "sleep 100000", volumes: ["photos:/p"] };
    const project = shellProject(cluster, "app", { services: { web }, volumes: { photos: {} } });
    await project.ok("flotilla compose up -d");
    const inside = (script: string) => runIn(cluster.api, "app-web@1", script);
    const failing = async (...args: string[]) => {
      const { code, stdout, stderr } = await cluster.flotilla("backup", ...args);
      expect(code, stdout + stderr).toBe(1);
      return stdout + stderr;
    };
    await inside("head -c 12000000 /dev/urandom >/p/photo.jpg; echo text >/p/note");
    const sums = await inside("md5sum /p/*");
    await settleFiles();

    const repository = join(cluster.root, "repository");
    const password = passwordFile(cluster);
    const options = ["--password-file", password, "--keep=last=1", "--schedule=yearly"];
    await cluster.ok("backup", "configure", repository, ...options);
    await cluster.ok("backup", "run");
    rot(repository);

    const refusal = await failing("restore", "app_photos");
    expect(refusal).toContain("damaged in the backup: photo.jpg");
    expect(refusal).toContain("--skip-damaged");
    expect(await inside("md5sum /p/*")).toBe(sums);

    expect(await failing("verify")).toContain("is damaged");
    expect(await failing("run")).toContain("the backup is partial");
    const backups = await cluster.api.backups.list();
    expect([backups[0].complete, backups.at(-1).complete]).toEqual([true, false]);

    const partial = await failing("restore", "app_photos", "--as", "copy", "--skip-damaged");
    expect(partial).toMatch(/Partly restored copy .*\n.*Damaged.*\n +photo\.jpg\n/);
    const [, list] = /listed in (\S+)/.exec(partial);
    expect((await cluster.machines[0].exec("cat", list)).stdout).toBe("photo.jpg\n");
    expect(await cluster.ok("run", "--rm", "-v", "copy:/p", BUSYBOX, "ls", "/p")).toBe("note\n");

    const trial = await cluster.addMachine("trial");
    const recovery = ["--restore-from", repository, "--password-file", password, "--trial"];
    const refused = await trial.setUp("init", ...recovery);
    expect(refused).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/photo.jpg.*--skip-d/s),
    });
    const skipped = await trial.setUp("init", ...recovery, "--skip-damaged");
    expect(skipped.stdout + skipped.stderr).toContain("without its damaged files: photo.jpg");
    expect(skipped).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("restore is partial"),
    });

    const { findings } = await cluster.api.doctor();
    const { hint } = findings.find(({ code }) => code === "backup-verify-failed");
    const env = { ...process.env, RESTIC_PASSWORD_FILE: password, RESTIC_CACHE_DIR: cluster.root };
    for (const step of hint.split("; ").filter((one) => one.startsWith("run "))) {
      const [, program, ...args] = step.split(" ");
      if (program === "restic") execFileSync(NEWEST_RESTIC, args, { env, cwd: cluster.root });
      else await cluster.ok(...args);
    }
    expect((await cluster.api.backups.list()).at(-1).complete).toBe(true);
    expect((await cluster.flotilla("doctor")).stdout).not.toContain("damaged");

    await inside("rm /p/*");
    await cluster.ok("backup", "restore", "app_photos");
    await expect.poll(() => inside("md5sum /p/*"), { timeout: 60_000 }).toBe(sums);
  },
);
