import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { messageOf } from "@flotilla/internal";
import { dropAllocatorVariables } from "@flotilla/internal/allocator";
import { CommanderError } from "commander";
import type { Logger } from "pino";
import { unknownVariables } from "../config/load-config.js";
import type { Config } from "../config/options.js";
import { raiseCpuPriority } from "../cpu-priority.js";
import { NodeError } from "../errors.js";
import { notifyReady, takeNotifySocket } from "../notify-ready.js";
import { protectFromOom } from "../oom-score.js";
import { type Environment, type Invocation, parseArguments } from "./arguments.js";
import { type ConfigSource, configSource } from "./config-source.js";
import { runCurrentRelease } from "./current-release.js";
import { isHostShuttingDown } from "./host-shutdown.js";
import { releaseMemoryWhenIdle } from "./release-memory.js";
import type { FlotillaNode } from "./running-node.js";

/** Maximum duration of a shutdown, in milliseconds. After that the process exits. */
const DRAIN_LIMIT_MS = 150_000;

/** The exit code of a machine that was removed. The service unit does not restart after it. */
const EXIT_REMOVED = 78;

/**
 * Runs flotillad until it is told to stop. Resolves to the exit code: 0 clean, 1 failed, 2 bad options,
 * 78 removed from the cluster. `onStarted` is called once this process runs a daemon that is up.
 */
export async function main(
  argv: readonly string[],
  environment: Environment,
  onStarted: () => void,
): Promise<number> {
  // A launcher that `init` starts must not pass them to another release, which would take them for
  // the operator's.
  dropAllocatorVariables(process.env);
  const delegated = await runCurrentRelease(argv, environment);
  if (delegated !== undefined) return delegated;
  let invocation: Invocation;
  try {
    invocation = parseArguments(argv);
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
    throw error;
  }
  if (invocation.printVersion) {
    const { printVersion } = await import("./print-version.js");
    printVersion(invocation, environment);
    return 0;
  }
  const { host, setup } = invocation;
  if (host === undefined && setup === undefined) {
    return await start(invocation, environment, (node) => {
      if (invocation.dev) showDev(node);
      onStarted();
    });
  }
  try {
    if (host?.type === "uninstall") {
      await (await import("./uninstall/uninstall.js")).uninstall(host, invocation, environment);
      return 0;
    }
    if (host?.type === "underlay-request") {
      const { underlayRequest } = await import("./setup/underlay.js");
      process.stdout.write(`${await underlayRequest(invocation, environment)}\n`);
      return 0;
    }
    if (setup === undefined) {
      return await (await import("./check/check.js")).check(invocation, environment);
    }
    const { setUp } = await import("./setup/set-up.js");
    const daemon = await setUp(setup, invocation, environment);
    if (daemon === undefined) return 0;
    if (daemon.run !== undefined) return await daemon.run();
    // The other flags were saved.
    const flags = { "data-dir": daemon.dataDirectory };
    return await start({ ...invocation, flags, file: undefined }, environment, () => {
      daemon.onUp?.();
      onStarted();
    });
  } catch (error) {
    return failure(error, NodeError.is(error) && error.code === "bad-option" ? 2 : 1);
  }
}

async function start(
  invocation: Invocation,
  environment: Environment,
  onUp: (node: FlotillaNode) => void,
): Promise<number> {
  let source: ConfigSource;
  let config: Config;
  try {
    source = configSource(invocation, environment, invocation.dev ? DEV_DEFAULTS : undefined);
    config = source.read();
  } catch (error) {
    return failure(error, 2);
  }
  if (invocation.printConfig) {
    process.stdout.write(`${JSON.stringify(config, null, 2)}\n`);
    return 0;
  }
  if (invocation.restore !== undefined) return await restore(config, source, invocation.restore);
  const options = { unknown: unknownVariables(environment), onUp };
  if (config["data-dir"] !== DEV_DEFAULTS["data-dir"]) return await run(config, source, options);
  // Only the temporary directory created here is removed, never one that the user gave.
  const temporary = mkdtempSync(join(tmpdir(), "flotilla-dev-"));
  try {
    const read = (): Config => ({ ...source.read(), "data-dir": temporary });
    return await run(read(), { ...source, read }, options);
  } finally {
    rmSync(temporary, { recursive: true, force: true });
  }
}

/** Defaults for `--dev`: a temporary directory and free ports. */
const DEV_DEFAULTS = {
  "data-dir": "(a temporary directory)",
  "listen-peer": "127.0.0.1:0",
  "listen-client": "127.0.0.1:0",
  "listen-api": "127.0.0.1:0",
  "listen-dns": "127.0.0.1:0",
  "log-level": "warn",
};

