import { mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { hasRelease, releasedBuild } from "../compatibility/release.js";
import { busyboxContext, writeFiles } from "../images/support.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { shell } from "../pods/support.js";
import { run } from "../run.js";

const BASE = { image: BUSYBOX, deploy: { update_config: { monitor: "2s" } } };
const IDLE = { ...BASE, command: ["sleep", "1000"] };
const OLD = { ...IDLE, tty: true, stdin_open: true };

let cluster: NetworkCluster;
let directory: string;
/** A link to the programs: the release's, and then ours. */
let bin: string;

async function flotilla(...args: string[]): Promise<string> {
  const [{ host, env }] = cluster.machines;
  const result = await run(
    host.enter[0],
    [...host.enter.slice(1), join(bin, "flotilla"), ...args],
    {
      env,
      timeoutMs: 300_000,
    },
  );
  expect(result.code, result.stdout + result.stderr).toBe(0);
  return result.stdout;
}

function compose(services: object, ...args: string[]): Promise<string> {
  const file = join(directory, "compose.yaml");
  writeFileSync(file, JSON.stringify({ name: "app", services }));
  return flotilla("compose", "-f", file, ...args);
}

const inService = (service: string, script: string) => shell(cluster, `app-${service}@1`, script);
const note = (service: string) => inService(service, "cat /note 2>/dev/null || echo none");
const layers = () => readdirSync(join(cluster.machines[0].data, "containers"));

async function pidOf(service: string): Promise<number | undefined> {
  const states = await cluster.api.states();
  return states.find(({ name }) => name === `app-${service}@1.service`)?.mainPid;
}

// The cases build on each other. Until the reboot, the release's helper starts the containers.
describe.runIf(hasRelease && canRunNetworkCluster)("a Compose container", () => {
  const services = {
    old: OLD,
    // The shell and cat exit as soon as their input ends.
    terminal: {
      ...BASE,
      tty: true,
      command: ["sh", "-c", "trap 'echo still $$(tty)' USR1; tty; while :; do sleep 0.1; done"],
    },
    input: { ...BASE, stdin_open: true, command: ["cat"] },
    slow: {
      ...IDLE,
      healthcheck: {
        test: "if test -e /slow; then echo >>/slow; sleep 777 | cat; fi",
        interval: "200ms",
        timeout: "2s",
      },
    },
  };

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "flotilla-compose-"));
    bin = join(directory, "bin");
    symlinkSync(join(await releasedBuild(), "bin"), bin);
    cluster = await startNetworkCluster({ machines: 1, bin, flags: ["--machine-ttl=15"] });
    await flotilla("image", "build", "-t", BUSYBOX, busyboxContext(cluster.root));
    await compose({ old: OLD }, "up");
    await inService("old", "echo released >/note");
    rmSync(bin);
    symlinkSync(join(REPOSITORY, "bin"), bin);
    await cluster.machines[0].restartDaemon();
  }, 900_000);

  afterAll(async () => {
    await cluster?.[Symbol.asyncDispose]();
    if (directory) rmSync(directory, { recursive: true, force: true });
  });

  it("of the last release is not restarted by an up, and keeps its files across a restart", async () => {
    const pid = await waitFor("the adopted container", () => pidOf("old"));
    await compose(services, "up");
    expect(await pidOf("old")).toBe(pid);
    await flotilla("restart", "app-old@1");
    await waitFor("a new process", async () => ![pid, undefined].includes(await pidOf("old")));
    expect(await note("old")).toBe("released");
  });

  it("keeps its terminal and input while the daemon restarts", async () => {
    const pids = [await pidOf("terminal"), await pidOf("input")];
    await cluster.machines[0].restartDaemon();
    await waitFor("exec", () => inService("terminal", "kill -USR1 1; echo sent"));
    await waitFor("the output", async () => {
      const logs = await flotilla("logs", "app-terminal@1");
      return /\/dev\/pts\/0\n.*still \/dev\/pts\/0\n/s.test(logs);
    });
    expect([await pidOf("terminal"), await pidOf("input")]).toEqual(pids.map(Number));
  });

  it("pings a service that it finds at Docker's name server", async () => {
    const script =
      "nslookup -type=a input. 127.0.0.11 | grep -c ^Name; ping -c1 input | grep -c ttl";
    expect(await inService("old", script)).toBe("1\n1");
  });

  it("is built with large IDs and ping, by steps that the kernel kills first", async () => {
    const Dockerfile = `FROM ${BUSYBOX}
      RUN mkdir /app && chown 1000680000:454177323 /app && touch /app/root && ping -c1 127.0.0.1
      USER 1000680000
      RUN touch /app/own && echo score=$(cat /proc/self/oom_score_adj)`;
    const context = writeFiles(cluster.root, { Dockerfile });
    const build = ["image", "build", "--network=private", "-t", "localhost/large", context];
    const { code, stdout, stderr } = await cluster.flotilla(...build);
    expect(code, stdout + stderr).toBe(0);
    expect(stdout + stderr).toContain("score=1000\n");
    const owners = await flotilla(
      "run",
      "--rm",
      "localhost/large",
      "stat",
      "-c%u:%g",
      "/app",
      "/app/own",
    );
    expect(owners).toBe("1000680000:454177323\n1000680000:0\n");
  });

  it("is killed for lack of memory before the daemon", async () => {
    const [machine] = cluster.machines;
    const dns = await machine.exec(
      "sh",
      "-c",
      "cat /proc/$(pidof flotilla-dns | cut -d' ' -f1)/oom_score_adj",
    );
    const own = Number(await inService("input", "cat /proc/1/oom_score_adj"));
    expect(own - Number.parseInt(dns.stdout, 10)).toBeGreaterThanOrEqual(500);
  });

  it("collects no processes of health checks that time out", async () => {
    await inService("slow", "touch /slow");
    await waitFor("three checks", async () => Number(await inService("slow", "wc -l </slow")) >= 3);
    const count = await inService("slow", "rm /slow; ps -o comm | grep -c sleep");
    // PID 1, and the check that may be running.
    expect(Number(count)).toBeLessThanOrEqual(2);
  });

  it("keeps its files across a stop and a power loss", async () => {
    await inService("input", "echo written >/note");
    await flotilla("stop", "app-old@1");
    await cluster.powerOff();
    await cluster.powerOn();
    await flotilla("start", "app-old@1");
    expect(await waitFor("exec", () => note("old"))).toBe("released");
    expect(await waitFor("exec", () => note("input"))).toBe("written");
  }, 300_000);

  it("loses them if it is changed or removed, and leaves nothing behind", async () => {
    const changed = { ...services, input: { ...services.input, environment: { A: "1" } } };
    await compose(changed, "up");
    expect([await note("input"), await note("old")]).toEqual(["none", "released"]);
    expect(layers()).toHaveLength(4);
    await inService("input", "echo again >/note");
    await compose(changed, "down");
    await compose({ input: changed.input }, "up");
    expect(await note("input")).toBe("none");
    await waitFor("one layer", () => layers().length === 1);
  });
});
