// The dashboard's size, its load time with many projects and many units, and its memory under a log flood.
// ONLY=projects measures only a single server with many projects.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { waitFor } from "@flotilla/test-support";
import type { Browser, Page } from "playwright-core";
import { FlotillaCluster, type Member } from "../cluster/flotilla-cluster.js";
import { launchBrowser, startDashboard } from "../dashboard/browser.js";

const UNITS = Number(process.env["UNITS"] ?? 5_000);
const PROJECTS = Number(process.env["PROJECTS"] ?? 50);
const SERVICES = ["web", "worker", "db"];
const ROUNDS = 5;
/** A phone on a good mobile network. Its processor is emulated as this many times slower. */
const PHONE = { cpuSlowdown: 4, latencyMs: 40, bytesPerSecond: 1_250_000 };
const FLOOD_SAMPLES = 6;

/**
 * Returns a script that resolves to the time since navigation, once a frame with this text has been drawn.
 * The page's content security policy rules out `waitForFunction`.
 */
const untilShown = (text: string): string => `new Promise((resolve, reject) => {
  const check = () => {
    if (document.body?.textContent.includes("${text}")) setTimeout(() => resolve(performance.now()));
    else if (performance.now() > 30000) reject(new Error("the overview did not show ${text}"));
    else requestAnimationFrame(check);
  };
  check();
})`;

/** Targets are real units that the scheduler places and agents start, but they need no process. */
async function startUnits({ api }: Member): Promise<void> {
  let next = 0;
  const submit = async (): Promise<void> => {
    for (let i = next++; i < UNITS; i = next++) {
      const content = `[Unit]\nDescription=Application ${i % 100}\n`;
      await api.put(`app${i % 100}@${i}.target`, { content, desired: "launched" });
    }
  };
  await Promise.all(Array.from({ length: 16 }, submit));
  const areActive = async (): Promise<boolean> => {
    await sleep(1_000);
    return (await api.states()).filter(({ active }) => active === "active").length === UNITS;
  };
  await waitFor("all units to be active", areActive, { timeoutMs: 600_000 });
}

/** The services are plain processes, so that the benchmark needs no privileges. */
async function startProjects({ api }: Member): Promise<void> {
  for (let i = 0; i < PROJECTS; i++) {
    const project = `app${i}`;
    const services = SERVICES.map((service) => ({
      unit: `${project}-${service}@.service`,
      content: `[Service]\nExecStart=/bin/sleep 100000\n[X-Compose]\nProject=${project}\nService=${service}\n`,
      instances: [`${project}-${service}@1.service`],
      update: { atOnce: 1, healthyMs: 0, deadlineMs: 600_000, revert: true, surge: false },
    }));
    await api.deployments.submit(project, "first-up", { request: { action: "up", services } });
  }
  const areActive = async (): Promise<boolean> => {
    const active = (await api.states()).filter(({ active }) => active === "active");
    return active.length === PROJECTS * SERVICES.length;
  };
  await waitFor("all services to be active", areActive, { timeoutMs: 600_000, intervalMs: 1_000 });
}

async function emulatePhone(page: Page): Promise<void> {
  await page.setViewportSize({ width: 380, height: 800 });
  const session = await page.context().newCDPSession(page);
  await session.send("Emulation.setCPUThrottlingRate", { rate: PHONE.cpuSlowdown });
  await session.send("Network.enable");
  await session.send("Network.emulateNetworkConditions", {
    offline: false,
    latency: PHONE.latencyMs,
    downloadThroughput: PHONE.bytesPerSecond,
    uploadThroughput: PHONE.bytesPerSecond,
  });
}

interface Load {
  readonly label: string;
  /** The page is usable once it shows this text. */
  readonly text: string;
  readonly isPhone?: boolean;
}

async function measureLoad(browser: Browser, url: string, load: Load): Promise<void> {
  const times: number[] = [];
  let bytes = 0;
  for (let round = 0; round < ROUNDS; round++) {
    await using context = await browser.newContext();
    const page = await context.newPage();
    if (load.isPhone) await emulatePhone(page);
    await page.goto(url, { waitUntil: "commit" });
    times.push(await page.evaluate<number>(untilShown(load.text)));
    bytes = await page.evaluate<number>(`performance.getEntries()
      .filter(({ name }) => name.includes("/ui/"))
      .reduce((sum, entry) => sum + (entry.encodedBodySize ?? 0), 0)`);
    await sleep(2_000);
  }
  const median = times.sort((a, b) => a - b)[Math.floor(ROUNDS / 2)] ?? Number.NaN;
  const files = `${(bytes / 1_000).toFixed(0)} kB of gzipped files`;
  console.log(
    `${load.label}, empty cache: ${median.toFixed(0)} ms (median of ${ROUNDS}), ${files}`,
  );
}

async function measureFlood(browser: Browser, url: string, { api }: Member): Promise<void> {
  const content = `[Service]\nLogRateLimitIntervalSec=0\nExecStart=/usr/bin/timeout 90 yes ${"flood ".repeat(20)}\n`;
  await api.put("flood.service", { content, desired: "launched" });
  await using context = await browser.newContext();
  const page = await context.newPage();
  await page.goto(url);
  await page.goto(new URL("#/units/flood.service/logs", url).href);
  await page.getByText("Lines were skipped").first().waitFor();
  const session = await context.newCDPSession(page);
  const heaps: string[] = [];
  for (let i = 0; i < FLOOD_SAMPLES; i++) {
    await sleep(10_000);
    await session.send("HeapProfiler.collectGarbage");
    heaps.push(((await session.send("Runtime.getHeapUsage")).usedSize / 1e6).toFixed(1));
  }
  console.log(`script heap under a log flood, every 10 s: ${heaps.join(", ")} MB`);
  await api.destroy("flood.service");
}

/** Runs a measurement against a new cluster and its `flotilla dashboard`. */
async function withCluster(
  members: number,
  measure: (url: string, member: Member) => Promise<void>,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-dashboard-bench-"));
  try {
    const flags = ["--machine-ttl=30"];
    await using cluster = await FlotillaCluster.start({ directory, members, flags });
    const member = cluster.other();
    const log = join(directory, "dashboard.log");
    const { url, command } = await startDashboard(log, { FLOTILLA_ENDPOINT: member.socket });
    try {
      await measure(url, member);
    } finally {
      await command.stop();
      // A clean stop would move every unit from machine to machine.
      await Promise.all(cluster.members.map((each) => each.kill()));
    }
  } finally {
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  }
}

await using browser = await launchBrowser();
await withCluster(1, async (url, member) => {
  await startProjects(member);
  const label = `first page of a server with ${PROJECTS} projects`;
  const text = `${SERVICES.length}/${SERVICES.length} running`;
  await measureLoad(browser, url, { label, text });
  await measureLoad(browser, url, { label: `${label} on a phone`, text, isPhone: true });
});
if (process.env["ONLY"] !== "projects") {
  await withCluster(3, async (url, member) => {
    await measureFlood(browser, url, member);
    await startUnits(member);
    const label = `overview with ${UNITS} units`;
    await measureLoad(browser, url, { label, text: `${UNITS}/${UNITS} running` });
  });
}
