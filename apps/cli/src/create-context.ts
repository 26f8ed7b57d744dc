import { type ConnectionOptions, createClient } from "@flotilla/client";
import { Connection, harmless } from "@flotilla/client/internal";
import {
  CONTEXT_OPTIONS,
  endpointsOf,
  readCredentials,
  resolveSettings,
} from "@flotilla/client/internal/context";
import { throughTunnel } from "@flotilla/client/ssh";
import type { Command } from "commander";
import type { Context } from "./command-context.js";
import { commandConsent } from "./input/consent.js";
import {
  credentialFiles,
  type Environment,
  type GlobalOptions,
  seconds,
  sshOptions,
} from "./options/global-options.js";
import { formatOf } from "./output/format-option.js";
import { Output } from "./output/output.js";
import { forStream } from "./output/printable.js";
import { clearProgress, painter } from "./output/terminal.js";
import { expiryWarning } from "./saved-contexts/expiry.js";
import { followCa } from "./saved-contexts/renewal.js";
import { otherGates } from "./saved-contexts/ssh-logins.js";

/** Completes the global options from the environment and the saved contexts. */
function withContext(program: Command, environment: Environment): GlobalOptions {
  const settings: readonly string[] = ["context", ...CONTEXT_OPTIONS];
  const all = Object.entries(program.opts<GlobalOptions>());
  const others = all.filter(([name]) => !settings.includes(name));
  const typed = all.filter(
    ([name]) => settings.includes(name) && program.getOptionValueSource(name) === "cli",
  );
  return {
    ...(Object.fromEntries(others) as unknown as GlobalOptions),
    ...resolveSettings(environment, Object.fromEntries(typed)),
  };
}

/** Creates a command's context from its own options and the global ones. */
export function createContext(
  command: Command,
  program: Command,
  environment: Environment,
): Context {
  const global = withContext(program, environment);
  const timeoutMs = seconds("--request-timeout", global.requestTimeout) * 1_000;
  const ssh = sshOptions(global);
  const note = (line: string): void => {
    clearProgress();
    process.stderr.write(forStream(process.stderr, `${line}\n`));
  };
  const warn: Context["warn"] = note;
  let hasWarned = false;
  const onStale: ConnectionOptions["onStale"] = ({ endpoint, isPartial }) => {
    if (hasWarned) return;
    hasWarned = true;
    const lack = isPartial ? " and may lack the units of other machines" : "";
    warn(
      harmless(
        `warning: ${endpoint} has no contact with the store; its view may be out of date${lack}`,
      ),
    );
  };
  let hasSeenCa = false;
  const onCa = (header: string): void => {
    if (hasSeenCa || global.caFile === undefined) return;
    hasSeenCa = true;
    const warning = followCa(environment, global.caFile, header);
    if (warning !== undefined && !["renew", "rotate"].includes(command.name()))
      warn(harmless(warning));
  };
  const connection = {
    onStale,
    onCa,
    endpoints: endpointsOf(global.endpoint, ssh.tunnel),
    timeoutMs,
    ...readCredentials(global),
    // A context that connects through its first machine must survive the loss of that one.
    ...throughTunnel(ssh, () => {
      const given = sshOptions(program.opts<GlobalOptions>());
      return given.tunnel === undefined ? otherGates(environment, ssh.tunnel, given) : [];
    }),
  };
  const certificate = connection.tls?.cert;
  const expiry = typeof certificate === "string" && expiryWarning(certificate, Date.now());
  if (expiry) warn(harmless(expiry));
  return {
    api: createClient({ ...connection, keepAlive: true }),
    connect: () => new Connection(connection),
    isLocal:
      ssh.tunnel === undefined && connection.endpoints.every((one) => one.startsWith("unix:")),
    isStale: () => hasWarned,
    files: credentialFiles(global),
    ssh,
    output: createOutput(command),
    paint: painter(process.stdout, environment),
    consent: commandConsent(global.accept ?? [], note),
    note,
    warn,
  };
}

/** Creates a command's output from its options. */
export function createOutput(command: Command): Output {
  const { output, json, ...rest } = command.opts<{
    output?: string;
    json?: boolean;
    legend?: boolean;
    full?: boolean;
  }>();
  return new Output({
    ...rest,
    terminal: process.stdout.isTTY === true,
    format: json === true ? "json" : formatOf(output),
    write: (text) =>
      new Promise((resolve, reject) => {
        clearProgress();
        process.stdout.write(forStream(process.stdout, text), (error) =>
          error ? reject(error) : resolve(),
        );
      }),
  });
}
