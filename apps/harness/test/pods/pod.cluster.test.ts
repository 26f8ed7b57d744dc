import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { container, folderOf, podParts, prints, serve, shell, stateOf } from "./support.js";

const UNITS = ["web-pod", "app", "side"];
const LOCALHOST = "wget -qO- 127.0.0.1:81";
const NAMESPACES = "for n in net ipc uts; do readlink /proc/self/ns/$n; done";

describe.skipIf(!canRunNetworkCluster)("a pod of two containers", () => {
  let cluster: NetworkCluster;

  beforeAll(async () => {
    // The worker is the machine that fails, so the store keeps its quorum.
    const flags = (name: string) => (name === "n2" ? ["--machine-ttl=8"] : ["--restart-grace=0"]);
    cluster = await startNetworkCluster({ machines: 2, workers: 1, flags });
    await cluster.loadBusybox();
    const path = folderOf(cluster, {
      "web.pod": `[Pod]\nPublishPort=8080:80\nVolume=/shared\n[X-Flotilla]\nSticky=no\nAffinity=flotilla.name=n2\n`,
      "app.container": container("web.pod", serve("app", "127.0.0.1:81")),
      "side.container": container("web.pod", serve("side"), "[X-Health]\nHTTP=80/"),
    });
    await cluster.ok("start", path("web.pod"));
  });

  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const published = (ip: string) =>
    waitFor("the published port", async () => {
      const curl = ["curl", "-sS", "--noproxy", "*", "--max-time", "5", `${ip}:8080`];
      return (await cluster.onClient(...curl)).stdout === "side web\n";
    });

  it("shares localhost, one address, the host name, /dev/shm and volumes", async () => {
    await prints(cluster, "side", LOCALHOST, "app web");
    await shell(cluster, "app", "echo memory >/dev/shm/a; echo disk >/shared/b");
    expect(await shell(cluster, "side", "cat /dev/shm/a /shared/b")).toBe("memory\ndisk");
    const namespaces = await shell(cluster, "app", NAMESPACES);
    expect(namespaces).toMatch(/^net:.*\nipc:.*\nuts:/);
    expect(await shell(cluster, "side", NAMESPACES)).toBe(namespaces);
    await published(cluster.machines[1].ip);
    const { attachments } = await cluster.api.network();
    expect(attachments.map(({ unit }) => unit)).toEqual(["web-pod.service"]);
  });

  it("keeps its namespaces when a container restarts", async () => {
    const before = await shell(cluster, "app", NAMESPACES);
    const { mainPid } = await stateOf(cluster, "app");
    await cluster.api.restart("app.service");
    await waitFor("a new process", async () => (await stateOf(cluster, "app")).mainPid !== mainPid);
    expect(await shell(cluster, "app", `${NAMESPACES}; cat /dev/shm/a`)).toBe(`${before}\nmemory`);
  });

  it("fails over as one", async () => {
    const [survivor, failing] = cluster.machines;
    for (const unit of UNITS) expect(await cluster.machineOf(`${unit}.service`)).toBe(failing);
    await failing.powerOff();
    for (const unit of UNITS) expect(await cluster.machineOf(`${unit}.service`)).toBe(survivor);
    await prints(cluster, "side", LOCALHOST, "app web");
    await published(survivor.ip);
  });

  it("leaves nothing behind after a stop, and no unit after it is destroyed", async () => {
    const [machine] = cluster.machines;
    // A process, three bundles, a namespace and a link; a probe has no bundle. That of the last
    // test's command is removed after its exit was reported.
    await waitFor("the parts of one pod", async () => {
      const parts = await podParts(machine);
      if (parts.length !== 6) throw new Error(`there are ${parts.join("\n")}`);
      return true;
    });
    await cluster.api.put("web-pod.service", { desired: "loaded" });
    await waitFor("the pod to be gone", async () => (await podParts(machine)).length === 0);
    await expect(cluster.api.destroy("app.service")).rejects.toThrow("a container of web.pod");
    await cluster.api.destroy("web-pod.service");
    await waitFor("no units", async () => (await cluster.api.units()).length === 0);
  });
});
