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

/** Stands for one version of a container on the manager. Returns the file of its unit. */
async function version(text: string): Promise<string> {
  const backend = createServer((_, response) => response.end(text)).listen(0, "127.0.0.1");
  await once(backend, "listening");
  onTestFinished(() => void backend.close());
  const ingress = `Ingress=shop.test ${backend.address().port} tls=off`;
  return `[Service]\nExecStart=/bin/sleep 1000\n[X-Flotilla]\nMachine=n1\n${ingress}\n`;
}

it.runIf(canRunIngress).each(["SIGKILL", "SIGSTOP"])(
  "refuses connections once the backends are stale after %s, until the daemon returns",
  async (signal) => {
    const [http, https] = await freePorts(2);
    const proxy = { ip: "127.0.0.1", http, https };
    const site = untilFinished(new Site());
    const manager = await site.local("n1", "--ingress=false");
    const listen = [`--ingress-http=${proxy.ip}:${http}`, `--ingress-https=${proxy.ip}:${https}`];
    const worker = await site.local("n2", "--machine-ttl=10", ...listen);
    await manager.init();
    await worker.join((await manager.api.membership.createJoinToken({ role: "worker" })).token);
    await manager.api.put("web.service", { content: await version("1"), desired: "launched" });
    await served(proxy, SITE);

    const { pid } = worker.daemon;
    const watchdog = await waitFor("the watchdog", () =>
      childrenOf(pid).find((child) => commandOf(child).startsWith("flotilla-proxy-watchdog")),
    );
    process.kill(pid, signal);
    onTestFinished(
      () => void (worker.daemon.running && process.kill(worker.daemon.pid, "SIGCONT")),
    );
    await manager.sees("voter up", "worker down");
    await waitFor("the watchdog's check", () => childrenOf(watchdog).length > 0);
    expect(await request(proxy, SITE)).toMatchObject({ status: 200, text: "1" });

    await manager.api.destroy("web.service");
    await manager.api.put("web.service", { content: await version("2"), desired: "launched" });
    await waitFor("a refusal", async () => {
      const { code } = await request(proxy, SITE).catch((error) => error);
      return code === "ECONNREFUSED";
    });

    if (signal === "SIGKILL") worker.start();
    else process.kill(pid, "SIGCONT");
    await waitFor("the new version", async () => (await served(proxy, SITE)).text === "2");
  },
);

function childrenOf(pid: number): number[] {
  const list = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8");
  return list.split(" ").filter(Boolean).map(Number);
}

function commandOf(pid: number): string {
  return readFileSync(`/proc/${pid}/cmdline`, "utf8");
}
