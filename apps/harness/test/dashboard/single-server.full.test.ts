import { readFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { CHROMIUM, launchBrowser, startDashboard } from "../../src/dashboard/browser.js";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { canRunImages } from "../images/support.js";
import { type NetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { defectsOf, openPage, visit } from "./pages.js";

const PHONE = { viewport: { width: 390, height: 800 } };
const WAIT = "exec sleep 9999";
const canRun = CHROMIUM !== undefined && canRunImages;

describe.runIf(canRun)("the dashboard of a single server", { timeout: 300_000 }, () => {
  let cluster: NetworkCluster;
  let browser: Awaited<ReturnType<typeof launchBrowser>>;
  let dashboard: Awaited<ReturnType<typeof startDashboard>>;

  async function open(path, options?) {
    const page = await openPage(browser, dashboard.url, options);
    await visit(page, path);
    return page;
  }
  const button = (page, name) => page.getByRole("button", { name, exact: true });

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
    await cluster.machines[0].exec("sh", "-c", "mount -t tmpfs tmpfs /mnt; mkdir /mnt/files");
    const ports = ["8081:81", "8082:82", "8083:83", "8084:84"];
    const services = {
      db: script(WAIT, { ports: ["5432:5432"], volumes: ["/mnt/files:/a", "./data:/b"] }),
      web: script(`printf '%03000d needle\\n' 0; ${WAIT}`, { ports }),
      worker: script(`echo job done; ${WAIT}`, { deploy: { replicas: 2 } }),
    };
    await shellProject(cluster, "shop", { services }, { "data/a": "" }).ok(
      "flotilla compose up -d",
    );
    browser = await launchBrowser();
    dashboard = await startDashboard(join(cluster.root, "dashboard.log"), {
      FLOTILLA_ENDPOINT: `unix://${cluster.machines[0].data}/api.sock`,
    });
  }, 600_000);

  afterAll(async () => {
    await browser?.close();
    await dashboard?.command.stop();
    await cluster?.[Symbol.asyncDispose]();
  });

  it("links to no database, and shows all addresses on request", async () => {
    const page = await open("projects", PHONE);
    await button(page, "and 2 more").waitFor();
    expect(await defectsOf(page, "many links on a phone")).toEqual([]);
    await button(page, "and 2 more").click();
    await page.getByText(/:5432$/).waitFor();
    expect(await page.locator(".links a").count()).toBe(4);
  });

  it("searches and downloads the logs of a removed replica, and shows a late match", async () => {
    await cluster.ok("compose", "-p", "shop", "scale", "worker=1");
    const page = await open("projects/shop/logs?q=job+done");
    await page.getByText("2 matching lines in the whole log.").waitFor();
    await page.getByRole("log").getByText("shop-worker-2").waitFor();
    const [file] = await Promise.all([
      page.waitForEvent("download"),
      button(page, "Download").click(),
    ]);
    expect(readFileSync(await file.path(), "utf8")).toContain("Z shop-worker-2 | job done\n");

    await page.getByRole("searchbox").fill("needle");
    await page
      .getByRole("log")
      .getByText(/^…0+ needle$/)
      .waitFor();
  });

  it("counts a service that has exited, and keeps the output of a loop with code 0", async () => {
    const services = {
      db: script(WAIT),
      loop: script("sleep 1; echo usage: loop FILE; sleep 1", { restart: "always" }),
      web: script("sleep 3", { restart: "no" }),
    };
    await shellProject(cluster, "blog", { services }).run("flotilla compose up -d");
    const page = await open("projects/blog");
    await page.getByText("1/2 running, 1 exited").waitFor();
    const output = page.getByRole("article", { name: "Error of blog-loop-1" }).getByText("usage:");
    await output.waitFor();

    const restarts = async () => (await cluster.api.unit("blog-loop@1.service")).states[0].restarts;
    const before = await restarts();
    const counts = new Set();
    await waitFor("two restarts", async () => {
      counts.add(await output.count());
      return (await restarts()) >= before + 2;
    });
    expect([...counts]).toEqual([1]);
    expect(await defectsOf(page, "loop with code 0")).toEqual([]);
  });

  it("mentions no cluster, manager, unit or generated volume", async () => {
    const page = await open("projects");
    const lists =
      "projects updates backups server units images volumes secrets alerts events audit";
    const tabs = (path, names) => names.split(" ").map((name) => `${path}/${name}`);
    const paths = [
      ...lists.split(" "),
      ...tabs("projects/shop", "summary logs shell files deployments revisions events audit"),
      ...tabs("units/shop-db@.service", "summary events"),
      ...tabs("units/blog-loop@1.service", "summary logs"),
    ];
    const jargon = /\b(cluster|manager|unit|scheduler|quorum)s?\b|\.bind\.|@\d*\.service/i;
    const found = [];
    async function check(place) {
      const lines = (await page.locator("body").innerText()).split("\n");
      found.push(...lines.filter((line) => jargon.test(line)).map((line) => `${place}: ${line}`));
    }
    for (const path of paths) {
      await visit(page, path);
      await check(path);
    }
    await visit(page, "units/shop-worker@.service");
    await button(page, "Scale worker").click();
    await page.getByRole("spinbutton").fill("3");
    await page.getByText("Create shop-worker-3").waitFor();
    await check("scale");
    expect(found).toEqual([]);
  });

  it("keeps a dialog open after a double click, and closes it with its page", async () => {
    const page = await open("projects");
    await visit(page, "projects/shop");
    const dialog = page.getByRole("dialog");
    await page.route(/\/deployments\/shop\/[0-9a-f]{32}/, () => {});
    await button(page, "Restart shop").click();
    await button(dialog, "Restart").click();
    await button(dialog, "Close").dispatchEvent("click", { detail: 2 });
    await dialog.getByText("continues if you close this").waitFor();
    await page.goBack();
    await dialog.waitFor({ state: "detached" });

    await button(page, "Restart shop").click();
    await dialog.waitFor();
    await button(page, "Log out").dispatchEvent("click");
    await page.getByLabel("API token").fill(dashboard.url.split("=")[1]);
    await button(page, "Log in").click();
    await page.getByRole("heading", { name: "Projects" }).waitFor();
    expect(await dialog.count()).toBe(0);
  });

  it("plans again once the network is back", async () => {
    const page = await open("projects/shop");
    await page.route("**/flotilla/v1/**", (route) => route.abort());
    await page.getByText("Disconnected").waitFor();
    await button(page, "Stop shop").click();
    const dialog = page.getByRole("dialog");
    expect(await dialog.getByRole("alert").innerText()).not.toContain("may have been made");
    await page.unrouteAll();
    await dialog.locator("[type=submit]:enabled").waitFor({ timeout: 50_000 });
  });

  it("shows the dated events of a quiet project after a flood of others", async () => {
    const content = "[Service]\nExecStart=/bin/true\n";
    for (let i = 0; i < 1_100; i++) {
      await cluster.api.put("busy@.service", { content, desired: "inactive" });
      await cluster.api.destroy("busy@.service");
    }
    const page = await open("projects/shop/events", PHONE);
    const row = page.getByRole("row").filter({ hasText: "shop-db-1 started" });
    expect(await row.locator("time").innerText()).toMatch(/^\w{3} \d+, \d\d:\d\d:\d\d$/);
    expect(await defectsOf(page, "events on a phone")).toEqual([]);
  });

  it("says that flotilla dashboard has ended", async () => {
    const page = await open("projects", PHONE);
    await dashboard.command.stop();
    await page.getByRole("alert").getByText("flotilla dashboard has ended").waitFor();
    expect(await defectsOf(page, "command ended")).toEqual([]);
  });
});
