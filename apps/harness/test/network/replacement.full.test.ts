import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { canRunIngress } from "../ingress/pebble.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  type NetworkMachine,
  startNetworkCluster,
} from "./cluster.js";
import { containerFile, fetchFrom, startLoad } from "./containers.js";

const WEB = "shop-web@1.service";
const NO_BACKEND = "No healthy backend serves this route.";
const REFUSED_EVERYWHERE = [NO_BACKEND, "refused", NO_BACKEND, "refused"];

/** It has no health check, listens late, and finishes no request when it is stopped. */
const composeFile = (version: number, listensAfter = 2) => `name: shop
services:
  web:
    image: ${BUSYBOX}
    command:
      - sh
      - -c
      - |
        mkdir -p /www/cgi-bin; echo ok > /www/index.html
        printf '#!/bin/sh\\necho yes > /www/busy; sleep 8; echo; echo finished' > /www/cgi-bin/slow
        chmod +x /www/cgi-bin/slow
        sleep ${listensAfter}; exec httpd -f -h /www
    environment: { VERSION: "${version}" }
    ports: ["8080:80"]
    stop_signal: SIGKILL
    deploy: { update_config: { monitor: 1s } }
    x-flotilla:
      ingress: [{ host: shop.test, port: 80, tls: "off" }]
`;

describe.runIf(canRunNetworkCluster && canRunIngress)(
  "the clients of a single replica",
  { timeout: 300_000 },
  () => {
    let cluster: NetworkCluster;
    let clients: { machine: NetworkMachine; address: string }[];
    let service: string;

    const file = () => join(cluster.root, "compose.yaml");
    const compose = (...args: string[]) => cluster.ok("compose", "-f", file(), ...args);

    function deploy(text: string, ...flags: string[]): Promise<string> {
      writeFileSync(file(), text);
      return compose("up", "-d", ...flags);
    }

    async function viaIngress({ ip }: NetworkMachine, path = "/"): Promise<string> {
      const curl = ["curl", "-sS", "--noproxy", "*", "-m100", "-HHost: shop.test", ip + path];
      const { stdout, stderr } = await cluster.onClient(...curl);
      return (stdout || stderr).trim();
    }

    /** Returns the answers of each machine's ingress and service address. */
    const askEverywhere = () =>
      Promise.all(
        clients.flatMap(({ machine, address }) => [
          viaIngress(machine),
          fetchFrom(machine, address, service),
        ]),
      );
    const untilServed = () =>
      waitFor("answers", async () => (await askEverywhere()).every((answer) => answer === "ok"));

    /** Returns the distinct failures of steady clients on both machines while `work` runs. */
    async function failuresDuring(work: () => Promise<unknown>, ...more: string[]) {
      const loads = clients.flatMap(({ machine, address }) =>
        [service, machine.ip, ...more].map(async (target) => ({
          path: `${machine.host.name} to ${target}`,
          stop: await startLoad(machine, address, target, "shop.test"),
        })),
      );
      const running = await Promise.all(loads);
      await work();
      await untilServed();

      const failures = new Set<string>();
      for (const { path, stop } of running) {
        for (const { body } of await stop()) if (body !== "ok") failures.add(`${path}: ${body}`);
      }
      return [...failures];
    }

    beforeAll(async () => {
      // No client outlasts this, so a wait that should have ended fails its test.
      const flags = ["--replacement-wait=300"];
      cluster = await startNetworkCluster({ machines: 2, workers: 1, flags });
      await cluster.loadBusybox();
      await deploy(composeFile(1));
      // A global unit stays on a machine that is drained.
      const client = containerFile(cluster.machines[0], "Network=shop_default");
      const path = join(cluster.root, "client.service");
      writeFileSync(path, client.replace(/MachineID=.*/, "Global=true"));
      await cluster.ok("start", path);

      clients = await waitFor("the clients", async () => {
        const { attachments } = await cluster.api.network();
        const own = attachments.filter(({ unit }) => unit === "client.service");
        return cluster.machines.map((machine) => ({
          machine,
          address: own.find((each) => each.machine === machine.id).address,
        }));
      });
      const { services } = await cluster.api.network();
      service = services.find(({ name }) => name === "web").address;
      await untilServed();
    }, 400_000);
    afterAll(() => cluster?.[Symbol.asyncDispose]());

    it("lose no request in a restart or an update", async () => {
      const published = `${(await cluster.machineOf(WEB)).ip}:8080`;
      const work = async () => {
        await compose("restart");
        await untilServed();
        await deploy(composeFile(2));
      };
      expect(await failuresDuring(work, published)).toEqual([]);
    });

    it("get the answer to a request in progress", async () => {
      const [first] = cluster.machines;
      const slow = viaIngress(first, "/cgi-bin/slow");
      await waitFor("the request", async () => (await viaIngress(first, "/busy")) === "yes");
      await compose("restart");
      expect(await slow).toBe("finished");
    });

    it("lose no request when it moves away and back", async () => {
      const move = async () => {
        const from = await cluster.machineOf(WEB);
        await cluster.ok("drain", from.host.name);
        await waitFor("the move", async () => (await cluster.machineOf(WEB)) !== from);
        await untilServed();
        await cluster.ok("uncordon", from.host.name);
      };
      expect(await failuresDuring(() => move().then(move))).toEqual([]);
    });

    it("are refused after a crash", async () => {
      await compose("kill");
      await waitFor("the exit", async () => !(await askEverywhere()).includes("ok"));
      expect(await askEverywhere()).toEqual(REFUSED_EVERYWHERE);
      await compose("start");
      await untilServed();
    });

    it("stop waiting if the daemon dies or the service is stopped", async () => {
      const [, worker] = cluster.machines;
      // The successor never listens, and a plain `up` would wait for that.
      await deploy(composeFile(3, 3_600), "--no-wait");
      const waiting = viaIngress(worker);
      await waitFor("a connection to the gate", async () => {
        const { stdout } = await worker.exec("ss", "-x", "state", "established");
        return stdout.includes("/gates/");
      });
      await worker.restartDaemon("SIGKILL");
      expect(await waiting).toBe(NO_BACKEND);

      await compose("stop");
      expect(await askEverywhere()).toEqual(REFUSED_EVERYWHERE);
    });
  },
);
