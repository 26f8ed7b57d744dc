import { readFile, statfs } from "node:fs/promises";
import { freemem, totalmem } from "node:os";
import { sleep } from "@flotilla/internal";
import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";
import type { HistoryFiles } from "./files.js";
import { MACHINE, METRICS, type Sample } from "./sample.js";
import { kib, type UnitMeter } from "./unit-meter.js";

/** Options of {@link record}. */
export interface RecorderOptions {
  readonly files: HistoryFiles;
  readonly units: UnitMeter;
  /** A path on the file system whose use is the machine's. */
  readonly dataDirectory: string;
  readonly intervalMs: number;
  /** Called before each interval. */
  readonly prepare: () => void;
  readonly log: Logger;
}

/** Linux reports CPU time in hundredths of a second. */
const TICK_MS = 10;
const RESTARTS = METRICS.indexOf("restarts");

/** Records samples at each multiple of the interval until `signal` aborts. It never rejects. */
export async function record(options: RecorderOptions, signal: AbortSignal): Promise<void> {
  const { files, units, dataDirectory, intervalMs, log } = options;
  let before = await busyTime();
  let end = 0;
  await units.sample();
  while (!signal.aborted) {
    options.prepare();
    // A timer can fire early, and must not end the same interval again.
    const next = (Math.floor(Date.now() / intervalMs) + 1) * intervalMs;
    end = next === end ? next + intervalMs : next;
    await sleep(end - Date.now(), signal);
    if (signal.aborted) return;
    const task = backgroundTask(log, "record the history");
    try {
      const [busy, disk] = await Promise.all([busyTime(), statfs(dataDirectory)]);
      const samples = await units.sample();
      if (signal.aborted) return;
      const cpu = Math.round((1_000 * (busy.ms - before.ms)) / (busy.at - before.at));
      before = busy;
      const values = [
        cpu >= 0 ? cpu : null,
        kib(totalmem() - freemem()),
        kib((disk.blocks - disk.bavail) * disk.bsize),
        samples.reduce((sum, { values }) => sum + (values[RESTARTS] ?? 0), 0),
        0,
      ];
      const own: Sample = { subject: MACHINE, values };
      await files.append(end - intervalMs, [own, ...samples]);
      task.succeeded();
    } catch (error) {
      task.failed(error);
    }
  }
}

/** The time that the host's CPUs have worked, from proc_stat(5). */
async function busyTime(): Promise<{ readonly ms: number; readonly at: number }> {
  const [line = ""] = (await readFile("/proc/stat", "utf8").catch(() => "")).split("\n", 1);
  const [, user, nice, system, _idle, _iowait, irq, softirq] = line.split(/ +/);
  const ticks = [user, nice, system, irq, softirq].reduce((sum, one) => sum + Number(one), 0);
  return { ms: ticks * TICK_MS, at: performance.now() };
}
