import { existsSync, readdirSync, realpathSync } from "node:fs";
import { rm, rmdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { shellWord } from "@flotilla/internal";
import { MachineUnderlay } from "../../agent/underlay/machine-underlay.js";
import { openDataDirectory } from "../../config/data-directory.js";
import { loadConfig } from "../../config/load-config.js";
import { NodeError } from "../../errors.js";
import { proxyPaths } from "../../features/ingress/index.js";
import { releaseHost } from "../../features/network/index.js";
import { UPLOADS_DIRECTORY } from "../../features/projects/index.js";
import { findInstallation, INSTALLED_SCRIPT } from "../../installation.js";
import { readIfPresent } from "../../pki/files.js";
import type { Environment, HostCommand, Invocation } from "../arguments.js";
import { removeRuntimeState } from "../runtime-state.js";
import { LocalContext } from "../setup/local-context.js";
import { say } from "../setup/report.js";
import { readSavedSetup } from "../setup/saved-setup.js";
import { Service, serviceDirectories } from "../setup/service.js";
import { checkDeletable, deleteData, unmountPool } from "./data.js";
import { removeDockerGuard } from "./docker-guard.js";
import { describeOpenedPorts } from "./opened-ports.js";
import { removePrograms } from "./programs.js";

type UninstallCommand = Extract<HostCommand, { type: "uninstall" }>;

/** The set-up over SSH leaves this file. */
const SET_UP_LOCK = "/run/flotilla-setup.lock";
const SUBNET_SERVICE = "flotilla-subnets.service";
const CGROUPS = "/sys/fs/cgroup";

/** Runs `flotillad uninstall`. Every step can be repeated, and the programs go last. */
export async function uninstall(
  command: UninstallCommand,
  { flags }: Invocation,
  environment: Environment,
): Promise<void> {
  const installation = findInstallation(environment[INSTALLED_SCRIPT]);
  if (installation.type === "os-image") {
    throw new NodeError("failed", "cannot uninstall: Flotilla is part of this operating system", {
      hint: "remove the machine with flotilla machine remove, and install another system",
    });
  }
  const given = loadConfig({ flags, environment })["data-dir"];
  const id = readIfPresent(join(given, "machine-id"))?.trim();
  if (id) await removeMachine(command, given, id, environment);
  else if (flags["data-dir"] !== undefined) {
    throw new NodeError("bad-option", `--data-dir: ${given} is not a machine's data directory`, {
      hint: "give the directory that flotillad init or join has used",
    });
  } else {
    refuseOtherMachines(command, given);
    await removeService(command, given, "", environment);
  }
  await removeSubnetService(command.systemRoot);
  await removeDockerGuard(command.systemRoot);
  const line = await removePrograms(installation, command.systemRoot, environment);
  if (line !== undefined) say(line);
  if (command.systemRoot === "/") await rm(SET_UP_LOCK, { force: true }).catch(() => undefined);
  say("Kept the system packages.");
  for (const kept of await describeOpenedPorts(command.systemRoot)) say(kept);
}

/** Throws if the default data directory has no machine, but this host has one elsewhere. */
function refuseOtherMachines({ systemRoot }: UninstallCommand, given: string): void {
  const directories = serviceDirectories(systemRoot);
  if (directories.includes(resolve(given))) return;
  const others = directories.filter((path) => existsSync(join(path, "machine-id")));
  if (others.length === 0) return;
  const commands = others.map((path) => `flotillad uninstall --data-dir ${shellWord(path)}`);
  throw new NodeError("bad-option", `cannot uninstall: there is no machine in ${given}`, {
    hint: `run ${commands.join(" or ")}`,
  });
}

async function removeMachine(
  command: UninstallCommand,
  given: string,
  id: string,
  environment: Environment,
): Promise<void> {
  const path = realpathSync(given);
  if (command.deleteData) checkDeletable(path, command.force);
  const name = readSavedSetup(path)?.options["name"];
  await removeService(command, resolve(given), id, environment);
  // This throws if a daemon still runs without the service.
  using directory = openDataDirectory(path, readIfPresent(join(path, "cluster-id"))?.trim() ?? "");
  await removeRuntimeState(directory);
  await removeSharedCgroup();
  if (existsSync(join(path, "network")) && (await releaseHost(id))) {
    say("Removed the container network and its firewall rules.");
  }
  await using underlay = new MachineUnderlay(path);
  if (await underlay.takeDown()) say("Removed the tunnel to the other sites.");
  // A writable upload may hold what a container has written.
  await rmdir(UPLOADS_DIRECTORY).catch(
    () => existsSync(UPLOADS_DIRECTORY) && say(`Kept the uploaded files in ${UPLOADS_DIRECTORY}.`),
  );
  const context = new LocalContext(environment, join(resolve(given), "api.sock"));
  if (await unmountPool(path)) say("Unmounted the volume pool.");
  const accessLog = join(command.systemRoot, proxyPaths(id).logs);
  const logs = existsSync(accessLog) ? [accessLog] : [];
  if (command.deleteData) {
    // A repeated command finds the log only while the data directory has the machine's ID.
    await rm(accessLog, { recursive: true, force: true });
    await deleteData(path);
    context.remove();
    say(`Deleted ${[path, ...logs].join(" and ")}.`);
  } else {
    say(
      `Kept ${path}, and its context in ${context.directory}. Unless the machine is removed from its cluster, repeating the set-up brings it back.`,
    );
    if (logs.length > 0) say(`Kept the access log in ${accessLog}.`);
    // The programs are about to be removed, so --delete-data cannot be used later.
    const paths = [path, ...logs].map(shellWord).join(" ");
    say(`To delete the data later, with all volumes, run: rm -rf --one-file-system ${paths}`);
  }
  // A machine that has replaced this one may have the same name.
  if (name !== undefined)
    say(`If the cluster still lists this machine, run: flotilla machine remove ${id}`);
}

async function removeService(
  { systemRoot }: UninstallCommand,
  dataDirectory: string,
  id: string,
  environment: Environment,
): Promise<void> {
  const service = Service.find(systemRoot, { id, dataDirectory, path: environment["PATH"] ?? "" });
  if (!service?.isInstalled) return;
  say(`Stopping ${service.name} and its units.`);
  await service.remove();
}

/** Removes the service with which `flotilla migrate` reserves subnets at each boot. */
async function removeSubnetService(systemRoot: string): Promise<void> {
  const units = join(systemRoot, "etc/systemd/system");
  await rm(join(units, "multi-user.target.wants", SUBNET_SERVICE), { force: true });
  await rm(join(units, SUBNET_SERVICE), { force: true });
}

/** Removes the cgroup `flotilla` from each hierarchy, unless another machine on this host uses it. */
async function removeSharedCgroup(): Promise<void> {
  if (!existsSync(CGROUPS)) return;
  for (const hierarchy of ["", ...readdirSync(CGROUPS)]) {
    await rmdir(join(CGROUPS, hierarchy, "flotilla")).catch(() => undefined);
  }
}
