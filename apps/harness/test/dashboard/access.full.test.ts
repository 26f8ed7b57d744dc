import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { createClient } from "@flotilla/client";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { CHROMIUM, launchBrowser, startDashboard } from "../../src/dashboard/browser.js";
import { freePorts, waitFor } from "../../src/index.js";
import { loadBusybox } from "../images/assemble.js";
import { canRunImages } from "../images/support.js";
import { canRunIngress } from "../ingress/pebble.js";
import { type Machine, Site } from "../membership/machines.js";
import { actionsOf, defectsOf, openPage, visit } from "./pages.js";

const IMAGE = "localhost/busybox:1";
const HOST = "flotilla.test";
const MARKUP = "<img src=x onerror=alert(1)>";
const SAFARI =
  "Mozilla/5.0 (iPhone; CPU iPhone OS 18_1 like Mac OS X) AppleWebKit/605.1.15 Version/18.1 Safari/604.1";
const PHONE = { viewport: { width: 380, height: 800 }, hasTouch: true, colorScheme: "dark" };

const container = (project) => `[Container]
Image=${IMAGE}
Exec=sleep 9999
Network=none
StopSignal=KILL
[X-Compose]
Project=${project}
Service=web
`;

const canRun = CHROMIUM !== undefined && canRunIngress && canRunImages;

