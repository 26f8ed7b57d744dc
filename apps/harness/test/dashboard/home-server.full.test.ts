import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { CHROMIUM, launchBrowser, startDashboard } from "../../src/dashboard/browser.js";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { writeFolder } from "../folders/support.js";
import { BUSYBOX, canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { defectsOf, openPage, visit } from "./pages.js";

const MARKUP = "<img src=x onerror=alert(1)>";
const PHONE = { viewport: { width: 380, height: 700 }, hasTouch: true };
const CLUSTER_WORDS = /voter|quorum|cordon|drain|placement/i;
const UNIT_WORDS = /-pod|@\d|\.service|\.bind\.|compose\.\w+\./;

const photos = (workers) => `# The family's photos ${MARKUP}
name: photos
services:
  server:
    image: ${BUSYBOX}
    command: sleep 9999
    stop_grace_period: 100ms
    environment:
      WORKERS: ${workers}
      DB_PASSWORD: \${DB_PASSWORD}
    ports: ["${2282 + workers}:80"]
    volumes: ["./library:/library"]
    secrets: [api_token]
    labels:
      traefik.http.routers.photos.rule: Host(\`photos.\${DOMAIN}\`)
      traefik.http.routers.photos.tls.certresolver: acme
secrets:
  api_token:
    file: token.txt
`;

const media = {
  services: {
    vpn: script("exec sleep 9999", { ports: ["9091:9091"] }),
    client: script("exec sleep 9999", { network_mode: "service:vpn" }),
    player: script("exec sleep 9999", { container_name: "jellyfin" }),
  },
};

/** `app` works until the file /broken exists. From then on, each run lasts a few seconds. */
const wiki = {
  services: {
    app: script(
      `echo booting; sleep 4; until [ -e /data/broken ]; do sleep 0.2; done; echo 'FATAL: no database ${MARKUP}'; exit 3`,
      { restart: "always", volumes: ["data:/data"] },
    ),
    cache: script("exec sleep 9999"),
  },
  volumes: { data: {} },
};

const canRun = CHROMIUM !== undefined && canRunNetworkCluster;

describe.runIf(canRun)("the dashboard of a home server", { timeout: 300_000 }, () => {
  let cluster: Awaited<ReturnType<typeof startNetworkCluster>>;
  let browser: Awaited<ReturnType<typeof launchBrowser>>;
  let dashboard: Awaited<ReturnType<typeof startDashboard>>;

  const row = (page, name) => page.getByRole("row").filter({ hasText: name });

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
    const files = {
      ".env": "DOMAIN=home.test\nDB_PASSWORD=from-the-env-file\n",
      "token.txt": "from-the-secret-file",
      "library/a.jpg": "",
    };
    const first = shellProject(cluster, "photos", {}, files);
    for (const workers of [1, 2]) {
      writeFileSync(join(first.directory, "compose.yaml"), photos(workers));
      await first.ok("flotilla compose up -d");
    }
    await shellProject(cluster, "media", media).ok("flotilla compose up -d");
    const old = shellProject(cluster, "old", { services: { app: script("exec sleep 9999") } });
    await old.ok("flotilla compose up -d; flotilla compose down");
    const last = shellProject(cluster, "wiki", wiki);
    await last.ok("flotilla compose up -d; flotilla compose exec -T app touch /data/broken");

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

  it.each([
    ["phone", PHONE],
    ["desktop", {}],
  ])(
    "leads from the login to a crashing service's error in one tap on a %s",
    async (name, device) => {
      const { origin, hash } = new URL(dashboard.url);
      const page = await openPage(browser, `${origin}/ui/`, device);
      await page.getByLabel("API token").fill(hash.slice("#token=".length));
      await page.keyboard.press("Enter");
      const reason = page.getByRole("link", { name: /^wiki-app-1 .*exited with code 3/ });
      await reason.waitFor();

      // The project is red even while the next run of its container is up.
      const isUp = async () => (await cluster.api.unit("wiki-app@1.service")).states[0].mainPid > 0;
      await waitFor("a run between two crashes", isUp);
      await page.reload();
      await row(page, "wiki").locator(".badge.bad").getByText("1/2 running").waitFor();
      for (const project of ["wiki", "media", "photos"]) {
        const box = await page
          .getByRole("link", { name: project, exact: true })
          .first()
          .boundingBox();
        expect(box.y + box.height, project).toBeLessThan(page.viewportSize().height);
      }
      await page.getByText("Loading…").first().waitFor({ state: "detached" });
      expect(await defectsOf(page, `home ${name} overview`)).toEqual([]);

      await reason.click();
      const error = page.getByRole("article", { name: "Error of wiki-app-1" });
      await error.getByText(`FATAL: no database ${MARKUP}`).waitFor();
      expect((await error.boundingBox()).y).toBeLessThan(page.viewportSize().height);
      expect(await defectsOf(page, `home ${name} container`)).toEqual([]);
      await visit(page, "projects/wiki");
      await error.getByText("FATAL").waitFor();
      expect(await defectsOf(page, `home ${name} project`)).toEqual([]);
      await visit(page, "projects/wiki/logs");
      await page.getByRole("log").getByText("FATAL").first().waitFor();
      expect(await page.getByRole("log").innerText()).not.toMatch(/restart job|Restart=|code=/);
      expect(await defectsOf(page, `home ${name} logs`)).toEqual([]);
      expect(await page.locator("img").count()).toBe(0);
    },
  );

  it("links to published ports and Traefik's hosts, and folds away what is down", async () => {
    const page = await openPage(browser, dashboard.url);
    const hrefs = (name) =>
      row(page, name)
        .first()
        .locator("a[target]")
        .evaluateAll((links) => links.map((link) => link.getAttribute("href")));
    const { ip } = cluster.machines[0];
    await visit(page, "projects");
    await row(page, "photos").locator("a[target]").first().waitFor();
    expect(await hrefs("photos")).toEqual(["https://photos.home.test", `http://${ip}:2284`]);
    expect(await hrefs("media")).toEqual([`http://${ip}:9091`]);
    await row(page, "media").getByText("3/3 running").waitFor();

    expect(await page.getByRole("link", { name: "old" }).count()).toBe(0);
    await page.getByText("1 project is down").click();
    await page.getByRole("link", { name: "old" }).click();
    await page.locator(".page-head").getByText("down", { exact: true }).waitFor();
  });

  it("shows the Compose file and its changes, and other files only on request", async () => {
    const page = await openPage(browser, dashboard.url, PHONE);
    await visit(page, "projects/photos/files");
    await page.getByText(`# The family's photos ${MARKUP}`).waitFor();
    expect(await page.content()).not.toMatch(/from-the-/);
    await page.getByText(".env", { exact: true }).click();
    await page.getByText("DB_PASSWORD=from-the-env-file").waitFor();
    expect(await defectsOf(page, "home files")).toEqual([]);

    await visit(page, "projects/photos/revisions");
    await page.getByText(/^- +WORKERS: 1$/).waitFor();
    await page.getByText(/^\+ +WORKERS: 2$/).waitFor();
    const terms = await page.getByRole("term").allTextContents();
    expect(terms).toEqual(["environment.WORKERS", "ports"]);
    expect(await defectsOf(page, "home revisions")).toEqual([]);
    expect(await page.locator("img").count()).toBe(0);
  });

  it("speaks neither of a cluster nor of units", async () => {
    const page = await openPage(browser, dashboard.url);
    const [{ name }] = await cluster.api.machines();
    const lists = ["", "projects", "units", "machines", "images", "volumes", "secrets", "backups"];
    const details = ["projects/media", "units/media-vpn@1.service", `machines/${name}`, "events"];
    const texts = {};
    for (const path of [...lists, ...details]) {
      await visit(page, path);
      texts[path] = await page.locator("main").innerText();
      expect.soft(await defectsOf(page, `home ${path}`)).toEqual([]);
      expect.soft(texts[path], path).not.toMatch(CLUSTER_WORDS);
      expect.soft(texts[path], path).not.toMatch(UNIT_WORDS);
    }
    expect(texts.units).toMatch(/media-client-1.*jellyfin/s);
    expect(texts.volumes).toMatch(/\/library\s+ready\s+Bind mount/);
    expect(texts.secrets).toMatch(/api_token\s+photos/);
  });

  it("shows a folder of units as a project, with its logs and actions", async () => {
    const folder = writeFolder(join(cluster.root, "notes"), {
      "editor.container": `[Container]\nImage=${BUSYBOX}\nExec=sleep 9999\nStopTimeout=1\n`,
      "indexer.service": "[Service]\nExecStart=/bin/sh -c 'echo indexing; exec sleep 9999'\n",
    });
    const { code, stderr } = await cluster.machines[0].flotilla("start", folder);
    expect(code, stderr).toBe(0);

    const page = await openPage(browser, dashboard.url);
    await page
      .getByRole("table", { name: "Projects" })
      .getByRole("link", { name: "notes" })
      .click();
    await page.getByText("Folder of units").waitFor();
    await page
      .getByRole("table", { name: "Services" })
      .getByRole("link", { name: "indexer" })
      .waitFor();
    await visit(page, "projects/notes/logs");
    await page.getByText("indexing").waitFor();

    await page.getByRole("button", { name: "Stop" }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Stop" }).click();
    await waitFor("the stop", async () => {
      const units = (await cluster.api.units()).filter(({ folder }) => folder === "notes");
      return units.every(({ desired }) => desired === "loaded");
    });
  });
});
