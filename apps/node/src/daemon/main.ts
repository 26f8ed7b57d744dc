import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Command, CommanderError, Option } from "commander";
import type { Logger } from "pino";
import { usualFleetConf } from "../config/fleet-conf.js";
import { environmentName, loadConfig, unknownVariables } from "../config/load-config.js";
import { type Config, OPTIONS } from "../config/options.js";
import { messageOf, NodeError } from "../errors.js";
import { notifyReady } from "../notify-ready.js";
import { VERSION } from "../version.js";
import type { FlotillaNode } from "./running-node.js";

/** What a process that is told to stop takes at most, milliseconds; after that it just ends. */
const DRAIN_LIMIT_MS = 150_000;

interface Invocation {
  readonly flags: Readonly<Record<string, string>>;
  readonly file: string | undefined;
  readonly dev: boolean;
  readonly printConfig: boolean;
  readonly restore: string | undefined;
  /** Variables that look like options', and are of none. */
  readonly unknown: readonly string[];
}

/** Runs flotillad until it is told to stop. Resolves to the exit code: 0 clean, 1 failed, 2 bad options. */
export async function main(
  argv: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): Promise<number> {
  let config: Config;
  let invocation: Invocation;
  let read: () => Config;
  const ignored = new Set<string>();
  try {
    invocation = { ...parseArguments(argv), unknown: unknownVariables(environment) };
    const { flags, dev, file } = invocation;
    read = () =>
      loadConfig({
        flags,
        environment,
        onIgnored: (setting) => ignored.add(setting),
        ...(dev ? { defaults: DEV_DEFAULTS } : {}),
        ...(file === undefined ? {} : { file }),
      });
    config = read();
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
    complain(error);
    return 2;
  }
  if (invocation.printConfig) {
    process.stdout.write(`${JSON.stringify(config, null, 2)}\n`);
    return 0;
  }
  if (invocation.restore !== undefined) return await restore(config, invocation.restore);
  if (config["data-dir"] !== DEV_DEFAULTS["data-dir"])
    return await run(config, invocation, read, ignored);
  // A folder that was given is never removed, only the one that is made here.
  const temporary = mkdtempSync(join(tmpdir(), "flotilla-dev-"));
  try {
    const inTemporary = (): Config => ({ ...read(), "data-dir": temporary });
    return await run(inTemporary(), invocation, inTemporary, ignored);
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
}

function parseArguments(argv: readonly string[]): Omit<Invocation, "unknown"> {
  const command = new Command("flotillad")
    .description("one machine of a Flotilla cluster: store member, engine, agent, API")
    .version(VERSION)
    .option(
      "--config <file>",
      "JSON file of options, or a fleet.conf (default /etc/fleet/fleet.conf where there is no /etc/flotilla)",
    )
    .option("--dev", "a cluster of one in a temporary folder, on free ports", false)
    .option("--print-config", "print the settings in force and exit", false)
    .addOption(
      new Option(
        "--restore <file>",
        "make this member's store out of a snapshot and exit; then start it as ever",
      ).conflicts("dev"),
    )
    .allowExcessArguments(false)
    .exitOverride();
  for (const [name, { help, default: value }] of Object.entries(OPTIONS)) {
    const shown = value === "" ? "" : ` (default ${value})`;
    const isFlag = value === "true" || value === "false";
    const argument = isFlag ? "[value]" : "<value>";
    command.option(`--${name} ${argument}`, `${help}${shown} [${environmentName(name)}]`);
  }
  command.parse(argv, { from: "user" });
  const flags: Record<string, string> = {};
  for (const name of Object.keys(OPTIONS)) {
    const camel = name.replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase());
    const value: unknown = command.getOptionValue(camel);
    if (typeof value === "string" || value === true) flags[name] = String(value);
  }
  const { config, dev, printConfig, restore } = command.opts<{
    config?: string;
    dev: boolean;
    printConfig: boolean;
    restore?: string;
  }>();
  // A cluster of one in a temporary folder is not the one that the file is about.
  const file = config ?? (dev ? undefined : usualFleetConf());
  return { flags, file, dev, printConfig, restore };
}

