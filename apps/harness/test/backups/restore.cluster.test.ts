import { once } from "node:events";
import { rmSync } from "node:fs";
import { mkdtempDisposable } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { startNetworkCluster } from "../network/cluster.js";
import { runIn, untilRunIn } from "../observe.js";
import { untilFinished } from "../support.js";
import { canBackUp, passwordFile, savedAccess } from "./support.js";

const FLAGS = ["--ingress=false"];

const WRITE = `for place in /named /bound /written; do
  mkdir $place/folder; head -c 100000 /dev/urandom >$place/folder/photo; echo 1 >$place/rows
  chown 70:71 $place/rows; chmod 640 $place/rows
done`;
const DAMAGE =
  "for place in /named /bound /written; do rm -r $place/folder; echo 2 | tee $place/rows >$place/new; done";
const DESCRIBE = `files=$(find /named /bound /written -type f | sort); sha256sum $files; stat -c '%n %u:%g %a' $files`;

it.runIf(canBackUp)(
  "a backup restores a project's files, in place and on a new machine",
  { timeout: 600_000 },
  async () => {
    const cluster = untilFinished(await startNetworkCluster({ machines: 1, flags: FLAGS }));
    await cluster.loadBusybox();
    const temporary = untilFinished(await mkdtempDisposable("/tmp/flotilla-backup-"));
    const [written, socket] = ["written", "socket"].map((name) => join(temporary.path, name));
    await once(untilFinished(createServer()).listen(socket), "listening");
    const mounts = ["named:/named", "./bound:/bound", `${written}:/written`, `${socket}:/socket`];
    const app = script("exec sleep 9999", { volumes: mounts });
    const project = shellProject(cluster, "shop", { services: { app }, volumes: { named: {} } });
    const inApp = (text: string, api = cluster.api) => untilRunIn(api, "shop-app@1", text);
    await project.ok("flotilla compose up");
    await inApp(WRITE);
    const saved = await inApp(DESCRIBE);

    await cluster.ok("token", "create", "leaked", "--role=deploy");
    const repository = [join(cluster.root, "repository"), "--password-file", passwordFile(cluster)];
    await inApp(`mkdir /written/cache; echo 1 >/written/cache/a`);
    const options = ["--schedule=2099-01-01", `--exclude=${written}/cache`];
    const plan = await cluster.ok("backup", "configure", ...repository, ...options);
    expect(plan).toMatch(/\nshop_named\s+n1\s+[\d.]+K\s/);
    await cluster.ok("backup", "run");
    expect(await cluster.ok("backup", "files", written)).not.toContain("cache/a");
    await inApp(`${DAMAGE}; echo 2 >/written/cache/a`);
    await cluster.ok("backup", "restore", "--project", "shop");
    expect(await inApp("cat /written/cache/a; rm -r /written/cache")).toBe("2\n");
    expect(await runIn(cluster.api, "shop-app@1", DESCRIBE)).toBe(saved);

    // New settings keep the others, and a shorter retention needs consent.
    const configure = (...options) => cluster.flotilla("backup", "configure", ...options);
    await cluster.ok("backup", "configure", "--keep=last=30");
    await cluster.ok("backup", "configure", "--verify-schedule=never");
    const kept = { schedule: "2099-01-01", verifySchedule: "never", keep: { last: 30 } };
    await cluster.api.backups.run();
    const [oldest] = await cluster.api.backups.list();
    const refused = await configure("--keep=last=1");
    expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining(oldest.id)]);
    expect((await cluster.api.backups.status()).settings).toMatchObject(kept);
    await cluster.api.backups.configure({ keep: { last: 2 } });
    expect((await configure("--keep=last=1", "--accept=shorter-retention:backups")).code).toBe(0);

    // A path cannot go to another project, so that restore needs a decision.
    const copy = ["backup", "restore", "--project", "shop", "--as", "copy"];
    const volumes = async () => (await cluster.api.volumes.list()).map(({ name }) => name);
    const undecided = await cluster.flotilla(...copy);
    expect([undecided.code, await volumes()]).toEqual([
      1,
      expect.not.arrayContaining(["copy_named"]),
    ]);
    await cluster.ok(...copy, .../to do it anyway, add (.*)/.exec(undecided.stderr)[1].split(" "));
    expect(await volumes()).toContain("copy_named");

    // A revocation reaches the repository without a backup.
    await cluster.ok("token", "revoke", "leaked");
    await waitFor("the revocation to be saved", () => savedAccess(repository) > 0);

    // All machines see the project's folder, so the test deletes it with its machine.
    await cluster.powerOff();
    for (const path of [project.directory, written]) rmSync(path, { recursive: true });
    const replacement = await cluster.addMachine("n2", FLAGS);
    await replacement.init("--restore-from", ...repository);
    expect(await inApp(DESCRIBE, replacement.api)).toBe(saved);
    expect(await replacement.ok("token", "list")).not.toContain("leaked");

    // The restored cluster makes backups without being told to resume, and a second disaster finds them.
    await inApp(DAMAGE, replacement.api);
    const changed = await inApp(DESCRIBE, replacement.api);
    await replacement.api.backups.run();
    await replacement.powerOff();
    for (const path of [project.directory, written]) rmSync(path, { recursive: true });
    const third = await cluster.addMachine("n3", FLAGS);
    await third.init("--restore-from", ...repository);
    expect(await inApp(DESCRIBE, third.api)).toBe(changed);
  },
);
