import { chmodSync } from "node:fs";
import { PATIENCE } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { MAIN_CELL } from "../../src/bench/planned/cells.js";
import { OPERATIONS } from "../../src/bench/planned/operations.js";
import { formatResult } from "../../src/bench/planned/report.js";
import { firstUp, runOperations } from "../../src/bench/planned/round.js";
import { SIDES } from "../../src/bench/planned/sides.js";
import { siteUnavailable, startSite } from "../../src/bench/planned/site.js";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { temporaryDirectory } from "../support.js";

const problem = siteUnavailable();
if (problem) console.warn(`skipped: ${problem}`);

/** These stop a database, which closes its open connections. */
const MAY_INTERRUPT = ["standby", "db-restart", "db-update", "move", "reboot"];

/** On a busy host, default timings would turn a planned operation into a failover. */
const daemonFlags =
  PATIENCE > 1 ? [`--machine-ttl=${10 * PATIENCE}`, `--election-timeout=${1_000 * PATIENCE}`] : [];

it.skipIf(problem)(
  "fails only long connections in a planned operation, and transactions that are open when the database stops",
  { timeout: 1_200_000 * PATIENCE },
  async () => {
    const directory = temporaryDirectory();
    chmodSync(directory, 0o755);
    const cleanups = [];
    onTestFinished(async () => {
      for (const undo of cleanups.reverse()) await undo();
    }, 300_000);
    const near = SIDES.find(({ name }) => name === "near");
    const site = await startSite(near, { directory, release: REPOSITORY, daemonFlags, cleanups });
    const { shop } = await firstUp(site, MAIN_CELL);

    expect.assertions(OPERATIONS.length);
    for await (const result of runOperations(shop, OPERATIONS)) {
      expect.soft(result, formatResult(result)).toMatchObject({
        failed: 0,
        lost: 0,
        doubled: 0,
        ...(!MAY_INTERRUPT.includes(result.operation) && { interrupted: 0 }),
      });
    }
  },
);
