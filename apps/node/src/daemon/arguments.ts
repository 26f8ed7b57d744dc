import { Command, Option } from "commander";
import { environmentName } from "../config/load-config.js";
import { OPTIONS } from "../config/options.js";
import type { RestoreFrom } from "./setup/restore-from.js";

export type Environment = Readonly<Record<string, string | undefined>>;

/** The arguments of `flotillad init` or `flotillad join`, other than daemon options. */
export type SetupCommand = {
  readonly foreground: boolean;
  /** Whether to run the trial container and test the ports. */
  readonly check: boolean;
  /** The root directory in which systemd is detected and the service is installed. */
  readonly systemRoot: string;
} & (
  | {
      readonly type: "init";
      readonly restore?: string;
      readonly clusterKey?: string;
      readonly restoreFrom?: Omit<RestoreFrom, "environment">;
    }
  | { readonly type: "join"; readonly token: string; readonly underlay?: string }
);

/** The arguments of `flotillad check`, `underlay-request` or `uninstall`, other than daemon options. */
export type HostCommand =
  | { readonly type: "check" }
  | { readonly type: "underlay-request" }
  | {
      readonly type: "uninstall";
      readonly deleteData: boolean;
      readonly force: boolean;
      readonly systemRoot: string;
    };

/** A parsed command line. */
export interface Invocation {
  /** Daemon options by name. */
  readonly flags: Readonly<Record<string, string>>;
  /** The value of `--config`. */
  readonly file: string | undefined;
  readonly dev: boolean;
  readonly printConfig: boolean;
  readonly printVersion?: boolean;
  readonly restore: string | undefined;
  readonly setup?: SetupCommand;
  readonly host?: HostCommand;
}

/** The options that the help of `init` and `join` shows, with their defaults there. */
const SETUP_HELP: Readonly<Record<string, string>> = {
  name: "this machine's name (default: the host name)",
  "data-dir": `this machine's data directory (default: ${OPTIONS["data-dir"].default})`,
  "public-ip": "the address at which other machines reach this one (default: detected)",
  store:
    "an external etcd, etcd://HOST:PORT,… or etcds://… (default: embedded; for join, the managers')",
};

/** Parses flotillad's arguments. Throws CommanderError after printing an error or help. */
export function parseArguments(argv: readonly string[]): Invocation {
  const [verb, ...rest] = argv;
  if (verb === "init" || verb === "join") return parseSetup(verb, rest);
  if (verb === "check" || verb === "underlay-request" || verb === "uninstall")
    return parseHostCommand(verb, rest);
  const command = new Command("flotillad")
    .description("run one machine of a Flotilla cluster: store member, engine, agent and API")
    .usage("[init | join TOKEN | check | uninstall] [options]")
    .option("-V, --version", "print the version of this machine's release")
    .option(
      "--config <file>",
      "JSON file of options, or a fleet.conf (default /etc/fleet/fleet.conf, unless " +
        "/etc/flotilla exists)",
    )
    .option("--dev", "run a single-machine cluster in a temporary directory, on free ports", false)
    .option("--print-config", "print the effective configuration and exit", false)
    .addOption(
      new Option(
        "--restore <file>",
        "restore this member's store from a snapshot and exit; then start flotillad as usual",
      ).conflicts("dev"),
    )
    .addHelpText(
      "after",
      `
Commands (before any option):
  init        create a secure cluster with this machine as its first manager
  join TOKEN  add this machine to a cluster
  check       test this host's programs, containers and ports
  uninstall   undo the changes to this host; the data stays`,
    );
  const flags = parseFlags(command, argv, (name, help, value) => {
    const shown = value === "" ? "" : ` (default ${value})`;
    return `${help}${shown} [${environmentName(name)}]`;
  });
  const {
    config,
    dev,
    printConfig,
    restore,
    version = false,
  } = command.opts<{
    version?: boolean;
    config?: string;
    dev: boolean;
    printConfig: boolean;
    restore?: string;
  }>();
  return { flags, file: config, dev, printConfig, printVersion: version, restore };
}