/** `--dev`: what is not given is temporary and free. */
const DEV_DEFAULTS = {
  "data-dir": "(a temporary folder)",
  "listen-peer": "127.0.0.1:0",
  "listen-client": "127.0.0.1:0",
  "listen-api": "127.0.0.1:0",
  "listen-dns": "127.0.0.1:0",
  "log-level": "warn",
};

/** Exit code as of `main`. */
async function restore(config: Config, from: string): Promise<number> {
  const { restoreStore } = await import("../store/restore-store.js");
  try {
    const store = await restoreStore(config, from);
    process.stdout.write(`restored ${from} in ${store}\n`);
    return 0;
  } catch (error) {
    complain(error);
    return 1;
  }
}

async function run(
  config: Config,
  { dev, file, unknown }: Invocation,
  read: () => Config,
  ignored: ReadonlySet<string>,
): Promise<number> {
  // Loaded only now: a bad option, --help and --version answer without the whole machine.
  const [{ pino }, { createNode }] = await Promise.all([import("pino"), import("./node.js")]);
  const log = pino({ level: config["log-level"], base: { name: config.name } });
  if (file !== undefined) log.info({ file }, "settings come from this file, too");
  if (ignored.size > 0)
    log.warn({ settings: [...ignored] }, "fleet's settings without effect here");
  if (unknown.length > 0) log.warn({ variables: unknown }, "unrecognized environment variables");
  const stopping = new AbortController();
  let keepUnits = false;
  const stop = (): void => stopping.abort();
  process.once("SIGTERM", stop);
  process.once("SIGINT", stop);
  process.once("SIGUSR2", () => {
    keepUnits = true;
    stop();
  });
  // Until the node is up there is nothing to reload or report, and neither may end the process.
  let node: FlotillaNode | undefined;
  process.on("SIGHUP", () => void reloadNode(node, read, log));
  process.on("SIGUSR1", () => node?.report());
  try {
    node = await createNode({ config, log, signal: stopping.signal });
  } catch (error) {
    if (error === stopping.signal.reason) return 0;
    complain(error);
    return 1;
  }
  void notifyReady(log);
  if (dev) tellDev(node);
  const stopped = new Promise<void>((resolve) => {
    if (stopping.signal.aborted) resolve();
    else stopping.signal.addEventListener("abort", () => resolve(), { once: true });
  });
  try {
    await Promise.race([stopped, node.failed]);
  } catch (error) {
    // Nothing is drained: the disk can no longer be trusted, and the process must not go on.
    complain(error);
    return 1;
  }
  log.info(keepUnits ? "handing over" : "draining");
  const limit = setTimeout(() => process.exit(1), DRAIN_LIMIT_MS);
  await (keepUnits ? node.handOver() : node.drain());
  clearTimeout(limit);
  log.info("stopped");
  return 0;
}

/** A configuration that cannot be read changes nothing. */
async function reloadNode(
  node: FlotillaNode | undefined,
  read: () => Config,
  log: Logger,
): Promise<void> {
  try {
    await node?.reload(read());
  } catch (error) {
    log.error({ reason: messageOf(error) }, "the configuration was not reloaded");
  }
}

function tellDev({ apiUrl, dns, socket }: FlotillaNode): void {
  process.stdout.write(
    `flotillad --dev is up: a cluster of one, gone when you stop it (Ctrl-C).

  export FLOTILLA_ENDPOINT=unix://${socket}
  printf '[Service]\\nExecStart=/bin/sh -c "while sleep 1; do date; done"\\n' > /tmp/clock.service
  flotilla start /tmp/clock.service
  flotilla journal -f clock

API ${apiUrl}, for who has a token (flotilla token create)${dns === undefined ? "" : `, DNS ${dns}`}
`,
  );
}

/** One clear error on stderr, with its mend. */
function complain(error: unknown): void {
  process.stderr.write(`flotillad: ${messageOf(error)}\n`);
  if (NodeError.is(error) && error.hint !== undefined) {
    process.stderr.write(`  mend: ${error.hint}\n`);
  }
}
