import { readFileSync } from "node:fs";
import { join } from "node:path";
import { inheritedOf } from "../oci/launcher.js";
import { logOptions, runtimeFailure } from "../oci/log.js";
import { findProgram, STARTER_MOUNT, terminalStarter } from "../oci/starter.js";
import {
  affinitySteps,
  type RootFlag,
  rootFlagSteps,
  runSteps,
  type Step,
  stepsCommand,
} from "../oci/steps.js";
import { type Identity, resolveIdentity } from "../oci/users.js";
import { ownCapabilities } from "../process/protection.js";
import type { Launch } from "../process/sandbox.js";
import { processSettings } from "../process/settings.js";
import type { ProcessSpec, SpawnFailure } from "../runtime.js";
import { APPARMOR_PROFILE } from "./apparmor.js";
import type { Bundle, ContainerState } from "./bundle.js";
import type { ImageHost } from "./host.js";
import { hostId, ID_MAX } from "./id-ranges.js";
import { StartFailure } from "./start-failure.js";

const CGROUP_ROOT = "/sys/fs/cgroup";

/** The default of fs.nr_open, and podman's default limit. */
const OPEN_FILES_MAX = 1_048_576;
/** The hard limit of a container under Docker 29. */
const DOCKER_OPEN_FILES = 524_288;

/** Resolves the user as Docker does: a UID without an entry in /etc/passwd gets group 0. */
export async function identityIn(
  root: string,
  spec: ProcessSpec,
  firstId: number,
): Promise<Identity> {
  const identity = await resolveIdentity(root, spec, 0);
  if ("step" in identity) {
    throw new StartFailure(identity.step === "USER" ? "USER" : "GROUP", identity.message);
  }
  const limit = firstId > 0 ? ID_MAX + 1 : 0xffff_ffff;
  const outside = [identity.uid, ...identity.additionalGids].find((id) => !(id < limit));
  if (outside !== undefined) {
    const hint = firstId > 0 ? "; use a smaller one, or the host's user namespace" : "";
    throw new StartFailure("USER", `user or group ID ${outside} is above ${limit - 1}${hint}`);
  }
  return identity;
}

