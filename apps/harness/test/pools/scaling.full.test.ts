import { spawn } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { waitFor } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { writeFiles } from "../images/support.js";
import { canRunIngress } from "../ingress/pebble.js";
import { BUSYBOX, canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { untilFinished } from "../support.js";
import { localPool, readyMachines, serversIn } from "./support.js";

const LOAD = join(import.meta.dirname, "../autoscaling/load.mjs");
const WORK = "i=0; while [ $i -lt 5000 ]; do i=$((i+1)); done; printf '\\r\\n'; hostname";
const SERVER = `mkdir -p /www/cgi-bin; cd /www; hostname >index.html
printf '#!/bin/sh\\n%s\\n' "$WORK" >cgi-bin/work; chmod +x cgi-bin/work; exec httpd -f`;

// Every machine has room for one instance. The server is killed without a grace period, so only the
// cluster's draining protects requests.
const WEB = {
  image: BUSYBOX,
  command: ["sh", "-c", SERVER],
  environment: { WORK },
  stop_signal: "SIGKILL",
  healthcheck: { test: "wget -qO- 127.0.0.1", interval: "5s", timeout: "60s", retries: 30 },
  deploy: { resources: { reservations: { cpus: "0.1" } } },
  "x-flotilla": {
    ingress: "shop.example.com 80 tls=off",
    autoscale: { max: 3, cpu: "50%", interval: "1s", up_window: "1s", down_window: "10s" },
  },
};

it.runIf(canRunNetworkCluster && canRunIngress)(
  "instances and machines follow a rising and falling load without a failed request",
  async () => {
    const flags = ["--capacity=cpu=0.15"];
    const cluster = untilFinished(await startNetworkCluster({ machines: 1, flags }));
    const { api } = cluster;
    const directory = join(cluster.root, "pool");
    const pool = [...localPool(directory), "--cpus=0.15", "--add-delay=1s", "--idle-time=10s"];
    const running = (count: number) =>
      waitFor(
        `${count} instances`,
        async () => {
          const states = (await api.states()).filter(({ name }) => name.startsWith("shop-"));
          return states.length === count && states.every(({ health }) => health === "healthy");
        },
        { timeoutMs: 300_000 },
      );

    await cluster.loadBusybox();
    await cluster.ok("pool", "create", "web", "--max=5", ...pool);
    const model = JSON.stringify({ name: "shop", services: { web: WEB } }).replaceAll("$", "$$$$");
    const file = join(writeFiles(cluster.root, { "compose.yaml": model }), "compose.yaml");
    await cluster.ok("compose", "-f", file, "up");
    const url = `http://${cluster.machines[0].ip}/`;
    const curl = ["curl", "-f", "--noproxy", "*", "-H", "Host: shop.example.com", url];
    await waitFor(url, async () => (await cluster.onClient(...curl)).code === 0);

    const busy = join(cluster.root, "busy");
    writeFileSync(busy, "");
    const [enter, ...args] = [...cluster.client.enter, process.execPath];
    const load = spawn(enter, [...args, LOAD, busy, url]);
    onTestFinished(() => void load.stdin.end());
    const answers = text(load.stdout);
    await running(3);
    await readyMachines(api, "web", 2);

    // A drain under load: the instance that loses its machine gets another when the limit is lifted.
    await cluster.ok("pool", "scale", "web", "--max=1");
    await readyMachines(api, "web", 1);
    await cluster.ok("pool", "scale", "web", "--max=5");
    await running(3);

    rmSync(busy);
    await running(1);
    await readyMachines(api, "web", 0);
    expect(serversIn(directory)).toEqual([]);
    expect(load.exitCode).toBeNull();
    load.stdin.end();
    const lines = (await answers).trim().split("\n");
    expect(lines.filter((line) => !/^200 \S+$/.test(line))).toEqual([]);
    expect(new Set(lines).size).toBeGreaterThanOrEqual(3);
    const events = await cluster.ok("events", "-n", "5000");
    expect(events.match(/pool web: \S+ is creating/g)).toHaveLength(3);
  },
  1_200_000,
);
