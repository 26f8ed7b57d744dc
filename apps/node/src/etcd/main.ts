import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "@flotilla/internal";
import { outdatedNodeError } from "@flotilla/internal/node-version";
import type { MemberOptions, StoreMember } from "@flotilla/kv";
import { KvError, startMember, startProxy } from "@flotilla/kv";
import { API_VERSION } from "@flotilla/kv/internal";
import type { Logger } from "pino";
import { libraryTasks, reportingTo } from "../background-task.js";
import { notifyReady } from "../notify-ready.js";
import { BootstrapError } from "../store/bootstrap/errors.js";
import { TaskFailures } from "../task-failures.js";
import { clientUrls } from "./bootstrap/client-srv.js";
import { withDiscovery } from "./bootstrap/discover.js";
import { memberOptions } from "./config.js";
import { type ConfigFile, readConfigFile } from "./config-file/config-file.js";
import { helpText } from "./flags/help.js";
import { ignoredFlags, parseFlags, unknownVariables } from "./flags/parse.js";
import { isTrue, UsageError } from "./flags/spec.js";
import type { Flags } from "./flags/specs.js";
import { gatewayHelp, parseGateway, startGateway } from "./gateway.js";
import { parseProxy, proxyHelp } from "./grpc-proxy.js";
import { withLogIn } from "./log-directory.js";
import { createLogger, loggerOf, logsToStderr } from "./logger.js";
import { logChanges } from "./member-log.js";
import { runSnapshot } from "./snapshot/snapshot.js";

/** The interval for polling whether this member is published, in milliseconds. */
const PUBLISHED_CHECK_MS = 25;
/**
 * The outcome for a member that was removed from its cluster, and the delay before it exits, as in
 * etcd.
 */
const REMOVED = "removed";
const REMOVED_DELAY_MS = 1_000;

/**
 * The `etcd` command: runs a standalone store member with etcd's flags and `ETCD_*` variables.
 * Resolves to the exit status: 0 after a signal, 1 if the member could not start or failed, 2 for
 * an invalid command line. `command` is the name shown in the help.
 */
export async function main(
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
  command = "etcd",
): Promise<number> {
  const refusal = outdatedNodeError(command);
  if (refusal !== undefined) {
    process.stderr.write(refusal);
    return 1;
  }

  try {
    if (argv[0] === "gateway") return await runGateway(argv.slice(1), command);
    if (argv[0] === "grpc-proxy") return await runProxy(argv.slice(1), command);
    if (argv[0] === "snapshot") {
      await runSnapshot(argv.slice(1), (text) => process.stdout.write(text));
      return 0;
    }
    const flags = parseFlags(argv, env);
    if (isTrue(flags.help) || isTrue(flags.h)) {
      process.stdout.write(helpText(command));
      return 0;
    }
    if (isTrue(flags.version)) {
      process.stdout.write(
        `etcd Version: ${API_VERSION} (Flotilla)\nNode Version: ${process.version}\n`,
      );
      return 0;
    }
    return await run(flags, unknownVariables(env));
  } catch (error) {
    return report(error);
  }
}

function report(error: unknown): number {
  process.stderr.write(`etcd: ${errorText(error)}\n`);
  const usage = error instanceof UsageError;
  return usage || (KvError.is(error) && error.code === "invalid-options") ? 2 : 1;
}

/** Returns an error's message, or its stack trace if the error is unexpected. */
function errorText(error: unknown): string {
  const known = error instanceof UsageError || error instanceof BootstrapError || KvError.is(error);
  if (known) return error.message;
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}

function asksForHelp(argv: readonly string[]): boolean {
  return argv.includes("--help") || argv.includes("-h");
}

/** Runs `etcd gateway` until a signal arrives. */
async function runGateway(argv: readonly string[], command: string): Promise<number> {
  if (asksForHelp(argv)) {
    process.stdout.write(gatewayHelp(command));
    return 0;
  }
  const log = createLogger("info");
  const signalled = firstSignal();
  const options = parseGateway(argv);
  warnOfIgnored(options.ignored, log);
  const gateway = await startGateway(options);
  const { address, endpoints } = gateway;
  log.info({ address, endpoints }, "ready to proxy client requests");
  void notifyReady(log);
  log.info({ signal: await signalled }, "received signal; shutting down");
  gateway.stop();
  return 0;
}

/** Runs `etcd grpc-proxy` until a signal arrives. */
async function runProxy(argv: readonly string[], command: string): Promise<number> {
  if (asksForHelp(argv)) {
    process.stdout.write(proxyHelp(command));
    return 0;
  }
  const { debug, srv, ignored, ...options } = parseProxy(argv);
  const log = createLogger(debug ? "debug" : "info");
  warnOfIgnored(ignored, log);
  const signalled = firstSignal();
  const endpoints = srv === undefined ? options.endpoints : await clientUrls(srv);
  const onTaskOutcome = (description: string, error: unknown): void => {
    if (error !== undefined) log.warn({ error: messageOf(error) }, `cannot ${description}`);
  };
  const proxy = await startProxy({ ...options, endpoints, onTaskOutcome });
  log.info({ address: proxy.url, endpoints }, "started gRPC proxy");
  void notifyReady(log);
  log.info({ signal: await signalled }, "received signal; shutting down");
  await proxy.stop();
  return 0;
}

/** As in etcd, a configuration file replaces all flags and variables. */
async function fromFile(given: Flags): Promise<ConfigFile> {
  const file = given["config-file"];
  return file === undefined ? { flags: given, passedOver: [], repeated: [] } : readConfigFile(file);
}

