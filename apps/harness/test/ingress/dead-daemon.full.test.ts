import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { expect, it, onTestFinished } from "vitest";
import { freePorts, waitFor } from "../../src/index.js";
import { Site } from "../membership/machines.js";
import { untilFinished } from "../support.js";
import { canRunIngress } from "./pebble.js";
import { request, served } from "./requests.js";

const SITE = "http://shop.test";

/** Stands for one version of a container. `content` is the file of its unit. */
async function version(text: string, host = "shop.test", machine = "n1") {
  const backend = createServer((_, response) => response.end(text)).listen(0, "127.0.0.1");
  await once(backend, "listening");
  onTestFinished(() => void backend.close());
  const ingress = `Ingress=${host} ${backend.address().port} tls=off`;
  const content = `[Service]\nExecStart=/bin/sleep 1000\n[X-Flotilla]\nMachine=${machine}\n${ingress}\n`;
  return { content, backend };
}

/** Starts a manager that runs the site, and a worker whose proxy serves it. */
async function startSite() {
  const [http, https] = await freePorts(2);
  const proxy = { ip: "127.0.0.1", http, https };
  const site = untilFinished(new Site());
  const manager = await site.local("n1", "--ingress=false");
  const listen = [`--ingress-http=${proxy.ip}:${http}`, `--ingress-https=${proxy.ip}:${https}`];
  const worker = await site.local("n2", "--machine-ttl=10", ...listen);
  await manager.init();
  await worker.join((await manager.api.membership.createJoinToken({ role: "worker" })).token);
  const first = await version("1");
  await manager.api.put("web.service", { content: first.content, desired: "launched" });
  await served(proxy, SITE);

  async function loseDaemon(signal: string) {
    process.kill(worker.daemon.pid, signal);
    onTestFinished(
      () => void (worker.daemon.running && process.kill(worker.daemon.pid, "SIGCONT")),
    );
    await manager.sees("voter up", "worker down");
  }
  async function deploy(text: string) {
    await manager.api.destroy("web.service");
    const { content } = await version(text);
    await manager.api.put("web.service", { content, desired: "launched" });
  }
  return { proxy, manager, worker, firstBackend: first.backend, loseDaemon, deploy };
}

it.runIf(canRunIngress).each(["SIGKILL", "SIGSTOP"])(
  "refuses connections once the backends are stale after %s, until the daemon returns",
  async (signal) => {
    const { proxy, worker, firstBackend, loseDaemon, deploy } = await startSite();
    await loseDaemon(signal);
    await deploy("2");
    firstBackend.close().closeAllConnections();
    await waitFor("a refusal", async () => {
      const { status, code } = await request(proxy, SITE).catch((error) => error);
      expect(status ?? code).toBe("ECONNREFUSED");
      return true;
    });

    if (signal === "SIGKILL") worker.start();
    else process.kill(worker.daemon.pid, "SIGCONT");
    await waitFor("the new version", async () => (await served(proxy, SITE)).text === "2");
  },
);

it.runIf(canRunIngress)("keeps serving until then, and a site of its own for ever", async () => {
  const { proxy, manager, worker, loseDaemon, deploy } = await startSite();
  const { content } = await version("own", "own.test", "n2");
  await manager.api.put("own.service", { content, desired: "launched" });
  await served(proxy, "http://own.test");
  const { pid } = worker.daemon;
  const watchdog = await waitFor("the watchdog", () =>
    childrenOf(pid).find((child) => commandOf(child).startsWith("flotilla-proxy-watchdog")),
  );
  await loseDaemon("SIGSTOP");
  await waitFor("the watchdog's check", () => childrenOf(watchdog).length > 0);
  expect(await request(proxy, SITE)).toMatchObject({ status: 200, text: "1" });

  await deploy("2");
  await waitFor("the stale backend's end", async () => (await request(proxy, SITE)).status === 503);
  expect(await request(proxy, "http://own.test")).toMatchObject({ status: 200, text: "own" });

  process.kill(pid, "SIGCONT");
  await waitFor("the new version", async () => (await served(proxy, SITE)).text === "2");
});

function childrenOf(pid: number): number[] {
  const list = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8");
  return list.split(" ").filter(Boolean).map(Number);
}

function commandOf(pid: number): string {
  return readFileSync(`/proc/${pid}/cmdline`, "utf8");
}
