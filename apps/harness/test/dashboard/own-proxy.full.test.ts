import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts, waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { CHROMIUM, launchBrowser } from "../../src/dashboard/browser.js";
import { relayPort } from "../../src/demo/port-relay.js";
import { RealProcess } from "../../src/process/real-process.js";
import { script, testProject } from "../compose/test-project.js";
import { assemblePrograms } from "../docker-api/clients.js";
import { canRunImages } from "../images/support.js";
import { canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { failUpdateAndUndo } from "./failed-update.js";
import { HOST, hasProxies, makeCertificate, PROXIES, upstreamIn } from "./own-proxies.js";
import { openPage, visit } from "./pages.js";
import { publish, REGISTRY, startRegistry } from "./registry.js";

const IDLE = script("exec sleep 9999");
/** It is not 443, so a proxy that passes on only the host name changes the `Host` header. */
let browserPort: number;
let cluster: Awaited<ReturnType<typeof startNetworkCluster>>;
let browser: Awaited<ReturnType<typeof launchBrowser>>;
let stopRelay: () => void;
let registry: RealProcess;
let shop: ReturnType<typeof testProject>;
let proxy: ReturnType<typeof testProject>;

/** The steps that a user takes behind each proxy, in order. Each gets the page and a name for the proxy. */
const STEPS = [seeLiveUpdate, useShell, undoFailedUpdate];

async function logIn() {
  const { url } = await cluster.api.dashboard.createLink();
  expect(url).toContain(`https://${HOST}:${browserPort}/ui/#login=`);
  const page = await openPage(browser, url, { ignoreHTTPSErrors: true });
  await page.getByRole("link", { name: "shop", exact: true }).first().waitFor();
  return page;
}

async function seeLiveUpdate(page, name: string) {
  // Without events the page polls, so the stream is also read directly.
  const { token } = await cluster.api.createToken({ name: "events", role: "read" });
  const firstEvent = await page.evaluate(async (bearer) => {
    const headers = { authorization: `Bearer ${bearer}` };
    const response = await fetch("/flotilla/v1/events", {
      headers,
      signal: AbortSignal.timeout(60_000),
    });
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    const { value } = await reader.read();
    await reader.cancel();
    return value;
  }, token);
  expect(firstEvent).toContain("event: ready");

  await visit(page, "");
  const added = testProject(cluster, `behind-${name}`);
  added.write({ app: IDLE });
  await added.ok("up", "-d");
  await page
    .getByRole("link", { name: `behind-${name}`, exact: true })
    .first()
    .waitFor();
}

async function useShell(page) {
  await visit(page, "units/shop-web@.service/shell");
  await page.getByRole("button", { name: "Open a shell in" }).click();
  const screen = page.locator(".xterm-rows");
  await screen.getByText("#").first().waitFor();
  await page.keyboard.insertText("echo $(cat /etc/motd)-$((6*7))");
  await page.keyboard.press("Enter");
  await screen.getByText("kept-42").first().waitFor();
}

async function undoFailedUpdate(page, name: string) {
  const image = `${REGISTRY}/${name}:stable`;
  await publish(cluster, image, 1);
  const notes = testProject(cluster, `notes-${name}`);
  const command = `echo $VERSION >/data/schema; [ $VERSION = 1 ] && exec sleep 9999
    sleep 3; echo unknown column; exit 1`;
  const healthcheck = { test: "grep 1 /data/schema", interval: "1s", retries: 120 };
  notes.write(
    { app: script(command, { image, healthcheck, volumes: ["data:/data"] }) },
    { volumes: { data: {} } },
  );
  await notes.ok("up", "-d");
  await publish(cluster, image, 2);

  await failUpdateAndUndo(page, { project: `notes-${name}`, log: "unknown column" });
  expect(await notes.ok("exec", "-T", "app", "cat", "/data/schema")).toContain("1");
  await notes.ok("down");
}

const expose = (via: string) =>
  cluster.ok("dashboard", "expose", `${HOST}:${browserPort}`, "--via", via);

/** Sends a request through the proxy from another host, and returns the status. */
async function statusOf(path: string, headers = {}, ...more: string[]): Promise<number> {
  const { stdout } = await cluster.onClient(
    ...["curl", "-skm10", "--http1.1", "-o/dev/null", "-w%{http_code}", ...more],
    "--connect-to",
    `::${cluster.machines[0].ip}:443`,
    ...Object.entries(headers).map(([name, value]) => `-H${name}: ${value}`),
    `https://${HOST}:${browserPort}${path}`,
  );
  return Number(stdout);
}

const untilStatus = (status: number) =>
  waitFor(`status ${status} from the proxy`, async () => (await statusOf("/ui/")) === status);

async function expectOnlyOwnOrigin() {
  const { token } = await cluster.api.createToken({ name: "origins", role: "read" });
  const upgrade = {
    Connection: "Upgrade",
    Upgrade: "websocket",
    "Sec-WebSocket-Version": "13",
    "Sec-WebSocket-Key": "AAAAAAAAAAAAAAAAAAAAAA==",
  };
  const own = `https://${HOST}:${browserPort}`;
  const bearer = { Authorization: `Bearer ${token}` };
  expect(await statusOf("/flotilla/v1/whoami", { Origin: own, ...bearer })).toBe(200);
  expect(await statusOf("/flotilla/v1/whoami", { Origin: own })).toBe(403);
  expect(await statusOf("/flotilla/v1/whoami")).toBe(401);
  for (const origin of ["https://other.test", `https://${HOST}:1`, "null"]) {
    const foreign = { Origin: origin, "X-Forwarded-Host": origin.replace("https://", "") };
    expect(await statusOf("/flotilla/v1/whoami", { ...foreign, ...bearer }), origin).toBe(403);
    expect(await statusOf("/ui/shell", { ...foreign, ...upgrade }), origin).toBe(403);
  }
  expect(await statusOf("/ui/shell", upgrade)).toBe(403);
}

async function useDashboard(name: string) {
  await untilStatus(200);
  const page = await logIn();
  for (const step of STEPS) await step(page, name);
  await expectOnlyOwnOrigin();
}

const canRun = CHROMIUM !== undefined && canRunNetworkCluster && canRunImages && hasProxies;

// The cases build on each other.
describe.runIf(canRun)("the dashboard behind the user's own proxy", { timeout: 600_000 }, () => {
  let directory: string;
  let upstream: string;

  beforeAll(async () => {
    const flags = ["--machine-ttl=10", `--insecure-registries=${REGISTRY}`];
    cluster = await startNetworkCluster({ machines: 1, flags });
    registry = await startRegistry(cluster);
    await cluster.loadBusybox();
    directory = join(cluster.root, "conf");
    makeCertificate(directory);
    shop = testProject(cluster, "shop");
    shop.write({ web: { ...IDLE, restart: "always" } });
    await shop.ok("up", "-d");
    proxy = testProject(cluster, "proxy");

    [browserPort] = await freePorts(1);
    stopRelay = await relayPort(browserPort, cluster.client, [`${cluster.machines[0].ip}:443`]);
    browser = await launchBrowser();
  }, 600_000);

  afterAll(async () => {
    await browser?.close();
    stopRelay?.();
    await registry?.stop();
    await cluster?.[Symbol.asyncDispose]();
  });

  it("works behind Caddy on the host, which verifies the API's certificate", async () => {
    const { program, config, configure } = PROXIES.caddy;
    const file = join(directory, config);
    writeFileSync(file, configure({ printed: await expose("external"), directory }));
    const [command, ...enter] = cluster.machines[0].host.enter;
    const caddy = new RealProcess({
      command,
      args: [...enter, program, "run", "--config", file],
      env: { XDG_CONFIG_HOME: directory, XDG_DATA_HOME: directory },
      log: join(cluster.root, "caddy.log"),
    });
    onTestFinished(() => caddy.stop());
    await useDashboard("host");
    expect((await cluster.machines[0].exec("ss", "-ltn")).stdout).not.toContain(":580 ");
  });

  it.each(Object.keys(PROXIES))("works behind a container of %s", async (name) => {
    const { program, config, command, configure } = PROXIES[name];
    const programs = assemblePrograms(join(cluster.root, name), { [name]: program });
    const settings = {
      restart: "always",
      ports: ["443:443"],
      volumes: [...programs, `${directory}:/conf:ro`],
    };
    // As for most users, the proxy runs before the command. Its new settings then re-create it.
    const network = { networks: { default: { ipam: { config: [{ subnet: "172.30.0.0/24" }] } } } };
    proxy.write({ front: script("exec sleep 9999", settings), other: IDLE }, network);
    await proxy.ok("down");
    await proxy.ok("up", "-d");
    const printed = await expose("proxy/front");
    upstream = upstreamIn(printed);
    writeFileSync(join(directory, config), configure({ printed, directory: "/conf" }));
    proxy.write({ front: script(`exec ${command}`, settings), other: IDLE }, network);
    await proxy.ok("up", "-d");

    await useDashboard(name);
  });

  it("lets no other container or host in, and opens nothing else to the proxy", async () => {
    const [server] = cluster.machines;
    async function fetchFrom(project, service: string, url: string): Promise<string> {
      const wget = `timeout 20 wget -qO- ${url}/ui/ 2>&1`;
      return (await project.run("exec", "-T", service, "sh", "-c", wget)).stdout;
    }
    expect(await fetchFrom(proxy, "front", upstream)).toContain("<html");
    expect(await fetchFrom(proxy, "other", upstream)).toContain("error getting response");
    expect(await fetchFrom(shop, "web", upstream)).toContain("error getting response");
    expect((await server.exec("curl", "-sm5", upstream)).code).not.toBe(0);
    expect((await cluster.onClient("curl", "-sm5", `http://${server.ip}:580/`)).code).toBe(7);
    const api = server.addresses.api.replace("https:", "http:");
    expect(await fetchFrom(proxy, "front", api)).toContain("Connection refused");
  });

  it("lets only admins name or remove the proxy", async () => {
    const body = JSON.stringify({ host: `${HOST}:${browserPort}`, via: "proxy/front" });
    const send = async (rights: object, method: string, path = "/flotilla/v1/dashboard") => {
      const { token } = await cluster.api.createToken({ name: "role", ...rights });
      const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json" };
      return statusOf(path, headers, `-X${method}`, ...(method === "PUT" ? ["-d", body] : []));
    };
    for (const rights of [
      { role: "read" },
      { role: "read", project: "shop" },
      { role: "deploy" },
      { role: "deploy", project: "proxy" },
    ]) {
      expect(await send(rights, "GET")).toBe(200);
      expect(await send(rights, "PUT")).toBe(403);
      expect(await send(rights, "DELETE")).toBe(403);
      expect(await send(rights, "GET", "/flotilla/v1/local/ingress/ports")).toBe(403);
    }
    expect(await send({ role: "admin" }, "PUT")).toBe(200);
    expect(await send({ role: "admin" }, "GET", "/flotilla/v1/local/ingress/ports")).toBe(403);
  });

  it("survives a restart of the daemon and a reboot, and ends with unexpose", async () => {
    await cluster.machines[0].restartDaemon();
    await untilStatus(200);
    await cluster.powerOff();
    await cluster.powerOn();
    await untilStatus(200);
    await logIn();

    expect(await cluster.ok("dashboard", "unexpose")).toContain("revoked all login links");
    await untilStatus(502);
    expect((await cluster.machines[0].exec("ss", "-ltn")).stdout).not.toContain(":580 ");
  });
});
