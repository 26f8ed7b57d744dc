import type {
  BuildSettings,
  ImageInfo,
  ImageRemoval,
  PostAci,
  PostBuild,
  PostCommit,
  PostPull,
  PostPush,
} from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import { NodeError } from "../../errors.js";
import { nearMachines } from "../../state/membership/distant.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { aciImport } from "./aci-import.js";
import { chooseBuilder } from "./builds/choose-builder.js";
import { jobNetwork } from "./builds/job-network.js";
import type { Catalog } from "./catalog.js";
import type { CatalogWriter, Removed } from "./catalog-writer.js";
import type { ImageService } from "./image-service.js";
import type { AciImport, ImportedImage, JobOptions, NamedImage } from "./jobs.js";
import type { LocalImages } from "./local-images.js";
import type { Logins } from "./logins.js";
import type { MachineJobs, RunOnMachine } from "./machine-jobs.js";
import { machinesToUpdate } from "./pre-pull.js";
import type { ProjectImages } from "./project-images.js";
import { digestInProject } from "./project-tags.js";
import { canonical, canonicalTag, displayName, parseReference } from "./references.js";
import { checkPlatform } from "./resolver.js";
import type { ReservedJob } from "./routes/reservation.js";
import type { SignatureStore } from "./trust/signature-store.js";
import type { Signing } from "./trust/signing.js";
import type { Verifier } from "./trust/verifier.js";

/** The parts that the cluster's image operations depend on. */
export interface ClusterImagesOptions {
  readonly view: ClusterView;
  readonly machineId: string;
  readonly catalog: Catalog;
  readonly writer: CatalogWriter;
  readonly service: ImageService;
  readonly local: LocalImages;
  readonly logins: Logins;
  readonly runOn: RunOnMachine;
  readonly buildSettings: () => Promise<BuildSettings>;
  readonly signatures: Pick<SignatureStore, "sweep" | "catchUp" | "of" | "addVerified">;
  readonly signing: Pick<Signing, "afterPush">;
  readonly verifier: Pick<Verifier, "afterPull" | "check">;
}

/** A job's options. */
interface CallerOptions extends JobOptions, Pick<ReservedJob, "stage"> {
  /** Set for a caller that is limited to a project. */
  readonly own?: ProjectImages | undefined;
  /** The Compose project that another caller acts for. */
  readonly project?: string | undefined;
}

/** How many machines are asked for a second copy before the operation settles for one. */
const REPLICA_ATTEMPTS = 3;
/** How many of the machines that run a tag fetch its new build before an update asks for it. */
const EARLY_COPIES_MAX = 8;

/** The operations that change the cluster's images. They run on a manager. */
export class ClusterImages {
  readonly #options: ClusterImagesOptions;

  constructor(options: ClusterImagesOptions) {
    this.#options = options;
  }

