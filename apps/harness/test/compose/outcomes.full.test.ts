import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { shellProject } from "./project.js";
import { script } from "./test-project.js";

const idle = (more = {}) => script("exec sleep 1000", more);
const after = (job: string) => ({
  depends_on: { [job]: { condition: "service_completed_successfully" } },
});

let cluster: NetworkCluster;

const phaseOf = async (project: string) =>
  (await cluster.api.deployments.list(project).catch(() => [])).at(-1)?.phase;

describe.runIf(canRunNetworkCluster)("the outcome of a command", { timeout: 300_000 }, () => {
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
  }, 180_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("is that of this run of the tests, although they have passed before", async () => {
    const tests = script("[ ! -e /data/ran ] || exit 3; touch /data/ran", {
      volumes: ["data:/data"],
    });
    const services = { tests, report: script("true", after("tests")) };
    const app = shellProject(cluster, "suite", { services, volumes: { data: {} } });
    await app.ok("flotilla compose up --exit-code-from tests");
    expect((await app.run("flotilla compose up --exit-code-from tests")).code).not.toBe(0);
  });

  it("is never that of a scheduled job's earlier run", async () => {
    const report = script("true", { "x-flotilla": { schedule: "@yearly" } });
    const app = shellProject(cluster, "yearly", { services: { report } });
    await app.ok("flotilla compose up && flotilla compose restart report");

    app.write({ services: { report, crash: script("sleep 2; exit 1") } });
    expect(await app.run("flotilla compose up --exit-code-from report")).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("flotilla compose -p yearly run --rm report"),
    });
    expect(await cluster.api.findUnit("yearly-crash@1.service")).toBeUndefined();
  });

  it("is that of the tests if only a failure aborts", async () => {
    const tests = script("trap 'exit 0' TERM; sleep 8 & wait; exit 3");
    const app = shellProject(cluster, "seeded", { services: { seed: script("true"), tests } });
    const up = "flotilla compose up --exit-code-from tests --abort-on-container-failure";
    expect((await app.run(up)).code).toBe(3);
  });

  it("is the version of the last client that began", async () => {
    const version = (V: string) => ({ services: { web: idle({ environment: { V } }) } });
    const app = shellProject(cluster, "queue", version("a"));
    await app.ok("flotilla compose up");
    await cluster.api.deployments.prepare("queue", "the-first");
    const waiting = [];
    for (const one of ["b", "c", "d"]) {
      app.write(version(one));
      waiting.push(app.ok(`flotilla compose up 2>${one}.log`));
      await waitFor(`${one} to wait`, async () => {
        await cluster.api.deployments.prepare("queue", "the-first");
        return (await app.run(`grep Waiting ${one}.log`)).code === 0;
      });
    }
    await app.ok("flotilla compose cancel");
    await Promise.all(waiting);
    expect(app.read("d.log")).toContain("for 2 more in the queue");
    expect(await app.ok("flotilla compose exec -T web sh -c 'echo $V'")).toBe("d\n");
  });

  it("is no tag if the build was cancelled", async () => {
    const files = { Dockerfile: `FROM ${BUSYBOX}\nRUN echo slow step; sleep 4\n` };
    const web = { ...idle(), image: undefined, build: "." };
    const app = shellProject(cluster, "built", { services: { web } }, files);
    const building = app.run("flotilla compose up --build");
    await waitFor("the reservation", async () => (await phaseOf("built")) === "preparing");
    await app.ok("flotilla compose cancel");
    expect(await building).toMatchObject({ code: 1, stderr: expect.stringContaining("cancelled") });
    expect(await app.ok("flotilla image ls")).not.toContain("built-web");
  });

  it("is the failure of a job that hung and was killed", async () => {
    const model = (command: string) => ({
      services: { migrate: script(command), web: idle(after("migrate")) },
    });
    const app = shellProject(cluster, "hung", model("true"));
    await app.ok("flotilla compose up");
    app.write(model("exec sleep 1000"));
    const updating = app.run("flotilla compose up");
    await waitFor("the job to run", async () =>
      (await cluster.api.states()).some(
        (one) => one.name === "hung-migrate@1.service" && one.mainPid,
      ),
    );
    await app.ok("flotilla compose kill migrate");
    const { stdout, stderr } = await updating;
    expect(stderr).toMatch(/migrate +new version .*, failed\n +web +unchanged .*, running\n/);
    expect(stdout + (await app.ok("flotilla compose ps -a"))).not.toContain("completed");
    // The service that ran with the earlier result can still get a replica.
    await app.ok("flotilla compose up --no-deps --scale web=2 web");
    app.write(model("echo fixed"));
    await app.ok("flotilla compose up");
    expect((await app.run("flotilla doctor")).stdout).not.toContain("hung-migrate");
  });

  it.for(["up", "down"])("is that of a later %s if a container keeps crashing", async (verb) => {
    const model = (command: string) => ({
      services: { web: script(command, { restart: "unless-stopped" }) },
    });
    const app = shellProject(cluster, `crash${verb}`, model("exit 1"));
    const first = app.run("flotilla compose up --wait-timeout 100");
    await waitFor("the up", async () => (await phaseOf(`crash${verb}`)) === "running");
    app.write(model("exec sleep 1000"));
    await app.ok(`flotilla compose ${verb}`);
    expect((await first).stderr).toContain("keeps exiting, and a later command has taken over");
  });

  it("is a failure, and no timeout, if a port is taken or a device is missing", async () => {
    const restart = "unless-stopped";
    const { port } = new URL((await cluster.api.machines())[0].api);
    const app = shellProject(cluster, "lacking", {
      services: {
        port: idle({ restart, ports: [`${port}:80`] }),
        device: idle({ restart, devices: ["/dev/absent:/dev/absent"] }),
      },
    });
    const { code, stderr } = await app.run("flotilla compose up --wait-timeout 100");
    expect(code).toBe(1);
    expect(stderr).toMatch(/port-1 cannot run its command\n.*cannot publish port/s);
    expect(stderr).toMatch(/device-1 cannot run its command\n.*cannot add device/s);
    await app.ok("flotilla compose down");
  });

  it("is no container and no revision after run --rm of a tool with a path", async () => {
    const seed = script("true", { profiles: ["tools"], volumes: [`${cluster.root}/dumps:/dumps`] });
    const model = (version: string) => ({
      services: {
        web: idle({ environment: { version } }),
        seed: { ...seed, "x-flotilla": { sticky: true } },
      },
    });
    const app = shellProject(cluster, "tool", model("1"));
    await app.ok("flotilla compose up; flotilla compose run --rm seed true");
    expect(await app.ok("flotilla compose -p tool ps -a; flotilla compose history")).not.toContain(
      "seed",
    );
    app.write(model("2"));
    const output = await app.ok("flotilla compose up; flotilla compose rollback 2>&1");
    expect(output).toContain("runs revision 1 again");
    expect(output).not.toContain("seed");
  });

  it("is the working version after a failed up, an up of another service and a rollback", async () => {
    const model = (V: string) => ({
      services: {
        web: script(V === "bad" ? "exit 1" : "exec sleep 1000", { environment: { V } }),
        worker: idle(),
      },
    });
    const app = shellProject(cluster, "partial", model("1"));
    await app.ok("flotilla compose up");
    app.write(model("2"));
    await app.ok("flotilla compose up");
    app.write(model("bad"));
    expect((await app.run("flotilla compose up")).code).not.toBe(0);

    await app.ok("flotilla compose up worker");
    expect(await app.ok("flotilla compose rollback")).toContain("already runs revision 2");
    expect(await app.ok("flotilla compose exec -T web sh -c 'echo $V'")).toBe("2\n");
  });

  it("names what rm has removed, and what down -v keeps", async () => {
    const model = (volumes: object) => ({
      services: { web: idle({ volumes: Object.keys(volumes).map((one) => `${one}:/${one}`) }) },
      volumes,
    });
    const app = shellProject(cluster, "tidy", model({ data: {}, old: {} }));
    await app.ok("flotilla compose up; flotilla docker rm -f tidy-web-1");
    expect(await app.ok("flotilla compose follow")).toContain("The rm of project tidy is done");
    app.write(model({ data: {} }));
    expect(await app.ok("flotilla compose down -v")).toMatch(
      /volume tidy_data: deleted.*volume tidy_old: kept, because/s,
    );
  });
});
