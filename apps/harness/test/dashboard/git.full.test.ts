import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { CHROMIUM, launchBrowser, startDashboard } from "../../src/dashboard/browser.js";
import { script } from "../compose/test-project.js";
import { canServeGit, checked, Forge, type Repository, settled } from "../git/servers.js";
import { grant } from "../git/site.js";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { defectsOf, openPage, visit } from "./pages.js";

const MARKUP = "<img src=x onerror=alert(1)>";
const DEVICES = [
  ["phone", { viewport: { width: 380, height: 700 }, hasTouch: true }],
  ["desktop", {}],
];

const service = (more = {}) =>
  script("exec sleep 9999", { deploy: { update_config: { monitor: "0s" } }, ...more });
const files = (services: object) => ({ "apps/shop/compose.yaml": { services } });

const canRun = CHROMIUM !== undefined && canRunNetworkCluster && canServeGit;

describe.runIf(canRun)("the page of a project that follows Git", { timeout: 300_000 }, () => {
  let cluster: NetworkCluster;
  let forge: Forge;
  let repository: Repository;
  let browser: Awaited<ReturnType<typeof launchBrowser>>;
  let dashboard: Awaited<ReturnType<typeof startDashboard>>;
  let first: string;

  async function cardOf(project: string, device = {}) {
    const page = await openPage(browser, dashboard.url, device);
    await visit(page, `projects/${project}`);
    const card = page.getByRole("article", { name: "Git" });
    await card.waitFor();
    return { page, card };
  }

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1, flags: ["--ingress=false"] });
    await cluster.loadBusybox();
    forge = await Forge.start(cluster.root, cluster.client);
    repository = forge.repository("public/home");
    first = repository.push(files({ web: service(), old: service() }), `Add the shop ${MARKUP}`);
    await grant(cluster, "shop");
    const settings = { ca: forge.ca, directory: "apps/shop", intervalMs: 86_400_000 };
    await cluster.api.git.follow("shop", { url: repository.httpsUrl, ...settings });
    await settled(cluster.api, "shop", first);

    browser = await launchBrowser();
    dashboard = await startDashboard(join(cluster.root, "dashboard.log"), {
      FLOTILLA_ENDPOINT: `unix://${cluster.machines[0].data}/api.sock`,
    });
  }, 600_000);
  afterAll(async () => {
    await browser?.close();
    await dashboard?.command.stop();
    await forge?.stop();
    await cluster?.[Symbol.asyncDispose]();
  });

  it.each(DEVICES)(
    "shows the deployed commit and links to its file on a %s",
    async (name, device) => {
      const { page, card } = await cardOf("shop", device);
      await card.getByText("up to date").waitFor();
      expect(await card.textContent()).toContain(`${first.slice(0, 8)} Add the shop ${MARKUP}`);
      expect(await card.textContent()).not.toContain("Newest commit");
      const link = card.getByRole("link", { name: "Edit apps/shop/compose.yaml" });
      expect(await link.getAttribute("href")).toBe(
        repository.httpsUrl.replace(/\.git$/, "/_edit/main/apps/shop/compose.yaml"),
      );
      expect(await defectsOf(page, `git current ${name}`)).toEqual([]);
    },
  );

  it.each(DEVICES)("says why the newest commit waits on a %s", async (name, device) => {
    const newest = repository.push(files({ web: service() }), `Drop ${"old".repeat(40)}`);
    await checked(cluster.api, "shop");
    const { page, card } = await cardOf("shop", device);
    const text = await card.textContent();
    expect(text).toMatch(
      new RegExp(`Deployed commit${first.slice(0, 8)}.*Newest commit${newest.slice(0, 8)}`),
    );
    expect(text).toMatch(/would remove old.*flotilla git accept shop/);
    expect(await defectsOf(page, `git waiting ${name}`)).toEqual([]);
  });

  it("checks now, and shows a failure's text as text", async () => {
    const { page, card } = await cardOf("shop");
    repository.push(files({ web: service({ [MARKUP]: 1 }), old: service() }), "Break it");
    await card.getByRole("button", { name: "Check now" }).click();
    await card.getByRole("status").getByText(MARKUP).waitFor();
    expect(await defectsOf(page, "git failed")).toEqual([]);

    repository.push(files({ web: service({ environment: { V: "2" } }), old: service() }), "Fix it");
    await card.getByRole("button", { name: "Check now" }).click();
    await card.getByText("up to date").waitFor();
    expect(await card.textContent()).toMatch(/Deployed commit\w{8} Fix it/);
  });

  it("offers no check while following is paused", async () => {
    await cluster.api.git.pause("shop");
    const { card } = await cardOf("shop");
    await card.getByText("flotilla git resume shop").waitFor();
    expect(await card.getByRole("button").count()).toBe(0);
  });

  it.each(DEVICES)(
    "gives the deploy key of a project without a commit on a %s",
    async (name, device) => {
      const { deployKey } = await cluster.api.git.follow("blog", { url: repository.sshUrl });
      await settled(cluster.api, "blog");
      const { page, card } = await cardOf("blog", device);
      await card.getByText(deployKey).waitFor();
      expect(await card.getByRole("link").count()).toBe(0);
      expect(await page.getByText("flotilla compose").count()).toBe(0);
      expect(await defectsOf(page, `git key ${name}`)).toEqual([]);
    },
  );
});
