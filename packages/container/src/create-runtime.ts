import { createHash } from "node:crypto";
import { mkdir, realpath } from "node:fs/promises";
import { dirname, join } from "node:path";
import { Cgroups } from "./cgroup/cgroups.js";
import { ContainerError } from "./errors.js";
import { HelperHost } from "./helper/host.js";
import { helperScript } from "./helper/script.js";
import { IdRanges } from "./image/id-ranges.js";
import { MemoryDirectory } from "./image/memory-directory.js";
import { HelperRuntime, type LocalRuntime } from "./local-runtime.js";
import { NotifyDirectory } from "./notify-directory.js";
import { findOciRuntime } from "./oci/detect.js";
import { openOciHost } from "./oci/launcher.js";
import type { Warning } from "./process/sandbox.js";
import { defaultPerl } from "./programs.js";

/** What a runtime needs to know. */
export interface RuntimeOptions {
  /** Runtime state: bundles, locks. Made if missing; one runtime at a time uses it. */
  readonly directory: string;
  /**
   * The cgroup below which sandboxes get theirs, relative to each tree's root, such as
   * `flotilla/n1`. One runtime at a time uses it, and what it finds there at start it kills.
   * Default: a name made from `directory`.
   */
  readonly cgroupParent?: string;
  /**
   * What makes containers: `crun`, `runc`, the absolute path of either, `auto` (the first of the two
   * that is installed), or `none`. Default `auto`.
   */
  readonly oci?: "auto" | "crun" | "runc" | "none" | (string & {});
  /** `none` does without cgroups even where they work. Default `auto`. */
  readonly cgroups?: "auto" | "none";
  /** Between SIGTERM and SIGKILL for all units once the daemon is gone. Default 0: SIGKILL at once. */
  readonly graceMs?: number;
  /**
   * Once the daemon is gone without closing the runtime, keep everything running for so long, until
   * a runtime of the same directory takes it over; then it is stopped as without this. It needs
   * cgroups. Default 0: nothing outlives the daemon.
   */
  readonly adoptMs?: number;
  /** How long to wait for a predecessor that still kills its units. Default 10,000. */
  readonly lockWaitMs?: number;
  /** The Perl interpreter. Default: `perl` in the system directories or on PATH. */
  readonly perl?: string;
  /** The helper script, where a bundler has moved it. Default: the one in this package. */
  readonly helper?: string;
  /** Told of settings that could not be applied and were left out. */
  readonly onWarning?: (warning: Warning) => void;
}

/**
 * Makes a runtime on this machine: bare processes in cgroups, started by a small helper process.
 * When this process ends, however it ends, the helper kills everything that the runtime started (or,
 * with `adoptMs`, keeps it for the next runtime of the same directory).
 *
 * Throws a `ContainerError`: "helper-unavailable" without perl, "in-use" when another runtime has
 * the directory or the cgroup parent.
 *
 * @example
 * ```ts
 * await using runtime = await createRuntime({ directory: "/run/example" });
 * const sandbox = await runtime.create({ id: "hello.service", notify: false });
 * sandbox.onOutput = ({ data }) => process.stdout.write(data);
 * const hello = await sandbox.exec({ path: "echo", argv: ["echo", "hello"], environment: {} });
 * console.log(await hello.exited);
 * await sandbox.delete();
 * ```
 */
export async function createRuntime(options: RuntimeOptions): Promise<LocalRuntime> {
  await mkdir(options.directory, { recursive: true, mode: 0o755 });
  const directory = await realpath(options.directory);
  const parent = options.cgroupParent ?? defaultParent(directory);
  checkParent(parent);
  const oci = await findOciRuntime(options.oci ?? "auto");
  const { adoptMs = 0 } = options;
  const cgroups = await Cgroups.open(parent, options.cgroups ?? "auto", adoptMs > 0);
  const perl = options.perl ?? defaultPerl();
  const host = new HelperHost({
    locks: [directory, ...cgroups.locks],
    directory,
    // Without cgroups each sandbox has a helper of its own, which nobody would find again.
    adoptMs: cgroups.mode === "none" ? 0 : adoptMs,
    graceMs: options.graceMs ?? 0,
    lockWaitMs: options.lockWaitMs ?? 10_000,
    perl,
    script: options.helper,
  });
  const kept = await host.open();
  try {
    if (kept === undefined) await cgroups.removeStale();
    const keep = kept !== undefined;
    const notify = await NotifyDirectory.open(directory, keep);
    const hidden = oci?.program === "crun" ? cgroups.hybridMounts : [];
    const script = join(dirname(options.helper ?? (await helperScript())), "container.pl");
    const containers =
      oci &&
      (await openOciHost(oci, { directory, keep }, hidden, () => host.shared(), { perl, script }));
    const bundles = await MemoryDirectory.open(directory, keep);
    const images = containers && {
      ...containers,
      bundles,
      ids: new IdRanges(),
      layout: cgroups.layout,
    };
    const warn = (warning: Warning): void => options.onWarning?.(warning);
    return new HelperRuntime({ cgroups, host, notify, containers, images, kept, warn });
  } catch (error) {
    await host.close();
    throw error;
  }
}

function defaultParent(directory: string): string {
  return `flotilla/${createHash("sha256").update(directory).digest("hex").slice(0, 12)}`;
}

function checkParent(parent: string): void {
  const parts = parent.split("/");
  if (parent.length > 200 || parts.some((part) => !/^[A-Za-z0-9_-][A-Za-z0-9:_.-]*$/.test(part))) {
    throw new ContainerError("invalid-argument", `cgroup parent ${JSON.stringify(parent)}`);
  }
}
