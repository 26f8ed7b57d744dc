import type { ContainerHook, ContainerSection, ExecCommand } from "@flotilla/units";
import type { Prepared } from "../preparation/hook.js";
import type { ProcessSpec } from "../runtime.js";
import type { ServiceSettings } from "../service/service-settings.js";
import { credentialText } from "./private-credentials.js";

/** A command of the service's state machine that runs in the container. */
interface HookCommand extends ExecCommand {
  readonly hook: ContainerHook;
}

export function isHookCommand(command: ExecCommand): command is HookCommand {
  return "hook" in command;
}

/**
 * Adds a container's hooks to ExecStartPost= and ExecStop=. One that fails skips the rest of its list,
 * and the start or stop continues. A batch job has none: both kinds would run after its exit.
 */
export function withHooks(
  service: ServiceSettings,
  { postStart = [], preStop = [] }: ContainerSection,
): ServiceSettings {
  if (service.type === "oneshot") return service;
  return {
    ...service,
    execStartPost: [...postStart.map(commandOf), ...service.execStartPost],
    execStop: [...preStop.map(commandOf), ...service.execStop],
    ...(preStop.length > 0 && { stopNeedsMain: true }),
  };
}

function commandOf(hook: ContainerHook): HookCommand {
  const [path = ""] = hook.command;
  const plain = { noEnvironmentExpansion: true, privileges: "default" } as const;
  return { ...plain, path, argv: hook.command, ignoreFailure: true, hook };
}

/** Describes the process of a hook. Its output goes to the unit's journal. */
export function hookProcess(
  { path, argv, hook }: HookCommand,
  prepared: Prepared | undefined,
): ProcessSpec {
  const { environment, credential, workingDirectory, privileged } = hook;
  const [user, group] = hook.user?.split(":") ?? [];
  const hidden = credential === undefined ? {} : variablesOf(credentialText(prepared, credential));
  return {
    path,
    argv,
    environment: { ...environment, ...hidden },
    container: "enter",
    untilExecuted: true,
    ...(user && { user }),
    ...(group && { group }),
    ...(workingDirectory && { workingDirectory }),
    ...(privileged && { elevated: "capabilities" }),
  };
}

/** The error of JSON.parse would quote the secret. */
function variablesOf(text: string): Readonly<Record<string, string>> {
  try {
    return JSON.parse(text);
  } catch {
    throw new Error("the credential with the hook's variables is not JSON");
  }
}