function parseSetup(type: "init" | "join", argv: readonly string[]): Invocation {
  const command = new Command(`flotillad ${type}`)
    .option("--foreground", "run the daemon here instead of installing a service", false)
    .option("--no-check", "skip the trial container and the test of the ports")
    .option("--config <file>", "JSON file of daemon options, read at every start")
    .option("--system-root <directory>", "install the service below this directory", "/")
    .addHelpText(
      "after",
      "\nOther options of flotillad are accepted too, and saved for later starts.",
    );
  if (type === "join") {
    command
      .description("add this machine to a cluster")
      .argument(
        "<token>",
        "from `flotillad init` or `flotilla machine token`; - reads standard input",
      )
      .option(
        "--underlay <invitation>",
        "join through a tunnel; `flotilla machine add` gives this",
      );
  } else {
    command
      .description("create a secure cluster with this machine as its first manager")
      .option("--restore <file>", "start from a backup made with `flotilla kv save`")
      .option("--cluster-key <file>", "with --restore: the output of `flotilla secret key export`")
      .addOption(
        new Option(
          "--restore-from <repository>",
          "rebuild a cluster, with its data, from the repository of `flotilla backup`",
        ).conflicts("restore"),
      )
      .option(
        "--password-file <file>",
        "with --restore-from: the repository's password; - reads standard input",
      )
      .option("--backup <id>", "with --restore-from: the backup to restore (default: the newest)")
      .option("--no-data", "with --restore-from: restore no volumes; their units wait")
      .option(
        "--skip-damaged",
        "with --restore-from: restore the readable files of a damaged backup, and name the others",
      )
      .option(
        "--accept <name>",
        "with --restore-from: accept a consequence, such as partial-backup; repeatable",
        (name: string, earlier: string[] = []) => [...earlier, name],
      )
      .option(
        "--trial",
        "with --restore-from: suspend floating addresses, alerts, pools and schedules until `flotilla backup resume`",
        false,
      );
  }
  const flags = parseFlags(command, argv, (name) => SETUP_HELP[name]);
  const { config, foreground, check, systemRoot, restore, clusterKey, underlay } = command.opts<{
    config?: string;
    foreground: boolean;
    check: boolean;
    systemRoot: string;
    restore?: string;
    clusterKey?: string;
    underlay?: string;
  }>();
  if (clusterKey !== undefined && restore === undefined) {
    command.error("error: option '--cluster-key <file>' requires '--restore <file>'");
  }
  const setup: SetupCommand =
    type === "join"
      ? {
          type,
          foreground,
          check,
          systemRoot,
          token: command.args[0] ?? "",
          ...(underlay !== undefined && { underlay }),
        }
      : {
          type,
          foreground,
          check,
          systemRoot,
          ...(restore && { restore }),
          ...(clusterKey && { clusterKey }),
          ...restoreFromOf(command),
        };
  return { flags, file: config, dev: false, printConfig: false, restore: undefined, setup };
}

function parseHostCommand(type: HostCommand["type"], argv: readonly string[]): Invocation {
  const command = new Command(`flotillad ${type}`);
  if (type === "check") command.description("test this host's programs, containers and ports");
  else if (type === "underlay-request") {
    command.description(
      "print this machine's request for a tunnel; `flotilla machine add` runs this",
    );
  } else {
    command
      .description("stop this machine's units, and remove its service, network and programs")
      .option("--delete-data", "also delete the data directory", false)
      .option("--force", "with --delete-data: delete even volumes and the store", false)
      .option("--system-root <directory>", "remove the service below this directory", "/");
  }
  const flags = parseFlags(command, argv, (name) =>
    name === "data-dir" ? SETUP_HELP[name] : undefined,
  );
  const { deleteData, force, systemRoot } = command.opts<{
    deleteData: boolean;
    force: boolean;
    systemRoot: string;
  }>();
  const host = type === "uninstall" ? { type, deleteData, force, systemRoot } : { type };
  return { flags, file: undefined, dev: false, printConfig: false, restore: undefined, host };
}

function restoreFromOf(command: Command): { restoreFrom?: Omit<RestoreFrom, "environment"> } {
  const {
    restoreFrom: repository,
    passwordFile,
    backup,
    data,
    trial,
    skipDamaged,
    accept,
  } = command.opts<{
    restoreFrom?: string;
    passwordFile?: string;
    backup?: string;
    data: boolean;
    trial: boolean;
    skipDamaged?: true;
    accept?: string[];
  }>();
  if (
    repository === undefined &&
    (passwordFile ?? backup ?? skipDamaged ?? accept) === undefined &&
    data &&
    !trial
  )
    return {};
  if (repository === undefined || passwordFile === undefined) {
    command.error(
      "error: a restore needs both '--restore-from <repository>' and '--password-file <file>'",
    );
  }
  const restoreFrom = { repository, passwordFile, backup, skipData: !data, isTrial: trial };
  return {
    restoreFrom: { ...restoreFrom, ...(skipDamaged && { skipDamaged }), ...(accept && { accept }) },
  };
}

/** Adds the daemon's options, parses, and returns those given. An option without help is hidden. */
function parseFlags(
  command: Command,
  argv: readonly string[],
  helpOf: (name: string, help: string, value: string) => string | undefined,
): Record<string, string> {
  const options = Object.entries(OPTIONS).map(([name, { help, default: value }]) => {
    const argument = value === "true" || value === "false" ? "[value]" : "<value>";
    const text = helpOf(name, help, value);
    return new Option(`--${name} ${argument}`, text).hideHelp(text === undefined);
  });
  for (const option of options) command.addOption(option);
  for (const option of command.options) warnIfRepeated(command, option);
  command.allowExcessArguments(false).exitOverride().parse(argv, { from: "user" });
  const flags: Record<string, string> = {};
  for (const option of options) {
    const value: unknown = command.getOptionValue(option.attributeName());
    if (typeof value === "string" || value === true) flags[option.name()] = String(value);
  }
  return flags;
}

/** No option of flotillad collects its values. The warning shows none, because one may be a secret. */
function warnIfRepeated(command: Command, option: Option): void {
  const values = new Set<unknown>();
  command.on(`option:${option.name()}`, (value: unknown) => {
    if (values.has(value) || values.add(value).size !== 2) return;
    process.stderr.write(`warning: ${option.long} takes one value, so only the last one applies\n`);
  });
}
