import { existsSync } from "node:fs";
import { resolve } from "node:path";
import type { KnownFinding } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import type { ChannelSource } from "@flotilla/update/channels";
import { ociArchitecture } from "@flotilla/update/internal";
import type { Logger } from "pino";
import { PassLoop } from "../../pass-loop.js";
import type { Records } from "../../state/records.js";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { type Images, imagesFeature } from "../images/index.js";
import { bootedSlots } from "./booted-slots.js";
import { ChannelController } from "./controller/channel-controller.js";
import { UpdateController } from "./controller/update-controller.js";
import { updateFindings } from "./findings.js";
import { redirectInstalledCommands } from "./installed-commands.js";
import { launchedSlots, launcherPath } from "./launcher.js";
import { refuseOutdatedCluster } from "./outdated-cluster.js";
import { UPDATE_KINDS } from "./records.js";
import { ReleaseStore } from "./release-store.js";
import { releasePeers, updateRoutes } from "./routes/update-routes.js";
import { runningVersion, UpdateAgent } from "./update-agent.js";

export { halted, isInProgress } from "./commands.js";
export { LATEST, latestUpdate, storedFormat } from "./context.js";
export { hasSlots, setUpSlots } from "./launcher.js";
export { isBusy } from "./progress.js";

const COLLECT_MS = 600_000;

interface Needs {
  readonly images: Images;
}

/** Updates of Flotilla itself and of the operating system. */
export const updatesFeature: FeatureDefinition<Feature, Needs> = {
  name: "updates",
  kinds: UPDATE_KINDS,
  needs: { images: imagesFeature },
  open: openUpdates,
};

async function openUpdates(given: FeatureContext, { images }: Needs): Promise<Feature> {
  const { directory, member, store, keys, view, models, peers, machineId } = given;
  const log = given.log.child({ part: "updates" });
  const context = { store, keys, view, machineId, log };
  const slots = launchedSlots(directory.path) ?? (await bootedSlots(directory.path));
  if (slots?.kind === "directory") redirectCommands(directory.path, log);
  const releases = new ReleaseStore(
    context,
    resolve(directory.path, "releases"),
    releasePeers(peers, view),
  );
  const closing = new AbortController();
  const tasks: AsyncDisposable[] = [];
  // The agent reports slots that cannot be read.
  const version = await slots?.status().then(runningVersion, () => undefined);
  return {
    version,
    capabilities: slots ? ["updates"] : [],
    checks: {
      cluster: () => updateFindings(view),
      machine: () => (slots ? [] : bypassFindings(given)),
    },
    beforeRegister: (tls, signal) =>
      refuseOutdatedCluster({ ...context, dataDirectory: directory.path, slots, tls, signal }),
    start({ router, engine, presence, units, capabilityUsers }) {
      updateRoutes(router, context, releases, capabilityUsers);
      const pass = (): Promise<void> => releases.collect();
      tasks.push(new PassLoop({ task: "delete old releases", pass, intervalMs: COLLECT_MS, log }));
      if (slots !== undefined) {
        const isJoined = (): boolean => presence.validMs > 0;
        const statuses = () => units.supervisor.list();
        const { attachedUnits } = images;
        const agent = new UpdateAgent({
          store,
          keys,
          view,
          models,
          machineId,
          isJoined,
          statuses,
          attachedUnits,
          log,
          slots,
          releases,
        });
        tasks.push(agent);
      }
      engine?.addController("updates", new UpdateController(context, () => member.describe()));
      const channels = new ChannelController({
        store,
        keys,
        view,
        machineId,
        log,
        releases,
        connect: (name, { source }, signal) => connect(given, images, name, source, signal),
        signal: closing.signal,
      });
      engine?.addController("update channels", channels);
    },
    async close() {
      closing.abort();
      await Promise.all(tasks.map((task) => task[Symbol.asyncDispose]()));
    },
  };
}

function redirectCommands(dataDirectory: string, log: Logger): void {
  try {
    redirectInstalledCommands(dataDirectory);
  } catch (error) {
    log.warn({ reason: messageOf(error) }, "the installed commands will not follow updates");
  }
}

function bypassFindings({ config, directory }: FeatureContext): KnownFinding[] {
  const launcher = launcherPath(directory.path);
  if (!existsSync(launcher)) return [];
  const what =
    "flotillad was not started by its launcher, so it may be outdated and gets no updates";
  const hint = `start it with ${launcher} --data-dir ${directory.path}`;
  return [{ severity: "warning", code: "launcher-bypassed", where: config.name, what, hint }];
}

async function connect(
  context: FeatureContext,
  images: Images,
  track: string,
  source: Records["updateChannel"]["source"],
  signal: AbortSignal,
): Promise<ChannelSource> {
  const { config } = context;
  const { ociChannel, omahaChannel } = await import("@flotilla/update/channels");
  if (source.type === "omaha") {
    const architecture = ociArchitecture(process.arch);
    return omahaChannel({
      ...source,
      track,
      instanceId: `${config["cluster-id"]}-${track}`,
      architecture,
    });
  }
  const { createRegistryClient } = await import("@flotilla/image/registry");
  const client = createRegistryClient(await images.clientOptionsFor(source.reference));
  signal.addEventListener("abort", () => void client.close().catch(() => undefined));
  return ociChannel(client.repository(source.reference));
}
