import { mkdir, rmdir } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { ContainerError } from "../errors.js";
import type { ResourceLimits, SandboxSpec } from "../runtime.js";
import { disksOf } from "./block-device.js";
import type { DeviceNumbers } from "./io-limits.js";
import { type CgroupLayout, type CgroupMode, cgroupName, readLayout } from "./layout.js";
import type { Limit } from "./limit.js";
import { limitsOf } from "./limits.js";
import { makeRoom, ownCgroup } from "./own-cgroup.js";
import { type LimitWrite, SandboxCgroup } from "./sandbox-cgroup.js";
import { SharedLimits } from "./shared-limits.js";
import { childCgroups, killCgroup, removeTree } from "./tree.js";

/** On a v1-only machine, one controller's hierarchy tracks each sandbox's processes. */
const TRACKING_CONTROLLERS = ["freezer", "pids", "cpuacct", "cpu", "memory"];

const CLAIM_FILES: ReadonlySet<string> = new Set(["memory.low", "memory.min"]);
/** A special value: the helper keeps the file equal to the sum over the child cgroups. */
const SUM_BELOW = "sum";

/** A pseudo-file: the helper enables the named controller in `directory`. */
const CONTROLLER = "controller";

/** How long leftovers of an earlier run may take to die. */
const STALE_WAIT_MS = 10_000;

/** The cgroups below one parent, which belong to one runtime. */
export class Cgroups {
  readonly mode: CgroupMode;
  readonly #layout: CgroupLayout;
  /** The parent's directory in the tracking hierarchy; undefined in mode "none". */
  readonly #parent: string | undefined;
  /** The parent's path relative to each v1 mount point. */
  readonly #relative: string;
  readonly #shared: SharedLimits | undefined;

  private constructor(
    mode: CgroupMode,
    layout: CgroupLayout,
    parent: string | undefined,
    relativeParent: string,
  ) {
    this.mode = mode;
    this.#layout = layout;
    this.#parent = parent;
    this.#relative = relativeParent;
    if (parent !== undefined) this.#shared = new SharedLimits(layout, parent, relativeParent);
  }

  /**
   * Creates the parent cgroup in a writable hierarchy. `mode` is "none" with `wanted: "none"` or
   * without permission. For `isOutlived`, see {@link makeRoom}.
   */
  static async open(
    parent: string,
    wanted: "auto" | "none",
    isOutlived: boolean,
    layout: CgroupLayout = readLayout(),
  ): Promise<Cgroups> {
    const none = new Cgroups("none", layout, undefined, parent);
    if (wanted === "none" || layout.mode === "none") return none;
    for (const directory of await parentCandidates(layout, parent)) {
      const made = await mkdir(directory, { recursive: true }).then(
        () => true,
        () => false,
      );
      if (made && (await isWritable(directory))) {
        // If the move fails, limits are reported as ignored.
        if (layout.mode === "v2") {
          const own = await ownCgroup(layout.unified ?? "");
          await makeRoom(own, directory, isOutlived).catch(() => {});
        }
        return new Cgroups(layout.mode, layout, directory, parent);
      }
    }
    return none;
  }

  /** Where the machine's cgroup trees are mounted. */
  get layout(): CgroupLayout {
    return this.#layout;
  }

  /** The directories to lock, so that no other runtime uses the same parent. */
  get locks(): readonly string[] {
    return this.#parent === undefined ? [] : [this.#parent];
  }

  /** The v2 mount point, in hybrid mode only. */
  get hybridMounts(): readonly string[] {
    const { mode, unified } = this.#layout;
    return mode === "hybrid" && unified !== undefined ? [unified] : [];
  }

  /** A sandbox's cgroup, relative to each tree's root; undefined in mode "none". */
  pathOf(spec: SandboxSpec): string | undefined {
    return this.#parent === undefined ? undefined : join(this.#relative, pathBelow(spec));
  }

