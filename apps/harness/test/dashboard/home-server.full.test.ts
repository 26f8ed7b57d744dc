import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { CHROMIUM, launchBrowser, startDashboard } from "../../src/dashboard/browser.js";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { writeFolder } from "../folders/support.js";
import { BUSYBOX, canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { act, defectsOf, openPage, visit } from "./pages.js";

const MARKUP = "<img src=x onerror=alert(1)>";
const PHONE = { viewport: { width: 380, height: 700 }, hasTouch: true };
const CLUSTER_WORDS = /voter|quorum|cordon|drain|placement/i;
const UNIT_WORDS = /\bunits?\b|flotilla-ingress|\*-\*|-pod|@\d|\.service|\.bind\.|compose\.\w+\./i;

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

  it("links to published ports and Traefik's hosts, and folds away what is not deployed", async () => {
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
    await page.getByText("1 project is not deployed").click();
    await page.getByRole("link", { name: "old" }).click();
    await page.locator(".page-head").getByText("not deployed", { exact: true }).waitFor();
  });

  it("has four destinations in one row on a phone, and the other pages below the last", async () => {
    const page = await openPage(browser, dashboard.url, PHONE);
    await visit(page, "");
    const links = page.getByRole("navigation", { name: "Main" }).getByRole("link");
    expect(await links.allInnerTexts()).toEqual(["Projects", "Updates", "Backups", "Server"]);
    const tops = await links.evaluateAll((all) =>
      all.map((one) => one.getBoundingClientRect().top),
    );
    expect(new Set(tops).size).toBe(1);
    expect(await page.getByRole("link", { name: "Volumes" }).count()).toBe(0);

    await links.last().tap();
    await page.getByRole("link", { name: "Volumes" }).tap();
    await page.getByRole("heading", { name: "Volumes", level: 1 }).waitFor();
    await visit(page, "machines");
    await page.getByRole("heading", { name: "n1", level: 1 }).waitFor();
  });

  it("leads from a row to logs, a shell and a restart, and lists each service once", async () => {
    const page = await openPage(browser, dashboard.url);
    const pid = async () => (await cluster.api.unit("photos-server@1.service")).states[0].mainPid;
    const before = await pid();
    await act(page, "Restart", "photos", { step: "Restart photos-server-1" });
    expect(await pid()).not.toBe(before);
    await page.getByRole("link", { name: "Logs of wiki" }).click();
    await page.getByRole("log").getByText("booting").first().waitFor();

    await visit(page, "projects/media");
    expect(await page.getByRole("table").count()).toBe(1);
    expect(await page.locator("main .primary").allInnerTexts()).toEqual(["Update"]);
    await page.getByRole("link", { name: "Shell of player" }).click();
    await page.getByRole("button", { name: "Open a shell in jellyfin" }).waitFor();
  });

  it("hides a dismissed warning until it changes, and never an error", async () => {
    const page = await openPage(browser, dashboard.url);
    const warning = {
      severity: "warning",
      code: "disk-full",
      where: "n1",
      what: "9% free",
      hint: "",
    };
    const error = { ...warning, severity: "error", code: "no-engine", what: "no engine" };
    const report = async (...findings) => {
      const json = { findings, machinesChecked: 1 };
      await page.route(/\/v1\/doctor\b/, (route) => route.fulfill({ json }));
      await page.reload();
      await page.getByText("no engine").waitFor();
      return page.getByText(/% free/).count();
    };
    const dismiss = page.getByRole("button", { name: "Dismiss until it changes" });

    expect(await report(warning, error)).toBe(1);
    expect(await dismiss.count()).toBe(1);
    await dismiss.click();
    expect(await report(warning, error)).toBe(0);
    await page.getByRole("button", { name: "Show 1 dismissed warning" }).click();
    await dismiss.click();
    expect(await report({ ...warning, what: "5% free" }, error)).toBe(1);

    // A warning that has gone and returns is news too.
    await dismiss.click();
    await report(error);
    expect(await report({ ...warning, what: "5% free" }, error)).toBe(1);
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
    await cluster.ok("dashboard", "expose", "flotilla.test", "--tls", "internal");
    const page = await openPage(browser, dashboard.url);
    await visit(page, "units");
    await page.getByRole("link", { name: "Ingress proxy", exact: true }).waitFor();
    const [{ name }] = await cluster.api.machines();
    const lists = ["", "projects", "units", "machines", "images", "volumes", "secrets", "backups"];
    const details = ["projects/media", "units/media-vpn@1.service", `machines/${name}`, "events"];
    const texts = {};
    for (const path of [...lists, ...details]) {
      await visit(page, path);
      // The command in a hint must name what it acts on.
      texts[path] = (await page.locator("body").innerText()).replaceAll(/^Hint: .*/gm, "");
      expect.soft(await defectsOf(page, `home ${path}`)).toEqual([]);
      expect.soft(texts[path], path).not.toMatch(CLUSTER_WORDS);
      expect.soft(texts[path], path).not.toMatch(UNIT_WORDS);
    }
    expect(texts.units).toMatch(/media-client-1.*jellyfin/s);
    expect(texts.volumes).toMatch(/\/library\s+ready\s+Bind mount/);
    expect(texts.secrets).toMatch(/api_token\s+photos/);
  });

  it("adds a second writer only once that is accepted, and no second named container", async () => {
    const page = await openPage(browser, dashboard.url);
    const dialog = page.getByRole("dialog");
    const confirm = dialog.getByRole("button", { name: "Scale", exact: true });
    const answer = dialog.getByRole("checkbox", { name: /^Can lose data: several .* Hint: keep/ });
    const scale = async (template) => {
      await visit(page, `units/${template}@.service`);
      await page.getByRole("button", { name: /^Scale / }).click();
      await dialog.getByRole("spinbutton").fill("2");
    };
    await scale("media-player");
    await dialog.getByText("only one can have the name jellyfin").waitFor();
    expect(await confirm.isDisabled()).toBe(true);
    await dialog.getByRole("button", { name: "Cancel" }).click();

    // An answer applies to one count.
    await scale("wiki-app");
    await answer.check();
    await dialog.getByRole("spinbutton").fill("3");
    await dialog.getByText("Create wiki-app-3").waitFor();
    expect([await answer.isChecked(), await confirm.isDisabled()]).toEqual([false, true]);
    expect(await defectsOf(page, "consequences")).toEqual([]);
    await dialog.getByRole("button", { name: "Cancel" }).click();

    // If the plan lacks a consequence, the cluster's refusal brings it.
    const accepted = [];
    await page.route(/\/scale\?/, (route) => {
      if (route.request().method() === "GET")
        return route.fulfill({ json: { start: [], remove: [] } });
      accepted.push(route.request().postDataJSON().accept);
      return route.continue();
    });
    await scale("wiki-app");
    await confirm.click();
    await answer.waitFor();
    expect(await cluster.api.findUnit("wiki-app@2.service")).toBeUndefined();
    await answer.check();
    await confirm.click();
    await dialog.waitFor({ state: "detached" });
    expect(accepted).toEqual([undefined, ["second-writer:app"]]);
    await cluster.api.destroy("wiki-app@2.service");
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
      .getByRole("link", { name: "notes", exact: true })
      .click();
    await page.getByText("Folder of units").waitFor();
    await page
      .getByRole("table", { name: "Services" })
      .getByRole("link", { name: "indexer", exact: true })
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