/** The process's limits, with NOFILE at a value that can be set. Images expect a high one. */
export function limitsOf(
  { limits = {} }: ProcessSpec,
  inherited: ContainerState["limits"] = {},
): ContainerState["limits"] {
  const named = Object.entries(limits).map(([name, limit]) => [
    name.toUpperCase().replace(/^(?:RLIMIT_|LIMIT)/, ""),
    limit,
  ]);
  const all: ContainerState["limits"] = { ...inherited, ...Object.fromEntries(named) };
  const current = /^Max open files\s+\S+\s+(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"));
  const own = Math.min(Number(current?.[1] ?? OPEN_FILES_MAX), OPEN_FILES_MAX);
  const ceiling = ownCapabilities().includes("CAP_SYS_RESOURCE") ? OPEN_FILES_MAX : own;
  const { soft, hard } = all["NOFILE"] ?? { soft: own, hard: Math.max(own, DOCKER_OPEN_FILES) };
  return { ...all, NOFILE: { soft: Math.min(soft, ceiling), hard: Math.min(hard, ceiling) } };
}

/** The path of the process's terminal, if it has one. */
export function terminalOf({ stdin }: ProcessSpec): string | undefined {
  return stdin !== undefined && "terminal" in stdin ? stdin.terminal : undefined;
}

/** Puts the starter in front of a command that needs its terminal as the controlling one. */
export async function withTerminal(
  spec: ProcessSpec,
  root: string,
  args: readonly string[],
  mayHang?: (path: string) => boolean,
): Promise<readonly string[]> {
  if (terminalOf(spec) === undefined || terminalStarter() === undefined) return args;
  const path = await findProgram(spec, root, mayHang);
  // The container runtime reports a program that is missing.
  return path === undefined ? args : [STARTER_MOUNT, path, ...args];
}

/** One call of crun or runc that starts a process. */
export interface RuntimeCall {
  readonly spec: ProcessSpec;
  readonly state: ContainerState;
  /** The bundle of the container, and that of this process. They are the same for PID 1. */
  readonly container: Bundle;
  readonly bundle: Bundle;
  /** Run in the staging directory, before the container runtime. */
  readonly steps: readonly Step[];
  /** The root gets these flags between the creation of the container and its start. */
  readonly rootFlags?: readonly RootFlag[];
  /** The `process.json` of a process that enters the container. */
  readonly processFile?: string;
}

/** Runs the container runtime detached, so that the process becomes a child of the helper. */
export function runtimeLaunch(host: ImageHost, call: RuntimeCall): Launch {
  const { spec, state, container, bundle } = call;
  const log = join(bundle.path, "log");
  const cgroups = withoutCgroups(host);
  const runtime = [
    host.runtime.path,
    "--root",
    join(container.path, "state"),
    cgroups.flag,
    ...logOptions(host.runtime.program, log),
  ];
  const [name, pidFile] = [container.name, bundle.pidFile];
  const entering = ["exec", "--detach", "--pid-file", pidFile, "--process"];
  const terminal = state.hasConsole ? ["--console-socket", bundle.consoleSocket] : [];
  const options = ["--bundle", bundle.path, ...terminal];
  const start = call.processFile
    ? [["exec", ...runtime, ...entering, call.processFile, name]]
    : runSteps({ runtime, options, name, pidFile, createOnly: spec.createOnly }, [
        ...affinitySteps(spec),
        ...rootFlagSteps(call.rootFlags ?? []),
      ]);
  const joined = (state.extraCgroups ?? []).map((path) => ["cgroup", path]);
  const steps = [
    ...joined,
    ["unshare"],
    ["stage", bundle.stage],
    ...call.steps,
    ...cgroups.steps,
    ["pipes"],
    ...(state.hasAppArmorProfile ? [["apparmor", APPARMOR_PROFILE]] : []),
  ];
  const settings = processSettings({
    ...stepsCommand(host, bundle.errorFile, [...steps, ...start]),
    environment: { PATH: "/usr/sbin:/usr/bin:/sbin:/bin" },
    ...inheritedOf({ ...spec, limits: { ...state.limits, NOFILE: setupFiles(state) } }),
    ...(spec.tag === undefined ? {} : { tag: spec.tag }),
  });
  settings.push("pid-file", bundle.pidFile);
  // The helper gives the terminal to this user.
  if (terminalOf(spec)) settings.push("owner", String(hostId(state.firstId, state.identity.uid)));
  const explain = async (failure: SpawnFailure): Promise<SpawnFailure> =>
    failure.step === "RUNTIME" ? runtimeFailure(bundle.path, failure) : failure;
  return { settings, explain };
}

/** A low limit is for the container. The set-up needs descriptors of its own. */
function setupFiles({ limits }: ContainerState): { soft: number; hard: number } {
  const hard = Math.max(limits["NOFILE"]?.hard ?? 0, 1024);
  return { soft: hard, hard };
}

/** Keeps the container runtime from managing cgroups: the process is in the sandbox's already. */
function withoutCgroups({ runtime, layout }: ImageHost): { flag: string; steps: Step[] } {
  if (runtime.program === "runc") {
    // runc has no such switch, but in rootless mode it does without cgroups that it cannot write.
    const steps = layout.mode === "none" ? [] : [["read-only", CGROUP_ROOT]];
    return { flag: "--rootless=true", steps };
  }
  // crun refuses to run if it sees v1 and v2 together.
  const hidden = layout.mode === "hybrid" ? layout.unified : undefined;
  return { flag: "--cgroup-manager=disabled", steps: hidden ? [["detach", hidden]] : [] };
}
