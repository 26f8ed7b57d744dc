import type { Command } from "commander";
import { CliError } from "../errors.js";

/** Commands of other tools, and their Flotilla equivalents. */
const ELSEWHERE: Readonly<Record<string, string>> = {
  apply: "flotilla start --replace FILE, or flotilla deploy FILE for a few instances at a time",
  build: "flotilla image build -t NAME DIRECTORY",
  create: "flotilla submit FILE",
  delete: "flotilla destroy UNIT",
  describe: "flotilla status UNIT, or flotilla explain UNIT",
  down: "flotilla compose down",
  get: "flotilla list-units, list-unit-files, machine ls or services",
  images: "flotilla image ls",
  inspect: "flotilla status UNIT, or flotilla list-units -o json",
  job: "flotilla list-unit-files, start, plan and stop",
  ls: "flotilla list-units",
  machines: "flotilla machine ls",
  node: "flotilla machine ls, cordon and drain",
  nodes: "flotilla machine ls",
  ps: "flotilla docker ps lists all containers",
  pull: "flotilla image pull NAME",
  push: "flotilla image push NAME",
  remove: "flotilla destroy UNIT",
  rm: "flotilla destroy UNIT",
  show: "flotilla status UNIT",
  up: "flotilla compose up starts a project; flotilla update updates Flotilla itself",
};

/**
 * The commands that win an ambiguous abbreviation, in groups of falling priority. A new command thus
 * never changes the meaning of an abbreviation.
 */
const PREFERRED_VERBS = [
  "cat cluster completion context cordon deploy destroy discovery doctor drain events exec explain " +
    "fd-forward help journal kv list-machines list-unit-files list-units load logs member plan " +
    "promote raft rebalance restart rollback rollout scale services ssh start status stop submit " +
    "supervise token top uncordon units unload version",
  "autoscale cloud-config commit compose config dashboard diff history image ingress machine move " +
    "network pool run secret service-config trust update volume",
].map((verbs) => verbs.split(" "));

/**
 * Expands an abbreviated command name. As in fleetctl, any unique prefix works. Throws for an
 * ambiguous prefix or another tool's command, and leaves other unknown words unchanged.
 */
export function withFullVerb(program: Command, argv: readonly string[]): string[] {
  const at = verbAt(program, argv);
  const word = argv[at];
  if (word === undefined) return [...argv];
  if (word === "help") return [...argv.slice(0, at + 1), ...helped(program, argv.slice(at + 1))];
  const namesOf = (command: Command): string[] => [command.name(), ...command.aliases()];
  if (program.commands.some((command) => namesOf(command).includes(word))) return [...argv];
  const hint = ELSEWHERE[word];
  if (hint !== undefined && !abbreviatesGroup(program, word, argv[at + 1]))
    throw new CliError(`unknown command "${word}"`, { hint, exitCode: 2 });
  const begun = program
    .createHelp()
    .visibleCommands(program)
    .flatMap((command) => namesOf(command).find((name) => name.startsWith(word)) ?? []);
  const earliest = PREFERRED_VERBS.map((verbs) =>
    begun.filter((name) => verbs.includes(name)),
  ).find((names) => names.length > 0);
  const [verb, ...others] = earliest?.length === 1 ? earliest : begun;
  if (verb === undefined) return [...argv];
  if (others.length === 0) return argv.with(at, verb);
  throw new CliError(`"${word}" is ambiguous: ${begun.join(", ")}`, { exitCode: 2 });
}

/** Tells whether two words can only be an abbreviated group and its command, such as `up status`. */
function abbreviatesGroup(program: Command, word: string, next: string | undefined): boolean {
  return program.commands.some(
    (group) =>
      group.name().startsWith(word) && group.commands.some((command) => command.name() === next),
  );
}

/**
 * Resolves the command after `help`. For an unknown one, Commander would print the general help
 * without an error.
 */
function helped(program: Command, argv: readonly string[]): string[] {
  const [verb, ...rest] = withFullVerb(program, argv);
  if (verb === undefined || verb === "help" || verb.startsWith("-")) return [...argv];
  if (program.commands.some((command) => command.name() === verb)) return [verb, ...rest];
  const alias = program.commands.find((command) => command.aliases().includes(verb));
  if (alias !== undefined) return [alias.name(), ...rest];
  const hint = "flotilla help lists the commands";
  throw new CliError(`unknown command "${verb}"`, { hint, exitCode: 2 });
}

/** Returns the index of the first word that is neither an option nor an option's value. */
function verbAt(program: Command, argv: readonly string[]): number {
  const takesNext = (word: string | undefined): boolean =>
    program.options.some(({ long, required }) => long === word && required);
  return argv.findIndex((word, i) => !word.startsWith("-") && !takesNext(argv[i - 1]));
}
