import { resolve } from "node:path";
import type { ContainerSection, ExecCommand } from "@flotilla/units";
import type {
  ImageRunConfig,
  Prepared,
  PreparedDevices,
  PreparedImage,
  PreparedVolume,
} from "../preparation/hook.js";
import type { ContainerMount, ContainerSpec, ProcessSpec, Sandbox } from "../runtime.js";
import { credentialsDirectory } from "../service/credentials.js";
import { makeUnitDirectories } from "../service/directories.js";
import { execSettings } from "../service/exec-settings.js";
import type { CommandContext } from "../service/process-spec.js";
import { standardStreams, usesSocket } from "../service/standard-streams.js";
import { containerSpec, withReplacements } from "./container-spec.js";
import { withDockerDefaults } from "./docker-defaults.js";
import { withPodmanDefaults } from "./podman-defaults.js";
import { credentialText } from "./private-credentials.js";
import { containerVariables, expandWords } from "./variables.js";

/** Describes the main process of a container unit, which starts the container. */
export async function containerProcess(
  context: CommandContext,
  sandbox: Sandbox,
  container: ContainerSection,
  prepared: Prepared & { readonly image: PreparedImage },
): Promise<ProcessSpec> {
  const { image, output, input, network, devices, replacements, requiresUserNamespace } = prepared;
  const { service, settings } = context;
  const { config } = image;
  // Volume= may name a StateDirectory= or a RuntimeDirectory=.
  await makeUnitDirectories(settings, undefined);
  const variables = await containerVariables(
    service,
    container,
    config,
    context.machineEnvironment,
  );
  const argv = commandOf(container, config, (words) => expandWords(words, variables.known));
  const { mounts, credentials } = await filesOf(context);
  const listeners = context.listeners();
  const handed = usesSocket(settings) ? [] : listeners;
  const { oomScoreAdjust, scheduling } = execSettings(settings);
  const files = [...dataMounts(container, prepared), ...mounts];
  const declared = containerSpec(settings.name, container, image, files, network);
  const plain = withPodmanDefaults(declared, container, settings, network);
  return {
    path: argv[0],
    argv,
    environment: {
      ...(input?.terminal && { TERM: input.terminal.kind }),
      ...variables.environment,
      ...(credentials !== undefined && { CREDENTIALS_DIRECTORY: credentials }),
      ...(sandbox.notifySocket !== undefined && { NOTIFY_SOCKET: sandbox.notifySocket }),
      ...(handed.length > 0 && { LISTEN_FDNAMES: handed.map(({ name }) => name).join(":") }),
      ...(service.watchdogMs > 0 && { WATCHDOG_USEC: `${Math.round(service.watchdogMs * 1000)}` }),
      ...context.preparedEnvironment,
    },
    container: {
      ...withDevices(
        withDockerDefaults(withReplacements(plain, replacements), container, settings),
        devices,
      ),
      ...(requiresUserNamespace && { userNamespace: "private" }),
      // An attached client brings its own streams.
      ...(output === undefined && {
        terminal: settings.written("X-Compose", "Tty").includes("true"),
        openStdin: settings.written("X-Compose", "StdinOpen").includes("true"),
      }),
    },
    workingDirectory: container.workingDirectory ?? (config.WorkingDir || "/"),
    ...userOf(container, image, devices?.groups),
    limits: service.limits,
    untilExecuted: true,
    ...standardStreams(settings, "ExecStart", listeners),
    ...(output && {
      stdout: { path: output.stdout, open: "append" },
      stderr: { path: output.stderr, open: "append" },
    }),
    ...(input?.stdin !== undefined && { stdin: { path: input.stdin } }),
    ...(input?.terminal && {
      stdin: { terminal: input.terminal.path, taken: "fail" },
      stdout: "stdin",
      stderr: "stdin",
    }),
    ...(handed.length > 0 && { listeners: handed.map(({ id }) => id) }),
    ...(service.uMask !== undefined && { umask: service.uMask }),
    ...(service.nice !== undefined && { nice: service.nice }),
    ...(oomScoreAdjust !== undefined && { oomScoreAdjust }),
    ...(scheduling && { scheduling }),
  };
}