  /** Kills and removes the cgroups that an earlier runtime left. Call it with the lock held. */
  async removeStale(): Promise<void> {
    if (this.#parent === undefined) return;
    const parent = this.#parent;
    const names = await childCgroups(parent);
    await Promise.all(names.map((name) => removeLeftover(join(parent, name))));
    for (const mount of this.#layout.mounts) {
      const directory = join(mount, this.#relative);
      if (directory === parent) continue;
      const leftovers = await childCgroups(directory);
      await Promise.all(leftovers.map((name) => removeLeftover(join(directory, name))));
    }
  }

  /** Plans a sandbox's cgroups, which the helper creates. Returns undefined in mode "none". */
  async plan(spec: SandboxSpec): Promise<SandboxCgroup | undefined> {
    if (this.#parent === undefined) return undefined;
    const path = pathBelow(spec);
    if (path.split("/").some((name) => name.length > 255)) {
      throw new ContainerError("invalid-argument", `sandbox name is too long: ${spec.id}`);
    }
    const accounting = this.#accounting(path);
    const devices = [spec, ...(spec.slices ?? [])].flatMap(({ ioDevices = [] }) => ioDevices);
    const disks = await disksOf(devices.map((device) => device.path));
    const limits: LimitWrite[] = [];
    const ignored: string[] = [];
    for (const { owner, at, limit } of limitsIn(spec, disks)) {
      const name = owner === undefined ? limit.name : `${limit.name} of ${owner}`;
      const writes = this.#writes(limit, at, path);
      if (writes.length === 0) ignored.push(name);
      limits.push(...writes.map((write) => ({ name, ...write })));
    }
    const track = join(this.#parent, path);
    limits.push(...limits.flatMap((limit) => this.#propagateProtection(limit)));
    if (spec.oomKillsAll && accounting === track) {
      const file = { directory: track, file: "memory.oom.group", content: "1", join: track };
      limits.push({ name: "oomKillsAll", ...file });
    }
    // Controllers can be delegated only in pure v2; v1 controllers belong to root.
    for (const content of this.mode === "v2" ? (spec.delegated ?? []) : []) {
      const name = `delegated ${content}`;
      limits.push({ name, directory: track, file: CONTROLLER, content, join: track });
    }
    return new SandboxCgroup({
      track,
      accounting,
      limits,
      shared: this.#shared?.of(spec, path) ?? [],
      ignored,
      // runc makes its cgroups in every v1 tree.
      everywhere: this.#layout.mounts.map((mount) => join(mount, this.#relative, path)),
    });
  }

  /**
   * Removes the parent's directories if they are empty. Their ancestors, such as `flotilla`, stay:
   * another runtime may be creating a cgroup in them, and runc fails if one vanishes meanwhile.
   */
  async close(): Promise<void> {
    if (this.#parent === undefined) return;
    const parents = this.#layout.mounts.map((mount) => join(mount, this.#relative));
    for (const directory of new Set([...parents, this.#parent])) {
      await rmdir(directory).catch(() => {});
    }
  }

  /**
   * Returns the accounting cgroup. v2 counts memory and OOM kills if it has the controller; v1
   * counts CPU time in a separate hierarchy.
   */
  #accounting(path: string): string | undefined {
    const { controllers } = this.#layout;
    const mount = controllers.get("cpuacct");
    if (this.mode === "v1") return mount && join(mount, this.#relative, path);
    return controllers.has("memory") || !this.#parent ? undefined : join(this.#parent, path);
  }

  /**
   * Propagates memory protection to the runtime's cgroups, since it applies only up to that of the
   * ancestors. Slices keep their configured values.
   */
  #propagateProtection(claim: LimitWrite): readonly LimitWrite[] {
    if (!CLAIM_FILES.has(claim.file)) return [];
    const names = this.#relative.split("/");
    const root = (this.#parent ?? "").slice(0, -this.#relative.length);
    const own = names.map((_, index) => join(root, ...names.slice(0, index + 1)));
    return own.reverse().map((directory) => ({ ...claim, directory, content: SUM_BELOW }));
  }

  /**
   * Returns the writes that set a limit on cgroup `at` for `path`. Both are relative to the parent.
   */
  #writes(
    { controller, v1 = [], v2 = [] }: Limit,
    at: string,
    path: string,
  ): readonly Pick<LimitWrite, "directory" | "file" | "content" | "join">[] {
    const mount = this.#layout.controllers.get(controller);
    const [root, writes] =
      mount === undefined ? [this.#parent, v2] : [join(mount, this.#relative), v1];
    if (root === undefined || (mount === undefined && this.mode === "v1")) return [];
    return writes.map(([file, content]) => ({
      directory: join(root, at),
      file,
      content,
      join: join(root, path),
    }));
  }
}

/** A sandbox's cgroup below the runtime's: in its slices, outermost first. */
function pathBelow({ id, slices = [] }: SandboxSpec): string {
  return [...slices.map((slice) => slice.id), id].map(cgroupName).join("/");
}

interface LimitAt {
  /** The slice that the limit belongs to; undefined for the sandbox's own. */
  readonly owner: string | undefined;
  /** The cgroup to set it on, relative to the runtime's. */
  readonly at: string;
  readonly limit: Limit;
}

function limitsIn(spec: SandboxSpec, disks: DeviceNumbers): readonly LimitAt[] {
  const { slices = [] } = spec;
  const of = (owner: string | undefined, at: string, limits: ResourceLimits): LimitAt[] =>
    limitsOf(limits, disks).map((limit) => ({ owner, at, limit }));
  return [
    ...slices.flatMap((slice, index) =>
      of(slice.id, pathBelow({ ...slice, notify: false, slices: slices.slice(0, index) }), slice),
    ),
    ...of(undefined, pathBelow(spec), spec),
  ];
}

async function parentCandidates(layout: CgroupLayout, parent: string): Promise<string[]> {
  if (layout.unified !== undefined) {
    const own = await ownCgroup(layout.unified);
    return [join(layout.unified, parent), join(own, parent)];
  }
  const controller = TRACKING_CONTROLLERS.find((name) => layout.controllers.has(name));
  const mount = controller && layout.controllers.get(controller);
  return mount ? [join(mount, parent)] : [];
}

async function isWritable(directory: string): Promise<boolean> {
  const probe = join(directory, `_probe-${process.pid}`);
  return mkdir(probe)
    .then(() => rmdir(probe))
    .then(
      () => true,
      () => false,
    );
}

async function removeLeftover(directory: string): Promise<void> {
  const deadline = Date.now() + STALE_WAIT_MS;
  while (!(await removeTree(directory))) {
    await killCgroup(directory);
    if (Date.now() > deadline) {
      const name = join(basename(dirname(directory)), basename(directory));
      throw new ContainerError("busy", `processes of an earlier run survive SIGKILL in ${name}`);
    }
    await delay(5);
  }
}
