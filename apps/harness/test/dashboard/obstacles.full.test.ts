import { readdirSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { CHROMIUM, launchBrowser, startDashboard } from "../../src/dashboard/browser.js";
import { canBackUp, passwordFile } from "../backups/support.js";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { canRunImages } from "../images/support.js";
import { type NetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { act, defectsOf, openPage, visit } from "./pages.js";
import { publish, REGISTRY, startRegistry } from "./registry.js";

const SLOWLY = { timeoutMs: 240_000, intervalMs: 500 };
const canRun = CHROMIUM !== undefined && canBackUp && canRunImages;

describe.runIf(canRun)("the dashboard while something is broken", { timeout: 600_000 }, () => {
  let cluster: NetworkCluster;
  let browser: Awaited<ReturnType<typeof launchBrowser>>;
  let dashboard: Awaited<ReturnType<typeof startDashboard>>;
  let registry: Awaited<ReturnType<typeof startRegistry>>;

  /** Deploys a project whose only service `app` has a volume, unless `more` overrides that. */
  async function deploy(name, image, machine, command = "exec sleep 9999", more = {}) {
    const app = script(command, { image, volumes: ["data:/data"], restart: "always", ...more });
    app.deploy.placement = { constraints: [`node.hostname == ${machine}`] };
    const project = shellProject(cluster, name, { services: { app }, volumes: { data: {} } });
    await project.ok("flotilla compose pull; flotilla compose up -d");
    return project;
  }
  const versionOf = async (project) =>
    Number(await project.ok("flotilla compose exec -T app sh -c 'echo $VERSION'"));

  async function open(path, action?) {
    const page = await openPage(browser, dashboard.url);
    await visit(page, path);
    if (action) await page.getByRole("button", { name: action, exact: true }).click();
    return { page, dialog: page.getByRole("dialog") };
  }

  beforeAll(async () => {
    const flags = [`--insecure-registries=${REGISTRY}`];
    cluster = await startNetworkCluster({ machines: 2, workers: 1, flags });
    registry = await startRegistry(cluster);
    browser = await launchBrowser();
    dashboard = await startDashboard(join(cluster.root, "dashboard.log"), {
      FLOTILLA_ENDPOINT: `unix://${cluster.machines[0].data}/api.sock`,
    });
  }, 600_000);

  afterAll(async () => {
    await browser?.close();
    await Promise.all([dashboard?.command.stop(), registry?.stop()]);
    await cluster?.[Symbol.asyncDispose]();
  });

  it("updates a container that has begun to crash since the plan was made", async () => {
    const image = `${REGISTRY}/notes:stable`;
    await publish(cluster, image, 1);
    const command = "until [ -e /data/breaks-$VERSION ]; do sleep 0.2; done; exit 1";
    const notes = await deploy("notes", image, "n1", command);
    await publish(cluster, image, 2);
    const { dialog } = await open("projects/notes", "Update notes");
    await dialog.getByText("Replace notes-app-1").waitFor();

    // The container's exit may end this command too.
    await notes.run("flotilla compose exec -T app touch /data/breaks-1");
    const isWaiting = async () => {
      const [{ restarts, sub }] = (await cluster.api.unit("notes-app@1.service")).states;
      return restarts >= 4 && sub === "auto-restart";
    };
    await waitFor("a crash loop", isWaiting, SLOWLY);
    await dialog.getByRole("button", { name: "Update", exact: true }).click();
    await dialog.waitFor({ state: "detached" });
    expect(await versionOf(notes)).toBe(2);
  });

  it("marks the backups once their verification has failed", async () => {
    const repository = join(cluster.root, "repository");
    await cluster.ok("backup", "configure", repository, "--password-file", passwordFile(cluster));
    await cluster.ok("backup", "run");
    const { page } = await open("backups");
    const row = page.getByRole("row").filter({ hasText: "notes_data" });
    await row.waitFor();
    expect(await row.getByText("verification failed").count()).toBe(0);

    const entries = readdirSync(join(repository, "data"), { recursive: true, withFileTypes: true });
    const pack = entries.find((entry) => entry.isFile());
    truncateSync(join(pack.parentPath, pack.name), 10);
    expect((await cluster.flotilla("backup", "verify")).code).not.toBe(0);
    await row.getByText("verification failed").waitFor();
    expect(await defectsOf(page, "backups after a failed verification")).toEqual([]);
    await visit(page, "volumes");
    await row.getByText("verification failed").waitFor();
  });

  it("says when a drain has finished, and what stays", async () => {
    const { page } = await open("machines/n2");
    await act(page, "Drain", "n2", { step: "Nothing is started" });
    await page.getByText("n2 is drained. You can power it off.").waitFor();
    expect(await defectsOf(page, "drained")).toEqual([]);
    await act(page, "Uncordon", "n2", { step: "Nothing is started" });

    await cluster.ok("machine", "drain", "--no-block", "n1");
    await visit(page, "");
    const card = page.getByRole("article", { name: "n1", exact: true });
    await card.getByText("The drain of n1 cannot move everything.").waitFor();
    await card.getByText(/^notes-app-1 (stays|fits no other machine): /).waitFor();
    await card.getByText("Without n1, the cluster has no quorum").waitFor();
    expect(await defectsOf(page, "partly drained")).toEqual([]);
    await page.setViewportSize({ width: 390, height: 800 });
    expect(await defectsOf(page, "partly drained on a phone")).toEqual([]);
    await cluster.ok("machine", "uncordon", "n1");
  });

  it("updates all projects past a machine that is down, and names them after a failure", async () => {
    const image = `${REGISTRY}/site:stable`;
    await publish(cluster, image, 1);
    await cluster.machines[1].exec("sh", "-c", "mount -t tmpfs tmpfs /mnt; mkdir /mnt/attic");
    await deploy("attic", image, "n2", undefined, { volumes: ["data:/data", "/mnt/attic:/files"] });
    await deploy("beacon", image, "n2", undefined, { volumes: [] });
    const blog = await deploy("blog", image, "n1");
    await deploy("shop", image, "n1", "[ $VERSION = 1 ] && exec sleep 9999", { restart: "no" });
    const wiki = await deploy("wiki", image, "n1");
    await publish(cluster, image, 2);
    await cluster.machines[1].powerOff();
    const isLost = async () => (await cluster.api.unit("beacon-app@1.service")).unplaced;
    await waitFor("the loss of n2", isLost, SLOWLY);

    const { page, dialog } = await open("updates", "Update all 5 projects");
    await dialog.getByText(/^attic is skipped: .* on n2, which is down/).waitFor();
    const defects = await defectsOf(page, "update all with a skipped project");
    await dialog.getByRole("button", { name: "Update all", exact: true }).click();
    await dialog
      .getByRole("heading", { name: "The update of shop has failed" })
      .waitFor({ timeout: SLOWLY.timeoutMs });
    await dialog.getByText("Updated: blog. Not updated: attic, beacon, shop, wiki.").waitFor();
    defects.push(...(await defectsOf(page, "update all after a failure")));
    expect(defects).toEqual([]);
    expect([await versionOf(blog), await versionOf(wiki)]).toEqual([2, 1]);
  });

  it("marks the bind mounts of a machine that is down", async () => {
    const { page } = await open("backups");
    const row = page.getByRole("row").filter({ hasText: "/mnt/attic" });
    await row.getByText("down", { exact: true }).waitFor();
    expect(await defectsOf(page, "backups with a machine down")).toEqual([]);
  });
});
