import { readFile } from "node:fs/promises";
import { parseEnvironmentFile, type ServiceSection } from "@flotilla/units";
import { globPaths } from "../glob.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import { exitVariables } from "./exit-status.js";
import { findUser } from "./passwd.js";
import type { ExecSection, ServiceSnapshot } from "./protocol.js";
import { terminalVariables } from "./terminal-variables.js";

/** Where bare command names are looked for, as systemd's default on Debian. */
const DEFAULT_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/** CoreOS wrote the machine's addresses here, so units from there name this file. */
export const MACHINE_ENVIRONMENT_FILE = "/etc/environment";

/** The inputs to a command's environment, besides its [Service] model. */
export interface EnvironmentContext {
  readonly section: ExecSection;
  readonly snapshot: ServiceSnapshot;
  /** 32 hexadecimal digits, new with each activation. */
  readonly invocationId: string;
  readonly cause: Readonly<Record<string, string>>;
  readonly notifySocket: string | undefined;
  readonly settings: UnitSettings;
  /** The name of a dynamic user, which is not in the user database. */
  readonly userName: string | undefined;
  /** See `machineEnvironment` of `SupervisorOptions`. */
  readonly machineEnvironment?: Readonly<Record<string, string>> | undefined;
  /** The variables available to PassEnvironment=. */
  readonly passed: Readonly<Record<string, string | undefined>>;
  /** RUNTIME_DIRECTORY, STATE_DIRECTORY and so on. */
  readonly directories: Readonly<Record<string, string>>;
}

/**
 * Builds a command's environment (systemd.exec(5), "Environment variables in spawned processes").
 * Later sources win: the supervisor's variables, PassEnvironment=, Environment=, then
 * EnvironmentFile=, with globs expanded. UnsetEnvironment= applies last. Rejects if a required file
 * cannot be read.
 */
export async function buildEnvironment(
  service: ServiceSection,
  context: EnvironmentContext,
): Promise<Record<string, string>> {
  const search = context.settings.words("Service", "ExecSearchPath");
  const environment: Record<string, string> = {
    PATH: search.flatMap((word) => word.split(":")).join(":") || DEFAULT_PATH,
    ...context.machineEnvironment,
    INVOCATION_ID: context.invocationId,
    ...(await userVariables(service, context.userName)),
    ...terminalVariables(context.settings),
    ...stateVariables(service, context),
    ...(/^ExecStart(?:Pre)?$/.test(context.section) && context.cause),
    ...context.directories,
    ...passedVariables(context),
    ...service.environment,
    ...(await fileVariables(service, context.machineEnvironment)),
  };
  for (const word of context.settings.words("Service", "UnsetEnvironment")) {
    const [name = "", ...value] = word.split("=");
    // With a value, unset the variable only if it matches.
    if (value.length === 0 || environment[name] === value.join("=")) delete environment[name];
  }
  return environment;
}

function passedVariables({ settings, passed }: EnvironmentContext): Record<string, string> {
  const variables: Record<string, string> = {};
  for (const name of settings.words("Service", "PassEnvironment")) {
    const value = passed[name];
    if (value !== undefined) variables[name] = value;
  }
  return variables;
}

async function userVariables(
  service: ServiceSection,
  dynamic: string | undefined,
): Promise<Record<string, string>> {
  if (dynamic !== undefined) return { USER: dynamic, LOGNAME: dynamic };
  if (service.user === undefined) return {};
  const user = await findUser(service.user, service.rootDirectory);
  if (!user) return { USER: service.user, LOGNAME: service.user };
  return { USER: user.name, LOGNAME: user.name, HOME: user.home, SHELL: user.shell };
}

function stateVariables(
  service: ServiceSection,
  { section, snapshot, notifySocket }: EnvironmentContext,
): Record<string, string> {
  const variables: Record<string, string> = {};
  if (notifySocket !== undefined) variables["NOTIFY_SOCKET"] = notifySocket;
  if (service.pidFile !== undefined) variables["PIDFILE"] = service.pidFile;
  if (snapshot.mainPid > 0 && section !== "ExecStart") {
    variables["MAINPID"] = String(snapshot.mainPid);
  }
  if (section === "ExecStart" && service.watchdogMs > 0 && Number.isFinite(service.watchdogMs)) {
    variables["WATCHDOG_USEC"] = String(Math.round(service.watchdogMs * 1000));
  }
  if (section === "ExecStop" || section === "ExecStopPost") {
    variables["SERVICE_RESULT"] = snapshot.result;
    if (snapshot.exit) Object.assign(variables, exitVariables(snapshot.exit));
  }
  return variables;
}

/** Reads the files of EnvironmentFile=. */
export async function fileVariables(
  service: ServiceSection,
  machineEnvironment: EnvironmentContext["machineEnvironment"],
): Promise<Record<string, string>> {
  const variables: Record<string, string> = {};
  const files = service.environmentFiles.flatMap(({ path: pattern, optional }) => {
    const found = globPaths(pattern);
    // Without a match, read the pattern itself to report the missing file.
    return (found.length > 0 ? found : [pattern]).map((path) => ({ path, optional }));
  });
  for (const { path, optional } of files) {
    let text: string;
    try {
      text = await readFile(path, "utf8");
    } catch (error) {
      if (optional || (machineEnvironment && isMissingMachineFile(path, error))) continue;
      throw new Error(`Failed to load environment file ${path}: ${(error as Error).message}`, {
        cause: error,
      });
    }
    Object.assign(variables, parseEnvironmentFile(text).variables);
  }
  return variables;
}

/** Whether reading `path` failed only because the host has no /etc/environment. */
export function isMissingMachineFile(path: string, error: unknown): boolean {
  return path === MACHINE_ENVIRONMENT_FILE && (error as NodeJS.ErrnoException).code === "ENOENT";
}
