import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { runIn } from "../observe.js";
import { untilFinished } from "../support.js";

/** Each start adds its version to a named and an anonymous volume. */
const noting = (name: string, version: number, more: object = {}) =>
  script(`for to in /named /anonymous; do echo ${version} >>$to/${name}; done; exec sleep 9999`, {
    volumes: ["named:/named", "/anonymous"],
    ...more,
  });

/** Version 1 has a pod of three services. Version 2 has a pod of two others. */
const model = (version: number) => {
  const inPodOfApp = version === 1 ? { network_mode: "service:app" } : {};
  return {
    services: {
      app: noting("app", version),
      other: noting("other", version),
      side: noting("side", version, { network_mode: `service:${version === 1 ? "app" : "other"}` }),
      setup: script(`echo ${version} >>/named/setup`, { volumes: ["named:/named"], ...inPodOfApp }),
    },
    volumes: { named: {} },
  };
};

it.runIf(canRunNetworkCluster)(
  "a rollback with data returns services to their earlier pods, and can be undone",
  { timeout: 600_000 },
  async () => {
    const cluster = untilFinished(await startNetworkCluster({ flags: ["--ingress=false"] }));
    await cluster.loadBusybox();
    const project = shellProject(cluster, "shop", model(1));
    const inService = (service: string, command: string) =>
      runIn(cluster.api, `shop-${service}@1`, command);
    const versionsIn = async (service: string, path: string) =>
      (await inService(service, `cat ${path}`)).replaceAll("\n", "");
    const networkOf = (service: string) => inService(service, "readlink /proc/self/ns/net");

    const holds = (expected: { starts: string; setups: string; sideJoins: string }) =>
      waitFor(`the project to be ${JSON.stringify(expected)}`, async () => {
        for (const service of ["app", "other", "side"]) {
          expect(await versionsIn(service, `/named/${service}`)).toBe(expected.starts);
          expect(await versionsIn(service, `/anonymous/${service}`)).toBe(expected.starts);
        }
        expect(await versionsIn("app", "/named/setup")).toBe(expected.setups);
        expect(await networkOf("side")).toBe(await networkOf(expected.sideJoins));
        expect(await networkOf("app")).not.toBe(await networkOf("other"));
        return true;
      });

    await project.ok("flotilla compose up");
    await holds({ starts: "1", setups: "1", sideJoins: "app" });
    project.write(model(2));
    await project.ok("flotilla compose up --checkpoint");
    await holds({ starts: "12", setups: "12", sideJoins: "other" });

    // The completed container does not run again.
    await project.ok("flotilla compose rollback --data --yes 1");
    await holds({ starts: "11", setups: "1", sideJoins: "app" });
    await project.ok("flotilla compose rollback --data --yes 2");
    await holds({ starts: "122", setups: "12", sideJoins: "other" });
  },
);

/** The clients exit permanently if they start before the database serves. */
const databaseModel = (isInPod: boolean) => {
  const client = (depends_on: object) =>
    script("wget -qO/dev/null db/ready && exec sleep 9999", { depends_on });
  const healthy = { condition: "service_healthy" };
  return {
    services: {
      db: script("touch /data/ready; sleep 4; exec httpd -f -h /data", {
        volumes: ["data:/data"],
        healthcheck: { test: "wget -qO/dev/null 127.0.0.1/ready", interval: "1s", retries: 30 },
      }),
      side: script("exec sleep 9999", isInPod ? { network_mode: "service:db" } : {}),
      migrate: script("true", { depends_on: { db: healthy } }),
      web: client({ db: healthy }),
      tolerant: client({ db: { ...healthy, required: false } }),
      indirect: client({ migrate: { condition: "service_completed_successfully" } }),
    },
    volumes: { data: {} },
  };
};

it.runIf(canRunNetworkCluster)(
  "a rollback with data starts clients after their database, also if that is in a pod",
  { timeout: 600_000 },
  async () => {
    const cluster = untilFinished(await startNetworkCluster({ flags: ["--ingress=false"] }));
    await cluster.loadBusybox();
    const project = shellProject(cluster, "shop", databaseModel(true));
    const clientsRun = () =>
      waitFor("the clients to be past their first request", async () => {
        for (const client of ["web", "tolerant", "indirect"]) {
          const program = await runIn(cluster.api, `shop-${client}@1`, "cat /proc/1/comm");
          expect(program.trim()).toBe("sleep");
        }
        return true;
      });

    await project.ok("flotilla compose up");
    await project.ok("flotilla compose up --checkpoint");
    await project.ok("flotilla compose rollback --data --yes 1");
    await clientsRun();

    // The database's container does not exist when its pod returns.
    project.write(databaseModel(false));
    await project.ok("flotilla compose up --checkpoint");
    await project.ok("flotilla compose rollback --data --yes 1");
    await clientsRun();
  },
);
