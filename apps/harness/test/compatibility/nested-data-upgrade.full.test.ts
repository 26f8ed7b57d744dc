import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { canBackUp, passwordFile } from "../backups/support.js";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { startNetworkCluster } from "../network/cluster.js";
import { hasRelease, releasedBuild } from "./release.js";

const idle = (...volumes: unknown[]) => script("exec sleep 9999", { volumes });
const LOGS = {
  type: "bind",
  source: "./data/logs",
  target: "/logs",
  "x-flotilla": { backup: "live" },
};
const FILES = { "data/a": "one\n", "data/logs/a": "one\n" };

it.runIf(hasRelease && canBackUp)(
  "restores inner data from a backup and a checkpoint of bf76287f, which have it only in the outer",
  { timeout: 900_000 },
  async () => {
    const release = join(await releasedBuild("bf76287f"), "bin");
    const directory = mkdtempSync(join(tmpdir(), "flotilla-upgrade-"));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const bin = join(directory, "bin");
    symlinkSync(release, bin);
    const cluster = await startNetworkCluster({ machines: 1, bin, flags: ["--ingress=false"] });
    onTestFinished(() => cluster[Symbol.asyncDispose]());
    const [machine] = cluster.machines;
    const sh = async (text: string) => (await machine.exec("sh", "-ec", text)).stdout;
    await sh(
      "mount -t tmpfs tmpfs /mnt; mkdir -p /mnt/all/shop; echo one | tee /mnt/all/a /mnt/all/shop/a",
    );
    await cluster.buildBusybox(release);
    const services = { app: idle("./data:/data", "/mnt/all/shop:/uploads"), log: idle(LOGS) };
    const shop = shellProject(cluster, "shop", { services }, FILES);
    const files = shellProject(cluster, "files", { services: { web: idle("/mnt/all:/srv") } });
    const old = `"${process.execPath}" "${release}/flotilla"`;
    await shop.ok(`${old} compose up -d; ${old} compose up -d --checkpoint`);
    await files.ok(`${old} compose up -d`);
    const settings = ["--password-file", passwordFile(cluster), "--schedule=2099-01-01"];
    await cluster.ok("backup", "configure", join(cluster.root, "repository"), ...settings);
    await cluster.ok("backup", "run");

    rmSync(bin);
    symlinkSync(join(REPOSITORY, "bin"), bin);
    await machine.restartDaemon("SIGUSR2");
    await waitFor("the new flotillad", async () =>
      (await cluster.api.machines())[0].capabilities.includes("data-map"),
    );
    const paths = `${shop.directory}/data/a ${shop.directory}/data/logs/a /mnt/all/shop/a /mnt/all/a`;
    const after = async (command: string) => {
      await sh(`echo two | tee ${paths}`);
      await shop.ok(command);
      return (await sh(`cat ${paths}`)).trim().replaceAll("\n", " ");
    };
    expect(await after("flotilla backup restore --project shop")).toBe("one one one two");
    expect(await after("flotilla backup restore --project files")).toBe("two two two one");
    expect(await after("flotilla backup restore shop.bind.data/logs")).toBe("two one two two");
    expect(await after("flotilla compose rollback --data --yes 1")).toBe("one one one two");
  },
);
