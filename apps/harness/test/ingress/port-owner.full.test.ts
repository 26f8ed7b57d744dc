import { rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { describe, expect, it, onTestFinished } from "vitest";
import { FLOTILLA } from "../../src/index.js";
import { RealProcess } from "../../src/process/real-process.js";
import { hasRelease, releasedBuild } from "../compatibility/release.js";
import { script, testProject } from "../compose/test-project.js";
import { canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { temporaryDirectory, untilFinished } from "../support.js";
import { canRunIngress } from "./pebble.js";

const HOST = "flotilla.test";
const EXPOSE = ["dashboard", "expose", HOST, "--tls", "internal"];
const PROXY = script("echo my sites >/etc/index.html; exec httpd -f -p 80 -h /etc", {
  restart: "unless-stopped",
  ports: ["80:80", "443:443"],
});

const routeOf = (host: string) => ({
  content: `[Service]\nExecStart=/bin/true\n[X-Flotilla]\nIngress=${host} 1 tls=off\n`,
  desired: "inactive",
});

async function startServer(bin?: string) {
  const cluster = untilFinished(
    await startNetworkCluster({ machines: 1, bin, flags: ["--machine-ttl=10"] }),
  );
  await cluster.loadBusybox();
  const [server] = cluster.machines;
  const proxy = testProject(cluster, "proxy");
  proxy.write({ proxy: PROXY });
  const page = async () => (await cluster.onClient("curl", "-sm5", `http://${server.ip}/`)).stdout;
  return {
    cluster,
    server,
    proxy,
    page,
    servesSites: () => waitFor("the user's sites", async () => (await page()) === "my sites\n"),
    conflict: () =>
      waitFor("the finding", async () => {
        const { findings } = await cluster.api.doctor();
        return findings.find(({ what }) => what.includes("a project publishes"));
      }),
  };
}

/** Starts a server with 0.6.0. `update` restarts its daemon with this build. */
async function startReleasedServer() {
  const bin = join(temporaryDirectory(), "bin");
  symlinkSync(join(await releasedBuild("fdec1d889"), "bin"), bin);
  const started = await startServer(bin);
  async function update() {
    rmSync(bin);
    symlinkSync(join(FLOTILLA, ".."), bin);
    await started.server.restartDaemon();
  }
  return { ...started, update };
}

/** Returns all that `flotilla dashboard` prints. */
async function dashboardOutput(server): Promise<string> {
  const [command, ...args] = [...server.host.enter, process.execPath, FLOTILLA];
  const dashboard = new RealProcess({
    command,
    args: [...args, "dashboard", "--no-open"],
    env: server.env,
    log: join(server.home, "dashboard.log"),
  });
  onTestFinished(() => dashboard.stop());
  await waitFor("the advice", () => /Other devices|Login link/.test(dashboard.output()));
  return dashboard.output();
}

describe.runIf(canRunNetworkCluster && canRunIngress)(
  "a port's owner",
  { timeout: 600_000 },
  () => {
    it("is the first to declare it, and a refused command stores nothing", async () => {
      const { cluster, server, proxy, servesSites } = await startServer();
      const units = async () => (await cluster.api.units()).map(({ name }) => name);
      async function expectRefusal(cause: string, hint: string) {
        const before = await units();
        const { code, stderr } = await cluster.flotilla(...EXPOSE);
        expect(await units()).toEqual(before);
        expect(await cluster.api.dashboard.info()).not.toHaveProperty("host");
        expect(code).toBe(1);
        expect(stderr).toContain(cause);
        expect(stderr).toContain(hint);
      }

      await proxy.ok("up", "-d");
      const cause = "ingress needs :80, which service proxy of project proxy publishes";
      await expectRefusal(cause, `expose ${HOST} --via proxy/proxy`);
      await proxy.ok("stop");
      await expectRefusal(cause, "--via proxy/proxy");
      await proxy.ok("start");
      await servesSites();
      await proxy.ok("down");

      const httpd = "[Service]\nExecStart=/bin/busybox httpd -f -p 443 -h /tmp\n";
      await cluster.api.put("undeclared.service", { content: httpd, desired: "launched" });
      await waitFor("port 443", async () =>
        (await server.exec("ss", "-ltn")).stdout.includes(":443"),
      );
      await expectRefusal(":443: the port is in use", "--via external");
      await cluster.ok("destroy", "undeclared.service");
      await waitFor(
        "port 443",
        async () => !(await server.exec("ss", "-ltn")).stdout.includes(":443"),
      );

      await cluster.ok(...EXPOSE);
      const before = await units();
      const { code, stderr } = await proxy.run("up", "-d");
      expect(stderr).toContain("service proxy: cannot publish port 80: ingress uses it");
      expect(code).toBe(1);
      expect(await units()).toEqual(before);

      const address = await cluster.flotilla("ingress", "address", "add", "192.0.2.9");
      expect(address.stderr).toContain("cannot add the address 192.0.2.9");
      expect(await cluster.api.ingress.addresses()).toEqual([]);

      await cluster.ok("dashboard", "unexpose");
      await waitFor("Caddy to stop", async () => (await cluster.api.states()).length === 0);
      await proxy.ok("up", "-d");
      await servesSites();
    });

    it.runIf(hasRelease)("gets it back from a failed expose of 0.6.0, and keeps it", async () => {
      const { cluster, server, proxy, page, servesSites, conflict, update } =
        await startReleasedServer();
      await proxy.ok("up", "-d");
      expect((await cluster.flotilla(...EXPOSE)).stderr).toContain("the cluster keeps trying");
      await proxy.ok("stop");
      await waitFor("Caddy to take port 80", async () => (await page()).includes("No route"));

      await update();
      expect((await conflict()).hint).toContain(`expose ${HOST} --via proxy/proxy`);
      await proxy.ok("start");
      await servesSites();
      const printed = await dashboardOutput(server);
      expect(printed).toContain(`Other devices cannot reach ${HOST}`);
      expect(printed).not.toContain("#login=");

      await cluster.powerOff();
      await cluster.powerOn();
      await conflict();
      await servesSites();

      await cluster.ok("dashboard", "expose", HOST, "--via", "proxy/proxy");
      await waitFor("the end of ingress", async () => {
        const { findings } = await cluster.api.doctor();
        return !findings.some(({ code }) => code.startsWith("ingress"));
      });
      await expect(cluster.api.put("site.service", routeOf(HOST))).rejects.toThrow(
        "is the dashboard's host name",
      );
    });

    it.runIf(hasRelease)("is reported after an update if it would stop the routes", async () => {
      const { cluster, proxy, page, update } = await startReleasedServer();
      await proxy.ok("up", "-d");
      await proxy.ok("stop");
      await cluster.api.put("site.service", routeOf("site.test"));
      await waitFor("Caddy to take port 80", async () => (await page()).includes("No route"));

      await update();
      async function outage() {
        const { findings } = await cluster.api.doctor();
        return findings.find(({ what }) => what.includes("will go down at the next reboot"));
      }
      expect(await waitFor("the finding", outage)).toMatchObject({
        severity: "error",
        hint: expect.stringContaining("flotilla compose -p proxy down proxy"),
      });
      expect(await page()).toContain("No route");

      await cluster.ok("compose", "-p", "proxy", "down", "proxy");
      await waitFor("the end of the finding", async () => (await outage()) === undefined);
    });
  },
);
