import { existsSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { script, testProject } from "../compose/test-project.js";
import { canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { untilFinished } from "../support.js";
import { assemblePrograms, TRAEFIK } from "./clients.js";
import { READ_ONLY } from "./socket.js";

it.runIf(canRunNetworkCluster && existsSync(TRAEFIK))(
  "one Traefik loses no request in a rolling update on three machines, and follows a failover",
  { timeout: 600_000 },
  async () => {
    const cluster = untilFinished(await startNetworkCluster({ flags: ["--machine-ttl=8"] }));
    const [first] = cluster.machines;
    await cluster.loadBusybox();
    const flags = "--providers.docker.exposedbydefault=false --global.checknewversion=false";
    const traefik = script(`exec /usr/bin/traefik --entrypoints.web.address=:80 ${flags}`, {
      volumes: [
        ...assemblePrograms(join(cluster.root, "programs"), { traefik: TRAEFIK }),
        READ_ONLY,
      ],
      ports: ["8080:80"],
      "x-flotilla": { machine: "n1" },
    });
    const web = (version: string) =>
      script(`echo ${version} $(hostname) >/etc/page; exec httpd -f -h /etc`, {
        expose: [80],
        restart: "always",
        deploy: { replicas: 2 },
        healthcheck: { test: "wget -qO- localhost/page", interval: "1s" },
        labels: { "traefik.enable": "true", "traefik.http.routers.web.rule": "PathPrefix(`/`)" },
      });
    const site = testProject(cluster, "site");
    /** Returns the answers to some requests. A failed one gives Traefik's or curl's message. */
    async function answers(): Promise<string[]> {
      const url = `http://${first.ip}:8080/page?[1-10]`;
      const { stdout, stderr } = await cluster.onClient(
        "curl",
        "-sS",
        "-m5",
        "--rate",
        "30/s",
        url,
      );
      return `${stdout}${stderr}`.trim().split("\n");
    }
    const bothServe = (version: string) =>
      waitFor(`only both replicas of ${version} to answer`, async () => {
        const seen = [...new Set(await answers())].sort().join();
        return seen === `${version} site-web-1,${version} site-web-2`;
      });
    site.write({ traefik, web: web("one") });
    await site.ok("up");
    await bothServe("one");

    site.write({ traefik, web: web("two") });
    let isOver = false;
    const updating = site
      .ok("up")
      .then(() => bothServe("two"))
      .finally(() => {
        isOver = true;
      });
    updating.catch(() => undefined);
    const during: string[] = [];
    while (!isOver) during.push(...(await answers()));
    await updating;
    expect(during.length).toBeGreaterThan(20);
    expect(during.filter((line) => !/^(one|two) site-web-[12]$/.test(line))).toEqual([]);

    const homes = await Promise.all([1, 2].map((n) => cluster.machineOf(`site-web@${n}.service`)));
    await homes.find((machine) => machine !== first).powerOff();
    await bothServe("two");
  },
);
