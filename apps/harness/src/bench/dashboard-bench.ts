// The dashboard's size, its load time with many units, and its memory under a log flood.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { waitFor } from "@flotilla/test-support";
import type { Browser } from "playwright-core";
import { FlotillaCluster, type Member } from "../cluster/flotilla-cluster.js";
import { launchBrowser, startDashboard } from "../dashboard/browser.js";

const UNITS = Number(process.env["UNITS"] ?? 5_000);
const ROUNDS = 5;
const FLOOD_SAMPLES = 6;

/** Resolves to the time since navigation. The page's content security policy rules out `waitForFunction`. */
const UNTIL_SHOWN = `new Promise((resolve, reject) => {
  const check = () => {
    if (document.body?.textContent.includes("${UNITS}/${UNITS} running")) resolve(performance.now());
    else if (performance.now() > 30000) reject(new Error("the overview did not show all units"));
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

async function measureLoad(browser: Browser, url: string): Promise<void> {
  const times: number[] = [];
  let bytes = 0;
  for (let round = 0; round < ROUNDS; round++) {
    await using context = await browser.newContext();
    const page = await context.newPage();
    await page.goto(url, { waitUntil: "commit" });
    times.push(await page.evaluate<number>(UNTIL_SHOWN));
    bytes = await page.evaluate<number>(`performance.getEntries()
      .filter(({ name }) => name.includes("/ui/"))
      .reduce((sum, entry) => sum + (entry.encodedBodySize ?? 0), 0)`);
    await sleep(2_000);
  }
  const median = times.sort((a, b) => a - b)[Math.floor(ROUNDS / 2)] ?? Number.NaN;
  console.log(`application files, gzipped: ${(bytes / 1_000).toFixed(0)} kB`);
  console.log(
    `overview with ${UNITS} units, empty cache: ${median.toFixed(0)} ms (median of ${ROUNDS})`,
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

const directory = mkdtempSync(join(tmpdir(), "flotilla-dashboard-bench-"));
try {
  await using cluster = await FlotillaCluster.start({ directory, flags: ["--machine-ttl=30"] });
  await using browser = await launchBrowser();
  const member = cluster.other();
  const log = join(directory, "dashboard.log");
  const { url, command } = await startDashboard(log, { FLOTILLA_ENDPOINT: member.socket });
  try {
    await measureFlood(browser, url, member);
    await startUnits(member);
    await measureLoad(browser, url);
  } finally {
    await command.stop();
    // A clean stop would move every unit from machine to machine.
    await Promise.all(cluster.members.map((each) => each.kill()));
  }
} finally {
  rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
}
