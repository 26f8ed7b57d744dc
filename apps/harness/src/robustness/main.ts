import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DEBIAN_ETCD, ETCD } from "../cluster/executables.js";
import { chooseSeed } from "../process/random.js";
import { faultsLine, runRobustness } from "./run.js";

/**
 * `npm run robustness -w @flotilla/harness`: runs OPS operations (500 per second) over MINUTES (1),
 * or longer if needed, under faults chosen by SEED. FAULTS is a comma-separated list of faults, or
 * `none`. STORE=etcd tests Debian's etcd, and PROGRAM another build of ours.
 */
const { MINUTES = "1", OPS, STORE, FAULTS, PROGRAM = ETCD } = process.env;
const durationMs = Number(MINUTES) * 60_000;
const operations = Number(OPS ?? (durationMs / 1_000) * 500);
const seed = chooseSeed();
const ours = STORE !== "etcd";
const directory = mkdtempSync(join(tmpdir(), "flotilla-robustness-"));
const store = ours ? "our etcd" : DEBIAN_ETCD;
console.log(`SEED=${seed} MINUTES=${MINUTES} OPS=${operations} of ${store}, in ${directory}`);
const interrupted = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => interrupted.abort());
const report = await runRobustness({
  seed,
  durationMs,
  operations,
  directory,
  command: ours ? [process.execPath, PROGRAM] : [DEBIAN_ETCD],
  ours,
  faults: FAULTS === "none" ? [] : FAULTS?.split(","),
  log: console.log,
  signal: interrupted.signal,
});
const { violations, ok, failed, unknown, checked, unchecked, revisions, seconds } = report;
console.log(`faults: ${faultsLine(report.faults)}`);
console.log(
  `${ok} operations ok (${(ok / seconds).toFixed(0)}/s), ${unknown} unknown, ${failed} failed; ` +
    `${checked} answers checked, ${unchecked} too old to be; ${revisions} revisions; ` +
    `${report.watchEvents} events of watches resumed ${report.watchesResumed} times; ` +
    `${report.registers} registers linearizable, ${report.undecided} undecided; ` +
    `longest gap ${(report.longestGapMs / 1_000).toFixed(1)} s; ${seconds.toFixed(0)} s`,
);
if (violations.length === 0) rmSync(directory, { recursive: true, force: true });
console.log(
  violations.length === 0
    ? `SEED=${seed}: no violation`
    : `SEED=${seed}: ${violations.length} violations; history and logs in ${directory}`,
);
process.exit(violations.length === 0 ? 0 : 1);
