import type { CredentialsByRegistry } from "@flotilla/client";
import type { Pins } from "@flotilla/client/internal";
import { harmless } from "@flotilla/client/internal";
import { formatReference, referenceProblem, tryParseReference } from "@flotilla/image/reference";
import type { ContainerSection } from "@flotilla/units";
import type { Logger } from "pino";
import { NodeError } from "../../errors.js";
import { JobError, toJobError } from "../../job-error.js";
import { limited } from "../../limited.js";
import { instancesOf } from "../../state/units/instances.js";
import { projectOfFile } from "../../state/units/project-of-file.js";
import { parseUnit } from "../../state/units/unit-models.js";
import type { ResolveRequest } from "../../state/units/unit-resolver.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { CatalogWriter } from "./catalog-writer.js";
import type { ImageSummary } from "./jobs.js";
import { ACI_PIN, architecturesPin, imagePin, SIGNATURE_PIN } from "./pins.js";
import type { ImagesOf, ProjectImages } from "./project-images.js";
import { digestInProject } from "./project-tags.js";
import {
  canonical,
  displayName,
  isDigest,
  mayBeDiscovered,
  mayBeInRegistry,
  parseReference,
} from "./references.js";
import { architecturesOf } from "./replicas.js";
import type { AdmitOptions, Verifier } from "./trust/verifier.js";

/** The parts that the resolver depends on. */
export interface ResolverOptions {
  readonly view: ClusterView;
  readonly writer: Pick<CatalogWriter, "add" | "use" | "catchUp">;
  /** Asks the registry for a canonical reference. */
  readonly askRegistry: (
    reference: string,
    signal: AbortSignal,
    own?: ProjectImages,
    given?: CredentialsByRegistry,
  ) => Promise<ImageSummary>;
  readonly imagesOf?: ImagesOf;
  /** Copies an `aci://` image to the cluster, and tags it. */
  readonly discover?: (reference: string, signal: AbortSignal) => Promise<Resolved>;
  /** Refuses the images that lack a required signature. */
  readonly verifier?: Pick<Verifier, "admit">;
  readonly log?: Pick<Logger, "warn">;
  /** How long the registry may take, in milliseconds. */
  readonly timeoutMs?: number;
}

/** A unit to resolve. */
export interface ImageRequest extends ResolveRequest {
  /**
   * Set for a one-off container. It has Pull=never only because its image was pulled beforehand, so
   * the registry is still asked for signatures, with the caller's logins.
   */
  readonly oneOff?: { readonly credentials: CredentialsByRegistry | undefined };
}

/** The facts that a unit pins. */
export type Resolved = Pick<ImageSummary, "digest" | "platforms">;

/** Less than the 10 s that clients wait by default, so that they get the reason. */
const REGISTRY_MS = 8_000;

/** Throws `wrong-platform` if no machine of the cluster has one of the image's architectures. */
export function checkPlatform(view: ClusterView, name: string, platforms: readonly string[]): void {
  const own = new Set([...view.machines.values()].flatMap(({ value }) => value.architecture ?? []));
  if (architecturesOf(platforms).some((each) => own.size === 0 || own.has(each))) return;
  const machines = [...own].map((architecture) => `linux/${architecture}`).join(", ");
  const message = `${displayName(name)} is for ${platforms.join(", ")}, but the cluster has ${machines}`;
  throw new JobError("wrong-platform", message, "use an image for one of the cluster's platforms");
}

/** Names the machines whose architecture an image lacks, if there are any. */
function unfitMachines(view: ClusterView, platforms: readonly string[]): string | undefined {
  const architectures = architecturesOf(platforms);
  const [first, ...others] = [...view.machines.values()]
    .map(({ value }) => value)
    .filter(({ architecture }) => architecture && !architectures.includes(architecture));
  return first && `${first.name}${others.length > 0 ? ` and ${others.length} more` : ""}`;
}

function hintFor({ code, hint }: JobError, registry: string): string {
  if (code !== "unauthorized") {
    return hint ?? "build, load or pull the image first; flotilla image ls lists them";
  }
  return `check the name, and run flotilla image login ${registry}; with Pull=missing, an image that is present needs no login`;
}

/** Resolves the Image= of a unit to a digest, once per submission or deployment. */
export class ImageResolver {
  readonly #options: ResolverOptions;
  /** Instances that are submitted together share one request to the registry. */
  readonly #asking = new Map<string, Promise<Resolved>>();

  constructor(options: ResolverOptions) {
    this.#options = options;
  }