/** Describes a command that runs in the unit's container, with the environment of its main process. */
export async function enteringProcess(
  { service }: Pick<CommandContext, "service">,
  container: ContainerSection,
  command: ExecCommand,
): Promise<ProcessSpec> {
  let { argv } = command;
  if (!command.noEnvironmentExpansion && argv.some((word) => word.includes("$"))) {
    argv = expandWords(argv, (await containerVariables(service, container, {})).known);
  }
  return { path: command.path, argv, environment: {}, container: "enter", untilExecuted: true };
}

/** Describes a prepared volume for the runtime. */
export function volumeMount({ destination: path, ...volume }: PreparedVolume): ContainerMount {
  return { kind: "bind", path, ...volume };
}

/** Describes a container's volumes and shares for the runtime. */
export function dataMounts(container: ContainerSection, prepared: Prepared): ContainerMount[] {
  const shares = (container.shares ?? []).map(
    ({ type, device, destination, options = "", credential, ...rest }): ContainerMount => ({
      kind: "share",
      type,
      source: device,
      path: destination,
      options: credential === undefined ? options : credentialText(prepared, credential),
      readOnly: rest.readOnly ?? false,
      populate: rest.copy ?? false,
      ...(rest.subpath !== undefined && { subpath: rest.subpath }),
    }),
  );
  return [...(prepared.volumes ?? []).map(volumeMount), ...shares];
}

function withDevices(spec: ContainerSpec, devices: PreparedDevices | undefined): ContainerSpec {
  if (devices === undefined) return spec;
  const { mounts = [], devices: own = [] } = spec;
  const taken = new Set([...mounts, ...own].map(({ path = "" }) => resolve(path)));
  const isFree = ({ path = "" }): boolean => !taken.has(resolve(path));
  return {
    ...spec,
    mounts: [...mounts, ...devices.mounts.filter(isFree)],
    devices: [...own, ...devices.nodes.filter(isFree)],
    hooks: devices.hooks,
  };
}

function commandOf(
  { entrypoint, command }: ContainerSection,
  config: ImageRunConfig,
  expand: (words: readonly string[]) => readonly string[],
): readonly [string, ...string[]] {
  const program = entrypoint ? expand(entrypoint) : (config.Entrypoint ?? []);
  // Another entrypoint would not understand the image's arguments.
  const inherited = entrypoint ? [] : (config.Cmd ?? []);
  const [first, ...rest] = [
    ...program.slice(program[0] === "" ? 1 : 0),
    ...(command ? expand(command) : inherited),
  ];
  if (!first) throw new Error("the image has no command; add Exec= to [Container]");
  return [first, ...rest];
}

function userOf(
  container: ContainerSection,
  { config, isolation }: PreparedImage,
  ofDevices: readonly number[] = [],
): Pick<ProcessSpec, "user" | "group" | "supplementaryGroups"> {
  const [user, group] =
    container.user === undefined
      ? (config.User ?? "").split(":")
      : [container.user, container.group];
  const inherited = container.user === undefined ? (isolation?.groups ?? []) : [];
  const groups = [...inherited.map(String), ...container.groups, ...ofDevices.map(String)];
  return {
    ...(user && { user }),
    ...(group && { group }),
    ...(groups.length > 0 && { supplementaryGroups: groups }),
  };
}

async function filesOf(
  context: CommandContext,
): Promise<{ readonly mounts: readonly ContainerMount[]; readonly credentials?: string }> {
  const files = await context.preparedFiles(undefined);
  const mounts = files?.containerMounts ?? [];
  if (files?.credentials !== undefined) return { mounts, credentials: files.credentialsPath };
  const path = credentialsDirectory(context.settings);
  if (path === undefined) return { mounts };
  await context.credentials.write(0);
  return { mounts: [...mounts, { kind: "secret", source: path, path }], credentials: path };
}
