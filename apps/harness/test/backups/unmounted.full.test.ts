import { join } from "node:path";
import { expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import { BUSYBOX, startNetworkCluster } from "../network/cluster.js";
import { canBackUp, passwordFile } from "./support.js";

const PATHS = ["/mnt/disk", "/mnt/nas/photos"];

it.runIf(canBackUp)(
  "keeps the backups of disks that are unmounted",
  { timeout: 600_000 },
  async () => {
    await using cluster = await startNetworkCluster({ machines: 1 });
    const [n1] = cluster.machines;
    const sh = async (script: string) => {
      const { code, stdout, stderr } = await n1.exec("sh", "-ec", script);
      expect(code, stderr).toBe(0);
      return stdout;
    };
    const mount = () => sh("mount --bind /mnt/a /mnt/disk; mount --bind /mnt/b /mnt/nas");
    const unmount = () => sh("umount /mnt/disk /mnt/nas");
    const backUp = async () => {
      const { code, stdout, stderr } = await cluster.flotilla("backup", "run");
      expect(code, stderr).toBe(0);
      return stdout + stderr;
    };
    const backupsOf = async (path: string) =>
      (await cluster.api.backups.list())
        .filter(({ items }) => items.some(({ name }) => name === path))
        .map(({ id }) => id);

    // Paths below /tmp do not count as data.
    await sh("mount -t tmpfs tmpfs /mnt; mkdir -p /mnt/a /mnt/b/photos /mnt/disk /mnt/nas");
    await sh("echo one | tee /mnt/a/file /mnt/b/photos/file");
    await mount();
    await cluster.buildBusybox();
    const volumes = PATHS.map((path) => `${path}:${path}`);
    const web = { image: BUSYBOX, init: true, command: "sleep 100000", volumes };
    const project = shellProject(cluster, "app", { services: { web } });
    await project.ok("flotilla compose up -d");
    const repository = join(cluster.root, "repository");
    const options = [
      "--password-file",
      passwordFile(cluster),
      "--keep=last=1",
      "--schedule=yearly",
    ];
    await cluster.ok("backup", "configure", repository, ...options);
    await backUp();
    const first = await backupsOf("/mnt/disk");
    expect(first).toHaveLength(1);

    await project.ok("flotilla compose down");
    await unmount();
    const output = await backUp();
    for (const path of PATHS) {
      expect(await backupsOf(path)).toEqual(first);
      expect(output).toContain(`${path} is missing or empty`);
    }

    // The paths are saved again when their disks return.
    await mount();
    await backUp();
    const [second] = await backupsOf("/mnt/nas/photos");
    expect(second).not.toBe(first[0]);

    // A container that starts without the disks writes to the bare mount points.
    await unmount();
    await project.ok("flotilla compose up -d");
    await sh("echo bare | tee /mnt/disk/file /mnt/nas/photos/file");
    await backUp();
    await cluster.ok("backup", "restore", "--project", "app", "--backup", second);
    expect(await sh("cat /mnt/disk/file /mnt/nas/photos/file")).toBe("one\none\n");
  },
);
