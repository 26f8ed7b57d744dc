import { readFile } from "node:fs/promises";
import type { BackupRepositoryChange, BackupRetention } from "@flotilla/client";
import { backendVariables } from "@flotilla/client/internal";
import { CliError } from "../../errors.js";

/** The variables of this process. */
export type Environment = Readonly<Record<string, string | undefined>>;

/** The options of `flotilla backup configure` that describe the repository. */
export interface RepositoryOptions {
  readonly passwordFile?: string;
  readonly env?: readonly string[];
  readonly sshKey?: string;
  readonly knownHosts?: string;
  readonly cacert?: string;
}

/** These name a file on this computer, so the cluster gets its content. */
const FILE_VARIABLES = [
  "AWS_SHARED_CREDENTIALS_FILE",
  "GOOGLE_APPLICATION_CREDENTIALS",
  "RCLONE_CONFIG",
];
/** These expire within hours, and override lasting credentials. */
const EXPIRING = ["AWS_SESSION_TOKEN", "GOOGLE_ACCESS_TOKEN"];
const RULES = ["last", "hourly", "daily", "weekly", "monthly", "yearly"];

/** Collects the password and credentials that are given. The environment counts only with a location. */
export async function readRepository(
  location: string | undefined,
  options: RepositoryOptions,
  environment: Environment,
): Promise<BackupRepositoryChange> {
  const variables: Record<string, string | null> = backendVariables(location ?? "", environment);
  const named = (options.env ?? []).map((text) => text.split("=", 1)[0]);
  const expiring = EXPIRING.find((name) => name in variables && !named.includes(name));
  if (expiring !== undefined) {
    throw new CliError(`${expiring} is set, and scheduled backups would fail once it expires`, {
      hint: `unset it and give lasting credentials, or store it anyway with --env ${expiring}`,
      exitCode: 2,
    });
  }
  for (const text of options.env ?? []) {
    const [, name = "", assigned] = /^([^=]*)(?:=(.*))?$/s.exec(text) ?? [];
    const value = assigned ?? environment[name];
    if (value === undefined) throw new CliError(`--env: ${name} is not set`, { exitCode: 2 });
    variables[name] = assigned === "" ? null : value;
  }
  const { sshKey, knownHosts, cacert } = options;
  const paths: Record<string, string | null | undefined> = {
    ...Object.fromEntries(FILE_VARIABLES.map((name) => [name, variables[name]])),
    SSH_KEY: sshKey,
    SSH_KNOWN_HOSTS: knownHosts,
    SSL_CERT_FILE: cacert,
  };
  const files: Record<string, string | null> = {};
  for (const [name, path] of Object.entries(paths)) {
    if (path === undefined) continue;
    files[name] = path ? await read(path) : null;
    delete variables[name];
  }
  const { passwordFile } = options;
  return {
    ...(location !== undefined && { location }),
    // restic trims a password file in the same way.
    ...(passwordFile !== undefined && { password: (await read(passwordFile)).trim() }),
    environment: variables,
    files,
  };
}

/** Parses `daily=7,weekly=4`. */
export function parseRetention(text: string): BackupRetention {
  const rules = text.split(",").map((rule) => {
    const [, name = "", count] = /^\s*(\w+)=(\d{1,6})\s*$/.exec(rule) ?? [];
    if (RULES.includes(name)) return [name, Number(count)];
    const hint = `give RULE=COUNT, separated by commas; the rules are ${RULES.join(", ")}`;
    throw new CliError(`--keep: invalid rule ${JSON.stringify(rule)}`, { hint, exitCode: 2 });
  });
  return Object.fromEntries(rules);
}

function read(file: string): Promise<string> {
  return readFile(file, "utf8").catch(({ code, message }: NodeJS.ErrnoException) => {
    const cause = code === "ENOENT" ? "it does not exist" : message;
    throw new CliError(`cannot read ${file}: ${cause}`, { exitCode: 2 });
  });
}
