// Saves pictures of every page into the folder OUT, and replaces the manual's picture.
import { mkdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, it, onTestFinished } from "vitest";
import { launchBrowser, startDashboard } from "../../../src/dashboard/browser.js";
import { S3_CREDENTIALS, startS3 } from "../../backups/support.js";
import { shellProject } from "../../compose/project.js";
import { script } from "../../compose/test-project.js";
import { type NetworkCluster, startNetworkCluster } from "../../network/cluster.js";
import { REGISTRY, startRegistry } from "../registry.js";
import { openCalmPage, photograph, show } from "./camera.js";
import { breakProjects, deployFolder, deployProjects } from "./home-server.js";

const ROOT = join(import.meta.dirname, "../../../../..");
const OUT = resolve(
  process.env["INIT_CWD"] ?? ".",
  process.env["OUT"] ?? join(ROOT, "reports/screenshots"),
);
const MANUAL_PICTURE = join(ROOT, "docs/start/dashboard.png");
const SLOWLY = { timeout: 1_200_000 };

const LISTS = {
  projects: "projects",
  updates: "updates",
  backups: "backups",
  server: "server",
  containers: "units",
  images: "images",
  volumes: "volumes",
  secrets: "secrets",
  alerts: "alerts",
  events: "events",
  audit: "audit",
};

const PAPERLESS = {
  project: "projects/paperless",
  "project-logs": "projects/paperless/logs",
  service: "units/paperless-web@.service",
  container: "units/paperless-web@1.service",
};

const DETAILS = {
  ...PAPERLESS,
  project: "projects/immich",
  "project-files": "projects/immich/files",
  "project-deployments": "projects/immich/deployments",
  "project-revisions": "projects/immich/revisions",
  async "project-shell"(page) {
    await show(page, "projects/immich/shell");
    await page.getByRole("button", { name: "Open a shell in" }).first().click();
    await page.locator(".xterm-rows").getByText("#").first().waitFor();
  },
  "restart-dialog": (page) => openDialog(page, "Restart immich"),
  "update-dialog": (page) => openDialog(page, "Update immich"),
};

async function openDialog(page, name) {
  await show(page, "projects/immich");
  await page.getByRole("button", { name, exact: true }).click();
  await page.locator("dialog [type=submit]:enabled").waitFor();
}

let browser: Awaited<ReturnType<typeof launchBrowser>>;

beforeAll(async () => {
  mkdirSync(OUT, { recursive: true });
  browser = await launchBrowser();
});
afterAll(() => browser?.close());

async function linkTo({ root, machines }: NetworkCluster): Promise<string> {
  const env = { FLOTILLA_ENDPOINT: `unix://${machines[0].data}/api.sock` };
  const { url, command } = await startDashboard(join(root, "dashboard.log"), env);
  onTestFinished(() => command.stop());
  return url;
}

async function saveManualPicture(url: string): Promise<void> {
  const page = await openCalmPage(browser, url, { width: 1200, height: 750 });
  await show(page, "projects");
  await page.getByRole("link", { name: "photos.home.example" }).waitFor();
  await page.screenshot({ path: MANUAL_PICTURE });
  await page.close();
}

it("shows a server", SLOWLY, async () => {
  const flags = ["--history-interval=5", `--insecure-registries=${REGISTRY}`];
  const prepare = ({ env }) => Object.assign(env, S3_CREDENTIALS);
  await using cluster = await startNetworkCluster({ machines: 1, flags, prepare });
  const s3 = await startS3(cluster);
  onTestFinished(() => s3.server.stop());
  const registry = await startRegistry(cluster);
  onTestFinished(() => registry.stop());
  const url = await linkTo(cluster);

  await photograph(browser, new URL("/ui/", url).href, join(OUT, "empty"), { login: "" });
  await photograph(browser, url, join(OUT, "empty"), { ...LISTS, "not-found": "projects/gone" });

  await deployProjects(cluster, s3.location);
  await photograph(browser, url, join(OUT, "healthy"), { ...LISTS, ...DETAILS });
  await saveManualPicture(url);

  await breakProjects(cluster);
  await registry.stop();
  await photograph(browser, url, join(OUT, "broken"), { ...LISTS, ...PAPERLESS });

  await deployFolder(cluster);
  const views = { project: "projects/notes", unit: "units/indexer.service" };
  await photograph(browser, url, join(OUT, "folder"), views);
});

it("shows a cluster", SLOWLY, async () => {
  const flags = ["--history-interval=5", "--machine-ttl=15"];
  await using cluster = await startNetworkCluster({ flags });
  await cluster.loadBusybox();
  const web = script("exec sleep 9999", { deploy: { replicas: 3 } });
  const services = { web, cache: script("exec sleep 9999") };
  await shellProject(cluster, "shop", { services }).ok("flotilla compose up -d");
  const url = await linkTo(cluster);
  const views = {
    overview: "",
    machines: "machines",
    machine: "machines/n3",
    project: "projects/shop",
  };
  await photograph(browser, url, join(OUT, "cluster-healthy"), views);

  await cluster.machines[2].powerOff();
  await waitFor("the machine to be down", async () => (await cluster.api.machines()).length === 2);
  await photograph(browser, url, join(OUT, "cluster-broken"), views);
});
