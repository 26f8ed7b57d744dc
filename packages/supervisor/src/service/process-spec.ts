import { stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import { type ExecCommand, expandEnvironment, type ServiceSection } from "@flotilla/units";
import type { WrittenFiles } from "../preparation/files.js";
import type { ProcessSpec, Sandbox } from "../runtime.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import type { HandedListener } from "../socket/socket-unit.js";
import type { Account } from "./account.js";
import { boundCredentials, type Credentials, credentialsDirectory } from "./credentials.js";
import {
  boundDirectories,
  directoryPaths,
  directoryVariables,
  makeUnitDirectories,
} from "./directories.js";
import { buildEnvironment } from "./environment.js";
import { execSettings } from "./exec-settings.js";
import type { Owner } from "./folders.js";
import { findUser } from "./passwd.js";
import type { PrivateTmp } from "./private-tmp.js";
import { readExecEnvironment, readProtection } from "./protection.js";
import type { ExecSection, ServiceSnapshot } from "./protocol.js";
import { standardStreams, usesSocket } from "./standard-streams.js";
import { terminalSettings } from "./terminal-settings.js";

/** Type=idle waits for jobs of others no longer than this, as in systemd. */
const IDLE_WAIT_MS = 5_000;

/** The context shared by the commands of one activation. */
export interface CommandContext {
  readonly service: ServiceSection;
  readonly settings: UnitSettings;
  readonly invocationId: string;
  readonly privateTmp: PrivateTmp;
  readonly credentials: Credentials;
  readonly account: Account;
  /** See `machineEnvironment` of `SupervisorOptions`. */
  readonly machineEnvironment?: Readonly<Record<string, string>> | undefined;
  /** The variables available to PassEnvironment=. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Returns the variables that say what triggered the start. */
  readonly cause: () => Readonly<Record<string, string>>;
  /** Sockets that the service is started with. */
  readonly listeners: () => readonly HandedListener[];
  /** The variables that hooks provide. */
  readonly preparedEnvironment: Readonly<Record<string, string>> | undefined;
  /** Writes the files that hooks provide, once per activation. */
  readonly preparedFiles: (owner: Owner | undefined) => Promise<WrittenFiles | undefined>;
}

/** Builds the process spec of a service command (systemd.exec(5)), and creates its directories. */
export async function processSpec(
  context: CommandContext,
  sandbox: Sandbox,
  section: ExecSection,
  command: ExecCommand,
  snapshot: ServiceSnapshot,
): Promise<ProcessSpec> {
  const { settings, invocationId, account } = context;
  const service = { ...context.service, ...account };
  const { owner } = account;
  const files = owner === "unknown" ? undefined : await filesOf(context, owner);
  const ownCredentials =
    canProtect() && files?.credentials === undefined ? credentialsDirectory(settings) : undefined;
  const hookCredentials = canProtect()
    ? files?.credentials && files.credentialsPath
    : files?.credentials;
  const credentials = hookCredentials ?? ownCredentials;
  // Create nothing for an unknown user: the process will fail to start anyway.
  if (owner !== "unknown") {
    await makeUnitDirectories(settings, owner);
    if (ownCredentials !== undefined) await context.credentials.write(owner?.uid ?? 0);
  }
  const isSocketUsed = usesSocket(settings);
  const listeners = section === "ExecStart" || isSocketUsed ? context.listeners() : [];
  const streams = standardStreams(settings, section, listeners);
  const handed = isSocketUsed ? [] : listeners;
  const environment = await buildEnvironment(service, {
    settings,
    passed: context.environment,
    machineEnvironment: context.machineEnvironment,
    directories: directoryVariables(settings),
    section,
    invocationId,
    cause: context.cause(),
    snapshot,
    notifySocket: sandbox.notifySocket,
    userName: account.userName,
  });
  const workingDirectory = await workingDirectoryOf(service);
  if (handed.length > 0) {
    environment["LISTEN_FDNAMES"] = handed.map(({ name }) => name).join(":");
  }
  if (credentials !== undefined) environment["CREDENTIALS_DIRECTORY"] = credentials;
  for (const { variables } of listeners) Object.assign(environment, variables);
  Object.assign(environment, context.preparedEnvironment);
  return {
    path: command.path,
    argv: expandEnvironment(command, environment),
    environment,
    limits: service.limits,
    // These let a program detect that it was started directly as a service, not by one.
    ...(service.rootDirectory === undefined && {
      pidVariables: [
        "SYSTEMD_EXEC_PID",
        ...("WATCHDOG_USEC" in environment ? ["WATCHDOG_PID"] : []),
      ],
    }),
    // Such a service counts as started when it is forked.
    untilExecuted: section !== "ExecStart" || !/^(simple|idle)$/.test(service.type),
    ...(section === "ExecStart" && service.type === "idle" && { waitsMs: IDLE_WAIT_MS }),
    ...(settings.name.type === "mount" && { passesAutomounts: true }),
    ...execSettings(settings),
    ...terminalSettings(settings),
    ...streams,
    ...(handed.length > 0 && { listeners: handed.map(({ id }) => id) }),
    ...(settings.flag("Service", "NonBlocking") && { nonBlocking: true }),
    ...(workingDirectory !== undefined && { workingDirectory }),
    ...(service.uMask !== undefined && { umask: service.uMask }),
    ...(service.nice !== undefined && { nice: service.nice }),
    ...(await protectionOf(context, section, command, files)),
    ...userSettings(service, settings, section, command),
    ...inRootDirectory(service, settings, section, command),
  };
}

/** How a command differs from the confined default in the container of a RootDirectory=. */
function inRootDirectory(
  service: ServiceSection,
  settings: UnitSettings,
  section: ExecSection,
  command: ExecCommand,
): Pick<ProcessSpec, "elevated" | "sharesPids"> {
  if (service.rootDirectory === undefined) return {};
  const keepsRoot = command.privileges === "no-setuid";
  const elevated = isSandboxed(settings, section, command) ? keepsRoot && "capabilities" : "full";
  // A daemon must outlive its parent, and $MAINPID is a PID of the host.
  const sharesPids =
    service.type === "forking" || command.argv.some((word) => word.includes("MAINPID"));
  return { ...(elevated && { elevated }), ...(sharesPids && { sharesPids }) };
}

/** Writes the hooks' files. Changing their owner and mounting them require root. */
async function filesOf(
  context: CommandContext,
  owner: Owner = { uid: 0, gid: 0 },
): Promise<WrittenFiles | undefined> {
  const files = await context.preparedFiles(canProtect() ? owner : undefined);
  if (files?.hasMounts && !canProtect()) {
    throw new Error("mounting a secret or config file requires root; use a credential instead");
  }
  return files;
}

/** True if the supervisor runs as root, which the sandboxing settings require. */
export function canProtect(): boolean {
  return process.geteuid?.() === 0;
}

async function protectionOf(
  { service, settings, privateTmp }: CommandContext,
  section: ExecSection,
  command: ExecCommand,
  files: WrittenFiles | undefined,
): Promise<Pick<ProcessSpec, "protection">> {
  if (!canProtect()) return {};
  const { rootDirectory } = service;
  const root = rootDirectory === undefined ? undefined : resolve(rootDirectory);
  // A container has none of the machine's directories.
  const credentials = files?.credentials === undefined ? boundCredentials(settings) : [];
  const bound = [
    ...(root === undefined ? [] : [...boundDirectories(settings), ...credentials]),
    ...(files?.rules ?? []),
  ];
  if (!isSandboxed(settings, section, command)) {
    return { protection: readExecEnvironment(settings, { root, bound, writable: [] }) };
  }
  const places = {
    root,
    bound: [...bound, ...(await privateTmp.make())],
    writable: root === undefined ? directoryPaths(settings) : [],
  };
  return { protection: readProtection(settings, places) };
}

/** False for `+` commands and, with PermissionsStartOnly=, for all but ExecStart=. */
function isSandboxed(
  settings: UnitSettings,
  section: ExecSection,
  { privileges }: ExecCommand,
): boolean {
  if (privileges === "full") return false;
  return section === "ExecStart" || !settings.flag("Service", "PermissionsStartOnly");
}

/** `!` commands and those without a sandbox run as the supervisor's own user. */
function userSettings(
  { user, group, supplementaryGroups }: ServiceSection,
  settings: UnitSettings,
  section: ExecSection,
  command: ExecCommand,
): Pick<ProcessSpec, "user" | "group" | "supplementaryGroups"> {
  if (command.privileges === "no-setuid" || !isSandboxed(settings, section, command)) return {};
  return {
    ...(user !== undefined && { user }),
    ...(settings.flag("Service", "RemoveIPC") && { removesIpc: true }),
    ...(group !== undefined && { group }),
    ...(supplementaryGroups.length > 0 && { supplementaryGroups }),
  };
}

/** WorkingDirectory=: `~` is the user's home; with `-` a missing one is left alone. */
async function workingDirectoryOf(service: ServiceSection): Promise<string | undefined> {
  const setting = service.workingDirectory;
  if (!setting) return undefined;
  const path =
    setting.path === "~"
      ? ((await findUser(service.user ?? "root", service.rootDirectory))?.home ?? "/")
      : setting.path;
  if (!setting.optional) return path;
  const seen = service.rootDirectory === undefined ? path : join(service.rootDirectory, path);
  const there = await stat(seen).then(
    (entry) => entry.isDirectory(),
    () => false,
  );
  return there ? path : undefined;
}
