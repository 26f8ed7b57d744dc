import { dirname } from "node:path";
import { messageOf } from "@flotilla/internal";
import { CloudError } from "../errors.js";
import type { Plan, PlannedFile } from "../plan.js";
import { applyUser, checkOwner, resolveOwner, sshDirectoryOf } from "./accounts.js";
import { checkOptions, discoveryUnits, joinCluster } from "./cluster.js";
import type { Host } from "./host.js";
import { Root } from "./root.js";
import { filesOf } from "./system-files.js";
import type { Target } from "./target.js";
import { applyUnits } from "./units.js";

/** The options of {@link applyPlan}. */
export interface ApplyOptions {
  /** The directory that stands for `/`. It must exist. */
  readonly root: string;
  readonly host: Host;
  /**
   * Whether to set the kernel's host name and to control services. Default: whether `root` is `/`.
   */
  readonly live?: boolean;
  /** The command that starts flotillad. Default: `flotillad`. */
  readonly flotillad?: readonly string[];
  /** Called after each change, so that a failure does not hide the changes before it. */
  readonly onChange?: (description: string) => void;
}

/**
 * Checks a plan against the machine, and then applies it: users, files, host name, units, cluster.
 * Returns a description of each change; a repeated call returns none. Throws `invalid` before the
 * first change, and `failed` after it.
 */
export async function applyPlan(plan: Plan, options: ApplyOptions): Promise<string[]> {
  const changes: string[] = [];
  const changed = (description: string): void => {
    changes.push(description);
    options.onChange?.(description);
  };
  let isChecked = false;
  try {
    const root = new Root(options.root);
    const { host, live = root.directory === "/", flotillad = ["flotillad"] } = options;
    const target: Target = { root, host, live, flotillad, changed };
    const whole = { ...plan, units: [...plan.units, ...discoveryUnits(target, plan)] };
    const files = filesOf(whole, root);
    await check(target, whole, files);
    isChecked = true;
    await apply(target, whole, files);
    return changes;
  } catch (cause) {
    const [code, hint] = isChecked
      ? (["failed", "fix the cause and apply it again; finished steps are not repeated"] as const)
      : (["invalid", "nothing was changed"] as const);
    throw new CloudError(code, `cannot apply the cloud-config: ${messageOf(cause)}`, {
      hint,
      cause,
    });
  }
}

async function check(target: Target, plan: Plan, files: readonly PlannedFile[]): Promise<void> {
  const { root } = target;
  if (plan.users.length > 0 && root.stat("/etc/passwd") === undefined) {
    throw new Error(`users and SSH keys need /etc/passwd, and ${root.directory} has none`);
  }
  const paths = new Set(files.map(({ path }) => root.resolve(path)));
  for (const { path, owner } of files) {
    if (root.stat(path)?.isDirectory()) throw new Error(`${path} is a directory`);
    for (let above = dirname(root.resolve(path)); above !== "/"; above = dirname(above)) {
      if (paths.has(above)) throw new Error(`${path} is below another file of the cloud-config`);
    }
    if (owner !== undefined) checkOwner(root, owner, plan.users);
  }
  for (const user of plan.users.filter(({ sshKeys }) => sshKeys.length > 0)) {
    const path = `${sshDirectoryOf(root, user)}/authorized_keys`;
    if (paths.has(root.resolve(path))) {
      throw new Error(`write_files would replace the SSH keys in ${path}`);
    }
  }
  if (plan.cluster !== undefined) await checkOptions(target, plan.cluster);
}

async function apply(target: Target, plan: Plan, files: readonly PlannedFile[]): Promise<void> {
  const { root, host, live, changed } = target;
  for (const user of plan.users) await applyUser(target, user);
  for (const { path, content, mode, owner } of files) {
    const ids = owner === undefined ? undefined : resolveOwner(root, owner);
    if (root.write(path, content, mode, ids)) changed(`wrote ${path}`);
  }
  const { hostname } = plan;
  if (live && hostname && (await host.run({ argv: ["hostname"] })).trim() !== hostname) {
    await host.run({ argv: ["hostname", hostname] });
    changed(`set the host name to ${hostname}`);
  }
  await applyUnits(target, plan.units);
  await joinCluster(target, plan);
}
