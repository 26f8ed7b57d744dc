// Runs `flotilla git` as a user does, and follows its hints.
import { expect } from "vitest";
import type { Machine } from "../../src/index.js";
import type { Forge, Repository } from "./servers.js";

/** The options that let a project read a public repository of the forge. */
export const publicly = (forge: Forge, { httpsUrl }: Repository, interval = "5s"): string[] => [
  httpsUrl,
  `--git-ca-file=${forge.caFile}`,
  `--interval=${interval}`,
];

/** Runs a command that must exit with 1, and returns its error output. */
export async function refused(machine: Machine, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await machine.flotilla(...args);
  expect(code, `${args.join(" ")}\n${stdout}${stderr}`).toBe(1);
  return stderr;
}

/** Returns the arguments of the command in a text that begins with these words. It ends with its line or clause. */
export function hinted(text: string, words: string): string[] {
  const command = new RegExp(`flotilla (${words} .*?)(?=[,;]|$| (?:deploys|shows|lists|to) )`, "m");
  expect(text).toMatch(command);
  return command
    .exec(text)[1]
    .split(" ")
    .map((word) => word.replaceAll("'", ""));
}
