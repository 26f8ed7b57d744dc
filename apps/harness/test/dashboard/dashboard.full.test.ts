import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Client } from "@flotilla/client";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { CHROMIUM, launchBrowser, startDashboard } from "../../src/dashboard/browser.js";
import { FlotillaCluster, waitFor } from "../../src/index.js";
import { act, actionsOf, defectsOf, openPage, visit } from "./pages.js";

const MARKUP = "<img src=x onerror=alert(1)>";
/** Unit names cannot contain `<`; this is its escaped form. */
const ODD_UNIT = "odd@\\x3cb\\x3e.service";

const web = (version) => `[Unit]
Description=Web server ${MARKUP}

[Service]
ExecStart=/bin/sh -c 'echo "${MARKUP}"; i=0; while :; do i=$$((i+1)); echo "${version} request $$i"; sleep 0.5; done'

[X-Flotilla]
Service=web
Port=808%i
`;

/** A Compose service as a plain process, so that the test needs no containers. */
const service = (project, name, more = "") => `[Service]
ExecStart=/bin/sleep 100000
[X-Compose]
Project=${project}
Service=${name}
${more}`;

/** A request with any headers; fetch refuses to set Host. */
function statusOf(url, headers, method = "GET") {
  return new Promise((resolve, reject) => {
    const call = request(url, { method, headers }, (response) =>
      resolve(response.resume().statusCode),
    );
    call.on("error", reject).end();
  });
}

