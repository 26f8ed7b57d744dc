import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { INGRESS_UNIT } from "@flotilla/client/internal";
import { freePorts, waitFor } from "@flotilla/test-support";
import { canWriteToRun } from "@flotilla/test-support/abilities";
import { pino } from "pino";
import { expect, it, onTestFinished } from "vitest";
import { ClusterRoutes } from "../../src/features/ingress/cluster-routes.js";
import { HostServers } from "../../src/features/ingress/ports/host-servers.js";
import { proxyPaths } from "../../src/features/ingress/proxy/caddy-unit.js";
import { MachineProxy } from "../../src/features/ingress/proxy/machine-proxy.js";
import { startImageState } from "../support/image-state.js";

const UNIT = "[Service]\nExecStart=/bin/true\n[X-Flotilla]\nIngress=a.example.com 1\n";
const key = { id: "key", sealedWith: "cluster" };
const issued = { source: "acme", origin: "", chain: "chain", key, notBefore: 0, notAfter: 1 };

it.runIf(canWriteToRun)(
  "leaves the configurations of 0.4.0, 0.6.0 and 0.7.0 as they are, until it has a reason to reload",
  async () => {
    const state = await startImageState("m1");
    await state.put("unit", "a.service", { content: UNIT, hash: "a" });
    await state.put("ingressSigner", "account", { key, public: "thumbprint" });
    await state.put("ingressCertificate", "a.example.com", { issued });
    const machineId = randomBytes(16).toString("hex");
    const paths = proxyPaths(machineId);
    mkdirSync(paths.home);
    let running = null;
    const loads = [];
    const admin = createServer(async (request, response) => {
      if (request.method === "POST") loads.push(await json(request));
      response.end(JSON.stringify(running));
    });
    await once(admin.listen(paths.adminSocket), "listening");
    let proxy: MachineProxy | undefined;
    onTestFinished(async () => {
      await proxy?.close();
      admin.close();
      for (const path of [paths.home, paths.shared]) rmSync(path, { recursive: true, force: true });
    });
    const [http, https] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const nextLoad = () => waitFor("a configuration", () => loads.shift());

    async function startDaemon(): Promise<void> {
      await proxy?.close();
      proxy = new MachineProxy({
        ...state,
        machineId,
        hostServers: new HostServers({ file: `${paths.home}/owners.json` }),
        program: "/bin/true",
        http,
        https,
        routes: new ClusterRoutes(state.view, state.models),
        fetchKey: async () => Buffer.from("private key"),
        log: pino({ level: "silent" }),
      });
      const status = { name: INGRESS_UNIT, active: "active", mainPid: 1 };
      proxy.start({ onChange: () => () => undefined, list: () => [status] }, () => undefined);
    }

    await startDaemon();
    const current = await nextLoad();
    // Caddy sorts the keys, so the daemon sends even an equal configuration, which Caddy ignores.
    const { apps, ...others } = structuredClone(current);
    running = { apps, ...others };
    const challenge = running.apps.http.servers.https.routes.shift();
    expect(JSON.stringify(challenge)).toContain("acme-challenge");
    await startDaemon();
    expect(await nextLoad()).toEqual(running);

    const failure = { attempt: "acme", count: 1, retryAt: 0, error: "404" };
    await state.put("ingressCertificate", "a.example.com", { issued, failure });
    expect(await nextLoad()).toEqual(current);

    const withoutLimit = (key: string, value) => (key === "retry_match" ? undefined : value);
    running = JSON.parse(JSON.stringify({ apps: current.apps, ...others }, withoutLimit));
    await startDaemon();
    expect(await nextLoad()).toEqual(running);

    const content = `${UNIT}Ingress=a.example.com/b 1\n`;
    await state.put("unit", "a.service", { content, hash: "b" });
    expect(JSON.stringify(await nextLoad())).toContain("retry_match");

    // This stands for the configuration of 0.7.0, which looks in no such folder.
    running = JSON.parse(JSON.stringify(current).replaceAll(".single", ""));
    await startDaemon();
    expect(JSON.stringify(await nextLoad())).not.toContain("single");

    await state.put("unit", "a.service", { content: UNIT, hash: "a" });
    expect(await nextLoad()).toEqual(current);
  },
);
