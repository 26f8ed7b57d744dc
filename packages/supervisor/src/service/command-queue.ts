import { isDeepStrictEqual } from "node:util";
import type { ExecCommand } from "@flotilla/units";
import type { ExecSection } from "./protocol.js";

/** The commands of one section, which run in order. `index` is the current one. */
export interface CommandQueue {
  readonly section: ExecSection;
  readonly commands: readonly ExecCommand[];
  index: number;
}

/** A queue's position, without its commands. */
export interface SavedQueue {
  readonly section: ExecSection;
  readonly index: number;
  readonly length: number;
}

export function saveQueue({ section, index, commands }: CommandQueue): SavedQueue {
  return { section, index, length: commands.length };
}

/**
 * Continues after the current command in a reloaded definition's list. As in systemd, nothing
 * follows if the list no longer has that command.
 */
export function continueWith(queue: CommandQueue, commands: readonly ExecCommand[]): CommandQueue {
  const present = queue.commands[queue.index];
  const isPresent = (command: ExecCommand | undefined): boolean =>
    isDeepStrictEqual(command, present);
  const index = isPresent(commands[queue.index]) ? queue.index : commands.findIndex(isPresent);
  if (index >= 0) return { section: queue.section, commands, index };
  return { ...queue, commands: queue.commands.slice(0, queue.index + 1) };
}
