import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { expect, it } from "vitest";
import { newestPath } from "../../../../../scripts/tested-programs.mjs";
import { createProgram } from "../../program.js";

const DOCKER_COMPOSE = newestPath("docker-compose");

function helpOf(...words: string[]): string {
  return execFileSync(DOCKER_COMPOSE, [...words, "--help"], { encoding: "utf8" });
}

function flagsIn(help: string): string[] {
  return [...help.matchAll(/^ {2}(?:(-\w), | {4})(--[\w-]+)/gm)].flatMap(([, short, long]) =>
    [short ?? [], long].flat(),
  );
}

it.runIf(existsSync(DOCKER_COMPOSE))("knows each verb and flag in Docker Compose's help", () => {
  const program = createProgram({});
  const compose = program.commands.find((command) => command.name() === "compose");
  const help = helpOf();
  const verbs = [...help.matchAll(/^ {2}([a-z]+) {2,}/gm)].map(([, verb]) => verb);
  expect(verbs).toEqual(expect.arrayContaining(["up", "run", "push"]));

  const unknownFlags = (command, text: string): string[] =>
    flagsIn(text)
      .filter((flag) => !command.options.some(({ short, long }) => flag === short || flag === long))
      .map((flag) => `${command.name()} ${flag}`);
  const unknown = verbs.flatMap((verb) => {
    const command = compose.commands.find((one) => [one.name(), ...one.aliases()].includes(verb));
    if (command === undefined) return verb;
    // A verb without a description is refused as a whole.
    return command.description() === "" ? [] : unknownFlags(command, helpOf(verb));
  });
  // This one is moved behind the verb before the words are parsed.
  expect([...unknownFlags(compose, help), ...unknown]).toEqual(["compose --dry-run"]);
});
