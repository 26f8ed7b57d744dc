import type { ContainerSection, ExecCommand } from "@flotilla/units";
import { signalNumber } from "@flotilla/units/internal";

/** Marks a command of the service's state machine that runs in the container. */
interface ReloadCommand extends ExecCommand {
  readonly entersContainer: true;
}

export function isReloadCommand(command: ExecCommand): command is ReloadCommand {
  return "entersContainer" in command;
}

/** Returns the ExecReload= commands that ReloadCmd= and ReloadSignal= stand for. */
export function reloadCommands({
  reloadCommand: argv = [],
  reloadSignal,
}: ContainerSection): (ExecCommand | ReloadCommand)[] {
  const plain = { ignoreFailure: false, privileges: "default" } as const;
  if (reloadSignal !== undefined) {
    const kill = ["/bin/sh", "-c", `kill -${signalNumber(reloadSignal)} "$MAINPID"`];
    return [{ ...plain, path: "/bin/sh", argv: kill, noEnvironmentExpansion: true }];
  }
  const [path] = argv;
  if (path === undefined) return [];
  return [{ ...plain, path, argv, noEnvironmentExpansion: false, entersContainer: true }];
}
