// Production and staging run from one Compose file, and staging has a limited credential.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { canBackUp, passwordFile } from "../backups/support.js";
import { writeFiles } from "../images/support.js";
import { BUSYBOX, type NetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { untilRunIn } from "../observe.js";

const FILE = `services:
  web:
    build: .
    image: shop-app:abc123
    command: sleep 100000
    init: true
    volumes: [data:/data]
    deploy: { update_config: { monitor: 1s } }
volumes: { data: }
`;

describe.runIf(canBackUp)("a staging project", { timeout: 300_000 }, () => {
  let cluster: NetworkCluster;
  let directory: string;
  let asCi: string[];

  const compose = (project: string) => [
    "compose",
    "-p",
    project,
    "-f",
    `${directory}/compose.yaml`,
  ];
  const sh = async (project: string, script: string) =>
    (await untilRunIn(cluster.api, `${project}-web@1`, script)).trim();
  const edit = (version: string) =>
    writeFileSync(
      join(directory, "Dockerfile"),
      `FROM ${BUSYBOX}\nRUN echo ${version} >/version\n`,
    );

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
    directory = writeFiles(cluster.root, { "compose.yaml": FILE });
    edit("released");
    await cluster.ok(...compose("shop"), "up", "--build");
    await cluster.ok("project", "create", "staging");
    await cluster.ok("project", "grant", "staging", "--image", "localhost/busybox");
    const { token } = await cluster.api.createToken({
      name: "ci",
      role: "deploy",
      project: "staging",
    });
    const [{ addresses, tls }] = cluster.machines;
    asCi = ["--endpoint", addresses.api, "--ca-file", tls.caFile, "--token", token];
  }, 600_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("builds production's image name, and moves no tag of production", async () => {
    edit("candidate");
    await cluster.ok(...asCi, ...compose("staging"), "up", "--build");
    expect(await sh("staging", "cat /version")).toBe("candidate");
    await cluster.ok(...compose("shop"), "up", "--force-recreate");
    expect(await sh("shop", "cat /version")).toBe("released");
    expect(await cluster.ok("run", "--rm", "shop-app:abc123", "cat", "/version")).toBe(
      "released\n",
    );
  });

  it("can use a name that production has derived, after the grant that the hint names", async () => {
    const other = writeFiles(cluster.root, {
      "compose.yaml": "services: { web: { build: ., image: 'localhost/shop-tool:1' } }",
      Dockerfile: `FROM ${BUSYBOX}`,
    });
    const tool = (project: string) => ["compose", "-p", project, "-f", `${other}/compose.yaml`];
    await cluster.ok(...tool("shop"), "build");
    await cluster.api.projects.addResources("shop", {
      defines: { image: ["localhost/shop-tool:1"] },
    });
    const { stderr } = await cluster.flotilla(...asCi, ...tool("staging"), "up", "--dry-run");
    const [, grant] = /an admin can run flotilla (.*)/.exec(stderr) ?? [stderr];
    await cluster.ok(...grant.split(" "));
    await cluster.ok(...asCi, ...tool("staging"), "build");
  });

  it("gets production's backup with one command, and keeps running", async () => {
    await cluster.ok(...compose("staging"), "up");
    await sh("shop", "echo real >/data/orders");
    await sh("staging", "echo test >/data/orders");
    const repository = join(cluster.root, "repository");
    await cluster.ok("backup", "configure", repository, "--password-file", passwordFile(cluster));
    await cluster.ok("backup", "run");
    await sh("shop", "echo newer >/data/orders");
    const before = await cluster.api.status("shop-web@1.service");

    const printed = await cluster.ok("backup", "restore", "--project", "shop", "--as", "staging");
    expect(printed).toContain("kept as an orphaned copy of staging_data");
    expect(await sh("staging", "cat /data/orders")).toBe("real");
    expect(await sh("shop", "cat /data/orders")).toBe("newer");
    const [{ mainPid }] = await cluster.api.status("shop-web@1.service");
    expect(mainPid).toBe(before[0].mainPid);
  });
});
