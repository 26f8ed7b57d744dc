// The options of the public functions, for the warning about unknown ones.

import type { KnownOptions } from "@flotilla/internal/options";
import type { ProcessSpec, SandboxSpec } from "@flotilla/runtime-api";
import type { RuntimeOptions } from "./create-runtime.js";
import type { DockerEngineOptions } from "./engine/types.js";
import type { checkContainerSupport } from "./image/support.js";
import type { PseudoTerminalOptions } from "./pseudo-terminal.js";
import type { RunOptions } from "./run/types.js";

export const RUNTIME_OPTIONS: KnownOptions<RuntimeOptions> = {
  directory: true,
  cgroupParent: true,
  oci: true,
  dockerEngine: true,
  cgroups: true,
  graceMs: true,
  adoptMs: true,
  lockWaitMs: true,
  perl: true,
  helper: true,
  oomScoreAdjust: true,
  onWarning: true,
};

export const DOCKER_ENGINE_OPTIONS: KnownOptions<DockerEngineOptions> = {
  socket: true,
  owner: true,
};

export const CHECK_CONTAINER_SUPPORT_OPTIONS: KnownOptions<
  Parameters<typeof checkContainerSupport>[0]
> = { oci: true };

export const PSEUDO_TERMINAL_OPTIONS: KnownOptions<PseudoTerminalOptions> = {
  perl: true,
  containerPid: true,
  onWithheld: true,
};

export const RUN_OPTIONS: KnownOptions<RunOptions> = {
  command: true,
  input: true,
  timeoutMs: true,
  signal: true,
  sandbox: true,
  onIgnoredLimits: true,
  onOutput: true,
  maxOutputBytes: true,
  environment: true,
  container: true,
  createOnly: true,
  pod: true,
  elevated: true,
  sharesPids: true,
  workingDirectory: true,
  user: true,
  group: true,
  supplementaryGroups: true,
  removesIpc: true,
  umask: true,
  nice: true,
  scheduling: true,
  oomScoreAdjust: true,
  ignoreSigpipe: true,
  protection: true,
  coredumpFilter: true,
  personality: true,
  stdout: true,
  stderr: true,
  terminal: true,
  login: true,
  limits: true,
  listeners: true,
  nonBlocking: true,
  pidVariables: true,
  untilExecuted: true,
  waitsMs: true,
  passesAutomounts: true,
  tag: true,
};

export const SANDBOX_SPEC: KnownOptions<SandboxSpec> = {
  id: true,
  rootDirectory: true,
  notify: true,
  slices: true,
  oomKillsAll: true,
  delegated: true,
  realTime: true,
  leased: true,
  namespaceGroup: true,
  devices: true,
  addresses: true,
  binds: true,
  cpuQuotaPercent: true,
  cpuQuotaPeriodMs: true,
  cpuWeight: true,
  allowedCpus: true,
  allowedMemoryNodes: true,
  memoryMinBytes: true,
  memoryLowBytes: true,
  memoryHighBytes: true,
  memoryMaxBytes: true,
  memorySwapMaxBytes: true,
  tasksMax: true,
  ioWeight: true,
  ioDevices: true,
};

export const PROCESS_SPEC: KnownOptions<ProcessSpec> = {
  path: true,
  argv: true,
  environment: true,
  container: true,
  createOnly: true,
  pod: true,
  elevated: true,
  sharesPids: true,
  workingDirectory: true,
  user: true,
  group: true,
  supplementaryGroups: true,
  removesIpc: true,
  umask: true,
  nice: true,
  scheduling: true,
  oomScoreAdjust: true,
  ignoreSigpipe: true,
  protection: true,
  coredumpFilter: true,
  personality: true,
  stdin: true,
  stdout: true,
  stderr: true,
  terminal: true,
  login: true,
  limits: true,
  listeners: true,
  nonBlocking: true,
  pidVariables: true,
  untilExecuted: true,
  waitsMs: true,
  passesAutomounts: true,
  tag: true,
};
