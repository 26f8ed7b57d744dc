import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer, request as httpRequest } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { byDepth } from "@flotilla/test-support/campaign";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { FLOTILLA } from "../../src/index.js";
import { hasRelease, releasedBuild } from "../compatibility/release.js";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { run } from "../run.js";
import { limitedTo, shellProject } from "./project.js";
import { script } from "./test-project.js";

const { TRIALS = byDepth({ small: "3", full: "20" }) } = process.env;
const idle = (more = {}) =>
  script("exec sleep 1000", {
    healthcheck: { test: "true", start_period: "1m", start_interval: "200ms" },
    ...more,
  });

/** The job appends its version to a file that the database's volume keeps. */
const chain = (version: number) => {
  const common = { environment: { V: `${version}` }, volumes: ["data:/data"] };
  const services = {
    db: idle(common),
    migrate: script("echo $V >>/data/runs", {
      ...common,
      depends_on: { db: { condition: "service_healthy" } },
    }),
    web: idle({
      ...common,
      depends_on: { migrate: { condition: "service_completed_successfully" } },
    }),
  };
  return { services, volumes: { data: {} } };
};

let cluster: NetworkCluster;

const pids = async (project: string) =>
  (await cluster.api.states())
    .filter(({ name }) => name.startsWith(`${project}-`))
    .map(({ name, mainPid }) => [name, mainPid]);
const newest = async (project: string) => (await cluster.api.deployments.list(project)).at(-1);

/** Runs `up`, and sends it a signal as soon as the cluster has the deployment. */
async function interruptUp(
  app: ReturnType<typeof shellProject>,
  project: string,
  signal: NodeJS.Signals,
) {
  const before = (await newest(project))?.id;
  const child = spawn(process.execPath, [FLOTILLA, "compose", "up"], {
    cwd: app.directory,
    env: app.env,
  });
  const closed = once(child, "close");
  let output = "";
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (chunk) => (output += chunk));
  await waitFor("the submission", async () => {
    const { id = before, phase } = (await newest(project)) ?? {};
    return id !== before && phase !== "preparing" && (signal === "SIGKILL" || /-1: /.test(output));
  });
  child.kill(signal);
  await closed;
  return output;
}

