import type { SshOptions } from "@flotilla/client/ssh";
import { type Command, Option } from "commander";
import { CliError } from "../errors.js";
import { collect } from "./repeatable-options.js";

export type Environment = Readonly<Record<string, string | undefined>>;

export interface CredentialFiles {
  readonly caFile?: string;
  readonly certFile?: string;
  readonly keyFile?: string;
}

/** The options that all commands accept, before or after the command's name. */
export interface GlobalOptions extends CredentialFiles {
  readonly accept?: readonly string[];
  readonly context?: string;
  readonly endpoint?: string;
  readonly requestTimeout: string;
  readonly token?: string;
  readonly tunnel?: string;
  readonly sshUsername?: string;
  readonly sshTimeout?: string;
  readonly knownHostsFile?: string;
  readonly strictHostKeyChecking?: string | true;
  readonly debug?: string | true;
}

/** Each option can come from `FLOTILLA_…`, else from `FLEETCTL_…`, which fleetctl read. */
export function addGlobalOptions(program: Command, environment: Environment): void {
  const add = (flags: string, help: string, value?: string): void => {
    const option = new Option(flags, help);
    const name = option.name().toUpperCase().replaceAll("-", "_");
    const preset = environment[`FLOTILLA_${name}`] || environment[`FLEETCTL_${name}`] || value;
    program.addOption(
      preset === undefined ? option : option.default(preset, value ?? "environment"),
    );
  };
  add(
    "--endpoint <urls>",
    "comma-separated API endpoints: http(s)://HOST:PORT or unix:///PATH [FLOTILLA_ENDPOINT]",
  );
  add("--context <name>", "context to use instead of the current one; see flotilla context");
  add("--token <token>", "API token [FLOTILLA_TOKEN]");
  add(
    "--ca-file <file>",
    "CA certificate (PEM) that verifies the nodes (default: the system's CAs)",
  );
  add("--cert-file <file>", "client certificate (PEM) to authenticate with");
  add("--key-file <file>", "private key (PEM) for --cert-file");
  add("--request-timeout <seconds>", "time limit for a node's response", "10");
  add(
    "--tunnel <host>",
    "connect to the endpoint and to machines through an SSH tunnel to HOST[:PORT]",
  );
  add("--ssh-username <name>", "SSH user name (default: from the SSH configuration)");
  add(
    "--ssh-timeout <seconds>",
    "time limit for establishing an SSH connection (default: from the SSH configuration, or 10)",
  );
  add("--known-hosts-file <file>", "SSH known hosts file (default: from the SSH configuration)");
  add(
    "--strict-host-key-checking [boolean]",
    "refuse SSH hosts whose key has changed; false ignores host keys (default: from the SSH configuration)",
  );
  // It has no variable, because each request must name its own consequences.
  program.option(
    "--accept <consequence>",
    "accept a consequence that the command would refuse, by its name or its code (repeatable)",
    collect,
  );
  add("--debug [boolean]", "print stack traces with errors");
  for (const flags of OF_ETCD) program.addOption(ignored(flags));
}

/** fleetctl's options for accessing etcd directly instead of through fleet's API. */
const OF_ETCD = ["--driver <name>", "--etcd-key-prefix <key>", "--experimental-api [boolean]"];

const FOR_FLEETCTL = "accepted for fleetctl compatibility";

/**
 * Creates a fleetctl option that is accepted but has no effect. {@link warnIgnored} warns about it.
 */
export function ignored(flags: string): Option {
  return new Option(flags, FOR_FLEETCTL).hideHelp();
}

/** Warns about each given option that has no effect. */
export function warnIgnored(program: Command, command: Command): void {
  for (const each of new Set([program, command])) {
    for (const option of each.options) {
      const isGiven = each.getOptionValueSource(option.attributeName()) === "cli";
      if (option.description !== FOR_FLEETCTL || !isGiven) continue;
      process.stderr.write(`WARNING: ${option.long} is a fleetctl option and has no effect\n`);
    }
  }
}

export function sshOptions(options: GlobalOptions): SshOptions {
  const { sshUsername, sshTimeout, knownHostsFile, strictHostKeyChecking, tunnel } = options;
  return {
    ...(strictHostKeyChecking !== undefined && {
      strictHostKeyChecking: boolean("--strict-host-key-checking", strictHostKeyChecking),
    }),
    ...(sshTimeout !== undefined && { timeoutSeconds: seconds("--ssh-timeout", sshTimeout) }),
    ...(sshUsername === undefined ? {} : { username: sshUsername }),
    ...(knownHostsFile === undefined ? {} : { knownHostsFile }),
    ...(tunnel === undefined ? {} : { tunnel }),
  };
}

export function credentialFiles({ caFile, certFile, keyFile }: GlobalOptions): CredentialFiles {
  return {
    ...(caFile === undefined ? {} : { caFile }),
    ...(certFile === undefined ? {} : { certFile }),
    ...(keyFile === undefined ? {} : { keyFile }),
  };
}

export function seconds(option: string, text: string): number {
  const number = Number(text);
  if (number > 0) return number;
  throw new CliError(`${option}: "${text}" is not a positive number of seconds`, { exitCode: 2 });
}

/** Whether errors are printed with stack traces. Any value except `false` and `0` turns that on. */
export function wantsDebug(value: unknown): boolean {
  return value !== undefined && value !== "false" && value !== "0";
}

/** Parses the value of an option or a variable. Throws unless it is `true`, `false`, `1` or `0`. */
export function boolean(option: string, text: string | true): boolean {
  if (text === true || text === "true" || text === "1") return true;
  if (text === "false" || text === "0") return false;
  throw new CliError(`${option}: "${text}" is neither true nor false`, { exitCode: 2 });
}

/** Flags that fleetctl's users may write with a value, as `--no-legend=true`. */
const SWITCHES = [
  "--full",
  "--no-legend",
  "--no-block",
  "--replace",
  "--follow",
  "--sudo",
  "--forward-agent",
  "--sign",
];
/** Options with an optional value. They never take the next word as that value. */
const BOOLEANS = ["--debug", "--strict-host-key-checking", "--experimental-api"];
/** Aliases from fleetctl: short options written with two dashes, and deprecated names. */
const RENAMED: Readonly<Record<string, string>> = {
  "--l": "--full",
  "--f": "--follow",
  "--etcd-cafile": "--ca-file",
  "--etcd-certfile": "--cert-file",
  "--etcd-keyfile": "--key-file",
};

/**
 * Converts fleetctl's spellings of options to the standard ones. Words after `--` are unchanged.
 */
export function normalizeOptions(argv: readonly string[]): string[] {
  // Only as the first word: later, -v may belong to a program to run, such as grep.
  if (argv[0] === "-v") return ["--version"];
  const end = argv.indexOf("--");
  const own = end < 0 ? argv : argv.slice(0, end);
  const normal = own.flatMap((word) => {
    const [, name = word, value] = /^(--[a-z-]+)=(.*)$/s.exec(word) ?? [];
    if (SWITCHES.includes(name) && (value === "true" || value === "false")) {
      return value === "true" ? [name] : [];
    }
    if (BOOLEANS.includes(word)) return [`${word}=true`];
    const known = RENAMED[name] ?? name;
    return [value === undefined ? known : `${known}=${value}`];
  });
  return end < 0 ? normal : [...normal, ...argv.slice(end)];
}