/** Runs `--restore`. Returns an exit code, as `main` does. */
async function restore(
  config: Config,
  { enrollment }: ConfigSource,
  from: string,
): Promise<number> {
  const { restoreManager, restoreMember } = await import("./setup/restore.js");
  try {
    const store = await (enrollment
      ? restoreManager(config, enrollment, from)
      : restoreMember(config, from));
    process.stdout.write(`restored ${from} in ${store}\n`);
    return 0;
  } catch (error) {
    return failure(error, 1);
  }
}

async function run(
  config: Config,
  { read, file, ignored, enrollment }: ConfigSource,
  options: {
    /** `FLOTILLA_` variables that match no option. */
    readonly unknown: readonly string[];
    readonly onUp: (node: FlotillaNode) => void;
  },
): Promise<number> {
  const { unknown, onUp } = options;
  const notifySocket = takeNotifySocket();
  protectFromOom();
  // Imported late, so that a bad option, --help and --version need not load the whole daemon.
  const [{ pino }, { createNode }] = await Promise.all([import("pino"), import("./node.js")]);
  const log = pino({ level: config["log-level"], base: { name: config.name } });
  if (file !== undefined) log.info({ file }, "also reading settings from this file");
  if (ignored.size > 0)
    log.warn({ settings: [...ignored] }, "ignoring fleet settings that have no effect");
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
  // Until the node is up there is nothing to reload or report, but these signals must not kill the
  // process.
  let node: FlotillaNode | undefined;
  process.on("SIGHUP", () => void reloadNode(node, read, log));
  process.on("SIGUSR1", () => node?.report());
  try {
    const { signal } = stopping;
    if (enrollment === undefined) node = await createNode({ config, log, signal });
    else {
      const { EnrolledNode } = await import("./enrolled/enrolled-node.js");
      node = await EnrolledNode.start({ enrollment, read, log, signal });
    }
  } catch (error) {
    if (error === stopping.signal.reason) return 0;
    return failure(error, 1);
  }
  void notifyReady(log, notifySocket);
  onUp(node);
  releaseMemoryWhenIdle();
  raiseCpuPriority().catch((error: unknown) =>
    log.debug({ reason: messageOf(error) }, "cannot raise the daemon's CPU priority"),
  );
  const stopped = new Promise<void>((resolve) => {
    if (stopping.signal.aborted) resolve();
    else stopping.signal.addEventListener("abort", () => resolve(), { once: true });
  });
  try {
    await Promise.race([stopped, node.failed]);
  } catch (error) {
    // Exit without draining: the disk can no longer be trusted.
    return failure(error, 1);
  }
  if (keepUnits && (await isHostShuttingDown())) keepUnits = false;
  log.info(keepUnits ? "handing units over to the next flotillad" : "draining");
  const limit = setTimeout(() => process.exit(1), DRAIN_LIMIT_MS);
  await (keepUnits ? node.handOver() : node.drain());
  clearTimeout(limit);
  log.info("stopped");
  return 0;
}

/** Reloads the configuration. If it cannot be read, the current one stays in effect. */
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

function showDev({ apiUrl, dns, socket }: FlotillaNode): void {
  process.stdout.write(
    "flotillad --dev is up: a temporary single-machine cluster. Ctrl-C stops and deletes " +
      `it.\n\n  export FLOTILLA_ENDPOINT=unix://${socket}\n  printf ` +
      "'[Service]\\nExecStart=/bin/sh -c \"while sleep 1; do date; done\"\\n' > " +
      "/tmp/clock.service\n  flotilla start /tmp/clock.service\n  flotilla journal -f " +
      `clock\n\nAPI ${apiUrl}, requires a token (flotilla token ` +
      `create)${dns === undefined ? "" : `, DNS ${dns}`}\n`,
  );
}

/** Prints an error with its hint, and returns the exit code. */
function failure(error: unknown, exitCode: number): number {
  process.stderr.write(`flotillad: ${messageOf(error)}\n`);
  const details = NodeError.is(error) ? error.diagnostics : undefined;
  for (const line of details ?? []) process.stderr.write(`  ${line}\n`);
  if (NodeError.is(error) && error.hint !== undefined) {
    process.stderr.write(`  hint: ${error.hint}\n`);
  }
  return NodeError.is(error) && error.code === "machine-removed" ? EXIT_REMOVED : exitCode;
}
