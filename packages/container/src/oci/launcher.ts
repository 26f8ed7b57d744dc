import { createHash } from "node:crypto";
import { readdir, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { makeDirectories } from "@flotilla/internal/node";
import type { Helper } from "../helper/client.js";
import type { Launch, Launcher } from "../process/sandbox.js";
import { processSettings } from "../process/settings.js";
import type { ProcessSpec, SpawnFailure } from "../runtime.js";
import { RuntimeCommands } from "./commands.js";
import { bundleConfig, MOUNT_POINTS, NOTIFY_MOUNT } from "./config.js";
import type { OciRuntime } from "./detect.js";
import { logOptions, runtimeFailure } from "./log.js";
import { outerProtection, procOptions, rootFlags } from "./protection.js";
import { makeFolders, resolveInRoot } from "./root.js";
import { plainRules } from "./seccomp.js";
import { prepareStarter } from "./starter.js";
import { affinitySteps, rootFlagSteps, runSteps, type Step, stepsCommand } from "./steps.js";
import { resolveIdentity } from "./users.js";

/** Linux's host names have 64 bytes at most. */
const HOSTNAME_MAX = 63;

/** The settings, besides scheduling, that a container inherits from the runtime's process. */
const INHERITED = [
  "nice",
  "limits",
  "oomScoreAdjust",
  "coredumpFilter",
  "personality",
  "stdin",
  "stdout",
  "stderr",
  "listeners",
  "nonBlocking",
  "terminal",
] as const satisfies readonly (keyof ProcessSpec)[];

/** The state that all containers of a runtime share. */
export interface OciHost {
  readonly runtime: OciRuntime;
  /** Where bundles and the runtime's own state are. */
  readonly directory: string;
  /** Mount points to hide from the runtime: crun refuses v1 beside v2. */
  readonly detachMounts: readonly string[];
  readonly commands: RuntimeCommands;
  readonly perl: string;
  /** The path of `helper/container.pl`. */
  readonly script: string;
}

/** Prepares the directory, and removes an earlier run's containers unless `keep` is set. */
export async function openOciHost(
  runtime: OciRuntime,
  state: { readonly directory: string; readonly keep: boolean },
  detachMounts: readonly string[],
  helper: () => Promise<Helper>,
  program: Pick<OciHost, "perl" | "script">,
): Promise<OciHost> {
  const directory = join(state.directory, "oci");
  const root = join(directory, "state");
  await makeDirectories(root, 0o700);
  const global = globalArguments(runtime, directory);
  const commands = new RuntimeCommands({ path: runtime.path, global, detachMounts, helper });
  const host = { runtime, directory, detachMounts, commands, ...program };
  if (state.keep) return host;
  // crun keeps its caches there under names that begin with a dot.
  const ids = (await readdir(root)).filter((name) => !name.startsWith("."));
  for (const id of ids) await commands.run(["delete", "-f", id]);
  await rm(directory, { recursive: true, force: true });
  await makeDirectories(root, 0o700);
  return host;
}

function globalArguments(runtime: OciRuntime, directory: string): string[] {
  const root = ["--root", join(directory, "state")];
  // This package manages the cgroups, so crun must not. runc has no such option.
  return runtime.program === "crun" ? [...root, "--cgroup-manager=disabled"] : root;
}

/** Runs each process of one sandbox as a container with the same root. */
export class OciLauncher implements Launcher {
  readonly makesCgroups = true;
  readonly #host: OciHost;
  readonly #root: string;
  readonly #id: string;
  readonly #key: string;
  readonly #notify: string | undefined;
  readonly #cgroup: string | undefined;
  readonly #live = new Set<string>();
  #next = 0;

  constructor(
    host: OciHost,
    sandbox: { id: string; root: string; notify: string | undefined; cgroup: string | undefined },
  ) {
    this.#host = host;
    this.#id = sandbox.id;
    this.#root = sandbox.root;
    this.#notify = sandbox.notify;
    this.#cgroup = sandbox.cgroup;
    this.#key = createHash("sha256").update(sandbox.id).digest("hex").slice(0, 16);
  }

  notifyPath(): string {
    return join(NOTIFY_MOUNT, "notify");
  }

  /** Finds the containers that an earlier daemon created for this sandbox. */
  async adopt(): Promise<void> {
    const names = await readdir(join(this.#host.directory, this.#key)).catch(() => []);
    for (const name of names) {
      this.#live.add(name);
      this.#next = Math.max(this.#next, Number(name.split("-").at(-1)) + 1);
    }
  }

  async launch(spec: ProcessSpec): Promise<Launch> {
    // Validates strings and limits as for a bare process.
    processSettings(spec);
    const identity = await resolveIdentity(this.#root, spec);
    if ("step" in identity) return failedLaunch(identity);
    if (this.#host.runtime.program === "runc" && !plainRules(spec.protection)) {
      const message =
        "runc does not support this system call filter; install the Debian package crun";
      return failedLaunch({ step: "SECCOMP", exitCode: 228, message });
    }
    const container = `f-${this.#key}-${this.#next++}`;
    const bundle = join(this.#host.directory, this.#key, container);
    await makeDirectories(bundle, 0o700);
    await makeFolders(this.#root, MOUNT_POINTS);
    const config = bundleConfig({
      process: spec,
      root: this.#root,
      identity,
      started: await prepareStarter(spec, this.#root, bundle),
      hostname: defaultHostname(this.#id),
      notifyDirectory: this.#notify === undefined ? undefined : dirname(this.#notify),
      remountsProc: this.#procSteps(spec).length > 0,
      // runc wants a cgroup that holds nothing else: one below the sandbox's.
      cgroupsPath:
        this.#host.runtime.program === "runc" && this.#cgroup !== undefined
          ? `/${this.#cgroup}/${container}`
          : undefined,
    });
    await writeFile(join(bundle, "config.json"), JSON.stringify(config));
    this.#live.add(container);
    const directory = spec.workingDirectory ?? "/";
    const hostDirectory = await resolveInRoot(this.#root, directory);
    return {
      settings: this.#settings(spec, container, bundle, identity.uid, hostDirectory),
      explain: (failure) => explainFailure(failure, bundle, directory),
      // Deleting the container would kill the processes that it leaves behind.
      ...(!spec.sharesPids && { finished: () => this.#finished(container, bundle) }),
    };
  }

  async delete(): Promise<void> {
    for (const container of this.#live) {
      await this.#host.commands.run(["delete", "-f", container]);
    }
    this.#live.clear();
    await rm(join(this.#host.directory, this.#key), { recursive: true, force: true });
  }

  #settings(
    spec: ProcessSpec,
    container: string,
    bundle: string,
    uid: number,
    hostDirectory: string | undefined,
  ): string[] {
    const { runtime, commands } = this.#host;
    const log = logOptions(runtime.program, join(bundle, "log"));
    const pidFile = join(bundle, "pid");
    // If a keyring is requested, the runtime's process already has it.
    const options = ["--bundle", bundle, ...(spec.protection ? ["--no-new-keyring"] : [])];
    const steps = runSteps(
      { runtime: [runtime.path, ...commands.global, ...log], options, name: container, pidFile },
      [...affinitySteps(spec), ...this.#procSteps(spec), ...this.#rootSteps(spec)],
    );
    const settings = processSettings({
      ...stepsCommand(this.#host, join(bundle, "error"), steps),
      environment: { PATH: "/usr/sbin:/usr/bin:/sbin:/bin" },
      // The runtimes would create a missing directory. This chdir fails instead, as systemd does.
      workingDirectory: hostDirectory ?? join(this.#root, spec.workingDirectory ?? "/"),
      ...inheritedOf(spec),
      protection: outerProtection(spec.protection),
      ...(spec.tag === undefined ? {} : { tag: spec.tag }),
    });
    settings.push("pid-file", pidFile, "owner", String(uid), "mount-root", this.#root);
    for (const mount of this.#host.detachMounts) settings.push("detach-mount", mount);
    return settings;
  }

  /** Since version 1.3, runc reads /proc/sys in the container, which `subset=pid` hides. */
  #procSteps({ protection }: ProcessSpec): Step[] {
    const options = procOptions(protection);
    const isLate = this.#host.runtime.program === "runc" && options.includes("subset=pid");
    return isLate ? [["proc", options.join(",")]] : [];
  }

  /** The helper has set the root's flags already, but crun can drop them. */
  #rootSteps({ protection }: ProcessSpec): Step[] {
    return this.#host.runtime.program === "crun" ? rootFlagSteps(rootFlags(protection)) : [];
  }

  async #finished(container: string, bundle: string): Promise<void> {
    await this.#host.commands.run(["delete", "-f", container]);
    this.#live.delete(container);
    await rm(bundle, { recursive: true, force: true });
  }
}

/** The settings that a container inherits from its runtime's process. */
export function inheritedOf(spec: ProcessSpec): Partial<ProcessSpec> {
  const entries = INHERITED.filter((key) => spec[key] !== undefined).map((key) => [key, spec[key]]);
  // Drop reset-on-fork, or the container would inherit no scheduling settings.
  const { resetOnFork: _ignored, ...scheduling } = spec.scheduling ?? {};
  return { ...Object.fromEntries(entries), scheduling };
}

/** Returns a launch that fails in the helper's child, with the given code and message. */
export function failedLaunch(failure: SpawnFailure): Launch {
  const spec: ProcessSpec = { path: "/nonexistent", argv: ["-"], environment: {} };
  return { settings: processSettings(spec), explain: async () => failure };
}

/** A host name made from a unit's name. */
export function defaultHostname(id: string): string {
  const name = id.replace(/\.[a-z]+$/, "").replace(/[^A-Za-z0-9-]+/g, "-");
  return name.replace(/^-+/, "").slice(0, HOSTNAME_MAX) || "container";
}

/** Replaces a generic failure with the container runtime's message and the matching step. */
async function explainFailure(
  failure: SpawnFailure,
  bundle: string,
  directory: string,
): Promise<SpawnFailure> {
  if (failure.step === "CHDIR")
    return { ...failure, message: `${directory}: not in the container` };
  if (failure.step !== "RUNTIME") return failure;
  return runtimeFailure(bundle, failure);
}
