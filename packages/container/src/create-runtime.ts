import { createHash } from "node:crypto";
import { realpath } from "node:fs/promises";
import { dirname, join } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { Cgroups } from "./cgroup/cgroups.js";
import type { DockerEngineOptions } from "./engine/types.js";
import { ContainerError } from "./errors.js";
import { HelperHost } from "./helper/host.js";
import { helperScript } from "./helper/script.js";
import { AppArmorProfile } from "./image/apparmor.js";
import { IdRanges } from "./image/id-ranges.js";
import { MemoryDirectory } from "./image/memory-directory.js";
import { RUNTIME_OPTIONS } from "./known-options.js";
import { HelperRuntime, type LocalRuntime } from "./local-runtime.js";
import { NotifyDirectory } from "./notify-directory.js";
import { findOciRuntime } from "./oci/detect.js";
import { openOciHost } from "./oci/launcher.js";
import type { Warning } from "./process/sandbox.js";
import { defaultPerl } from "./programs.js";

/** Options for {@link createRuntime}. */
export interface RuntimeOptions {
  /**
   * The state directory for bundles and locks. Created if missing. One runtime can use it at a
   * time.
   */
  readonly directory: string;
  /**
   * The parent cgroup of all sandboxes, relative to each hierarchy's root, such as `flotilla/n1`.
   * One runtime can use it at a time, and processes found in it at start are killed. Default:
   * derived from `directory`.
   */
  readonly cgroupParent?: string;
  /**
   * The OCI runtime: `crun`, `runc`, the absolute path of either, `auto` (the first of the two that
   * is installed and recent enough), or `none`. Default `auto`.
   */
  readonly oci?: "auto" | "crun" | "runc" | "none" | (string & {});
  /**
   * Runs image containers in this Docker Engine. It needs cgroups, and the same PID and mount
   * namespaces as this process.
   */
  readonly dockerEngine?: DockerEngineOptions | undefined;
  /** `none` disables cgroups. Default `auto`. */
  readonly cgroups?: "auto" | "none";
  /** The delay between SIGTERM and SIGKILL after the daemon exits. Default 0: immediate SIGKILL. */
  readonly graceMs?: number;
  /**
   * How long sandboxes keep running if the daemon exits without closing the runtime. They are
   * killed unless a runtime with the same directory adopts them in that time. Needs cgroups.
   * Default 0.
   */
  readonly adoptMs?: number;
  /** How long to wait for a previous runtime to finish killing its units. Default 10,000. */
  readonly lockWaitMs?: number;
  /** The Perl interpreter. Default: `perl` in the system directories or on PATH. */
  readonly perl?: string;
  /** The path of the helper script, if a bundler has moved it. Default: the one in this package. */
  readonly helper?: string;
  /**
   * Returns the `oomScoreAdjust` for those processes of a sandbox that have none. By default they
   * inherit this process's.
   */
  readonly oomScoreAdjust?: (sandbox: string) => number;
  /** Called when a setting cannot be applied and is skipped. */
  readonly onWarning?: (warning: Warning) => void;
}

/**
 * Creates a runtime that starts processes in cgroups through a small helper process. If this
 * process exits for any reason, the helper kills everything that the runtime started, or keeps it
 * for adoption if `adoptMs` is set.
 *
 * @throws ContainerError "helper-unavailable" if perl is missing, or "in-use" if another runtime
 * holds the directory or the parent cgroup.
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
  warnOfUnknownOptions("createRuntime", options, RUNTIME_OPTIONS);
  await makeDirectories(options.directory, 0o755);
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
    // Without cgroups each sandbox has its own helper, which a successor could not find.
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
      pods: new Map(),
      layout: cgroups.layout,
      appArmor: new AppArmorProfile(),
    };
    const warn = (warning: Warning): void => options.onWarning?.(warning);
    const { dockerEngine } = options;
    const engine =
      dockerEngine &&
      images &&
      new (await import("./engine/host.js")).EngineHost(dockerEngine, images);
    const parts = { cgroups, host, notify, containers, images, engine, kept, warn };
    return new HelperRuntime({ ...parts, oomScoreAdjust: options.oomScoreAdjust });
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
