import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { BUSYBOX, canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { prints } from "../pods/support.js";
import { untilFinished } from "../support.js";
import { writeFolder } from "./support.js";

const ENABLED = "[Install]\nWantedBy=default.target";

const container = (command: string, rest: string): string =>
  `[Container]\nImage=${BUSYBOX}\nPod=site.pod\nRunInit=true\nVolume=pages:/data\nExec=${command}\n${rest}\n`;

it.runIf(canRunNetworkCluster).each([
  ["does not start with the pod", "StartWithPod=false\n[Service]\nType=oneshot"],
  ["is an init container", "[Service]\nType=oneshot\nRemainAfterExit=yes"],
])(
  "updates a pod whose server begins to require a stopped job that %s",
  { timeout: 600_000 },
  async (_, lines) => {
    const cluster = untilFinished(await startNetworkCluster({ machines: 1 }));
    await cluster.loadBusybox();
    const job = (version: string) => container(`sh -c 'echo ${version} >/data/seed'`, lines);
    const folder = writeFolder(join(cluster.root, "cms"), {
      "site.pod": `[Pod]\n${ENABLED}\n`,
      "app.container": container("sleep 3600", ENABLED),
      "seed.container": job("first"),
    });
    await cluster.ok("start", folder);
    await cluster.ok("start", "seed");
    await prints(cluster, "app", "cat /data/seed", "first");
    await cluster.ok("stop", "seed");
    await waitFor(
      "the stop",
      async () => (await cluster.api.unit("seed.service")).run.type === "stopped",
    );

    const requires = "[Unit]\nRequires=seed.service\nAfter=seed.service";
    writeFolder(folder, {
      "app.container": container("sleep 3600", `${ENABLED}\n${requires}`),
      "seed.container": job("second"),
    });
    const { code, stderr } = await cluster.flotilla("deploy", "--deadline=30", folder);
    expect(code, stderr).toBe(0);
    await prints(cluster, "app", "cat /data/seed", "second");
  },
);

it.runIf(canRunNetworkCluster)(
  "rolls a pod back before the time limit if its database crashes",
  { timeout: 600_000 },
  async () => {
    const cluster = untilFinished(await startNetworkCluster({ machines: 1 }));
    await cluster.loadBusybox();
    const db = (command: string) => container(command, "[Service]\nRestart=always");
    const folder = writeFolder(join(cluster.root, "cms"), {
      "site.pod": `[Pod]\n${ENABLED}\n`,
      "app.container": container("sleep 3600", "[Unit]\nRequires=db.service\nAfter=db.service"),
      "db.container": db("sleep 3600"),
    });
    await cluster.ok("start", "--wait", folder);

    writeFolder(folder, { "db.container": db("false") });
    const { code, stderr } = await cluster.flotilla("deploy", "--deadline=60", folder);
    expect(code).toBe(1);
    expect(stderr).toContain("it was rolled back");
    expect(stderr).not.toContain("did not become healthy");
    await prints(cluster, "app", "echo up", "up");
  },
);
