import { join } from "node:path";
import { expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import { BUSYBOX, startNetworkCluster } from "../network/cluster.js";
import { canBackUp, passwordFile } from "./support.js";

it.runIf(canBackUp)(
  "reports a container that writes below a disk",
  { timeout: 600_000 },
  async () => {
    await using cluster = await startNetworkCluster({ machines: 1 });
    const [n1] = cluster.machines;
    async function sh(script: string) {
      const { code, stderr } = await n1.exec("sh", "-ec", script);
      expect(code, stderr).toBe(0);
    }
    async function findings() {
      const diagnosis = await cluster.api.doctor();
      return diagnosis.findings.filter(({ code }) => code === "backup-partial");
    }

    // Paths below /tmp do not count as data.
    await sh("mount -t tmpfs tmpfs /mnt; mkdir -p /mnt/disk/media /mnt/device/media");
    await cluster.loadBusybox();
    const volumes = ["/mnt/disk/media:/media"];
    const web = { image: BUSYBOX, init: true, command: "sleep 100000", volumes };
    const project = shellProject(cluster, "app", { services: { web } });
    await project.ok("flotilla compose up -d");
    const repository = [join(cluster.root, "repository"), "--password-file", passwordFile(cluster)];
    await cluster.ok("backup", "configure", ...repository, "--schedule=yearly");
    await cluster.ok("backup", "run");

    // The container keeps the folder that it started on.
    await sh("mount --bind /mnt/device /mnt/disk");
    await project.ok("flotilla compose exec -T web touch /media/late");
    const { code, stderr } = await cluster.flotilla("backup", "run");
    expect([code, stderr]).toEqual([1, expect.stringContaining("the backup is partial")]);
    const what = expect.stringMatching(
      /web\S* still uses the folder \S+ that the disk at \/mnt\/disk /,
    );
    expect(await findings()).toMatchObject([{ where: "/mnt/disk/media", what }]);

    // The hint's steps bring the file to the disk, and end the finding.
    await project.ok("flotilla compose restart web");
    await sh(
      "umount /mnt/disk; cp -a /mnt/disk/media /mnt/device; mount --bind /mnt/device /mnt/disk",
    );
    await project.ok("flotilla compose exec -T web cat /media/late");
    await cluster.ok("backup", "run");
    expect(await findings()).toEqual([]);
  },
);