describe.skipIf(CHROMIUM === undefined)("the dashboard (needs chromium)", () => {
  let directory: string;
  let cluster: FlotillaCluster;
  let api: Client;
  let browser: Browser;
  let dashboard: Awaited<ReturnType<typeof startDashboard>>;

  const running = async () =>
    (await api.states()).filter(
      ({ name, active }) => name.startsWith("web@") && active === "active",
    );
  const phaseIs = (phase) =>
    waitFor(
      `the rollout to be ${phase}`,
      async () => (await api.rollout("web@.service")).phase === phase,
    );

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "flotilla-dashboard-"));
    // The browser takes much of the processor: no living machine may miss its heartbeats.
    // Charts are costly to draw, and operations.full.test.ts has them.
    const flags = ["--machine-ttl=8", "--history-interval=0"];
    cluster = await FlotillaCluster.start({ directory, flags });
    api = cluster.members[0].api;
    const script = `#!/bin/sh\necho "$1" > ${directory}/opened\n`;
    writeFileSync(join(directory, "browser"), script, { mode: 0o755 });
    dashboard = await startDashboard(join(directory, "dashboard.log"), {
      FLOTILLA_ENDPOINT: cluster.members.map(({ socket }) => socket).join(","),
      BROWSER: join(directory, "browser"),
    });
    browser = await launchBrowser();
    await api.put("web@.service", { content: web("v1"), desired: "inactive" });
    await api.put("web@1.service", { desired: "launched" });
    await api.put(ODD_UNIT, {
      content: `[Unit]\nDescription=%I\n[Service]\nExecStart=/bin/sh -c 'echo "cannot open %I" >&2; exit 3'\n`,
      desired: "launched",
    });
  });

  afterAll(async () => {
    await browser?.close();
    await dashboard?.command.stop();
    await cluster?.stopAll();
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  });

  it("opens logged in, by a link that works once, and says what is wrong", async () => {
    const link = await waitFor("the browser to be started", () => {
      try {
        return readFileSync(join(directory, "opened"), "utf8").trim();
      } catch {
        return false;
      }
    });
    const page = await openPage(browser, link);
    await page.getByText("3/3 up").waitFor();
    await page.getByText("3/3 voters").waitFor();
    expect(page.url()).not.toContain("token");
    await page
      .getByRole("region", { name: "Problems" })
      .getByRole("link", { name: "odd@" })
      .click();
    await page.getByText("cannot open <b>", { exact: true }).waitFor();
    await page.getByText("code 3").waitFor();
    expect(await page.locator("main b").count()).toBe(0);

    const second = await openPage(browser, link);
    await second.getByLabel("API token").waitFor();
  });

  it("scales after showing the plan, and follows and searches logs", async () => {
    const page = await openPage(browser, dashboard.url);
    await visit(page, "units/web@.service");
    await act(page, "Scale", "web@", { amount: 3, step: "Create web@3" });
    await page.getByText("3/3 running").waitFor();
    expect(await running()).toHaveLength(3);
    await page.getByRole("table", { name: "Endpoints" }).getByText(/:8083/).waitFor();

    await page.getByRole("link", { name: "Logs", exact: true }).click();
    const log = page.getByRole("log");
    await log.getByText("web@3").first().waitFor();
    const newest = async () =>
      Math.max(
        ...(await log.getByText(/^v1 request/).allTextContents()).map((text) =>
          Number(text.slice(11)),
        ),
      );
    const seen = await newest();
    await waitFor("new lines", async () => (await newest()) > seen);
    await page.keyboard.press("/");
    await page.keyboard.type("ONERROR");
    await page.getByText(/^\d+ matching lines/).waitFor();
    expect(await log.getByText(MARKUP, { exact: true }).count()).toBe(3);
    expect(await log.getByText(/^v1 request/).count()).toBe(0);
    expect(await page.locator("img").count()).toBe(0);
    expect(page.url()).toMatch(/#\/units\/web@.service\/logs\?q=ONERROR$/);
  });

  it("searches the whole log, far above the lines that it shows", async () => {
    const script = "seq 700; echo ERROR cannot open the library; seq 3000; exec sleep 1d";
    const content = `[Service]\nExecStart=/bin/sh -c '${script}'\n`;
    await api.put("player.service", { content, desired: "launched" });
    const page = await openPage(browser, dashboard.url);
    await visit(page, "units/player.service/logs");
    const log = page.getByRole("log");
    await log.getByText("3000", { exact: true }).waitFor();
    expect(await log.locator("time").last().innerText()).toMatch(/^\w{3} \d+, \d\d:\d\d:\d\d$/);

    await page.getByRole("searchbox").fill("error");
    await log.getByText("ERROR cannot open the library").waitFor();
    await page.getByText("1 matching line in the whole log.").waitFor();
    await api.destroy("player.service");
  });

  it("promotes a canary, shows the revision's diff, and rolls back", async () => {
    const page = await openPage(browser, dashboard.url);
    await api.putRollout("web@.service", {
      content: web("v2"),
      canaries: 1,
      atOnce: 2,
      healthyMs: 0,
    });
    await visit(page, "units/web@.service/revisions");
    await act(page, "Promote", "web@", { step: /^Update and restart web@/ });
    await phaseIs("done");
    const revision = page.getByRole("region", { name: "Revision 2" });
    await revision.getByText(/^\+ExecStart.*v2 request/).waitFor();
    await revision.getByText(/^-ExecStart.*v1 request/).waitFor();
    await act(page, "Roll back", "web@", { step: "Update and restart web@1" });
    await page.getByText("Latest rollout: rolled back").waitFor();
    for (const i of [1, 2, 3]) expect((await api.unit(`web@${i}.service`)).content).toBe(web("v1"));
  });

  it("leaves the restart of several instances to the cluster", async () => {
    const page = await openPage(browser, dashboard.url);
    await visit(page, "units/web@.service");
    await act(page, "Restart", "web@", { step: "Restart web@2" });
    const { phase, units } = await api.rollingRestart("web@.service");
    expect([phase, units.map(({ restarted }) => restarted)]).toEqual(["done", [true, true, true]]);
  });

  it("stops, starts and restarts a unit, and cordons and drains a machine", async () => {
    const page = await openPage(browser, dashboard.url);
    const stateOf = async () => (await api.unit("web@1.service")).states[0];
    await visit(page, "units/web@1.service");
    await act(page, "Stop", "web@1", { step: "Stop web@1" });
    await page.getByText("stopped", { exact: true }).waitFor();
    await act(page, "Start", "web@1", { step: "Start web@1" });
    const before = await waitFor("a process", async () => (await stateOf())?.mainPid || false);
    await act(page, "Restart", "web@1", { step: "Restart web@1" });
    await waitFor("another process", async () => ![0, before].includes((await stateOf()).mainPid));

    const { machine } = await stateOf();
    const { name } = await cluster.byMachine(machine);
    await visit(page, "machines");
    await act(page, "Cordon", name, { step: "Nothing is started" });
    await act(page, "Drain", name, { step: new RegExp(`Move web@1 from ${name} to`) });
    await waitFor("web@1 to move", async () => ((await stateOf())?.machine ?? machine) !== machine);
    await act(page, "Uncordon", name, { step: /./ });
    expect((await api.machines()).map((one) => one.availability)).toEqual(Array(3).fill("active"));
  });

  it("is served by every daemon, where a token's role decides what the user can do", async () => {
    const { apiUrl } = cluster.members[1];
    const reader = await api.createToken({ name: "reader", role: "read" });
    const deployer = await api.createToken({ name: "deployer", role: "deploy" });
    await waitFor(
      "the tokens to arrive",
      async () => (await cluster.members[1].api.tokens()).length === 2,
    );
    const page = await openPage(browser, `${apiUrl}/ui`);
    const logIn = async (token) => {
      await page.getByLabel("API token").fill(token);
      await page.keyboard.press("Enter");
    };
    await logIn("wrong");
    await page.getByRole("alert").getByText("unknown, revoked or expired").waitFor();
    expect(await defectsOf(page, "login")).toEqual([]);
    await logIn(reader.token);
    await page.getByText("Role: read").waitFor();
    for (const path of ["", "machines", "units/web@.service", "units/web@1.service"]) {
      await visit(page, path);
      expect(await actionsOf(page)).toEqual([]);
      expect(await page.getByRole("link", { name: /^Shell of/ }).count()).toBe(0);
    }
    const status = await page.evaluate(async (token) => {
      const headers = { authorization: `Bearer ${token}` };
      return (await fetch("/flotilla/v1/units/web@1.service", { method: "DELETE", headers }))
        .status;
    }, reader.token);
    expect(status).toBe(403);

    await api.revokeToken(reader.id);
    await logIn(deployer.token);
    await act(page, "Restart", "web@1", { step: "Restart web@1" });
    await visit(page, "machines");
    expect(await actionsOf(page)).toEqual([]);
  });

  it("speaks Compose, and shows a limited user one project without a refused request", async () => {
    const deploy = async (project, lines) => {
      const services = Object.entries(lines).map(([name, more]) => ({
        unit: `${project}-${name}@.service`,
        content: service(project, name, more),
        instances: [`${project}-${name}@1.service`],
      }));
      const defines = { unit: Object.keys(lines).map((name) => `${project}-${name}`) };
      const request = { action: "up", services, defines, until: "launched" };
      await api.deployments.submit(project, "first-up", { request });
      const states = await Array.fromAsync(api.deployments.follow(project, "first-up"));
      expect(states.at(-1)).toMatchObject({ phase: "done" });
    };
    await deploy("blog", { db: "" });
    await deploy("shop", {
      db: "[X-Fleet]\nMachineMetadata=disk=none\n",
      api: "[X-Flotilla]\nWaitFor=shop-db@1.service started\n",
      front: "[X-Health]\nReadyExec=/bin/true\n",
    });
    const { token } = await api.createToken({ name: "ci", role: "deploy", project: "shop" });
    const { apiUrl } = cluster.members[0];
    const markup = `${apiUrl}/flotilla/v1/secrets/${encodeURIComponent(MARKUP)}`;
    expect(await statusOf(markup, { authorization: `Bearer ${token}` }, "DELETE")).toBe(403);

    const page = await openPage(browser, `${apiUrl}/ui/#token=${token}`);
    await page.getByText("Role: deploy in shop").waitFor();
    await visit(page, "projects/shop");
    await page.getByRole("row", { name: /^api .*It waits for / }).waitFor();
    await page.getByRole("link", { name: "Events", exact: true }).last().click();
    await page.getByRole("cell", { name: /^shop-front-1 became healthy on \w+$/ }).waitFor();
    await visit(page, "projects/shop/revisions");
    await page.getByRole("row", { name: /^1 latest .* the local admin compose up/ }).waitFor();
    await visit(page, "projects/shop/files");
    await page.getByText("Only an admin can see the Compose file").waitFor();
    const { target } = await api.unit("shop-front@1.service");
    const paths = ["", "projects", "units", "machines", "images", "volumes", "secrets", "events"];
    for (const path of [...paths, "units/shop-front@1.service", `machines/${target}`, "audit"]) {
      await visit(page, path);
      expect(await page.getByRole("alert").count(), path).toBe(0);
      expect(await page.locator("main").innerText(), path).not.toMatch(/blog|web@|shop-front@/);
    }
    await page
      .getByRole("row", { name: /token "ci" .* refused/ })
      .getByText(MARKUP)
      .waitFor();
    expect(await page.locator("img").count()).toBe(0);
    expect((await api.audit({ caller: "ci" })).map(({ target }) => target)).toEqual([MARKUP]);

    const search = (unit) => `${apiUrl}/flotilla/v1/units/${unit}/journal/search?text=a`;
    const bearer = { authorization: `Bearer ${token}` };
    expect(await statusOf(search("shop-front@1.service"), bearer)).toBe(200);
    expect(await statusOf(search("blog-db@1.service"), bearer)).toBe(403);
  });

  it("stops, starts and restores a project as the CLI does, and runs no scheduled job", async () => {
    const up = async (version) => {
      const wanted = (name, more) => ({
        unit: `wiki-${name}@.service`,
        content: service("wiki", name, more),
        instances: [`wiki-${name}@1.service`],
        update: { atOnce: 1, healthyMs: 0, deadlineMs: 60_000, revert: true, surge: false },
      });
      const schedule = "[Timer]\nOnCalendar=2199-01-01\nUnit=wiki-cleanup@1.service\n";
      const content = `${schedule}[X-Compose]\nProject=wiki\nService=cleanup\n`;
      const services = [
        wanted("app", `[Unit]\nDescription=${version}\n`),
        {
          ...wanted("cleanup", "[Service]\nType=oneshot\n"),
          timer: { unit: "wiki-cleanup.timer", content },
        },
      ];
      await api.deployments.submit("wiki", version, { request: { action: "up", services } });
      let last: unknown;
      for await (const info of api.deployments.follow("wiki", version)) last = info;
      expect(last).toMatchObject({ phase: "done" });
    };
    const desired = () =>
      Promise.all(
        ["app@1.service", "cleanup.timer", "cleanup@1.service"].map(
          async (name) => (await api.unit(`wiki-${name}`)).desired === "launched",
        ),
      );
    await up("version-1");
    await up("version-2");
    const page = await openPage(browser, dashboard.url);
    await visit(page, "projects/wiki");
    await act(page, "Stop", "wiki", { step: "Suspend the schedule of cleanup" });
    expect(await desired()).toEqual([false, false, false]);
    await act(page, "Start", "wiki", { step: "Start wiki-app-1" });
    expect(await desired()).toEqual([true, true, false]);
    await visit(page, "units/wiki-cleanup@1.service");
    await page.getByRole("region", { name: "Runs" }).getByText("Next run:").waitFor();
    await act(page, "Stop", "cleanup", { step: "Suspend the schedule of cleanup" });
    await act(page, "Start", "cleanup", { step: "Resume the schedule of cleanup" });
    expect(await desired()).toEqual([true, true, false]);
    await visit(page, "projects/wiki/revisions");
    await act(page, "Restore", "revision 1 of wiki", { step: "Replace wiki-app-1" });
    expect((await api.unit("wiki-app@1.service")).content).toContain("version-1");
  });

  it("refuses other sites and callers without the link", async () => {
    const { origin, hash } = new URL(dashboard.url);
    const units = `${origin}/flotilla/v1/units`;
    const authorization = `Bearer ${hash.slice("#token=".length)}`;
    expect(await statusOf(units, { authorization, origin })).toBe(200);
    expect(await statusOf(units, {})).toBe(401);
    expect(await statusOf(units, { authorization, origin: "http://127.0.0.1:1" })).toBe(403);
    expect(await statusOf(units, { authorization, host: "rebound.test:80" })).toBe(403);

    const { apiUrl } = cluster.members[0];
    const { token } = await api.createToken({ name: "page", role: "read" });
    const bearer = { authorization: `Bearer ${token}` };
    const direct = `${apiUrl}/flotilla/v1/units`;
    expect(await statusOf(direct, { ...bearer, origin: apiUrl })).toBe(200);
    expect(await statusOf(direct, { ...bearer, origin: "http://127.0.0.1:1" })).toBe(403);
    expect(await statusOf(direct, { ...bearer, origin: "null" })).toBe(403);
    // Without a token, a browser could add its user's certificate.
    expect(await statusOf(direct, { origin: apiUrl })).toBe(403);
    expect(await statusOf(`${apiUrl}/ui/%2e%2e%2findex.js`, {})).toBe(404);
    const { headers } = await fetch(`${apiUrl}/ui/`);
    expect(headers.get("content-security-policy")).toMatch(
      /^default-src 'none'; script-src 'self';/,
    );
  });

  it.each([
    ["light", 1280],
    ["dark", 380],
  ])(
    "has no serious accessibility violation in the %s theme at %i pixels",
    async (colorScheme, width) => {
      await api.secrets.set("secret", "db-password", "hunter2");
      const page = await openPage(browser, dashboard.url, {
        colorScheme,
        viewport: { width, height: 800 },
      });
      const lists = [
        "",
        "projects",
        "projects/shop",
        "units",
        "machines",
        `machines/${cluster.members[0].name}`,
        "images",
        "volumes",
        "secrets",
        "audit",
        "events",
      ];
      const tabs = ["logs", "file", "revisions", "summary"].map(
        (tab) => `units/web@.service/${tab}`,
      );
      const defects = [];
      for (const path of [
        ...lists,
        "units/gone.service",
        `units/${encodeURIComponent(ODD_UNIT)}`,
        ...tabs,
      ]) {
        await visit(page, path);
        defects.push(...(await defectsOf(page, `${colorScheme} ${width} ${path}`)));
      }
      await page.getByRole("button", { name: "Stop web@" }).click();
      await page.getByRole("list", { name: "Plan" }).waitFor();
      defects.push(...(await defectsOf(page, `${colorScheme} ${width} dialog`)));
      expect(defects).toEqual([]);
    },
  );

  it("shows a failover as it happens, then the loss of quorum and of the connection", async () => {
    const page = await openPage(browser, dashboard.url);
    await waitFor("three instances", async () => (await running()).length === 3);
    const { target } = await api.unit("web@2.service");
    const victim = await cluster.byMachine(target);
    const card = page.getByRole("article", { name: victim.name, exact: true });
    await card.getByRole("link", { name: "web@2" }).waitFor();

    await victim.kill();
    await card.getByText("down", { exact: true }).waitFor();
    await page.getByText("2/3 voters").waitFor();
    await page.getByRole("region", { name: "Problems" }).getByText(victim.name).first().waitFor();
    const moved = page.getByRole("link", { name: "web@2", exact: true });
    await page.getByRole("article").filter({ hasText: "Memory", has: moved }).waitFor();
    expect(await card.getByRole("link", { name: "web@2" }).count()).toBe(0);
    expect(await defectsOf(page, "failover")).toEqual([]);

    await cluster.other().kill();
    await page.getByText("No quorum", { exact: true }).waitFor();
    await page.getByText("1/3 up").waitFor();
    expect(await defectsOf(page, "no quorum")).toEqual([]);
    await cluster.other().kill();
    await page.getByRole("alert").getByText("Disconnected").waitFor();
    expect(await defectsOf(page, "disconnected")).toEqual([]);
  });
});
