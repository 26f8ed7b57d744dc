import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { type NetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { untilRunIn } from "../observe.js";
import { canBackUp, passwordFile } from "./support.js";

const DATA = "data:/data";
const app = (more = {}) => script("exec sleep 9999", { volumes: [DATA], ...more });
const migrating = (migrate: object) => ({
  services: {
    migrate,
    app: app({ depends_on: { migrate: { condition: "service_completed_successfully" } } }),
  },
  volumes: { data: {} },
});
const SCHEMA = "flotilla compose exec -T app cat /data/schema";

describe.runIf(canBackUp)("a completed job", { timeout: 600_000 }, () => {
  let cluster: NetworkCluster;
  let repository: string[];

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1, flags: ["--ingress=false"] });
    await cluster.loadBusybox();
    repository = [join(cluster.root, "repository"), "--password-file", passwordFile(cluster)];
    await cluster.ok("backup", "configure", ...repository, "--schedule=2099-01-01");
  }, 600_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("runs again for a migration that arrives with an old modification time", async () => {
    const volumes = ["./migrations:/migrations", DATA];
    const model = migrating(script("cat /migrations/* >/data/schema", { volumes }));
    const project = shellProject(cluster, "synced", model, { "migrations/1": "1", "2": "2" });
    await project.ok("flotilla compose up; cp -p 2 migrations; flotilla compose up");
    expect(await project.ok(SCHEMA)).toBe("12");
    expect(await project.ok("chmod 600 migrations/1; flotilla compose up")).toContain("up to date");
    await project.ok("flotilla compose down -v");
  });

  it("runs again after the restore of a backup, which says so", async () => {
    const model = (version: number) =>
      migrating(script(`printf ${version} >/data/schema`, { volumes: [DATA] }));
    const project = shellProject(cluster, "shop", model(1));
    await project.ok("flotilla compose up; flotilla backup run");
    project.write(model(2));
    const output = await project.ok(
      "flotilla compose up; flotilla backup restore --project shop 2>&1",
    );
    expect(output).toContain("job migrate; the next up of project shop runs it again");
    await project.ok("flotilla compose up");
    expect(await project.ok(SCHEMA)).toBe("2");
    expect(await project.ok("flotilla compose up")).toContain("up to date");
    await project.ok("flotilla compose down -v");
  });

  it("does not run again in a restored cluster if the backup has waited for it", async () => {
    const scheduled = (command: string, volumes: string[]) =>
      script(command, { volumes, "x-flotilla": { schedule: "@yearly" } });
    const services = {
      app: script("exec httpd -f -h /data", { volumes: [DATA] }),
      billing: scheduled("until [ -e /data/go ]; do sleep 0.1; done; echo billed >>/data/bills", [
        DATA,
      ]),
      report: scheduled("until wget -qO- app/bills; do sleep 0.1; done", []),
    };
    const project = shellProject(
      cluster,
      "bills",
      { services, volumes: { data: {} } },
      { output: "" },
    );
    await project.ok("flotilla compose up; flotilla compose restart billing report");
    const backup = project.run("flotilla backup run >output 2>&1");
    await waitFor("the backup to wait", () => project.read("output").includes("waiting for"));
    await project.ok("flotilla compose exec -T app touch /data/go");
    expect((await backup).code).toBe(0);
    await cluster.machines[0].powerOff();

    const restored = await cluster.addMachine("restored");
    await restored.init("--restore-from", ...repository, "--trial");
    const hasEnded = async () =>
      (await restored.api.unit("bills-billing@1.service")).run.type === "succeeded";
    await waitFor("the job's result", hasEnded);
    const bills = await untilRunIn(restored.api, "bills-app@1", "cat /data/bills");
    expect(bills).toBe("billed\n");
  });
});
