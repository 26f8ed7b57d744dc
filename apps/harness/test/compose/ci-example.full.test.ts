import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { FLOTILLA } from "../../src/index.js";
import { writeFiles } from "../images/support.js";
import { BUSYBOX, canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { untilFinished } from "../support.js";
import { shellProject } from "./project.js";

const EXAMPLE = join(REPOSITORY, "examples/ci");
const README = readFileSync(join(EXAMPLE, "README.md"), "utf8");
/** The cluster gets no grant that the README does not show. */
const PREPARE = [...README.matchAll(/```sh\n(.*?)```/gs)]
  .map(([, commands]) => commands.replaceAll("localhost/base", "localhost/busybox"))
  .join("");

const web = {
  build: ".",
  command: ["httpd", "-f", "-h", "/data"],
  stop_signal: "SIGKILL",
  volumes: ["data:/data"],
  deploy: { update_config: { monitor: "2s" } },
  "x-flotilla": { ingress: "shop.example.com 80" },
};

it.runIf(canRunNetworkCluster)(
  "examples/ci deploys production, and gives each pull request a copy",
  { timeout: 600_000 },
  async () => {
    const cluster = untilFinished(await startNetworkCluster({ machines: 1 }));
    await cluster.loadBusybox();
    const model = { services: { web }, volumes: { data: {} } };
    const files = { Dockerfile: `FROM ${BUSYBOX}\nRUN true` };
    const admin = shellProject(cluster, "shop", model, files);
    const [production, ...previews] = (await admin.ok(PREPARE)).match(/flc1_\S+/g);
    const bin = writeFiles(cluster.root, {});
    const program = `#!/bin/sh\nexec '${process.execPath}' '${FLOTILLA}' "$@"\n`;
    writeFileSync(join(bin, "flotilla"), program, { mode: 0o755 });
    const runner = shellProject(cluster, "shop", model, files, { isRemote: true });
    Object.assign(runner.env, {
      PATH: `${bin}:${process.env["PATH"]}`,
      DEPLOY_CONTEXT: production,
      PREVIEW_CONTEXTS: previews.map((context, i) => `preview-${i + 1}:${context}`).join(),
      PREVIEW_SOURCE: "shop",
      PREVIEW_DOMAIN: "preview.example.com",
    });
    const deploy = join(EXAMPLE, "deploy.sh");
    const append = (project: string, row: string) =>
      admin.ok(
        `flotilla compose -p ${project} exec -T web sh -c 'printf ${row} >>/data/rows; cat /data/rows'`,
      );
    const hosts = async () => (await cluster.ok("ingress", "ls")).match(/pr-\d+/g)?.sort();

    await runner.ok(`${deploy} production`);
    await append("shop", "a");
    await runner.ok(`${deploy} preview 1; ${deploy} preview 12`);
    expect(await append("preview-1", "b")).toBe("ab");
    await runner.ok(`${deploy} preview 1`);
    expect(await append("preview-1", "c")).toBe("abc");
    expect((await runner.run(`${deploy} preview 13`)).stderr).toContain("are in use");
    expect(await hosts()).toEqual(["pr-1", "pr-12"]);

    await runner.ok(`${deploy} remove 1; ${deploy} remove 1; ${deploy} preview 13`);
    expect(await hosts()).toEqual(["pr-12", "pr-13"]);
    expect(await append("preview-1", "d")).toBe("ad");
    await runner.ok(`${deploy} production`);
    expect(await append("shop", "e")).toBe("ae");
  },
);
