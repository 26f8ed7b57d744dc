import {
  chmodSync,
  chownSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { canBackUp, passwordFile } from "../backups/support.js";
import { busyboxContext, writeFiles } from "../images/support.js";
import { canRunIngress } from "../ingress/pebble.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { shell } from "../pods/support.js";
import { run } from "../run.js";
import { hasRelease, releasedBuild } from "./release.js";

const FILES = {
  "app/compose.yaml": readFileSync(join(import.meta.dirname, "legacy/compose.yaml"), "utf8"),
  "app/web/Dockerfile": `FROM ${BUSYBOX}\nRUN mkdir /www && echo built >/www/index.html\nVOLUME /cache`,
  "app/compose.override.yaml": "services: { db: { env_file: db.env } }",
  "app/db.env": "DB_PASSWORD=swordfish\n",
  "app/password.txt": "hunter2\n",
  "app/site.conf": "site\n",
  "app/templates/page.html": "page\n",
  "app/static/style.css": "style\n",
  "app/config/app.ini": "ini\n",
  "app/settings.json": "{}\n",
  "app/run.sh": "#!/bin/sh\necho executed\n",
  "app/data/seed": "seed\n",
  "app/data/media/photo": "photo\n",
  "app/state.db": "state\n",
  "home/appdata/seed": "home\n",
  "outside/seed": "outside\n",
};

/** Files that the containers write while the release runs, by service. */
const WRITTEN = {
  db: ["/db/rows", "/anonymous/rows", "/data/rows", "/data/media/rows", "/state.db"].concat(
    ["/empty", "/missing", "/appdata", "/outside"].map((directory) => `${directory}/rows`),
  ),
  media: ["/media/rows"],
  exports: ["/exports/rows"],
};

/** Files that come from the project directory, the image or the job, by service. */
const PROVIDED = {
  web: {
    "/run/secrets/password": "hunter2\n",
    "/motd": "welcome",
    "/etc/site.conf": "site\n",
    "/templates/page.html": "page\n",
    "/static/style.css": "style\n",
  },
  db: {
    "/data/seed": "seed\n",
    "/appdata/seed": "home\n",
    "/outside/seed": "outside\n",
    "/app/config/app.ini": "ini\n",
    "/app/settings.json": "{}\n",
  },
  media: { "/media/photo": "photo\n", "/static/style.css": "style\n" },
};

let cluster: NetworkCluster;
let directory: string;
/** A link to the programs that machines and commands start: the release's, and later ours. */
let bin: string;
let release: string;
/** The main process of each unit while the release ran. */
let released: string[];

/** Runs `flotilla` in the project directory: on the manager, or on a computer with a context. */
async function flotilla(place: "machine" | "client", args: string[], programs = bin) {
  const [manager] = cluster.machines;
  const [command, ...enter] = place === "machine" ? manager.enter : cluster.client.enter;
  const env = {
    ...manager.env,
    ...(place === "machine"
      ? { FLOTILLA_ENDPOINT: `unix://${manager.data}/api.sock` }
      : cluster.remoteEnv()),
    HOME: join(directory, "home"),
    HOST_PATH: join(directory, "exports"),
  };
  const program = ["env", "-C", join(directory, "app"), join(programs, "flotilla")];
  const result = await run(command, [...enter, ...program, ...args], { env, timeoutMs: 400_000 });
  expect(result.code, result.stdout + result.stderr).toBe(0);
  return result.stdout;
}

const inService = (service: string, script: string) =>
  shell(cluster, `legacy-${service}@1`, script);

async function processes(): Promise<string[]> {
  const running = (await cluster.api.states()).filter(({ mainPid }) => mainPid);
  return running.map(({ name, machine, mainPid }) => `${name} ${machine} ${mainPid}`).sort();
}

async function expectFiles(): Promise<void> {
  for (const service of new Set([...Object.keys(WRITTEN), ...Object.keys(PROVIDED)])) {
    const expected = { ...PROVIDED[service] };
    for (const path of WRITTEN[service] ?? []) expected[path] = `${service} wrote ${path}\n`;
    const paths = Object.keys(expected);
    const read = `for path in ${paths.join(" ")}; do cat $path 2>&1 || true; printf '|'; done`;
    const contents = (await inService(service, read)).split("|");
    expect(Object.fromEntries(paths.map((path, i) => [path, contents[i]]))).toEqual(expected);
  }
}

async function expectIngress(): Promise<void> {
  const ca = join(directory, "ca.pem");
  for (const { ip } of cluster.machines) {
    const curl = ["curl", "-sS", "--noproxy", "*", "--cacert", ca];
    const target = ["--resolve", `legacy.example.com:443:${ip}`, "https://legacy.example.com/"];
    await waitFor(`an answer from ${ip}`, async () => {
      expect(await cluster.onClient(...curl, ...target)).toMatchObject({ stdout: "built\n" });
      return true;
    });
  }
}

async function expectUndisturbed(): Promise<void> {
  await waitFor("the release's processes", async () => {
    expect(await processes()).toEqual(released);
    return true;
  });
  expect(await inService("db", "cat /db/migrations /app/config/written")).toBe("ran\nkept");
  await expectFiles();
  await expectIngress();
}

/** The release would not understand the secret, so the scheduler keeps the unit away from it. */
async function expectNoVariablesOnOldWorker(): Promise<void> {
  const { api, machines } = cluster;
  await api.secrets.set("secret", "variables", Buffer.from("{}"));
  const content = `[Service]\nExecStart=/bin/true\n[X-Flotilla]\nSecret=variables,type=variables\n`;
  await api.put("variables.service", { content, desired: "inactive" });
  const fitting = (await api.explain("variables.service")).machines.filter(({ fits }) => fits);
  expect(fitting.map(({ machine }) => machine)).toEqual([machines[0].id]);
  await api.destroy("variables.service");
}

// The cases build on each other.
describe.runIf(hasRelease && canRunNetworkCluster && canRunIngress)(
  "a Compose application that release 0a7e35ad deployed",
  { timeout: 600_000 },
  () => {
    beforeAll(async () => {
      release = join(await releasedBuild("0a7e35ad"), "bin");
      directory = writeFiles(tmpdir(), FILES);
      bin = join(directory, "bin");
      symlinkSync(release, bin);
      chmodSync(directory, 0o755);
      chmodSync(join(directory, "app/run.sh"), 0o755);
      mkdirSync(join(directory, "app/empty"));
      chownSync(join(directory, "app/empty"), 1000, 1000);
      cluster = await startNetworkCluster({
        machines: 2,
        workers: 1,
        bin,
      });

      await flotilla("machine", ["image", "build", "-t", BUSYBOX, busyboxContext(cluster.root)]);
      await flotilla("machine", ["compose", "up"]);
      for (const [service, paths] of Object.entries(WRITTEN)) {
        await inService(
          service,
          paths.map((path) => `echo ${service} wrote ${path} >${path}`).join(";"),
        );
      }
      await inService("db", "echo kept >/app/config/written");
      await flotilla("machine", ["volume", "backup", "--live", "legacy_db", "../released.tar"]);
      writeFileSync(join(directory, "ca.pem"), await flotilla("machine", ["ingress", "ca"]));
      await expectIngress();
      released = await processes();
    }, 900_000);

    afterAll(async () => {
      await cluster?.[Symbol.asyncDispose]();
      if (directory) rmSync(directory, { recursive: true, force: true });
    });

    it("runs its containers, pod and proxies", () => {
      expect(released.map((line) => line.replace(/^legacy-|[@.].*/g, ""))).toEqual([
        ...["flotilla-ingress", "flotilla-ingress", "agent", "agent", "cache-pod", "cache"],
        ...["db", "exports", "media", "sidecar", "web", "web"],
      ]);
    });

    it("is left alone by a new CLI before the machines are upgraded", async () => {
      rmSync(bin);
      symlinkSync(join(REPOSITORY, "bin"), bin);
      await expect(flotilla("machine", ["compose", "up"])).rejects.toThrow(
        "n1, n2 still run a release before 0.5.0",
      );
      await expectUndisturbed();
    });

    it("keeps running while one machine after the other is upgraded", async () => {
      for (const machine of cluster.machines) {
        await machine.restartDaemon("SIGUSR2");
        await expectUndisturbed();
        if (machine !== cluster.machines[0]) continue;
        await expectNoVariablesOnOldWorker();
        await expect(flotilla("machine", ["compose", "up"])).rejects.toThrow(
          "legacy: n2 still runs a release before 0.5.0",
        );
      }
    });

    it("is adopted as a project", async () => {
      await waitFor("the project's owners", async () => {
        expect((await cluster.api.projects.get("legacy")).owns).toMatchObject({
          unit: expect.arrayContaining(["legacy-web", "legacy-cache-pod", "legacy-sidecar"]),
          volume: expect.arrayContaining(["legacy_db", "legacy.bind.data"]),
          config: expect.arrayContaining(["compose.legacy.key"]),
          network: ["legacy_default"],
          image: ["localhost/legacy-web"],
          host: ["legacy.example.com"],
        });
        return true;
      });
    });

    it("gets a declaration from its units", async () => {
      const get = ["kv", "get", "--print-value-only", "/flotilla/declarations/legacy"];
      await waitFor("the project's declaration", async () => {
        const { applied, data } = JSON.parse(await flotilla("machine", get));
        expect(applied.services).toContainEqual(
          expect.objectContaining({ service: "sidecar", pod: "legacy-cache-pod@.service" }),
        );
        expect(data.map(({ id }) => id)).toEqual(
          expect.arrayContaining(["volume:_db", "volume:.bind.data", "anonymous:db:/anonymous"]),
        );
        return true;
      });
    });

    it.each(["machine", "client"] as const)("is left alone by `up` on a %s", async (place) => {
      expect(await flotilla(place, ["compose", "up"])).toContain("Project legacy is up to date.");
      await expectUndisturbed();
    });

    it("is left alone by the release's CLI", async () => {
      await flotilla("client", ["compose", "up"], release);
      await expectUndisturbed();
    });

    it("keeps its data when the containers are replaced", async () => {
      const file = async () => (await cluster.api.unit("legacy-db@1.service")).content;
      expect(await file()).toContain("swordfish");
      await flotilla("machine", ["compose", "up", "--force-recreate"]);
      expect(await file()).not.toContain("swordfish");
      expect(await inService("db", "echo $DB_PASSWORD")).toContain("swordfish");
      const kept = (await processes()).filter((line) => released.includes(line));
      expect(kept.filter((line) => line.startsWith("legacy-"))).toEqual([]);
      await expectFiles();
      await expectIngress();
    });

    it("returns to the revision that the release deployed", async () => {
      const revisions = await cluster.api.projects.revisions("legacy");
      expect(revisions.map(({ cause }) => cause)).toEqual(["found", "up"]);
      await flotilla("machine", ["compose", "rollback"]);
      await expectFiles();
      await expectIngress();
      expect(await flotilla("client", ["compose", "up"], release)).toContain("is up to date.");
    });

    it.runIf(canBackUp)(
      "restores the release's archive and a backup of the release's volumes",
      async () => {
        const repository = join(cluster.root, "repository");
        await cluster.ok(
          "backup",
          "configure",
          repository,
          "--password-file",
          passwordFile(cluster),
        );
        await cluster.ok("backup", "run");
        for (const restore of [
          ["volume", "restore", "--replace", "legacy_db", join(directory, "released.tar")],
          ["backup", "restore", "--project", "legacy"],
        ]) {
          await inService("db", "echo changed >/db/rows");
          await cluster.ok(...restore);
          await waitFor("the restored files", () => expectFiles().then(() => true));
        }
      },
    );

    it("keeps its data through `down` and `up`, and leaves the copied paths alone", async () => {
      await flotilla("machine", ["compose", "down"]);
      await flotilla("machine", ["compose", "up"]);
      await expectFiles();
      expect(readdirSync(join(directory, "app/data")).sort()).toEqual(["media", "seed"]);
      expect(readFileSync(join(directory, "app/state.db"), "utf8")).toBe("state\n");
    });
  },
);