  /** Returns the unit's pins. Throws `bad-unit` if its image cannot be found. */
  async resolve(request: ImageRequest): Promise<Pins> {
    const { name, model, content } = request;
    if (model.container === undefined) return {};
    if (!model.container.imageDependsOnInstance) return this.#pin(name, model.container, request);
    // A rollout gives this file to every instance, so it needs the pins of all of them.
    const all = instancesOf(name, this.#options.view).map((instance) => {
      const container = parseUnit(instance, content).model?.container;
      return container === undefined ? {} : this.#pin(instance, container, request);
    });
    return Object.assign({}, ...(await Promise.all(all)));
  }

  async #pin(
    unit: string,
    { image, pull }: ContainerSection,
    request: ImageRequest,
  ): Promise<Pins> {
    const { pins, oneOff } = request;
    const search: AdmitOptions = oneOff ?? { offline: pull === "never" };
    const parsed = tryParseReference(image);
    if (parsed === undefined) {
      const hint = image.includes("%")
        ? "Image= is resolved once for the whole cluster, so it cannot depend on the machine"
        : "write Image=[REGISTRY/]NAME[:TAG][@DIGEST]";
      throw new NodeError("bad-unit", `${unit}: ${referenceProblem(image)}`, { hint });
    }
    const reference = formatReference(parsed);
    const keys = [imagePin(reference), architecturesPin(reference)] as const;
    const pinned = pins[keys[0]] ?? "";
    const own = this.#options.imagesOf?.(request);
    if (own !== undefined) await this.#options.writer.catchUp();
    if (isDigest(pinned) && own !== undefined && !own.names().has(pinned)) {
      const message = `${unit}: project ${own.project} does not have the pinned image ${displayName(pinned)}`;
      throw new NodeError("not-allowed", message, {
        hint: "it may have been removed; flotilla compose up deploys the present image. In a unit file, remove [X-Flotilla-Pins]",
      });
    }
    if (isDigest(pinned)) {
      const kept = [...keys, SIGNATURE_PIN, ACI_PIN].flatMap((key) =>
        key in pins ? [[key, pins[key]!]] : [],
      );
      return {
        ...Object.fromEntries(kept),
        ...(await this.#admit(unit, reference, pinned, search)),
      };
    }
    try {
      const began = performance.now();
      const { digest, platforms, failure } =
        (await this.#findInProject(reference, pull, request, own)) ??
        (await (own
          ? this.#findOwn(reference, pull, own)
          : this.#find(parsed.scheme ? image : reference, pull)));
      checkPlatform(this.#options.view, reference, platforms);
      const spentMs = performance.now() - began;
      const signature = await this.#admit(unit, reference, digest, { ...search, spentMs });
      if (failure !== undefined) {
        const copy = `the present ${displayName(reference)} (${displayName(digest)})`;
        const warning = `using ${copy}, which may be out of date: ${failure.message}`;
        this.#options.log?.warn({ unit }, warning);
        request.warn?.(harmless(`warning: ${warning}`));
      }
      const unfit = unfitMachines(this.#options.view, platforms);
      if (unfit !== undefined) {
        const only = `${displayName(reference)} is only for ${architecturesOf(platforms).join(", ")}`;
        request.warn?.(harmless(`warning: ${only}, so it cannot run on ${unfit}`));
      }
      const needs = { ...signature, ...(parsed.scheme === "aci" && { [ACI_PIN]: "required" }) };
      return { [keys[0]]: digest, [keys[1]]: architecturesOf(platforms).join(","), ...needs };
    } catch (error) {
      if (!(error instanceof JobError)) throw error;
      const hint = hintFor(error, parsed.registry);
      const message = `${unit}: cannot resolve Image=${image}: ${error.message}`;
      throw new NodeError("bad-unit", message, { hint, cause: error });
    }
  }

  async #admit(
    unit: string,
    reference: string,
    digest: string,
    options: AdmitOptions,
  ): Promise<Pins> {
    try {
      const isSigned = await this.#options.verifier?.admit({ reference, digest }, options);
      return isSigned ? { [SIGNATURE_PIN]: "required" } : {};
    } catch (error) {
      if (!(error instanceof JobError)) throw error;
      const { message, hint } = error;
      throw new NodeError("bad-unit", `${unit}: ${message}`, {
        ...(hint && { hint }),
        cause: error,
      });
    }
  }

  /**
   * `name` is canonical, except that an ACI's may have the port to discover it at. The result has a
   * `failure` if the cluster's image stands in for the registry's answer.
   */
  async #find(
    name: string,
    pull: ContainerSection["pull"] | undefined,
  ): Promise<Resolved & { readonly failure?: JobError | undefined }> {
    const { view, writer } = this.#options;
    const [reference, { digest }] = [canonical(name), parseReference(name)];
    await writer.catchUp();
    const tag = digest === undefined ? view.records.imageTag.get(reference)?.value : { digest };
    const record = tag && view.records.image.get(tag.digest)?.value;
    if (tag === undefined || record === undefined) {
      if (
        pull === "always" ||
        (pull !== "never" && (mayBeInRegistry(name) || mayBeDiscovered(name)))
      ) {
        return this.#ask(name, digest === undefined);
      }
      const policy = pull === "never" ? ", and Pull=never is set" : "";
      throw new JobError("not-found", `Flotilla does not have it${policy}`);
    }
    const asksFirst = pull === "always" || pull === "newer" || (pull === undefined && tag.cached);
    let failure: JobError | undefined;
    if (asksFirst && digest === undefined) {
      try {
        return await this.#ask(name, true);
      } catch (error) {
        if (pull === "always" || !(error instanceof JobError)) throw error;
        // Docker Hub also answers "unauthorized" for a name, such as `web`, that only the cluster has.
        const isLocal = record.origin === undefined && reference.startsWith("docker.io/library/");
        // Unlike an outage, a refused login does not pass, and would hold back every later deployment.
        if (error.code === "unauthorized" && !isLocal) throw error;
        failure = error;
      }
    }
    await writer.use(tag.digest);
    return { digest: tag.digest, platforms: record.platforms, failure };
  }

  /** Returns the image that a tag stands for in the unit's project, unless the unit pulls. */
  async #findInProject(
    reference: string,
    pull: ContainerSection["pull"] | undefined,
    { name, content, digestOf, hasLookedUp }: ImageRequest,
    own: ProjectImages | undefined,
  ): Promise<(Resolved & { readonly failure?: undefined }) | undefined> {
    const { view, writer } = this.#options;
    const project = projectOfFile(name, content);
    const asksRegistry = pull !== "missing" && pull !== "never" && !hasLookedUp;
    if (project === undefined || asksRegistry) return undefined;
    await writer.catchUp();
    const digest = digestOf
      ? digestOf(reference)
      : digestInProject(view, { project: own?.project ?? project }, reference, own?.names());
    const record = view.records.image.get(digest ?? "")?.value;
    if (digest === undefined || record === undefined) return undefined;
    await writer.use(digest);
    return { digest, platforms: record.platforms };
  }

  /** Looks among a project's images, and asks the registry with the project's access. */
  async #findOwn(
    reference: string,
    pull: ContainerSection["pull"] | undefined,
    own: ProjectImages,
  ): Promise<Resolved & { readonly failure?: JobError | undefined }> {
    const { view, writer } = this.#options;
    const wanted = parseReference(reference).digest;
    const digest = own.names().get(wanted ?? reference) ?? "";
    const record = view.records.image.get(digest)?.value;
    const isStale = pull === "always" || (pull !== "missing" && record?.origin === reference);
    const asks = record === undefined || (isStale && wanted === undefined);
    let failure: JobError | undefined;
    if (asks && pull !== "never" && mayBeInRegistry(reference)) {
      try {
        return await this.#askAndRecord(reference, wanted === undefined, own);
      } catch (error) {
        if (record === undefined || pull === "always" || !(error instanceof JobError)) throw error;
        failure = error;
      }
    }
    if (record === undefined)
      throw new JobError("not-found", `project ${own.project} does not have it`);
    await writer.use(digest);
    return { digest, platforms: record.platforms, failure };
  }

  #ask(reference: string, isTag: boolean): Promise<Resolved> {
    const asking =
      this.#asking.get(reference) ??
      this.#askAndRecord(reference, isTag).finally(() => this.#asking.delete(reference));
    this.#asking.set(reference, asking);
    return asking;
  }

  async #askAndRecord(reference: string, isTag: boolean, own?: ProjectImages): Promise<Resolved> {
    const { view, writer, askRegistry, discover, timeoutMs = REGISTRY_MS } = this.#options;
    const signal = limited(new AbortController().signal, timeoutMs);
    const isAci = parseReference(reference).scheme === "aci";
    const fail = (error: unknown): never => {
      if (!signal.aborted) throw toJobError(error);
      const hint = `flotilla image pull ${isAci ? reference : displayName(reference)} waits longer`;
      const problem = isAci ? "the ACI did not arrive" : "no answer from the registry";
      throw new JobError("unavailable", `${problem} in ${timeoutMs / 1000} s`, hint);
    };
    if (isAci && discover) return discover(reference, signal).catch(fail);
    const image = await askRegistry(reference, signal, own).catch(fail);
    checkPlatform(view, reference, image.platforms);
    const known = view.records.imageTag.get(reference)?.value;
    const tags = isTag ? [reference] : [];
    await (own
      ? own.add(image, tags)
      : writer.add(image, tags, known === undefined || known.cached === true));
    return image;
  }
}