// The cases build on each other. Caddy and a container run on the worker, and the API on the manager.
describe.runIf(canRun)("access to the dashboard", { timeout: 600_000 }, () => {
  let site: Site;
  let manager: Machine;
  let worker: Machine;
  let browser: Awaited<ReturnType<typeof launchBrowser>>;
  let origin: string;

  const open = (url, options = {}) =>
    openPage(browser, url, { ignoreHTTPSErrors: true, ...options });
  const clientOf = (token) => {
    const tls = { ca: readFileSync(manager.tls.caFile) };
    return createClient({ endpoints: [manager.addresses.api], token, tls });
  };
  const screenOf = (page) => page.locator(".xterm-rows");

  async function openShell(page, project) {
    await page.getByText(/^Role: /).waitFor({ state: "attached" });
    await visit(page, `units/${project}-web@.service/shell`);
    await page.getByRole("button", { name: "Open a shell in" }).click();
  }

  async function type(page, line, output) {
    await screenOf(page).getByText("#").first().waitFor();
    await page.keyboard.insertText(line);
    await page.keyboard.press("Enter");
    await screenOf(page).getByText(output).first().waitFor();
  }

  beforeAll(async () => {
    site = new Site();
    const [http, https] = await freePorts(2);
    origin = `https://${HOST}:${https}`;
    [manager, worker] = [await site.local("manager"), await site.local("worker")];
    await manager.init("--ingress=false", "--history-interval=0");
    const { token } = await manager.api.membership.createJoinToken({ role: "worker" });
    await Promise.all([
      worker.join(token, `--ingress-http=127.0.0.1:${http}`, `--ingress-https=127.0.0.1:${https}`),
      loadBusybox(manager.api, IMAGE),
    ]);
    const content = `${container("shop")}[X-Fleet]\nMachineID=${worker.id}\n`;
    await manager.api.put("shop-web@.service", { content, desired: "inactive" });
    await manager.api.put("shop-web@1.service", { desired: "launched" });
    browser = await launchBrowser();
    await manager.pidsOf("shop-web@1.service", 1);
  }, 600_000);

  afterAll(async () => {
    await browser?.close();
    await site?.[Symbol.asyncDispose]();
  });

  it("is refused while another program has the port on the only machine with ingress", async () => {
    const other = createServer().listen(Number(new URL(origin).port), "127.0.0.1");
    await once(other, "listening");
    onTestFinished(() => once(other.close(), "close"));
    await expect(manager.api.dashboard.expose({ host: HOST })).rejects.toThrow("port is in use");
  });

  it("lets a phone in by the link through Caddy, and ends its shell on revocation", async () => {
    expect(await manager.api.dashboard.info()).toEqual({});
    expect((await manager.api.ingress.info()).routes).toEqual([]);
    const printed = await manager.ok("dashboard", "expose", HOST, "--tls", "internal");
    const [, link] = /^Login link: (\S+)$/m.exec(printed);
    expect(printed).toContain(`Serving the dashboard at ${origin}/ui/\n█`);

    const page = await open(link, PHONE);
    const scripts = [];
    page.on("request", (request) => scripts.push(request.url()));
    await page.getByText("Role: admin").waitFor({ state: "attached" });
    expect(page.url()).toBe(`${origin}/ui/#/`);
    expect(scripts.join()).not.toContain("terminal");
    expect(JSON.stringify(await page.context().cookies())).not.toContain("flotilla_");
    await openShell(page, "shop");
    await type(page, "echo $(cat /etc/motd)-$((6*7))", "kept-42");
    await type(page, `printf '\\033[38;2;255;200;0m%s\\033[0m\\n' '${MARKUP}'; echo d$?`, "d0");
    const coloured = screenOf(page).locator("span[style*=color]").getByText(MARKUP);
    expect(await coloured.evaluate((one) => getComputedStyle(one).color)).toBe("rgb(255, 200, 0)");
    expect(await page.locator("img").count()).toBe(0);
    await type(page, "echo s$?; sleep 999", "s0");
    await page.getByRole("button", { name: "Ctrl-C" }).tap();
    await screenOf(page).getByText("^C").waitFor();
    await type(page, "echo status $?", "status 130");
    expect(await defectsOf(page, "shell on a phone")).toEqual([]);

    const second = await open(link, PHONE);
    await second.getByRole("alert").getByText("used already").waitFor();
    expect(await defectsOf(second, "used link")).toEqual([]);

    const [login] = await manager.api.tokens();
    expect(await manager.ok("token", "list")).toContain("dashboard login of");
    const processes = async () =>
      JSON.stringify(await manager.api.containers.processes("shop-web@1.service"));
    expect(await processes()).toContain("/bin/sh");
    await type(page, "echo busy$?; sleep 777", "busy0");
    await waitFor("the job", async () => (await processes()).includes("777"));
    await manager.ok("token", "revoke", login.id);
    await page.getByRole("alert").getByText("revoked").waitFor();
    await waitFor("the shell to end", async () => !(await processes()).includes("/bin/sh"));
    // PID 1 reaps nothing, so a job that it had inherited would still be there.
    const left = await manager.ok("exec", "shop-web@1.service", "ps", "-o", "comm");
    expect(left.match(/sleep/g)).toHaveLength(1);

    await waitFor("the audit entries", async () => {
      const trail = await manager.ok("audit");
      return /dashboard login of.*exec.*shop-web/.test(trail) && /dashboard expose/.test(trail);
    });
    const requests = JSON.stringify(await manager.api.ingress.logs({ lines: 10_000 }));
    expect(requests).toContain("/flotilla/v1/logins");
    expect(requests).not.toContain("flotilla_");
  });

  it("runs a shell through flotilla dashboard, which also prints a link", async () => {
    const { url, command } = await startDashboard(join(site.root, "dashboard.log"), manager.env);
    onTestFinished(() => command.stop());
    await waitFor("the link", () => command.output().includes(`Login link: ${origin}/ui/#login=`));
    const page = await open(url);
    await openShell(page, "shop");
    await type(page, "seq 100000; echo end$?", "end0");
    await type(page, "echo wide $(($(stty size | cut -d' ' -f2) > 80))", "wide 1");
    expect(await defectsOf(page, "shell")).toEqual([]);
    await page.setViewportSize(PHONE.viewport);
    await type(page, "until [ $(stty size | cut -d' ' -f2) -lt 60 ]; do :; done; echo n$?", "n0");
    await page.keyboard.press("Control+d");
    await page.getByRole("alert").getByText("exited with code 0").waitFor();

    await page.getByRole("button", { name: "Open a shell in" }).click();
    await type(page, "echo again$?", "again0");
    await command.stop();
    await page.getByText("The connection was closed").waitFor();
  });

  it("gives a limited user a shell in its own project only, also on a worker's port", async () => {
    await manager.api.projects.create("blog");
    await manager.api.projects.changeGrants("blog", { grant: { images: ["localhost/busybox"] } });
    const maker = await manager.api.createToken({ name: "ci", role: "deploy", project: "blog" });
    const api = clientOf(maker.token);
    await api.put("blog-web@.service", { content: container("blog"), desired: "inactive" });
    await api.put("blog-web@1.service", { desired: "launched" });
    await manager.pidsOf("blog-web@1.service", 1);

    const page = await open((await api.dashboard.createLink()).url);
    await openShell(page, "blog");
    await type(page, "echo own$?", "own0");
    const refusal = await page.evaluate(async () => {
      const socket = new WebSocket(`wss://${location.host}/ui/shell`);
      const token = localStorage.getItem("flotilla.token");
      const request = { token, unit: "shop-web@1.service", command: { argv: ["true"] } };
      socket.onopen = () => socket.send(JSON.stringify(request));
      return new Promise((resolve) => socket.addEventListener("message", (e) => resolve(e.data)));
    });
    expect([403, 404]).toContain(JSON.parse(refusal).status);

    const ofAdmin = { content: container("blog").replace("=web", "=db"), desired: "launched" };
    await manager.api.put("blog-db@1.service", ofAdmin);
    await manager.pidsOf("blog-db@1.service", 1);
    await visit(page, "projects/blog");
    await page.getByText("2/2 running").waitFor();
    expect(await page.getByRole("link", { name: /^Shell of/ }).count()).toBe(1);
    await visit(page, "projects/blog/shell");
    await page.getByText("Your access is limited to this project").waitFor();
    expect(await actionsOf(page)).not.toContain("Open a shell in blog-db-1");
    expect(await defectsOf(page, "shell of a limited user")).toEqual([]);
    await manager.api.destroy("blog-db@1.service");

    await page.getByRole("button", { name: "Log out" }).click();
    await waitFor("the login to be revoked", async () =>
      (await manager.api.tokens()).every(({ login }) => login !== "session"),
    );

    const direct = await open(`${worker.addresses.api}/#token=${maker.token}`);
    await openShell(direct, "blog");
    await type(direct, "echo direct$?", "direct0");
  });

  it("exchanges a typed token for a named login, which outlasts the browser's storage", async () => {
    const maker = await manager.api.createToken({ name: "ann", role: "read" });
    const logins = async () =>
      (await manager.api.tokens()).filter(({ name }) => name.includes('of token "ann"'));
    const page = await open(`${origin}/ui/`, { userAgent: SAFARI });
    const loggedIn = page.getByText("Role: read");
    async function typeToken(token: string) {
      await page.getByLabel("API token").fill(token);
      await page.keyboard.press("Enter");
    }

    await typeToken(`${maker.token.slice(0, -4)}oops`);
    await page.getByRole("alert").getByText("unknown, revoked or expired").waitFor();
    await typeToken(maker.token);
    await loggedIn.waitFor({ state: "attached" });
    expect(await logins()).toMatchObject([
      { name: 'dashboard login of token "ann" (Safari on iPhone)', login: "session" },
    ]);
    expect(JSON.stringify(await page.context().storageState())).not.toContain(maker.token);

    // Safari does this after a week without a visit.
    await page.evaluate(() => localStorage.clear());
    await page.reload();
    await loggedIn.waitFor({ state: "attached" });
    expect(await page.evaluate(() => document.cookie)).not.toContain("flotilla_");
    // Another port of the same name would get these.
    expect(JSON.stringify(await page.context().cookies(`https://${HOST}:1/`))).not.toContain(
      "flotilla_",
    );

    await page.getByRole("button", { name: "Log out" }).click();
    await waitFor("the login to be revoked", async () => (await logins()).length === 0);
    await page.evaluate(() => localStorage.clear());
    await page.reload();
    await page.getByLabel("API token").waitFor();
  });

  it("lets only admins change the host name, which no other route may share", async () => {
    for (const rights of [
      { role: "read" },
      { role: "deploy" },
      { role: "deploy", project: "blog" },
    ]) {
      const { dashboard } = clientOf(
        (await manager.api.createToken({ name: "x", ...rights })).token,
      );
      expect(await dashboard.info()).toEqual({ host: HOST, url: `${origin}/ui/` });
      await expect(dashboard.expose({ host: "x.test" })).rejects.toMatchObject({ status: 403 });
      await expect(dashboard.unexpose()).rejects.toMatchObject({ status: 403 });
    }
    const route = (address) => ({
      content: `[Service]\nExecStart=/bin/true\n[X-Flotilla]\nIngress=${address} 1 tls=internal\n`,
      desired: "inactive",
    });
    await expect(manager.api.put("app.service", route(`${HOST}/app`))).rejects.toThrow(
      "is the dashboard's host name",
    );
    await manager.api.put("app.service", route("app.test/app"));
    for (const [host, message] of [
      ["app.test", "cannot expose the dashboard: app.test is already served by app.service"],
      ["https://x.test/", "must be one host name"],
      ["*.x.test", "must be one host name"],
    ]) {
      await expect(manager.api.dashboard.expose({ host })).rejects.toThrow(message);
    }

    const moved = JSON.parse(await manager.ok("dashboard", "expose", "New.test", "-o", "json"));
    expect(moved).toMatchObject({ host: "new.test", link: { url: expect.stringContaining("#") } });
    expect(await manager.ok("dashboard", "unexpose")).toContain("Removed new.test, and revoked");
    expect((await manager.api.tokens()).filter(({ login }) => login)).toEqual([]);
    expect(await manager.ok("dashboard", "unexpose")).toContain("no host name");
    expect((await manager.api.ingress.info()).routes).toMatchObject([{ host: "app.test" }]);
  });
});
