import { spawn } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { writeFiles } from "../images/support.js";
import { canRunIngress } from "../ingress/pebble.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { attachmentOf, enterOf, fetchFrom } from "../network/containers.js";

const WORK = "i=0; while [ $i -lt 5000 ]; do i=$((i+1)); done; printf '\\r\\n'; hostname";
const SERVER = `mkdir -p /www/cgi-bin; cd /www; hostname >index.html
printf '#!/bin/sh\\n%s\\n' "$WORK" >cgi-bin/work; chmod +x cgi-bin/work; exec httpd -f`;

// The server is killed without a grace period, so only the cluster's draining protects requests.
const WEB = {
  image: BUSYBOX,
  command: ["sh", "-c", SERVER],
  environment: { WORK },
  stop_signal: "SIGKILL",
  healthcheck: { test: "wget -qO- 127.0.0.1", interval: "2s", timeout: "60s", retries: 30 },
  deploy: { resources: { reservations: { cpus: "0.2" } } },
  "x-flotilla": {
    ingress: "shop.example.com 80 tls=off",
    autoscale: { max: 2, cpu: "50%", interval: "500ms", up_window: "500ms", down_window: "2s" },
  },
};

const CLIENT = { image: BUSYBOX, command: ["sleep", "1000"], healthcheck: { test: "true" } };

/** Starts a client. The result stops it and returns its answers. */
function startLoad([enter, ...args]: readonly string[], busyFile: string, url: string) {
  const script = join(import.meta.dirname, "load.mjs");
  const load = spawn(enter, [...args, process.execPath, script, busyFile, url]);
  onTestFinished(() => void load.stdin.end());
  const answers = text(load.stdout);
  return async () => {
    load.stdin.end();
    return (await answers).trim().split("\n");
  };
}

describe.runIf(canRunNetworkCluster && canRunIngress)("service autoscaling", () => {
  let cluster: NetworkCluster;
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 2, workers: 1 });
    await cluster.loadBusybox();
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const running = (count: number) =>
    waitFor(`${count} instances`, async () => {
      const states = (await cluster.api.states()).filter(({ name }) => name.startsWith("shop-web"));
      return states.length === count && states.every(({ health }) => health === "healthy");
    });

  it("follows a rising and falling load without a failed request", async () => {
    const model = JSON.stringify({
      name: "shop",
      services: { web: WEB, client: CLIENT },
    }).replaceAll("$", "$$$$");
    const file = join(writeFiles(cluster.root, { "compose.yaml": model }), "compose.yaml");
    await cluster.ok("compose", "-f", file, "up");
    const proxy = `http://${cluster.machines[0].ip}/`;
    const curl = ["curl", "-f", "--noproxy", "*", "-H", "Host: shop.example.com", proxy];
    await waitFor("ingress", async () => (await cluster.onClient(...curl)).code === 0);
    const machine = await cluster.machineOf("shop-client@1.service");
    const { address } = await attachmentOf(machine, "shop-client@1");
    const service = await waitFor("the service address", async () => {
      const { services } = await machine.api.network();
      const web = services.find(({ name }) => name === "web");
      return web && (await fetchFrom(machine, address, web.address)) !== "refused" && web;
    });

    const busy = join(cluster.root, "busy");
    writeFileSync(busy, "");
    const loads = [
      startLoad(cluster.client.enter, busy, proxy),
      startLoad(
        [...machine.enter, ...enterOf(machine, address)],
        busy,
        `http://${service.address}/`,
      ),
    ];
    await running(2);
    await waitFor("metrics from both machines", async () => {
      const [{ status }] = await cluster.api.scaling.autoscalers();
      return /^CPU is at \d+%, target 50%, but the maximum is 2$/.test(status.reason);
    });
    const again = JSON.parse(await cluster.ok("compose", "-f", file, "up", "--dry-run", "-ojson"));
    expect(again.services).toMatchObject(Array(2).fill({ action: "none", remove: [] }));

    rmSync(busy);
    await running(1);
    for (const lines of await Promise.all(loads.map((stop) => stop()))) {
      expect(lines.filter((line) => !/^200 \S+$/.test(line))).toEqual([]);
      expect(new Set(lines).size).toBe(2);
    }

    const [events, explained, listed] = await Promise.all([
      cluster.ok("events", "-n", "500", "shop-web@"),
      cluster.ok("explain", "shop-web@1"),
      cluster.ok("autoscale", "ls"),
    ]);
    for (const output of [events, explained]) {
      expect(output).toMatch(/from 1 to 2 instances: CPU is at \d+%, target 50%/);
      expect(output).toMatch(/from 2 to 1 instance: CPU is at \d+%, target 50%/);
    }
    expect(explained).toContain(
      "by its unit file between 1 and 2 instances, at CPU 50% of 0.2 CPUs",
    );
    expect(listed).toMatch(/shop-web@\.service\s+1\s+1\s+2\s+\S+\/50%/);
  });

  it("sets, enforces and removes a policy from the command line", async () => {
    const content = "[Service]\nExecStart=/bin/sleep 1000\n[X-Flotilla]\nMemory=64M\n";
    await cluster.api.put("idle@.service", { content, desired: "inactive" });
    const refused = await cluster.flotilla("autoscale", "idle@", "--max", "3", "--cpu", "60");
    expect(refused.stderr).toMatch(/percentage of a reservation.*\n.*hint: add CPU=0.25/);
    expect(await cluster.ok("autoscale", "idle@", "--min=2", "--max=3", "--memory=90")).toContain(
      "Scaled from 0 to 2 instances",
    );
    expect((await cluster.flotilla("scale", "idle@", "4")).stderr).toContain("between 2 and 3");
    await cluster.ok("scale", "idle@", "3");
    await cluster.ok("autoscale", "idle@", "--interval=200ms", "--down-window=0");
    const { policy } = await cluster.api.scaling.setPolicy("idle@.service", { max: 4, cpu: null });
    expect(policy).toMatchObject({ min: 2, max: 4, memory: 90, intervalMs: 200 });
    await waitFor("the idle instance to go", async () => {
      return (await cluster.api.findUnit("idle@3.service")) === undefined;
    });
    expect(await cluster.ok("autoscale", "rm", "idle@")).toContain("no longer autoscaled");
    expect(await cluster.ok("scale", "idle@", "1")).toBe("Destroyed idle@2.service\n");
  });
});
