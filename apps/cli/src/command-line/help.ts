import { type Command, Help } from "commander";

/** The commands of `flotilla --help`, in order. */
const GROUPS: Readonly<Record<string, string>> = {
  "Everyday commands:":
    "compose machine git docker dashboard doctor backup alert volume image secret run update context",
  "Access:": "project token audit trust",
  "Cluster:": "cluster ingress migrate top ssh",
  "Help:": "help version completion",
};

/** The commands of `flotilla help units`. */
const UNIT_GROUPS: Readonly<Record<string, string>> = {
  "Units:":
    "start stop restart reload destroy deploy rollout promote rollback history scale autoscale plan " +
    "list-units status journal exec explain",
  "Unit files:": "submit load unload cat list-unit-files service-config config",
};

/** The commands that only `flotilla help --all` shows. */
const FURTHER_GROUPS: Readonly<Record<string, string>> = {
  "Cluster details:": "events rebalance network services pool cloud-config",
  "Store:": "kv member",
  "Without a cluster:": "units supervise discovery raft",
  "Internal:": "fd-forward",
};

/** Selects the commands of the program's help. */
export type HelpTopic = "everyday" | "units" | "all";

const FOOTERS: Readonly<Record<HelpTopic, readonly string[]>> = {
  everyday: [
    "flotilla help units lists the commands for single units and unit files.\n" +
      "flotilla help --all lists every command and option.",
  ],
  units: ["flotilla units --help lists the tools that check and format unit files."],
  all: [],
};

/** Returns the topic if the arguments ask for the program's own help with one. */
export function helpTopic(argv: readonly string[]): HelpTopic | undefined {
  const words = argv.join(" ");
  if (words === "help units") return "units";
  return /^(help|--help|-h) (--all|-a)$/.test(words) ? "all" : undefined;
}

/** Commands that have a preferred spelling. */
export const SPELLINGS: Readonly<Record<string, string>> = {
  "list-machines": "machine ls",
  cordon: "machine cordon",
  uncordon: "machine uncordon",
  drain: "machine drain",
  diff: "image diff",
  commit: "image commit",
  move: "volume move --unit",
};

/** Returns the program's commands by heading. */
export function commandGroups(program: Command): Map<string, Command[]> {
  const visible = new Help().visibleCommands(program);
  const others = { "Other spellings:": Object.keys(SPELLINGS).join(" ") };
  return new Map(
    Object.entries({ ...GROUPS, ...UNIT_GROUPS, ...FURTHER_GROUPS, ...others }).map(
      ([heading, names]) => [
        heading,
        names.split(" ").flatMap((name) => visible.filter((command) => command.name() === name)),
      ],
    ),
  );
}

/** Formats the program's own help: commands first, because that is what readers look for. */
export function programHelp(program: Command, help: Help, topic: HelpTopic): string {
  const isComplete = topic === "all";
  const section = (heading: string, rows: readonly (readonly [string, string])[]): string => {
    const width = Math.max(18, ...rows.map(([term]) => term.length));
    return [heading, ...rows.map(([term, text]) => help.formatItem(term, width, text, help))].join(
      "\n",
    );
  };
  const commandRow = (command: Command): [string, string] => {
    const preferred = SPELLINGS[command.name()];
    const names = [command.name(), ...command.aliases()].join(", ");
    return [names, preferred ? `see flotilla ${preferred}` : command.description()];
  };
  const options = help
    .visibleOptions(program)
    .filter(({ long }) => isComplete || ["--context", "--endpoint"].includes(long ?? ""));
  return `${[
    `Usage: ${help.commandUsage(program)}`,
    program.description(),
    ...[...commandGroups(program)]
      .filter(([heading]) => isComplete || heading in (topic === "units" ? UNIT_GROUPS : GROUPS))
      .map(([heading, commands]) => section(heading, commands.map(commandRow))),
    section(
      "Options:",
      options.map((option) => [help.optionTerm(option), help.optionDescription(option)]),
    ),
    ...FOOTERS[topic],
  ].join("\n\n")}\n`;
}