describe.runIf(canRunNetworkCluster)("deployments", { timeout: 900_000 }, () => {
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
  }, 600_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("completes a chain without its client and across restarts of the leader, and runs the job once", async () => {
    const app = shellProject(cluster, "chain", chain(1));
    await interruptUp(app, "chain", "SIGKILL");
    expect(await app.ok("flotilla compose follow")).toContain("The up of project chain is done.");
    app.write(chain(2));
    await interruptUp(app, "chain", "SIGKILL");
    for (const service of ["db", "migrate", "web"]) {
      await waitFor(`the turn of ${service}`, async () => {
        const { services } = await newest("chain");
        return services.find((one) => one.service === service).state !== "waiting";
      });
      await cluster.machines[0].restartDaemon("SIGUSR2");
    }
    await app.ok("flotilla compose follow");
    const report = "flotilla compose exec -T web sh -c 'echo $V $(cat /data/runs)'";
    expect(await app.ok(report)).toBe("2 1 2\n");

    const output = await app.ok("flotilla compose rollback");
    expect(output).toMatch(
      /db-1: healthy.*migrate-1: completed.*web-1: healthy.*volumes was not rolled back/s,
    );
    expect(await app.ok(report)).toBe("1 1 2 1\n");
  });

  it("detaches at Ctrl-C, makes the next one wait, and can be cancelled as the hint says", async () => {
    const slow = idle({ healthcheck: { test: "false", start_period: "1h" } });
    const app = shellProject(cluster, "slow", { services: { slow } });
    const hints = [
      ...(await interruptUp(app, "slow", "SIGINT")).matchAll(
        /hint: (flotilla compose -p \w+ \w+)/g,
      ),
    ];
    expect(hints).toHaveLength(2);
    const following = app.run(hints[0][1]);
    const down = spawn(process.execPath, [FLOTILLA, "compose", "down"], {
      cwd: app.directory,
      env: app.env,
    });
    const closed = once(down, "close");
    expect(`${await once(down.stderr, "data")}`).toContain(
      "Waiting for the up that the unix socket began",
    );
    expect(await app.ok(hints[1][1])).toContain("Cancelled the up");
    expect((await closed)[0]).toBe(0);
    expect((await following).stdout).toContain("Following the");
    expect(await pids("slow")).toEqual([]);
  });

  it("ends with exactly one version if two run at once", async () => {
    const limited = await limitedTo(cluster, "race");
    for (let trial = 0; trial < Number(TRIALS); trial++) {
      const apps = ["a", "b"].map((letter) => {
        const version = `${letter}${trial}`;
        const service = idle({ environment: { V: version }, secrets: ["key"] });
        const model = {
          services: { one: service, two: service },
          secrets: { key: { file: "key" } },
        };
        const app = shellProject(cluster, "race", model, { key: version });
        Object.assign(app.env, limited);
        return app;
      });
      await Promise.all(apps.map((app) => app.ok("flotilla compose up")));
      const seen = await apps[0].ok(
        "for s in one two; do flotilla compose exec -T $s sh -c 'echo $V $(cat /run/secrets/key)'; done",
      );
      expect(seen).toMatch(new RegExp(`^([ab]${trial}) \\1\\n\\1 \\1\\n$`));
    }
  });

  it("needs few round trips, and does not poll", async () => {
    const model = (value: string) => ({
      services: { web: idle({ environment: { V: value }, secrets: ["key"] }), db: idle() },
      secrets: { key: { environment: "KEY" } },
    });
    const app = shellProject(cluster, "trips", model("1"));
    await app.ok("KEY=1 flotilla compose up");
    // A request is one trip deeper than the deepest that had ended when it began.
    let depth = 0;
    let requests: string[] = [];
    const proxy = createServer((request, response) => {
      const own = depth + 1;
      const { method, url: path, headers } = request;
      requests.push(`${method} ${path}`);
      const options = {
        socketPath: join(cluster.machines[0].data, "api.sock"),
        method,
        path,
        headers,
      };
      const upstream = httpRequest(options, (answer) => {
        // Latency lets all requests of one trip begin before the first ends.
        setTimeout(() => {
          answer.on("end", () => (depth = Math.max(depth, own)));
          answer.pipe(response.writeHead(answer.statusCode, answer.headers));
        }, 1_000);
      });
      request.pipe(upstream);
    }).listen(0, "127.0.0.1");
    await once(proxy, "listening");
    const measure = async (key: string) => {
      [depth, requests] = [0, []];
      const endpoint = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
      const args = [FLOTILLA, "compose", "-f", join(app.directory, "compose.yaml"), "up"];
      const { code, stderr } = await run(process.execPath, args, {
        env: { ...app.env, KEY: key, FLOTILLA_ENDPOINT: endpoint },
      });
      expect(code, stderr).toBe(0);
      expect(requests.filter((one) => /\/(units|states)$/.test(one)).length).toBeLessThanOrEqual(4);
      return depth;
    };
    try {
      expect(await measure("1")).toBeLessThanOrEqual(5);
      app.write(model("2"));
      expect(await measure("2")).toBeLessThanOrEqual(10);
    } finally {
      proxy.close().closeAllConnections();
    }
  });

  it("lets an unhealthy container finish its migration", async () => {
    const healthcheck = { test: "test -e /ready", interval: "200ms", retries: 1 };
    const model = (text: string) => ({
      services: {
        app: script(`${text}; touch /ready; exec sleep 1000`, {
          healthcheck,
          volumes: ["data:/data"],
        }),
      },
      volumes: { data: {} },
    });
    const app = shellProject(cluster, "migrating", model("echo 1 >>/data/log"));
    await app.ok("flotilla compose up");
    app.write(model("until test -e /data/go; do sleep 0.1; done; echo 2 >>/data/log"));
    const up = spawn(process.execPath, [FLOTILLA, "compose", "up"], {
      cwd: app.directory,
      env: app.env,
    });
    const closed = once(up, "close");
    let output = "";
    up.stdout.on("data", (chunk) => (output += chunk));
    await waitFor("the reason for the wait", () => output.includes("may be migrating data"));
    await app.ok("flotilla compose exec -T app touch /data/go");
    expect((await closed)[0]).toBe(0);
    expect(await app.ok("flotilla compose exec -T app cat /data/log")).toBe("1\n2\n");
    app.write(model("exit 1"));
    expect((await app.run("flotilla compose up")).stderr).toContain(
      "but the data in volumes was not",
    );
  });

  it("leaves a service of an inactive profile alone, while it runs and after it has exited", async () => {
    const setup = script("until test -e /go; do sleep 0.1; done", {
      profiles: ["setup"],
      network_mode: "service:db",
    });
    const app = shellProject(cluster, "elk", { services: { db: idle(), setup } });
    await app.ok("flotilla compose up");
    expect(await app.ok("flotilla compose up setup")).toMatch(
      /replace +db +a service joins or leaves its pod/,
    );
    for (const step of [
      "true",
      "flotilla compose exec -T setup touch /go || true; flotilla compose wait setup",
    ]) {
      await app.ok(step);
      const before = await pids("elk");
      expect(await app.ok("flotilla compose up")).toContain("up to date");
      expect(await pids("elk")).toEqual(before);
    }
    app.write({ services: { db: idle({ user: "7" }), setup } });
    await app.ok("flotilla compose up");
    expect(await app.ok("flotilla compose ps -a setup")).toMatch(/setup-1\s+\S+\s+stopped/);
  });

  it("has --exit-code-from, --no-recreate and -t", async () => {
    const db = idle({ stop_grace_period: "1h" });
    const tests = script("echo 3 tests failed; exit 3", {
      depends_on: { db: { condition: "service_healthy" } },
    });
    const app = shellProject(cluster, "ci", { services: { db, tests } });
    const { code, stdout, stderr } = await app.run(
      "flotilla compose up --exit-code-from tests -t 0",
    );
    expect([code, stdout], stderr).toEqual([
      3,
      expect.stringMatching(/db-1: stopped.*\| 3 tests failed/s),
    ]);
    await app.ok("flotilla compose start db");
    const before = await pids("ci");
    app.write({ services: { db: { ...db, user: "7" } } });
    await app.ok("flotilla compose up --no-recreate");
    expect(await pids("ci")).toEqual(before);
    expect(await app.ok("flotilla compose up -t 0; flotilla compose exec -T db id -u")).toMatch(
      /\n7\n$/,
    );
    await app.ok("flotilla compose down -t 0");
  });

  it.runIf(hasRelease)(
    "continues the history of the last release's CLI, whose rollback still works",
    async () => {
      const released = `"${process.execPath}" "${join(await releasedBuild(), "bin/flotilla")}" compose`;
      const app = shellProject(cluster, "old", chain(1));
      await app.ok(`${released} up`);
      const before = await pids("old");
      expect(await app.ok("flotilla compose up")).toContain("up to date");
      expect(await pids("old")).toEqual(before);
      app.write(chain(2));
      await app.ok(`flotilla compose up; ${released} rollback`);
      expect(await app.ok("flotilla compose exec -T web sh -c 'echo $V $(cat /data/runs)'")).toBe(
        "1 1 2 1\n",
      );
      await app.ok("flotilla compose follow");
      const causes = JSON.parse(await app.ok(`${released} history -o json`)).map(
        ({ cause }) => cause,
      );
      expect(causes).toEqual(["up", "up", "rollback"]);
    },
  );
});
