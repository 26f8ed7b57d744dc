// Ends what an interrupted run has started. vitest runs no clean-up hooks then, and Ctrl-C does not reach the
// servers that tests start in sessions of their own. They would slow down the run that resumes.
import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { constants, tmpdir } from "node:os";

/** A process may fork while it is being killed, so the search is repeated. */
const SEARCHES_MAX = 10;

/** Makes a signal kill all processes that descend from this one, apart from those that have cleared their variables. */
export function cleanUpWhenInterrupted() {
  if (process.platform !== "linux") return;
  // The name is unique, so that a run inside a test keeps the mark of the outer run too.
  const mark = `TEST_RUN_${randomBytes(8).toString("hex")}`;
  process.env[mark] = "1";
  const earlierMounts = temporaryMounts();

  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) {
    process.once(signal, () => {
      killMarked(mark);
      const mounts = temporaryMounts().filter((path) => !earlierMounts.includes(path));
      printInterruption(mounts);
      process.exit(128 + constants.signals[signal]);
    });
  }
}

function killMarked(mark) {
  for (let search = 0; search < SEARCHES_MAX; search++) {
    const pids = readdirSync("/proc").filter((name) => /^\d+$/.test(name));
    const marked = pids.filter((pid) => variablesOf(pid).includes(`${mark}=1`));
    if (marked.length === 0) return;
    for (const pid of marked) kill(Number(pid));
  }
}

/** Returns the variables that a process has started with. There are none if it has ended, or is another user's. */
function variablesOf(pid) {
  try {
    return readFileSync(`/proc/${pid}/environ`, "latin1").split("\0");
  } catch {
    return [];
  }
}

function kill(pid) {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // It has just ended.
  }
}

/** Returns the mount points in the temporary directory. */
function temporaryMounts() {
  const lines = readFileSync("/proc/self/mounts", "utf8").trim().split("\n");
  const paths = lines.map((line) => line.split(" ")[1]);
  return paths.filter((path) => path.startsWith(`${tmpdir()}/`));
}

/** A mount does not say who has made it, so it is only named. */
function printInterruption(mounts) {
  console.log("\n… interrupted; the tests' processes have been killed");
  if (mounts.length === 0) return;
  console.log("hint: unless other tests are running, release the file systems that are left:");
  for (const path of mounts.reverse()) console.log(`  umount ${path}`);
}
