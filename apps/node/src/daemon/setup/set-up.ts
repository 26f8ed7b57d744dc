import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Client, createClient } from "@flotilla/client";
import { messageOf, shellWord } from "@flotilla/internal";
import type { UnderlayState } from "@flotilla/network/internal";
import { type DataDirectory, openDataDirectory } from "../../config/data-directory.js";
import type { Config } from "../../config/options.js";
import { NodeError } from "../../errors.js";
import { requireWholeRecovery } from "../../features/backups/index.js";
import { checkPorts } from "../../features/operations/index.js";
import { hasSlots, setUpSlots } from "../../features/updates/index.js";
import { findProgram } from "../../find-program.js";
import { findInstallation } from "../../installation.js";
import { Enrollment } from "../../pki/enrollment.js";
import { readIfPresent } from "../../pki/files.js";
import { type JoinToken, parseJoinToken } from "../../pki/join-token.js";
import type { Environment, Invocation, SetupCommand } from "../arguments.js";
import { checkContainers } from "../check/containers.js";
import { movedProjectProblems } from "../check/moved-projects.js";
import { checkPaths } from "../check/paths.js";
import { portProblems, tunnelProblems } from "../check/ports.js";
import { enforce } from "../check/problem.js";
import { programProblems } from "../check/programs.js";
import { addressesOf, enrolledConfig, isStoreOption } from "../enrolled/enrolled-config.js";
import { moveManager } from "../enrolled/move.js";
import { createCluster } from "./create-cluster.js";
import { checkClusterStore } from "./external-store.js";
import { type Issuer, offlineIssuer, onlineIssuer } from "./issuer.js";
import { checkSameCluster, joinCluster, rejoinCluster, updateManagers } from "./join-cluster.js";
import { LocalContext } from "./local-context.js";
import { changedOptions, type GivenOptions, givenOptions } from "./options.js";
import { say, warn } from "./report.js";
import { refuseNewRestore, restoreDigest } from "./restore-request.js";
import { runLauncher } from "./run-launcher.js";
import { readSavedSetup, type SavedSetup, writeSavedSetup } from "./saved-setup.js";
import { Service } from "./service.js";
import { readInvitation, withUnderlay } from "./underlay.js";

const HEALTHY_MS = 120_000;
const POLL_MS = 250;

const WITHOUT_SLOTS =
  "flotilla update skips a machine that runs from a checkout. To change that, install Flotilla and repeat this command.";

/** The daemon that `--foreground` runs after the set-up. */
export interface ForegroundDaemon {
  readonly dataDirectory: string;
  /** Prints the result. Call it when the node is up. */
  readonly onUp: () => void;
  /** Present if the machine has slots. Runs the daemon through the launcher, and returns its exit code. */
  readonly run?: () => Promise<number>;
}

/** One run of `flotillad init` or `join`. */
interface Run {
  readonly command: SetupCommand;
  readonly token: JoinToken | undefined;
  /** The underlay of `--underlay`. */
  readonly invited: UnderlayState | undefined;
  readonly given: GivenOptions;
  readonly environment: Environment;
  readonly dataDirectory: string;
  readonly enrollment: Enrollment;
}

/**
 * Runs `flotillad init` or `join`. Every step can be repeated, so an interrupted run is completed by
 * running it again. Returns the daemon to run, if the caller has to run one.
 */
export async function setUp(
  command: SetupCommand,
  invocation: Invocation,
  environment: Environment,
): Promise<ForegroundDaemon | undefined> {
  const token = command.type === "join" ? readToken(command.token) : undefined;
  const path = environment["PATH"] ?? "";
  const asked = givenOptions(invocation, environment);
  const invitation = command.type === "join" ? command.underlay : undefined;
  const invited = invitation === undefined ? undefined : readInvitation(invitation, asked);
  const given = await checkHost(command, asked, path);
  const dataDirectory = resolve(given.load()["data-dir"]);
  const enrollment = new Enrollment(dataDirectory);
  const run: Run = { command, token, invited, given, environment, dataDirectory, enrollment };
  const daemon = await setUpAndStart(run, path);

  // In the foreground, the exit status is the daemon's.
  const isRestore = command.type === "init" && command.restoreFrom !== undefined;
  if (isRestore && daemon === undefined) await requireWholeRecovery(dataDirectory);
  return daemon;
}

