import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { runIn } from "../observe.js";
import { shellProject } from "./project.js";
import { script } from "./test-project.js";

const SLOW = { timeout: 120_000, interval: 1_000 };
const idle = (more = {}) => script("exec sleep 1000", { restart: "always", ...more });

let cluster: NetworkCluster;

async function losePower(): Promise<void> {
  await cluster.powerOff();
  await cluster.powerOn();
}

async function isRunning(unit: string): Promise<boolean> {
  const states = await cluster.api.states();
  return states.some(({ name, mainPid }) => name === unit && mainPid > 0);
}

describe.runIf(canRunNetworkCluster)("a machine", { timeout: 600_000 }, () => {
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
  }, 180_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("repeats no finished command after a power loss or a shutdown", async () => {
    const volumes = ["data:/data"];
    const app = shellProject(cluster, "once", {
      services: {
        web: idle({ volumes }),
        late: script(
          "echo service >>/data/runs; until [ -e /data/end ]; do sleep 0.2; done; exit 4",
          {
            volumes,
          },
        ),
      },
      volumes: { data: {} },
    });
    const run = (name: string, then: string, options = "") =>
      `flotilla docker run -d --name ${name} ${options} -v once_data:/data ${BUSYBOX} sh -c 'echo ${name} >>/data/runs; ${then}'`;
    await app.ok(`flotilla compose up; flotilla compose exec web touch /data/end
      ${run("done", "exit 0")}; ${run("failed", "exit 3")}; ${run("busy", "trap exit TERM; sleep 1000 & wait")}
      ${run("retried", "exit 5", "--restart on-failure:2")}
      flotilla compose run -d --name one-off web sh -c 'echo one-off >>/data/runs'`);
    const runs = async () =>
      (await runIn(cluster.api, "once-web@1", "sort /data/runs")).replaceAll("\n", " ");
    const names = "done failed busy retried one-off once-late-1";
    const codes = async () =>
      (await app.run(`flotilla docker inspect -f '{{.State.ExitCode}}' ${names}`)).stdout
        .trim()
        .replaceAll("\n", " ");
    const expected = "busy done failed one-off retried retried retried service ";
    await expect.poll(runs, SLOW).toBe(expected);
    await expect.poll(codes, SLOW).toBe("0 3 0 5 0 4");
    const status = () => app.ok("flotilla docker inspect -f '{{.State.Status}}' retried");
    await expect.poll(status, SLOW).toBe("exited\n");
    expect(await app.ok("flotilla docker inspect -f '{{.RestartCount}}' retried")).toBe("2\n");
    for (const reboot of [losePower, () => cluster.machines[0].restartDaemon("SIGTERM")]) {
      await reboot();
      await expect.poll(codes, SLOW).toBe("0 3 255 5 0 4");
      await expect.poll(runs, SLOW).toBe(expected);
    }
    await app.ok("flotilla docker start done; flotilla docker start one-off");
    await expect.poll(runs, SLOW).toBe(expected.replace(/done |one-off /g, "$&$&"));
  });

  it("keeps killed containers stopped, with their IDs and exit codes", async () => {
    const app = shellProject(cluster, "ends", {
      services: { crashed: idle({ restart: "no" }), killed: idle(), web: idle() },
    });
    const inspect = (format: string) =>
      app.ok(`flotilla docker inspect -f '${format}' ends-crashed-1 ends-killed-1`);
    const ends = () => inspect("{{.State.Status}} {{.State.ExitCode}}");
    await app.ok("flotilla compose up");
    const ids = await inspect("{{.Id}}");

    const { states } = await cluster.api.unit("ends-crashed@1.service");
    expect(states[0].mainPid).toBeGreaterThan(1);
    await cluster.machines[0].exec("sh", "-c", `kill -KILL ${states[0].mainPid}`);
    await app.ok("flotilla compose kill killed");
    await expect.poll(ends, SLOW).toBe("exited 137\nexited 137\n");

    await cluster.machines[0].restartDaemon("SIGTERM");
    await expect.poll(() => isRunning("ends-web@1.service"), SLOW).toBe(true);
    await expect.poll(ends, SLOW).toBe("exited 137\nexited 137\n");
    expect(await inspect("{{.Id}}")).toBe(ids);

    await app.ok("flotilla compose down; flotilla compose create");
    expect(await inspect("{{.Id}}")).not.toBe(ids);
  });

  it("reports a detached container whose program cannot start", async () => {
    const app = shellProject(cluster, "unstarted", { services: { web: idle() } });
    for (const options of ["-u nosuch", "-v /etc/passwd:/bin"]) {
      const { code } = await app.run(`flotilla docker run -d ${options} ${BUSYBOX} sleep 1000`);
      expect(code, options).toBe(125);
    }
    const { code, stderr } = await app.run("flotilla compose run -d -u nosuch web sleep 1000");
    expect([code, stderr]).toEqual([1, expect.stringContaining("cannot start")]);
  });

  it("starts what ran before, although its dependencies are stopped or wait for it", async () => {
    const first = `rm -f /ready; [ ! -e /data/joined ] || until nc -w1 second 80 </dev/null; do sleep 1; done
      touch /ready /data/joined; exec sleep 1000`;
    // `second` has a restart policy, so it does not wait for this check.
    const healthcheck = { test: "test -e /ready", interval: "2s", start_period: "1h" };
    const app = shellProject(cluster, "order", {
      services: {
        first: script(first, { healthcheck, volumes: ["data:/data"] }),
        second: script("exec httpd -f", {
          restart: "always",
          depends_on: { first: { condition: "service_healthy" } },
        }),
        db: idle(),
        web: idle({ depends_on: ["db"] }),
      },
      volumes: { data: {} },
    });
    await app.ok("flotilla compose up; flotilla compose stop db");
    await losePower();
    const health = async () => (await cluster.api.unit("order-first@1.service")).states[0]?.health;
    await expect.poll(() => isRunning("order-second@1.service"), SLOW).toBe(true);
    await expect.poll(health, SLOW).toBe("healthy");
    expect(await isRunning("order-web@1.service")).toBe(true);
  });
});
