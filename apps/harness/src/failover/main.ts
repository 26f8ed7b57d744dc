import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { failoverRun, type Role } from "./failover-run.js";

const ROUNDS = Number(process.env["ROUNDS"] ?? 10);

/**
 * `npm run failover -w @flotilla/harness`: kills a store follower's machine `ROUNDS` times, and
 * then the leader's. Reports the seconds until all its units work elsewhere, and any other units
 * that were disturbed.
 */
async function main(): Promise<boolean> {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-failover-"));
  const roles: readonly Role[] = ["follower", "leader"];
  try {
    const { deaths, overlaps } = await failoverRun({
      directory,
      deaths: roles.flatMap((role) => Array<Role>(ROUNDS).fill(role)),
      onDeath: ({ role, lost, seconds }) =>
        console.log(
          `${role} killed: its ${lost} units work elsewhere after ${seconds.toFixed(2)} s`,
        ),
    });
    for (const role of roles) {
      const seconds = deaths.filter((death) => death.role === role).map((death) => death.seconds);
      seconds.sort((a, b) => a - b);
      const middle = ((seconds[(ROUNDS - 1) >> 1] ?? 0) + (seconds[ROUNDS >> 1] ?? 0)) / 2;
      console.log(
        `${role}: median ${middle.toFixed(2)} s of ${ROUNDS}, longest ${seconds.at(-1)?.toFixed(2)} s`,
      );
    }
    const disturbed = deaths.flatMap((death) => death.disturbed);
    console.log(`units of other machines that were started anew: ${disturbed.join(" ") || "none"}`);
    console.log(`units that ran twice at once: ${overlaps.join(", ") || "none"}`);
    return disturbed.length === 0 && overlaps.length === 0;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

process.exitCode = (await main()) ? 0 : 1;