async function setUpAndStart(run: Run, path: string): Promise<ForegroundDaemon | undefined> {
  const { command, dataDirectory, enrollment } = run;
  const client = createClient({ endpoints: [`unix://${join(dataDirectory, "api.sock")}`] });

  const directory = openUnlessRunning(dataDirectory);
  if (directory === undefined) {
    const config = await (run.invited
      ? withUnderlay(run, () => updateRunning(run))
      : updateRunning(run));
    await waitUntilHealthy(client, "check the daemon's log");
    await checkCluster(run, config);
    await checkNetwork(run, client);
    say(await finish(run, config, onlineIssuer(client)));
    if (!hasSlots(dataDirectory)) await addSlots(run);
    return undefined;
  }
  let summary: string;
  try {
    const config = await withUnderlay(run, async () => {
      const prepared = await prepareStopped(run, directory);
      await checkCluster(run, prepared);
      return prepared;
    });
    const { authority } = enrollment;
    summary = await finish(run, config, authority && offlineIssuer(config, enrollment, authority));
  } finally {
    directory[Symbol.dispose]();
  }
  const launcher = await setUpSlots(dataDirectory);
  const viaLauncher = launcher && launcherCommand(launcher, path);
  if (findInstallation().type === "checkout") summary = `${WITHOUT_SLOTS}\n${summary}`;
  if (command.foreground) {
    const onUp = (): void => say(summary);
    if (!viaLauncher) return { dataDirectory, onUp };
    const launch = (): Promise<number> => {
      waitUntilHealthy(client, "").then(onUp, (error) => warn(messageOf(error)));
      return runLauncher([...viaLauncher, "--data-dir", dataDirectory]);
    };
    return { dataDirectory, onUp, run: launch };
  }
  const service = Service.find(command.systemRoot, {
    id: directory.machineId,
    dataDirectory,
    path,
  });
  if (service === undefined) {
    say(`${summary}\n\nThis host does not run systemd, so flotillad is not running yet.`);
    say(
      `Start it now, and from your init system at every boot:\n\n${shellWord(launcher ?? "flotillad")} --data-dir ${shellWord(dataDirectory)}`,
    );
    return undefined;
  }
  await service.start(viaLauncher || undefined);
  await waitUntilHealthy(client, `check journalctl -u ${service.name}`, service);
  await checkNetwork(run, client);
  say(`${service.name} is enabled and running.\n${summary}`);
  return undefined;
}

/** Checks the programs and runs a container. Returns the options with the runtime that works. */
async function checkHost(
  command: SetupCommand,
  given: GivenOptions,
  path: string,
): Promise<GivenOptions> {
  enforce(await programProblems(path));
  if (!command.check) return given;
  const saved = readSavedSetup(given.load()["data-dir"]);
  const config = given.load({ network: "true", ...saved?.options });
  const { problems, betterRuntime } = await checkContainers(config, path);
  enforce(problems);
  if (betterRuntime === undefined) return given;
  warn(`a trial container ran only with ${betterRuntime}, so this machine uses that`);
  return { ...given, options: { ...given.options, "oci-runtime": betterRuntime } };
}

async function checkCluster({ command, enrollment }: Run, config: Config): Promise<void> {
  if (command.check)
    enforce(portProblems(await checkPorts(config, enrollment, addressesOf(config))));
}

async function checkNetwork({ command, dataDirectory }: Run, client: Client): Promise<void> {
  if (!command.check) return;
  // This also brings the tunnel up. With another root, the daemon is not the host's own service.
  const paths = command.systemRoot === "/" && (await checkPaths(join(dataDirectory, "api.sock")));
  enforce(await tunnelProblems(client));
  if (paths) enforce(paths.problems);
}

function launcherCommand(launcher: string, path: string): string[] {
  return [resolve(findProgram("perl", path) ?? ""), launcher];
}

