import { waitFor } from "@flotilla/test-support";
import { describe, expect, it } from "vitest";
import { script, testProject } from "../compose/test-project.js";
import { canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { untilFinished } from "../support.js";
import { canRunIngress } from "./pebble.js";

const HOST = "flotilla.test";
const EXPOSE = ["dashboard", "expose", HOST, "--tls", "internal"];
const PROXY = script("echo my sites >/etc/index.html; exec httpd -f -p 80 -h /etc", {
  restart: "unless-stopped",
  ports: ["80:80", "443:443"],
});

async function startServer() {
  const cluster = untilFinished(
    await startNetworkCluster({ machines: 1, flags: ["--machine-ttl=10"] }),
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
    servesSites: () => waitFor("the user's sites", async () => (await page()) === "my sites\n"),
  };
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
  },
);
