import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { FlotillaCluster, freePorts, waitFor } from "../../src/index.js";
import { type Cli, cli } from "../run.js";
import { LONG_LEASES, ONLY_WAITS } from "../support.js";

/** Minimum time in milliseconds between a unit leaving discovery and being stopped. */
const LEFT_MS = 400;

describe("a service on three machines", () => {
  let directory: string;
  let cluster: FlotillaCluster;
  let flotilla: Cli;
  let template: string;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "flotilla-rolling-"));
    const flags = [LONG_LEASES, "--engine-interval=0.2"];
    cluster = await FlotillaCluster.start({ directory, flags });
    flotilla = cli(cluster.members.map(({ socket }) => socket));
    template = join(directory, "web@.service");
  });
  afterAll(async () => {
    await cluster.stopAll();
    rmSync(directory, { recursive: true, force: true });
  });

  /** A web server whose port is its instance; version 0 answers with an error, which counts from the first time on. */
  function web(version: number): void {
    const script = join(directory, `web-${version}.mjs`);
    const answer = `r.statusCode = ${version === 0 ? 500 : 200}; r.end("version ${version}")`;
    writeFileSync(
      script,
      `import http from "node:http";
http.createServer((_, r) => { ${answer}; }).listen(Number(process.argv[2]), "127.0.0.1");
`,
    );
    writeFileSync(
      template,
      `[Service]
ExecStart=${process.execPath} ${script} %i
[X-Flotilla]
Service=web
Port=%i
[X-Health]
HTTP=%i/
Exec=/bin/kill -0 $MAINPID
Interval=200ms
Start=${version === 0 ? "10ms" : "20s"}
Failures=2
`,
    );
  }

  /**
   * Asks one endpoint after the other until it is stopped; gives what went wrong. Where an answer takes so long that
   * its unit may have left discovery meanwhile, a client asks there again.
   */
  function client(): () => Promise<{ asked: number; failures: string[] }> {
    const { api } = cluster.other();
    const failures: string[] = [];
    let asked = 0;
    let goesOn = true;
    const running = (async () => {
      while (goesOn) {
        const began = performance.now();
        const { endpoints } = await api.service("web");
        const { port } = endpoints[asked++ % endpoints.length] ?? { port: 0 };
        try {
          const response = await fetch(`http://127.0.0.1:${port}/`);
          if (!response.ok) failures.push(`${port}: ${response.status}`);
          await response.text();
        } catch (error) {
          const took = performance.now() - began;
          if (took < LEFT_MS) failures.push(`${port}: ${String(error)} after ${took} ms`);
        }
        await sleep(10);
      }
    })();
    // Stop sending requests if the test fails.
    running.catch(() => undefined);
    onTestFinished(() => {
      goesOn = false;
    });
    return async () => {
      goesOn = false;
      await running;
      return { asked, failures };
    };
  }

  it("a rolling update keeps the service available; a broken version stops at the first instance", async () => {
    const ports = await freePorts(6);
    const units = ports.map((port) => `web@${port}.service`);
    web(1);
    expect(await flotilla("submit", template)).toMatchObject({ code: 0 });
    expect(await flotilla("start", ...units)).toMatchObject({ code: 0 });
    await waitFor("six endpoints", async () => {
      return (await cluster.other().api.service("web")).endpoints.length === 6;
    });
    const stop = client();
    web(2);
    const good = await flotilla("deploy", "--at-once=2", "--healthy=200ms", template);
    expect(good).toMatchObject({ code: 0, stderr: ONLY_WAITS });
    expect(good.stdout).toContain("web@.service: 6 of 6 updated");
    const versions = await Promise.all(
      ports.map(async (port) => (await fetch(`http://127.0.0.1:${port}/`)).text()),
    );
    expect(new Set(versions)).toEqual(new Set(["version 2"]));

    web(0);
    const pids = async (): Promise<Map<string, number>> => {
      const states = await cluster.other().api.states();
      return new Map(states.map(({ name, mainPid }) => [name, mainPid]));
    };
    const before = await pids();
    const broken = await flotilla("deploy", "--healthy=200ms", template);
    expect(broken.code).toBe(1);
    expect(broken.stdout).toContain("Rollout of web@.service is reverted");
    expect(broken.stderr).toMatch(/was not deployed: web@\d+\.service is unhealthy/);
    const after = await pids();
    expect(units.filter((unit) => before.get(unit) !== after.get(unit))).toHaveLength(1);
    const { asked, failures } = await stop();
    expect(failures).toEqual([]);
    expect(asked).toBeGreaterThan(50);

    expect((await flotilla("rollback", "web@")).code).toBe(1);
  });
});