/** Gives slots to a running machine whose data directory has none. */
async function addSlots({ command, dataDirectory, environment }: Run): Promise<void> {
  const launcher = await setUpSlots(dataDirectory);
  if (launcher === undefined) return;
  const path = environment["PATH"] ?? "";
  const id = readFileSync(join(dataDirectory, "machine-id"), "utf8").trim();
  const service = Service.find(command.systemRoot, { id, dataDirectory, path });
  let next = `start flotillad with ${shellWord(launcher)} --data-dir ${shellWord(dataDirectory)}`;
  if (service?.isInstalled) {
    await service.start(launcherCommand(launcher, path));
    next = `run systemctl restart ${service.name}; the units keep running`;
  }
  warn(`to enable flotilla update, ${next}`);
}

function readToken(argument: string): JoinToken {
  const text = argument === "-" ? readFileSync(0, "utf8") : argument;
  return parseJoinToken(text.replace(/^\s*flotillad join\s/, ""));
}

/** Locks the data directory. Returns undefined if it is set up and its daemon has the lock. */
function openUnlessRunning(path: string): DataDirectory | undefined {
  try {
    return openDataDirectory(path, readIfPresent(join(path, "cluster-id"))?.trim() ?? "");
  } catch (error) {
    const isRunning = NodeError.is(error) && error.code === "data-directory-in-use";
    if (isRunning && readSavedSetup(path) !== undefined) return undefined;
    throw error;
  }
}

async function prepareStopped(run: Run, directory: DataDirectory): Promise<Config> {
  const { command, token, given, dataDirectory, enrollment } = run;
  const saved = readSavedSetup(dataDirectory);
  if (saved !== undefined) {
    const { setup, config } = await merge(run, saved);
    enforce(await movedProjectProblems());
    if (token !== undefined) await rejoinCluster(token, config, directory, enrollment);
    const { signal } = new AbortController();
    await moveManager(enrollment, config, directory.machineId, signal).catch((error: unknown) => {
      // The daemon repeats the attempt.
      if (!NodeError.is(error) || error.code !== "machine-unreachable") throw error;
      warn(`${error.message}\n  hint: ${error.hint}`);
    });
    writeSavedSetup(dataDirectory, setup);
    return config;
  }
  const isUsed = existsSync(join(dataDirectory, "cluster-id")) || existsSync(directory.store);
  const isInterruptedInit =
    command.type === "init" && enrollment.exists && enrollment.state.bootstrap;
  if (isUsed && !isInterruptedInit) {
    const message = `${dataDirectory} has the data of a cluster that flotillad ${command.type} did not set up`;
    throw new NodeError("wrong-cluster", message, {
      hint: "give another --data-dir; `flotillad init --restore` takes over a backup of that cluster",
    });
  }
  const created =
    command.type === "init"
      ? await createCluster(given, directory, enrollment, command, run.environment)
      : await joinCluster(token!, given, directory, enrollment);
  const setup = { ...created, ...configFileOf(given) };
  const config = configOf(run, setup);
  if (command.type === "join" && enrollment.state.externalStore) await checkClusterStore(config);
  writeSavedSetup(dataDirectory, setup);
  return config;
}

async function updateRunning(run: Run): Promise<Config> {
  const saved = readSavedSetup(run.dataDirectory)!;
  const { setup, config } = await merge(run, saved);
  if (run.token !== undefined) await updateManagers(run.token, run.enrollment);
  if (JSON.stringify(setup) === JSON.stringify(saved)) return config;
  writeSavedSetup(run.dataDirectory, setup);
  warn("flotillad is running; restart it to apply the changed options");
  return config;
}

