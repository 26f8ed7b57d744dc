// A commit that names a new image, as one of Renovate does, can be undone with its data.
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { RealProcess } from "../../src/index.js";
import { script } from "../compose/test-project.js";
import { publish, REGISTRY, startRegistry } from "../dashboard/registry.js";
import { canRunImages } from "../images/support.js";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { untilRunIn } from "../observe.js";
import { publicly } from "./commands.js";
import { canServeGit, Forge } from "./servers.js";

const IMAGE = `${REGISTRY}/wiki`;

const KINDS = [
  {
    name: "compose",
    unit: "compose-app@1",
    filesWith: (image: string) => ({
      "compose.yaml": {
        services: { app: script("exec sleep 9999", { image, volumes: ["data:/data"] }) },
        volumes: { data: {} },
      },
    }),
  },
  {
    name: "folder",
    unit: "folder-app",
    filesWith: (image: string) => ({
      "folder-app.container": `[Container]\nImage=${image}\nExec=sleep 9999\nStopSignal=SIGKILL
Network=folder_default\nVolume=folder_data:/data\n`,
    }),
  },
];

const canRun = canRunNetworkCluster && canRunImages && canServeGit;

describe.runIf(canRun)("a followed update of an image", { timeout: 300_000 }, () => {
  let cluster: NetworkCluster;
  let forge: Forge;
  let registry: RealProcess;

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1, flags: ["--ingress=false"] });
    forge = await Forge.start(cluster.root, cluster.client);
    registry = await startRegistry(cluster);
    for (const version of [1, 2]) await publish(cluster, `${IMAGE}:${version}`, version);
  }, 300_000);
  afterAll(async () => {
    await registry?.kill();
    await forge?.stop();
    await cluster?.[Symbol.asyncDispose]();
  });

  it.each(KINDS)("is undone with its data ($name)", async ({ name, unit, filesWith }) => {
    const inside = (text: string) => untilRunIn(cluster.api, unit, text);
    const repository = forge.repository(`public-${name}`);
    repository.push(filesWith(`${IMAGE}:1`));
    // A registry on loopback needs a grant.
    await cluster.ok("project", "create", name);
    await cluster.ok("project", "grant", name, "--image", IMAGE);
    await cluster.ok("git", "follow", name, ...publicly(forge, repository, "1d"));
    await inside("echo before >/data/rows");

    repository.push(filesWith(`${IMAGE}:2`), "Update wiki to 2");
    await cluster.ok("git", "check", name);
    expect(await inside("echo damaged >/data/rows; echo $VERSION")).toBe("2\n");
    expect(await cluster.ok("compose", "-p", name, "history")).toContain("Update wiki to 2");

    await cluster.ok("compose", "-p", name, "rollback", "--data", "--yes");
    expect(await inside("echo $VERSION $(cat /data/rows)")).toBe("1 before\n");
    expect(await cluster.ok("git", "ls")).toMatch(new RegExp(`^${name}\\s+paused\\s`, "m"));

    // The guide's way back: revert the commit, and resume.
    repository.revert();
    await cluster.ok("git", "resume", name);
    expect(await inside("echo $VERSION $(cat /data/rows)")).toBe("1 before\n");
  });
});
