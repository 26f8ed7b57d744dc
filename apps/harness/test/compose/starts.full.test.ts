import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { shellProject } from "./project.js";
import { script } from "./test-project.js";

const SLOW = { timeout: 120_000, interval: 500 };
const idle = (more = {}) => script("exec sleep 1000", more);

let cluster: NetworkCluster;

const project = (name, services) => shellProject(cluster, name, { services });

async function launched(name: string): Promise<string[]> {
  const units = await cluster.api.units();
  return units
    .filter(({ compose, desired }) => compose?.project === name && desired === "launched")
    .map((unit) => unit.name);
}

async function stateOf(service: string) {
  const states = await cluster.api.states();
  return states.find(({ name }) => name === `${service}@1.service`);
}

describe.runIf(canRunNetworkCluster).concurrent("on one machine", { timeout: 600_000 }, () => {
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
  }, 180_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it.for([
    { kind: "restarted", port: 8081, restart: "unless-stopped", side: { depends_on: ["web"] } },
    { kind: "plain", port: 8082, restart: "no", side: { depends_on: ["web"] } },
    { kind: "pod", port: 8083, restart: "always", side: { network_mode: "service:web" } },
  ])("a $kind service whose port is taken stays stopped", async ({ kind, port, restart, side }) => {
    const services = { web: idle({ restart, ports: [`${port}:80`] }), side: idle(side) };
    const blog = project(`blog${kind}`, services);
    const trial = project(`trial${kind}`, services);
    await blog.ok("flotilla compose up");

    const refused = await trial.run("flotilla compose up");
    expect(refused.code).toBe(1);
    expect(await launched(`trial${kind}`)).toEqual([]);
    expect(refused.stderr).toMatch(new RegExp(`port ${port}/tcp.*it stays stopped`, "s"));
    expect((await cluster.api.unit(`trial${kind}-web@1.service`)).run.type).toBe("created");
    await blog.ok("flotilla compose stop; flotilla compose start; flotilla compose exec web true");

    // A stop frees the port. The service that had it then fails to start in the same way.
    await blog.ok("flotilla compose stop");
    await trial.ok("flotilla compose up");
    const late = await blog.run("flotilla compose start");
    expect([late.code, late.stderr]).toEqual([1, expect.stringContaining(`port ${port}/tcp`)]);
    expect(await launched(`blog${kind}`)).toEqual([]);

    await trial.ok("flotilla compose down");
    await blog.ok("flotilla compose start; flotilla compose exec side true");
  });

  it("a pod whose containers have exited frees its port, and keeps their results", async () => {
    const waiting = "rm -f /end; touch /ready; until [ -e /end ]; do sleep 0.2; done";
    const first = project("ended", {
      vpn: script(`${waiting}; exit 3`, { ports: ["8084:80"] }),
      app: script(waiting, { network_mode: "service:vpn" }),
    });
    await first.ok("flotilla compose up");
    for (const name of ["app", "vpn"]) {
      await first.run(
        `flotilla compose exec ${name} sh -c 'until [ -e /ready ]; do sleep 1; done; touch /end'`,
      );
    }
    await expect.poll(async () => (await stateOf("ended-vpn-pod")).active, SLOW).toBe("inactive");

    const second = project("successor", { web: idle({ ports: ["8084:80"] }) });
    await second.ok("flotilla compose up; flotilla compose down");
    const inspect = "flotilla docker inspect -f '{{.State.Status}} {{.State.ExitCode}}'";
    expect(await first.ok(`${inspect} ended-vpn-1 ended-app-1`)).toBe("exited 3\nexited 0\n");
    expect((await first.run("flotilla doctor")).stdout).not.toContain("ended-app");
    await first.ok("flotilla compose up; flotilla compose exec app true");
  });

  it("a single container starts without its dependencies", async () => {
    const app = project("alone", { db: idle(), web: idle({ depends_on: ["db"] }) });
    await app.ok("flotilla compose up");
    for (const command of ["docker start alone-web-1", "compose restart web"]) {
      await app.ok(`flotilla compose stop; flotilla ${command}; flotilla compose exec web true`);
      expect(await launched("alone")).toEqual(["alone-web@1.service"]);
    }
  });

  it("up --no-wait waits only for the health that a dependant needs", async () => {
    const check = (test) => ({ test, start_period: "1h", start_interval: "1s" });
    const services = (version) => ({
      db: idle({ healthcheck: check("true") }),
      web: idle({
        healthcheck: check("false"),
        environment: { version },
        depends_on: { db: { condition: "service_healthy" } },
      }),
    });
    const app = project("hasty", services("1"));
    expect(await app.ok("flotilla compose up --no-wait")).toContain("Project hasty is started.");
    expect((await stateOf("hasty-db")).health).toBe("healthy");
    expect((await stateOf("hasty-web")).health).toBe("starting");

    app.write({ services: services("2") });
    const up = "export FLOTILLA_WAIT=false; flotilla docker compose up -d";
    await app.ok(up);
    expect(await app.ok("flotilla compose exec web sh -c 'echo $version'")).toBe("2\n");
    expect(await app.ok(up)).toContain("is up to date");
    await app.ok("flotilla compose stop web; flotilla compose down");
  });
});
