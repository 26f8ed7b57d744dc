import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, realpathSync, rmdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { canMount } from "@flotilla/test-support/abilities";
import { onTestFinished } from "vitest";
import { workDirectory } from "../../src/features/backups/credentials.js";
import { listItems } from "../../src/features/backups/items.js";
import { Saver } from "../../src/features/backups/machine/saver.js";
import { Restic } from "../../src/features/backups/restic/restic.js";
import { restoreFiles } from "../../src/features/backups/restic/transfer.js";
import { canCopyLive } from "../../src/features/volumes/index.js";
import { modelOf } from "../../src/state/placement/ties.js";
import { startBackupState } from "./backup-state.js";

const TAGS = { cluster: "c", lineage: "l", backup: "b", began: "2030-01-01", items: "1" };
const { signal } = new AbortController();
const nothing = async () => {};

/** It probes a new directory, because any mount of another test disqualifies /tmp itself. */
function canCopyTemporaryFiles(): Promise<boolean> {
  const probe = mkdtempSync(join(tmpdir(), "flotilla-probe-"));
  return canCopyLive(probe).finally(() => rmdirSync(probe));
}

export const canSave: boolean =
  canMount && spawnSync("restic", ["version"]).status === 0 && (await canCopyTemporaryFiles());
if (!canSave) console.warn("skipped: needs root, restic, and ext4, XFS or btrfs in /tmp");

function stepOf(args: string[]): string {
  if (args.some((word) => word.startsWith("confirms="))) return "confirm";
  return args.includes("item=draft") ? "draft" : "upload";
}

async function pretendUpload(_args, { read }) {
  await read(Readable.from('{"snapshot_id":"1"}\n'), nothing);
  return { status: 0, errors: [] };
}

/**
 * A machine with real files and a real restic, whose unit `db` mounts the given volumes at `/NAME`. Only the
 * unit is simulated. `steps` lists the calls that the last backup made, and `hooks` run at them.
 */
export async function startBackupMachine({
  volumes = ["data"],
  diskBytes = 0,
  hasRepository = true,
} = {}) {
  const cluster = await startBackupState();
  await cluster.unit("db", volumes.map((name) => `Volume=${name}:/${name}`).join("\n"));
  const root = realpathSync(mkdtempSync(join(tmpdir(), "flotilla-backup-")));
  onTestFinished(() => void execFileSync("rm", ["-rf", root]));
  const pathOf = (name: string) => join(root, name);
  for (const name of [...volumes, "layer"]) mkdirSync(pathOf(name));

  function mountTmpfs(name: string, bytes = 32 << 20): void {
    mkdirSync(pathOf(name), { recursive: true });
    execFileSync("mount", ["-t", "tmpfs", "-o", `size=${bytes}`, "test", pathOf(name)]);
    onTestFinished(() => void execFileSync("umount", [pathOf(name)]));
  }
  if (diskBytes > 0) mountTmpfs("node", diskBytes);

  const steps: string[] = [];
  const hooks: Record<string, () => unknown> = {};
  const step = (name: string, result?: unknown) => async () => {
    steps.push(name);
    await hooks[name]?.();
    return result;
  };
  const writerStops = {
    running: (matches) => [modelOf("db.service", cluster.view, cluster.models)].filter(matches),
    block: () => ({ [Symbol.dispose]: () => {} }),
    spawned: nothing,
    stop: step("stop", { units: [], since: 0, [Symbol.dispose]: step("start") }),
  };
  const machine = {
    ...cluster,
    writerStops,
    flusher: { mustStop: async () => false, flush: step("flush") },
    freeze: step("freeze", { thaw: step("thaw", 1) }),
    layerOf: () => pathOf("layer"),
  };
  const filesOf = ({ name }) => pathOf(name);
  const parts = {
    ...machine,
    directory: { path: pathOf("node") },
    supervisor: { list: () => [], status: () => undefined },
    data: { ...machine, machine, sessions: { isInstalling: () => false } },
    volumes: {
      local: { recordOf: () => ({}), expect: filesOf, disk: { pathOf: filesOf } },
      pool: { holds: () => true, unshippable: () => [], pathOf: filesOf, delete: nothing },
      capture: (copies) => step("snapshot", copies)(),
    },
  };

  const access = { location: pathOf("repository"), password: "secret" };
  const restic = await Restic.open(access, workDirectory(pathOf("node")));
  if (hasRepository) await restic.run(["init"], { signal });
  const run = hasRepository ? restic.run.bind(restic) : pretendUpload;
  restic.run = async (args, options) => {
    if (args[0] === "backup") await step(stepOf(args))();
    return run(args, options);
  };

  const parents = {};
  return {
    cluster,
    root,
    restic,
    writerStops,
    supervisor: parts.supervisor,
    steps,
    hooks,
    parents,
    pathOf,
    mountTmpfs,
    sh: (script: string) => execFileSync("sh", ["-ec", script], { cwd: root, encoding: "latin1" }),
    /** Returns the outcomes by volume. `changes` has further fields of items. */
    async save(method = "freeze", changes = {}) {
      steps.length = 0;
      const items = listItems(cluster).map((item) => ({ ...item, method, ...changes[item.name] }));
      const report = async ({ type, text }) => void (type === "warning" && steps.push(text));
      const saver = new Saver(parts, restic, { tags: TAGS, items, parents }, { signal, report });
      const outcomes = await saver.run();
      for (const { key, snapshot } of outcomes) parents[key] = snapshot ?? parents[key];
      return Object.fromEntries(outcomes.map((one) => [one.key.replace("volume:", ""), one]));
    },
    /** Restores an outcome into a new directory. Throws unless it is a good one. */
    async restore({ snapshot, error, incomplete }): Promise<string> {
      if (error ?? incomplete) throw new Error(error ?? incomplete);
      const directory = mkdtempSync(pathOf("restored-"));
      await restoreFiles(restic, snapshot, directory, signal);
      return directory;
    },
  };
}
