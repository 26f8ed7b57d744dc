import { join } from "node:path";
import { READONLY_KERNEL_PATHS } from "@flotilla/internal";
import { listenerVariables, MASKED_PATHS, MOUNTS, type OciMount } from "../oci/config.js";
import type { OciProgram } from "../oci/detect.js";
import { SEARCH_PATH } from "../oci/starter.js";
import { environmentEntries } from "../process/settings.js";
import type { ContainerSpec, ProcessSpec, RuntimeHook } from "../runtime.js";
import type { ContainerState } from "./bundle.js";
import { capabilitySets } from "./capabilities.js";
import { idMappings } from "./id-ranges.js";
import { runtimeSysctls } from "./network.js";
import { seccompConfig } from "./seccomp.js";

/** The `process` object of the OCI runtime specification, for the first and for entering processes. */
export function processConfig(
  spec: ProcessSpec,
  state: ContainerState,
  args: readonly string[],
  terminal = false,
): object {
  const { uid, gid, additionalGids, home } = state.identity;
  const defaults = { PATH: SEARCH_PATH, HOME: home ?? "/", HOSTNAME: state.hostname };
  const environment = { ...defaults, ...(terminal && { TERM: "xterm" }), ...state.environment };
  const files = state.limits["NOFILE"];
  return {
    terminal,
    user: { uid, gid, additionalGids, umask: spec.umask ?? state.umask ?? 0o022 },
    args,
    env: [...environmentEntries({ ...spec, environment }), ...listenerVariables(spec)],
    cwd: state.workingDirectory,
    capabilities: capabilitySets(state.capabilities, uid),
    noNewPrivileges: state.noNewPrivileges,
    // The other limits are inherited. runc changes this one for itself.
    ...(files && { rlimits: [{ type: "RLIMIT_NOFILE", ...files }] }),
  };
}

/** The inputs of {@link containerConfig}. */
export interface ConfigInput {
  readonly program: OciProgram;
  readonly container: ContainerSpec;
  readonly state: ContainerState;
  readonly process: object;
  readonly stage: string;
  readonly mounts: readonly OciMount[];
}

/** The `config.json` of an image container. It names no cgroup: the container stays in the sandbox's. */
export function containerConfig(input: ConfigInput): object {
  const { container, state, mounts } = input;
  // A prepared network namespace is inherited from the set-up steps.
  const isPrivate = container.network === "none";
  const namespaces = [
    ...(container.hostPids ? [] : ["pid"]),
    "mount",
    ...(state.isInPod ? [] : ["ipc", "uts"]),
    ...(container.hostCgroups ? [] : ["cgroup"]),
  ];
  if (isPrivate) namespaces.push("network");
  const user = { type: "user", ...(state.ownsNetwork && { path: join(input.stage, "users") }) };
  const mappings = idMappings(state.firstId);
  const filter =
    container.seccomp === "unconfined"
      ? undefined
      : seccompConfig(input.program, state.capabilities.bounding, container.systemCalls);
  const isProvided = (path: string): boolean => mounts.some((mount) => mount.destination === path);
  return {
    ociVersion: "1.0.2",
    process: input.process,
    root: { path: join(input.stage, "root") },
    ...(!state.isInPod && { hostname: state.hostname }),
    mounts: [
      ...kernelMounts(container).filter((mount) => !isProvided(mount.destination)),
      ...mounts,
    ],
    ...(container.hooks?.length && { hooks: hooksByStage(container.hooks) }),
    linux: {
      namespaces: [...namespaces.map((type) => ({ type })), ...(state.firstId > 0 ? [user] : [])],
      ...(state.firstId > 0 && { uidMappings: mappings, gidMappings: mappings }),
      sysctl: state.isInPod ? {} : runtimeSysctls(container),
      seccomp: filter?.seccomp,
      maskedPaths: container.privileged ? [] : MASKED_PATHS.filter((path) => !isProvided(path)),
      readonlyPaths: container.privileged ? [] : READONLY_KERNEL_PATHS,
      ...(mounts.some(({ options }) => options.includes("rslave")) && {
        rootfsPropagation: "rslave",
      }),
    },
    annotations: filter?.annotations,
  };
}

function hooksByStage(hooks: readonly RuntimeHook[]): object {
  const stages: Record<string, object[]> = {};
  for (const { stage, ...hook } of hooks) stages[stage] = [...(stages[stage] ?? []), hook];
  return stages;
}

function kernelMounts({ shmSizeBytes, privileged }: ContainerSpec): readonly OciMount[] {
  return MOUNTS.map((mount) => {
    if (mount.destination === "/sys" && privileged) {
      return { ...mount, options: mount.options.filter((option) => option !== "ro") };
    }
    if (mount.destination !== "/dev/shm" || shmSizeBytes === undefined) return mount;
    const others = mount.options.filter((option) => !option.startsWith("size="));
    return { ...mount, options: [...others, `size=${shmSizeBytes}`] };
  });
}
