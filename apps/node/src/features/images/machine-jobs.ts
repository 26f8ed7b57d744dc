import type {
  CredentialsByRegistry,
  PostBuild,
  PostCommit,
  PostReattach,
  PostRun,
  RunResult,
} from "@flotilla/client";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { JobNetwork } from "./builds/job-network.js";
import type { PrivateNetworks } from "./builds/private-network.js";
import type { Catalog } from "./catalog.js";
import type { Containers } from "./containers.js";
import type { ImageService } from "./image-service.js";
import type { BuildConfinement, BuildResult, ImageSummary, JobOptions } from "./jobs.js";
import type { LocalImages } from "./local-images.js";
import type { Logins } from "./logins.js";
import { sourcesTopic } from "./sources.js";
import { buildTrust } from "./trust/base-images.js";

/** The work that a manager can give to any machine, itself included. */
export interface MachineJobs {
  /** Fetches an image and announces the copy (`LocalImages.keep`). The name is part of the protocol between machines. */
  hold: { takes: { digest: string; credentials?: CredentialsByRegistry }; gives: null };
  /** Starts the image service, because a `hold` is about to follow. */
  wake: { takes: null; gives: null };
  build: {
    takes: Omit<PostBuild, "network"> & JobNetwork & { confined?: BuildConfinement | undefined };
    gives: BuildResult;
  };
  commit: { takes: PostCommit & { unit: string }; gives: ImageSummary };
  /** Streams the output of a loaded unit's next run, and returns how it ended. */
  attach: { takes: Pick<PostRun, "interactive" | "terminal"> & { unit: string }; gives: RunResult };
  /** Continues that stream after the pieces of output that the client has received. */
  reattach: { takes: PostReattach & { unit: string }; gives: RunResult };
  /** Deletes the images that the cluster no longer has, and returns the bytes freed. */
  collect: { takes: { prune?: { buildCache: boolean } }; gives: number };
}

/** Runs a job on a machine. */
export type RunOnMachine = <T extends keyof MachineJobs>(
  machine: string,
  type: T,
  body: MachineJobs[T]["takes"],
  options: JobOptions,
) => Promise<MachineJobs[T]["gives"]>;

/** This machine's handler for each job. */
export type MachineHandlers = {
  readonly [T in keyof MachineJobs]: (
    body: MachineJobs[T]["takes"],
    options: JobOptions,
  ) => Promise<MachineJobs[T]["gives"]>;
};

/** The parts that a machine's jobs depend on. */
export interface MachineParts {
  readonly view: ClusterView;
  readonly catalog: Catalog;
  readonly service: ImageService;
  readonly local: LocalImages;
  readonly containers: Containers;
  readonly logins: Logins;
  readonly privateNetworks: PrivateNetworks;
  readonly attach: MachineHandlers["attach"];
  readonly reattach: MachineHandlers["reattach"];
  /** Deletes the writable layers of units that have left this machine. */
  readonly sweep: () => Promise<void>;
}

/** Creates this machine's handlers. */
export function machineHandlers(parts: MachineParts): MachineHandlers {
  const { view, catalog, service, local, containers, logins, sweep, attach, reattach } = parts;
  return {
    attach,
    reattach,
    wake: () => service.wake().then(() => null),
    async hold({ digest, credentials }, options) {
      await local.keep(digest, { ...options, credentials });
      return null;
    },
    async build(body, options) {
      const credentials = await logins.all(body.credentials);
      const sources = [...view.records.image.keys()].map(sourcesTopic);
      const { built, known } = await view.including(sources, () => ({
        built: catalog.built(body.tags ?? []),
        known: catalog.locateAll(),
      }));
      const job = {
        ...body,
        credentials,
        built,
        known,
        trust: buildTrust(view),
      };
      if (body.network !== "private") return service.run("build", job, options);
      const { bridged = false } = body;
      return parts.privateNetworks.during({ bridged, signal: options.signal }, (networkName) =>
        service.run("build", { ...job, networkName }, options),
      );
    },
    commit: ({ unit, ...body }, options) => containers.commit(unit, body, options),
    async collect({ prune }) {
      if (view.isPartial) {
        // These ask for the records that decide what is unused.
        await sweep();
        local.obsolete();
        await view.refresh();
      }
      await sweep();
      return local.collect(local.obsolete(), prune);
    },
  };
}