/** Applies the options of a repeated command to the saved set-up. Throws if they contradict it. */
async function merge(
  run: Run,
  saved: SavedSetup,
): Promise<{ readonly setup: SavedSetup; readonly config: Config }> {
  const { command, token, given, dataDirectory, enrollment } = run;
  refuseNewRestore(command, saved, dataDirectory);
  // A manager with a new address may have no other manager that could give it a token.
  const isMove = enrollment.state.role === "manager" && given.options["public-ip"] !== undefined;
  const hasMoved = isMove && given.options["public-ip"] !== enrollment.state.addresses.ip;
  if (command.type === "init" && saved.command === "join" && !hasMoved) {
    const message = `${dataDirectory} has already joined cluster ${saved.options["cluster-id"]}`;
    throw new NodeError("wrong-cluster", message, {
      hint: "`flotilla machine token` prints a join command; for a new cluster, give another --data-dir",
    });
  }
  if (restoreDigest(command) !== undefined) {
    warn(`${dataDirectory} is already set up, so the backup is not read`);
  }
  const options = await changedOptions(saved.options, given.options);
  const config = enrolledConfig(saved, enrollment, {
    flags: { ...options, "data-dir": dataDirectory },
    environment: {},
    file: given.configFile,
  });
  if (token !== undefined) await checkSameCluster(token, config, enrollment);
  if (enrollment.state.externalStore && Object.keys(options).some(isStoreOption)) {
    // The first manager claims the prefix when its daemon starts.
    const mayBeEmpty = !readIfPresent(join(dataDirectory, "cluster-id"));
    await checkClusterStore(config, { mayBeEmpty });
  }
  const { currentAddress: _, ...unmoved } = saved;
  return {
    setup: {
      ...(isMove ? unmoved : saved),
      options: { ...saved.options, ...options },
      ...configFileOf(given),
    },
    config,
  };
}

function configFileOf({ configFile }: GivenOptions): Pick<SavedSetup, "configFile"> {
  return configFile === undefined ? {} : { configFile: resolve(configFile) };
}

function configOf({ enrollment, dataDirectory }: Run, setup: SavedSetup): Config {
  return enrolledConfig(setup, enrollment, {
    flags: { "data-dir": dataDirectory },
    environment: {},
  });
}

/** Saves the user's context, creates the join token of `init`, and returns the text to print. */
async function finish(run: Run, config: Config, issuer: Issuer | undefined): Promise<string> {
  const { role } = run.enrollment.state;
  const founder = run.command.type === "init" && role === "manager" ? issuer : undefined;
  const lines = [
    `${config.name} (${config["public-ip"]}) is a ${role} of cluster ${config["cluster-id"]}.`,
    await saveContext(run, config, founder),
  ];
  if (founder === undefined) return lines.join("\n");
  lines.push("", "To add machines, run this on each of them within 24 hours.");
  lines.push("The token adds managers until there are three, and then workers.", "");
  return [...lines, `flotillad join ${await founder.joinToken()}`].join("\n");
}

/** The first machine's user gets an admin certificate. Other contexts have the machine's own rights. */
async function saveContext(run: Run, config: Config, founder: Issuer | undefined): Promise<string> {
  const { environment, enrollment, dataDirectory } = run;
  const socket = join(dataDirectory, "api.sock");
  const context = new LocalContext(environment, socket);
  try {
    const { name, isCurrent } = founder
      ? context.save(
          config.name,
          await context.adminFiles(enrollment.ca, founder.adminCertificate),
          {
            api: enrollment.state.addresses.api,
            use: true,
          },
        )
      : context.save(config.name, enrollment, { use: false });
    return isCurrent
      ? `The flotilla command now uses the context ${name}.`
      : `To use this machine's API, run: flotilla context use ${name}`;
  } catch (error) {
    warn(`cannot save a context: ${messageOf(error)}`);
    return `To use this machine's API, run: flotilla --endpoint ${shellWord(`unix://${socket}`)}`;
  }
}

async function waitUntilHealthy(client: Client, hint: string, service?: Service): Promise<void> {
  const deadline = performance.now() + HEALTHY_MS;
  for (let poll = 1; ; poll++) {
    const reason = await client.health().then(
      (health) => (health.status === "ok" ? undefined : (health.reason ?? "it is degraded")),
      () => "it does not answer",
    );
    if (reason === undefined) return;
    if (performance.now() > deadline || (poll % 8 === 0 && (await service?.hasFailed()))) {
      throw new NodeError("failed", `flotillad is not healthy: ${reason}`, { hint });
    }
    await sleep(POLL_MS);
  }
}
