import { join } from "node:path";
import { PATIENCE, waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { canRunIngress } from "../ingress/pebble.js";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { processesOf } from "../observe.js";
import { committed, UpdateSite } from "../updates/support.js";
import { hasRelease, releasedBuild } from "./release.js";

const LIMIT_MS = 600_000 * PATIENCE;

const FILES = {
  "site.conf": "site\n",
  "www/index.html": "page\n",
  "config/app.ini": "ini\n",
  "data/seed": "seed\n",
  "state.db": "",
};

const model = (name: string, version = "1") => ({
  services: {
    web: script("exec httpd -f -p 8080 -h /www", {
      container_name: `${name}-site`,
      environment: { VERSION: version },
      volumes: ["./site.conf:/etc/site.conf:ro", "./www:/www:ro"],
      "x-flotilla": { ingress: `${name}.test 8080 tls=off` },
    }),
    db: script("exec sleep 9999", {
      container_name: `${name}-store`,
      volumes: ["named:/named", "./data:/data", "./state.db:/state.db", "./config:/app/config"],
    }),
  },
  volumes: { named: {} },
});

/** The projects. One is deployed on the machine, whose paths it can use, and one from another computer. */
const NAMES = ["local", "remote"];
/** The files that the container of `db` writes before the update. */
const WRITTEN = "/named/rows /data/rows /state.db /app/config/rows";

// The cases build on each other.
describe.runIf(hasRelease && canRunNetworkCluster && canRunIngress)(
  "the projects of the last release",
  { timeout: LIMIT_MS },
  () => {
    let site: UpdateSite;
    let cluster: NetworkCluster;
    let projects: ReturnType<typeof shellProject>[];
    /** The shell command of the release's CLI. */
    let released: string;
    let releasedProcesses: string[];

    async function expectServed(name: string): Promise<void> {
      const address = `${name}.test:80:${cluster.machines[0].ip}`;
      const curl = ["curl", "-sS", "--noproxy", "*", "--resolve", address, `http://${name}.test/`];
      await waitFor(`the route of ${name}`, async () => {
        expect(await cluster.onClient(...curl)).toMatchObject({ stdout: "page\n" });
        return true;
      });
    }

    /** The release's containers still run, with their files and routes. */
    async function expectUndisturbed(): Promise<void> {
      for (const name of NAMES) {
        await expectServed(name);
        const paths = ["/data/seed", "/app/config/app.ini", ...WRITTEN.split(" ")];
        const files = await cluster.ok("exec", `${name}-db@1`, "cat", ...paths);
        expect(files).toBe(`seed\nini\n${"written\n".repeat(4)}`);
      }
      expect(await processesOf(cluster.api)).toEqual(releasedProcesses);
    }

    async function updateTo(version: string): Promise<void> {
      const options = ["--archive", site.archive(version), `--rejoin-within=${60 * PATIENCE}s`];
      expect(await cluster.ok("update", "apply", ...options)).toMatch(/^Update to 9\S+: done$/m);
      expect(committed(cluster.machines[0])).toContain(version);
      await waitFor("the adopted containers", async () => {
        expect(await processesOf(cluster.api)).toEqual(releasedProcesses);
        return true;
      });
      await expectUndisturbed();
    }

    beforeAll(async () => {
      const release = await releasedBuild();
      released = `"${process.execPath}" "${release}/bin/flotilla"`;
      site = new UpdateSite(release);
      cluster = await startNetworkCluster({ machines: 1, bin: site.launcherBin() });
      // From now on, the launcher starts flotillad.
      await cluster.machines[0].restartDaemon();
      await cluster.buildBusybox(join(release, "bin"));

      projects = NAMES.map((name) =>
        shellProject(cluster, name, model(name), FILES, { isRemote: name === "remote" }),
      );
      for (const project of projects) await project.ok(`${released} compose up`);
      for (const name of NAMES) {
        await cluster.ok("exec", `${name}-db@1`, "sh", "-c", `echo written | tee ${WRITTEN}`);
        await expectServed(name);
      }
      releasedProcesses = await processesOf(cluster.api);
      expect(releasedProcesses, "four containers and the proxy").toHaveLength(5);
    }, LIMIT_MS);

    afterAll(async () => {
      await cluster?.[Symbol.asyncDispose]();
      await site?.[Symbol.asyncDispose]();
    });

    it("are listed and left alone by the new CLI before the update", async () => {
      for (const project of projects) {
        expect(await project.ok("flotilla compose ps")).toMatch(/-store\s.*\n.*-site\s/);
        await project.ok("flotilla compose up");
      }
      await expectUndisturbed();
    });

    it("keep running through an update", () => updateTo("9.0.0"));

    it("are left alone by an unchanged `up` of the release's CLI", async () => {
      for (const project of projects) await project.ok(`${released} compose up`);
      await expectUndisturbed();
    });

    it("are left alone by an unchanged `up`, also once it has recorded them", async () => {
      for (const project of projects) {
        expect(await project.ok("flotilla compose up")).toContain("is up to date.");
        expect(await project.ok("flotilla compose up")).toContain("is up to date.");
      }
      await expectUndisturbed();
    });

    it("keep the names of their containers", async () => {
      const page = await cluster.ok("exec", "local-db@1", "sh", "-c", "wget -qO- local-site:8080");
      expect(page).toBe("page\n");
      const settings = await cluster.ok("docker", "exec", "local-site", "cat", "/etc/site.conf");
      expect(settings).toBe("site\n");
    });

    it("keep running through a rollback, and through the next update", async () => {
      const [machine] = cluster.machines;
      await cluster.ok("update", "rollback");
      await waitFor("the release", () => !committed(machine).startsWith("9."));
      await waitFor("the adopted containers", () => expectUndisturbed().then(() => true));
      for (const project of projects) await project.ok(`${released} compose up`);
      await expectUndisturbed();

      await updateTo("9.1.0");
    });

    it("can be changed, listed and removed by the release's CLI", async () => {
      for (const [index, project] of projects.entries()) {
        const name = NAMES[index];
        project.write(model(name, "2"));
        await project.ok(`${released} compose up`);
        const read = "echo $VERSION; cat /etc/site.conf";
        expect(await project.ok(`${released} exec ${name}-web@1 sh -c '${read}'`)).toBe(
          "2\nsite\n",
        );
        expect(await project.ok(`${released} compose ps`)).toMatch(/store.*\n.*site/);
        await expectServed(name);
        await project.ok(`${released} compose down`);
      }
      const units = await cluster.api.units();
      expect(units.filter((unit) => unit.compose)).toEqual([]);
    });
  },
);
