import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PATIENCE } from "@flotilla/test-support";
import { describe, expect, it, onTestFinished } from "vitest";
import { shellProject } from "../compose/project.js";
import { BUSYBOX, startNetworkCluster } from "../network/cluster.js";
import { untilRunIn } from "../observe.js";
import { canBackUp, passwordFile } from "./support.js";

const FLAGS = ["--ingress=false"];
/** A writable file and directory, and a read-only file and directory. */
const FILES = ["users.yml", "data/rows", "app.conf", "certs/site.pem"];
const MOUNTS = [
  "./users.yml:/app/users.yml",
  "./data:/app/data",
  "./app.conf:/app/app.conf:ro",
  "./certs:/app/certs:ro",
];

const model = (version: number) => ({
  services: {
    app: {
      image: BUSYBOX,
      command: "sleep 1d",
      stop_signal: "SIGKILL",
      restart: "unless-stopped",
      working_dir: "/app",
      environment: { VERSION: `${version}` },
      volumes: MOUNTS,
      deploy: { update_config: { monitor: "500ms" } },
    },
  },
});

/** Deploys the project on a server. */
async function deploy() {
  const cluster = await startNetworkCluster({ machines: 1, flags: FLAGS });
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  await cluster.loadBusybox();

  const files = Object.fromEntries(FILES.map((name) => [name, "first\n"]));
  const app = shellProject(cluster, "shop", model(1), files);
  await app.ok("flotilla compose up -d");
  const repository = [join(cluster.root, "repository"), "--password-file", passwordFile(cluster)];

  return {
    cluster,
    app,
    writeAll(text: string) {
      for (const name of FILES) writeFileSync(join(app.directory, name), `${text}\n`);
    },
    /** Returns the content of the files in the container. */
    async seen(project = "shop") {
      const text = await untilRunIn(cluster.api, `${project}-app@1`, `cat ${FILES.join(" ")}`);
      return text.trim().split("\n").join(" ");
    },
    async backUp() {
      await cluster.ok("backup", "configure", ...repository, "--schedule=2199-01-01");
      await cluster.ok("backup", "run");
    },
    /** Loses the server with the project's folder. The new one has other files at ./data. */
    async restoreOnNewServer(...options: string[]) {
      await cluster.machines.shift().powerOff();
      rmSync(app.directory, { recursive: true });
      mkdirSync(join(app.directory, "data"), { recursive: true });
      writeFileSync(join(app.directory, "data/rows"), "found\n");

      const fresh = await cluster.addMachine("fresh", FLAGS);
      await fresh.init("--restore-from", ...repository, ...options);
      return fresh.daemon.output();
    },
  };
}

const keptRows = (output: string) =>
  readFileSync(`${/\S+data\.before-restore-\w+/.exec(output)}/rows`, "utf8");

describe.runIf(canBackUp)("paths in place", { timeout: 400_000 * PATIENCE }, () => {
  it("are rolled back if the project can write to them", async () => {
    const { app, writeAll, seen } = await deploy();
    const inode = () => statSync(join(app.directory, "users.yml")).ino;
    const before = inode();
    writeAll("saved");
    app.write(model(2));
    await app.ok("flotilla compose up -d --checkpoint");
    writeAll("later");

    const plan = await app.ok("flotilla compose rollback --data --yes");
    expect(await seen()).toBe("saved saved later later");
    expect(plan).toContain("users.yml");
    expect([app.read("users.yml"), inode()]).toEqual(["saved\n", before]);

    await app.ok("flotilla compose -p try up --from shop --checkpoint-of 1");
    expect(await seen("try")).toBe("saved saved later later");
  });

  it("return to their folder on a new server", async () => {
    const { app, writeAll, seen, backUp, restoreOnNewServer } = await deploy();
    writeAll("saved");
    await backUp();

    const output = await restoreOnNewServer();
    expect(await seen()).toBe("saved saved saved saved");
    expect(output).toContain(`Restoring ${app.directory}/users.yml`);
    expect(keptRows(output)).toBe("found\n");

    writeAll("edited");
    expect(await seen()).toBe("edited edited edited edited");
  });

  it("return in a folder with its owner and mode, without a file that was renamed", async () => {
    const { app, cluster, backUp, restoreOnNewServer } = await deploy();
    await app.ok(`mkdir -m 750 private; chown 1234 private; mv app.conf private
      sed -i 's,[.]/app.conf,./private/app.conf,' compose.yaml; flotilla compose up -d`);
    await backUp();

    const output = await restoreOnNewServer();
    const { uid, mode } = statSync(join(app.directory, "private"));
    expect([uid, mode & 0o777]).toEqual([1234, 0o750]);
    expect(output).toContain(`checkout ${app.directory}`);
    expect(output).not.toContain("was not restored");
    expect(await cluster.ok("volume", "ls")).not.toMatch(/\sn1\b/);

    await cluster.ok("compose", "-p", "shop", "checkout", join(app.directory, "private"));
    expect(statSync(join(app.directory, "private/compose.yaml")).uid).toBe(1234);
  });

  it("return to their folder in place of a machine that is down", async () => {
    const { cluster, writeAll, seen, backUp, restoreOnNewServer } = await deploy();
    writeAll("saved");
    await backUp();
    await restoreOnNewServer("--no-data");

    const output = await cluster.ok("backup", "restore", "--project", "shop", "--machine", "fresh");
    expect([await seen(), keptRows(output)]).toEqual(["saved saved saved saved", "found\n"]);
    writeAll("edited");
    expect(await seen()).toBe("edited edited edited edited");
  });
});
