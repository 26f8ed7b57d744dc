import { rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { processesOf, untilRunIn } from "../observe.js";
import { temporaryDirectory, untilFinished } from "../support.js";
import { untilMigrated } from "./data-version.js";
import { hasRelease, releasedBuild } from "./release.js";

const MODEL = {
  services: {
    web: script("exec sleep 9999", {
      env_file: "web.env",
      ports: ["8080:80"],
      volumes: ["./site.conf:/site.conf:ro"],
    }),
    db: script("exec sleep 9999", { volumes: ["named:/named", "./data:/data"] }),
  },
  volumes: { named: {} },
};
const FILES = { "web.env": "WORD=first\n", "site.conf": "site\n", "data/seed": "seed\n" };

it.runIf(hasRelease && canRunNetworkCluster)(
  "the update from the last release restarts no container, and neither does an unchanged up",
  { timeout: 400_000 },
  async () => {
    const release = join(await releasedBuild(), "bin");
    const bin = join(temporaryDirectory(), "bin");
    symlinkSync(release, bin);
    const options = { machines: 1, bin, flags: ["--ingress=false"] };
    const cluster = untilFinished(await startNetworkCluster(options));
    await cluster.loadBusybox();
    const project = shellProject(cluster, "shop", MODEL, FILES);
    await project.ok(`"${process.execPath}" "${release}/flotilla" compose up`);
    const before = await processesOf(cluster.api);
    expect(before).toHaveLength(2);

    rmSync(bin);
    symlinkSync(join(REPOSITORY, "bin"), bin);
    await cluster.machines[0].restartDaemon();
    expect(await untilRunIn(cluster.api, "shop-web@1", "echo $WORD")).toBe("first\n");
    await untilMigrated((key) => cluster.ok("kv", "get", "--print-value-only", key));
    expect(await processesOf(cluster.api)).toEqual(before);

    expect(await project.ok("flotilla compose up")).toContain("is up to date.");
    expect(await processesOf(cluster.api)).toEqual(before);
  },
);