  /** With `cached`, the tag only remembers the registry's answer: see the record of tags. */
  async pull(body: PostPull, options: CallerOptions, cached = false): Promise<ImageInfo[]> {
    const { view, machineId, catalog, service, local, logins, runOn } = this.#options;
    const { platform } = body;
    const reference = canonical(body.reference);
    if (parseReference(reference).scheme === "aci") {
      if (options.own) throw new NodeError("not-allowed", "a limited caller cannot import ACIs");
      // The canonical form has no port.
      const request = { reference: body.reference, platform };
      return this.#importAci(body, options, async (inputs) => ({
        ...(await service.run("pullAci", { ...inputs, ...request }, options)),
        tags: [reference],
      }));
    }
    if (body.skipVerify) {
      throw new NodeError("bad-request", "verification can be skipped only for aci:// names");
    }
    const all = await logins.for(reference, body.credentials);
    const credentials = options.own?.access(reference, all) ?? all;
    await options.onProgress?.({ type: "status", text: `Pulling ${reference}` });
    const known = platform === undefined ? catalog.summaryOf(reference) : undefined;
    const request = { reference, platform, credentials, known };
    const image = await service.run("resolve", request, options);
    if (platform === undefined) checkPlatform(view, reference, image.platforms);
    const location = { ...catalog.locate(image.digest), origin: reference };
    // Their image services start during the download.
    const targets = catalog.replicas(image.digest).candidates.slice(0, REPLICA_ATTEMPTS);
    for (const target of targets) runOn(target, "wake", null, {}).catch(() => undefined);
    await local.download(location, { ...options, credentials: body.credentials });
    const tags = parseReference(reference).digest === undefined ? [reference] : [];
    const info = await this.#publish(machineId, { ...image, tags, cached }, options, {
      // Another machine takes one login per registry, and the caller's has precedence.
      credentials: Object.assign({}, ...credentials.logins.toReversed()),
    });
    const pulled = { reference, digest: image.digest };
    const text = await this.#options.verifier.afterPull(pulled, {
      signal: options.signal,
      credentials: body.credentials,
    });
    // A caller that runs the image at once reports the same as an error.
    if (text !== undefined && !cached) await options.onProgress?.({ type: "warning", text });
    return [info];
  }

  async push(body: PostPush, options: CallerOptions): Promise<ImageInfo[]> {
    const { view, catalog, writer, service, local, logins } = this.#options;
    const reference = canonicalTag(body.reference);
    await writer.catchUp();
    const { project } = options;
    const own = project === undefined ? undefined : digestInProject(view, { project }, reference);
    const { digest, tag } = own ? { digest: own, tag: reference } : catalog.find(body.reference);
    if (tag === undefined) {
      throw new NodeError("bad-request", `cannot push ${body.reference}: it is not a tag`, {
        hint: `flotilla image tag ${body.reference} REGISTRY/NAME:TAG`,
      });
    }
    await local.keep(digest, { ...options, credentials: body.credentials });
    const credentials = await logins.for(reference, body.credentials);
    await options.onProgress?.({ type: "status", text: `Pushing ${reference}` });
    const pushed = await service.run("push", { digest, reference, credentials }, options);
    await this.#options.signing.afterPush(reference, pushed, {
      signal: options.signal,
      credentials: body.credentials,
    });
    return [{ ...catalog.info(digest), digest: pushed, tags: [reference] }];
  }

  async load(options: JobOptions): Promise<ImageInfo[]> {
    const { machineId, service } = this.#options;
    const loaded: ImageInfo[] = [];
    for (const image of await service.run("load", {}, options)) {
      loaded.push(await this.#publish(machineId, image, options));
    }
    return loaded;
  }

  loadAci(body: PostAci, options: JobOptions): Promise<ImageInfo[]> {
    return this.#importAci(body, options, (inputs) =>
      this.#options.service.run("loadAci", { ...inputs, signature: body.signature }, options),
    );
  }

  async build(request: PostBuild, options: CallerOptions): Promise<ImageInfo[]> {
    const { view, machineId, catalog, writer, runOn, buildSettings } = this.#options;
    const tags = (request.tags ?? []).map(canonicalTag);
    const { own } = options;
    const network = jobNetwork(request.network, await buildSettings(), own?.project);
    await writer.catchUp();
    await own?.reserve(tags);
    const body = { ...request, tags, ...network, ...(own && { confined: own.buildConfinement() }) };
    const machine = chooseBuilder(nearMachines(view), machineId, body);
    await options.onProgress?.({ type: "status", text: `Building on ${catalog.nameOf(machine)}` });
    const { image, bases } = await runOn(machine, "build", body, options);
    for (const base of bases) {
      await (own ? own.add(base, base.tags) : writer.add(base, base.tags, true));
      await runOn(machine, "hold", { digest: base.digest }, { signal: options.signal });
    }
    return [await this.#publish(machine, { ...image, tags }, options)];
  }

  async commit(
    machine: string,
    body: PostCommit & { readonly unit: string },
    options: JobOptions,
  ): Promise<ImageInfo[]> {
    const tags = [canonicalTag(body.reference)];
    const image = await this.#options.runOn(machine, "commit", body, options);
    return [await this.#publish(machine, { ...image, tags }, options)];
  }

  async remove(name: string, options: JobOptions): Promise<ImageRemoval> {
    const { catalog, writer } = this.#options;
    await writer.catchUp();
    const holders = catalog.holders(catalog.find(name).digest);
    const removed = await writer.remove(name);
    return this.#collect(removed, removed.deleted.length === 0 ? [] : holders, {}, options);
  }

  async prune(all: boolean, options: JobOptions): Promise<ImageRemoval> {
    const { view, writer } = this.#options;
    const removed = await writer.prune(all);
    const machines = [...view.machines.keys()];
    return this.#collect(removed, machines, { prune: { buildCache: all } }, options);
  }

  /** Runs a job that imports an ACI, and records the image with its signers. */
  async #importAci(
    { skipVerify }: PostAci,
    options: JobOptions,
    job: (inputs: AciImport) => Promise<ImportedImage>,
  ): Promise<ImageInfo[]> {
    const { machineId, writer, signatures, verifier } = this.#options;
    await Promise.all([writer.catchUp(), signatures.catchUp()]);
    const image = await job(aciImport(this.#options, skipVerify));
    const { digest, tags, signers } = image;
    // The tag comes last, so that a deployment never finds the image without its signers.
    await writer.add(image, []);
    for (const fingerprint of signers) await signatures.addVerified(digest, fingerprint);
    const info = await this.#publish(machineId, image, options);
    await verifier
      .check({ reference: tags[0] ?? "", digest })
      .catch((error: unknown) => options.onProgress?.({ type: "warning", text: messageOf(error) }));
    return [info];
  }

  /** Records an image that `machine` has just stored, and waits for its second copy. */
  async #publish(
    machine: string,
    image: NamedImage & { readonly cached?: boolean },
    { signal, onProgress, own, project, stage }: CallerOptions,
    access: Omit<MachineJobs["hold"]["takes"], "digest"> = {},
  ): Promise<ImageInfo> {
    const { view, catalog, writer, runOn } = this.#options;
    const { digest } = image;
    // The deployment that asked for the image may have been cancelled.
    signal?.throwIfAborted();
    const isStaged = stage !== undefined;
    await (own
      ? own.add(image, image.tags, isStaged)
      : writer.add(image, image.tags, image.cached, project, isStaged));
    await stage?.(Object.fromEntries(image.tags.map((tag) => [tag, digest])));
    await runOn(machine, "hold", { digest }, { signal });
    await writer.catchUp();
    // Nothing waits for these copies. An update fetches those that it lacks, and reports a failure.
    const users = image.buildKey === undefined ? [] : machinesToUpdate(image, view);
    for (const user of users.slice(0, EARLY_COPIES_MAX)) {
      runOn(user, "hold", { digest }, {}).catch(() => undefined);
    }
    for (const target of catalog.replicas(digest).candidates.slice(0, REPLICA_ATTEMPTS)) {
      if (catalog.replicas(digest).missing === 0) break;
      const name = catalog.nameOf(target);
      await onProgress?.({ type: "status", text: `Copying ${displayName(digest)} to ${name}` });
      // Only a machine of another architecture has to ask the registry.
      const architectures = [machine, target].map(
        (id) => view.machines.get(id)?.value.architecture,
      );
      const body = architectures[0] === architectures[1] ? { digest } : { digest, ...access };
      try {
        await runOn(target, "hold", body, { signal, onProgress });
        await writer.catchUp();
      } catch (error) {
        signal?.throwIfAborted();
        const text = `cannot copy the image to ${name}: ${messageOf(error)}`;
        await onProgress?.({ type: "warning", text });
      }
    }
    if (catalog.replicas(digest).missing > 0) {
      const text = `image ${displayName(digest)} has no second copy yet; Flotilla keeps trying to make one`;
      await onProgress?.({ type: "warning", text });
    }
    return { ...(own ?? catalog).info(digest), tags: image.tags };
  }

  async #collect(
    removed: Removed,
    machines: readonly string[],
    body: MachineJobs["collect"]["takes"],
    { signal, onProgress }: JobOptions,
  ): Promise<ImageRemoval> {
    const { catalog, runOn, signatures } = this.#options;
    await signatures.sweep();
    const freed = await Promise.all(
      machines.map((machine) =>
        runOn(machine, "collect", body, { signal }).catch(async (error: unknown) => {
          const text = `cannot free space on ${catalog.nameOf(machine)}: ${messageOf(error)}`;
          await onProgress?.({ type: "warning", text });
          return 0;
        }),
      ),
    );
    return { ...removed, reclaimedBytes: freed.reduce((sum, bytes) => sum + bytes, 0) };
  }
}