/** Says which flags and variables do nothing, and why. */
function warnOf(given: Flags, flags: Flags, log: Logger): void {
  const others = Object.keys(given).filter((name) => name !== "config-file");
  if (flags !== given && others.length > 0) {
    log.warn(
      { flags: others },
      "using a configuration file; flags and environment variables are ignored",
    );
  }
  warnOfIgnored(ignoredFlags(flags), log);
}

function warnOfIgnored(ignored: Readonly<Record<string, string>>, log: Logger): void {
  if (Object.keys(ignored).length > 0)
    log.warn({ flags: ignored }, "ignoring flags that have no effect");
}

async function run(given: Flags, unknown: readonly string[]): Promise<number> {
  const { flags, passedOver, repeated } = await fromFile(given);
  const log = loggerOf(flags);
  warnOf(given, flags, log);
  if (passedOver.length > 0) {
    log.warn({ keys: passedOver }, "unknown keys in the configuration file are ignored");
  }
  if (repeated.length > 0) {
    log.warn({ keys: repeated }, "repeated keys in the configuration file; using the last value");
  }
  if (unknown.length > 0) log.warn({ variables: unknown }, "unrecognized environment variables");
  try {
    return await runMember(flags, log);
  } catch (error) {
    // The error is printed to stderr anyway. Log it too, for readers of the log file.
    if (!logsToStderr(flags)) log.fatal({ error: errorText(error) }, "fatal error; exiting");
    throw error;
  }
}

async function runMember(flags: Flags, log: Logger): Promise<number> {
  const signalled = firstSignal();
  const known = await discovered(flags, log, signalled);
  if (known === null) return 0;
  const walDirectory = flags["wal-dir"];
  const options = walDirectory === undefined ? known : await withLogIn(walDirectory, known);
  // It keeps a repeated error from flooding the log.
  const failures = new TaskFailures(() => performance.now());
  const member = await startMember({
    ...options,
    onPeerRefused: ({ message }) => log.warn({ error: message }, "peer connection rejected"),
    onTaskOutcome: libraryTasks(reportingTo(failures, log)),
    onOtherToken: (message) => log.warn(message),
    onForced: ({ done, clusterId, removed, uncommitted }) => {
      const lost = removed.map(({ name, id }) => name || id.toString(16));
      const what = done
        ? "forced a new cluster"
        : "a new cluster was already forced; nothing to do";
      log.warn({ "cluster-id": clusterId.toString(16), removed: lost, uncommitted }, what);
    },
  });
  log.info(
    {
      name: member.name,
      "member-id": member.memberId.toString(16),
      "cluster-id": member.clusterId.toString(16),
      "listen-client-urls": options.listenClientUrls,
      "listen-peer-urls": options.listenPeerUrls,
    },
    "started member",
  );
  const stopLog = logChanges(member, log);
  try {
    return await serve(member, log, signalled, options.apiVersion ?? API_VERSION);
  } finally {
    stopLog();
    await member.stop();
  }
}

/** Returns the member's options once discovery has finished, or null if a signal interrupted it. */
async function discovered(
  flags: Flags,
  log: Logger,
  signalled: Promise<string>,
): Promise<MemberOptions | null> {
  const stopped = new AbortController();
  signalled.then(
    () => stopped.abort(),
    () => {},
  );
  try {
    return memberOptions(await withDiscovery(flags, { log, signal: stopped.signal }));
  } catch (error) {
    if (stopped.signal.aborted) return null;
    throw error;
  }
}

async function serve(
  member: StoreMember,
  log: Logger,
  signalled: Promise<string>,
  version: string,
): Promise<number> {
  const waiting = new AbortController();
  const ready = published(member, waiting.signal).then(() => "ready" as const);
  const removed = member.removed.then(() => REMOVED);
  const first = await Promise.race([ready, signalled, removed, member.failed]);
  if (first === "ready") {
    const minor = version.split(".").slice(0, 2).join(".");
    log.info({ "cluster-version": minor }, `enabled capabilities for version ${minor}`);
    log.info({ name: member.name }, "published local member to cluster through raft");
    log.info({ address: member.clientUrls }, "ready to serve client requests");
    void notifyReady(log);
  }
  const ended = first === "ready" ? await Promise.race([signalled, removed, member.failed]) : first;
  ready.catch(() => {});
  waiting.abort();
  if (ended === REMOVED) {
    log.warn(
      "the member has been permanently removed from the cluster; its data-dir can be emptied",
    );
    // Leave time to answer the request that removed this member.
    await sleep(REMOVED_DELAY_MS);
  } else log.info({ signal: ended }, "received signal; shutting down");
  return 0;
}

/**
 * Resolves once there is a leader and this member's name is published, which is when etcd counts as
 * ready.
 */
async function published(member: StoreMember, signal: AbortSignal): Promise<void> {
  await member.ready({ signal });
  const isKnown = (): boolean =>
    member.status().members.some(({ id, name }) => id === member.memberId && name === member.name);
  while (!isKnown()) await sleep(PUBLISHED_CHECK_MS, undefined, { signal });
}

/** Resolves to the first SIGTERM or SIGINT, then removes both listeners. */
async function firstSignal(): Promise<string> {
  const heard = new AbortController();
  const wait = async (name: string): Promise<string> => {
    await once(process, name, { signal: heard.signal });
    return name;
  };
  try {
    return await Promise.race(["SIGTERM", "SIGINT"].map(wait));
  } finally {
    heard.abort();
  }
}
