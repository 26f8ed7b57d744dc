import type { CredentialsByRegistry, ImageVersion } from "@flotilla/client";
import { formatReference } from "@flotilla/image/reference";
import { toJobError } from "../../job-error.js";
import { limited } from "../../limited.js";
import type { CatalogWriter } from "./catalog-writer.js";
import type { ClusterImages } from "./cluster-images.js";
import type { Jobs, PlatformManifest } from "./jobs.js";
import type { ImagesOf, ProjectImages } from "./project-images.js";
import { parseReference } from "./references.js";
import { architecturesOf } from "./replicas.js";
import type { ResolverOptions } from "./resolver.js";

/** A caller, with the logins that it has sent. */
type Caller = Parameters<ImagesOf>[0] & {
  readonly credentials?: CredentialsByRegistry | undefined;
};

/** Follows tags of registries with a caller's access. References are canonical. */
export interface ImageTags {
  /** Asks the registry for a tag's digest. It changes nothing. */
  latest(reference: string, caller: Caller, signal: AbortSignal): Promise<string>;
  /**
   * Returns a text that is equal for digests which give the cluster's machines the same images. A
   * registry publishes an index again whenever the image of any platform changes.
   */
  contentOf(
    reference: string,
    digest: string,
    caller: Caller,
    signal: AbortSignal,
  ): Promise<string>;
  /**
   * Returns an image's version, or no facts if they cannot be read soon. The caller's access to the digest
   * must be known, because the cluster's own copy is read first.
   */
  versionOf(reference: string, digest: string, caller: Caller): Promise<ImageVersion>;
  /** Like `versionOf`, but asks no registry. The version is empty if no machine has the image. */
  storedVersionOf(reference: string, digest: string, project: string): Promise<ImageVersion>;
  /**
   * Tells whether an image may be a build that merely has this name: the cluster has never got it from a
   * registry, and the name's registry does not show it now. The tag's image there is then no successor.
   * Rejects if that depends on a registry which does not answer.
   */
  isUnrelatedBuild(
    reference: string,
    digest: string,
    caller: Caller,
    signal: AbortSignal,
  ): Promise<boolean>;
  /** Pulls one digest of a tag, unless a machine has it and the caller may see it. No tag moves. */
  pull(reference: string, digest: string, caller: Caller, signal: AbortSignal): Promise<void>;
  /**
   * Points a tag at an image as a pull by the project does, so that no other project follows. The
   * project's own digest stays as it is, because a rollback may have set that meanwhile.
   */
  publish(reference: string, digest: string, project: string, caller: Caller): Promise<void>;
  /** Lets a project's limited callers see and deploy an image. No tag moves. */
  share(digest: string, project: string): Promise<void>;
}

type ManifestQuery = Omit<Jobs["manifests"]["takes"], "credentials">;

/** Reads a fact of an image with a caller's access. */
type Lookup<Result> = (
  query: ManifestQuery,
  signal: AbortSignal,
  own?: ProjectImages,
  given?: CredentialsByRegistry,
) => Promise<Result>;

interface Parts extends Pick<ResolverOptions, "view" | "askRegistry"> {
  readonly writer: CatalogWriter;
  readonly imagesOf: ImagesOf;
  /** Lists the machines that have an image. */
  readonly holdersOf: (digest: string) => readonly string[];
  readonly cluster: () => Pick<ClusterImages, "pull">;
  readonly manifestsOf: Lookup<readonly PlatformManifest[]>;
  readonly versionOf: Lookup<ImageVersion>;
}

const CHECK_MS = 30_000;
const VERSION_MS = 5_000;
const PULL_MS = 3_600_000;
/** The number of digests whose manifests, and whose versions, a manager remembers. */
const ANSWERS_MAX = 2_048;

/** Tells whether a registry lacks the image. Docker Hub denies access to an unknown repository. */
export function isAbsent(error: unknown): boolean {
  return ["not-found", "unauthorized"].includes(toJobError(error).code);
}

/** Returns the {@link ImageTags} of a manager. */
export function imageTags(parts: Parts): ImageTags {
  const { view, writer, imagesOf, holdersOf, askRegistry, cluster } = parts;
  const answers = new Map<string, readonly PlatformManifest[]>();
  const versions = new Map<string, ImageVersion>();

  /**
   * Lists the manifests of a digest, and remembers them, because registries count each request against
   * a quota. The content of a digest never changes. Access differs by project, so each asks once.
   */
  async function manifestsOf(
    query: ManifestQuery,
    caller: Caller,
    signal: AbortSignal,
  ): Promise<readonly PlatformManifest[]> {
    const key = JSON.stringify([query.reference, query.digest, query.skipsStore, caller.project]);
    const manifests =
      answers.get(key) ??
      (await parts.manifestsOf(
        query,
        limited(signal, CHECK_MS),
        imagesOf(caller),
        caller.credentials,
      ));
    return remember(answers, key, manifests);
  }

  return {
    async latest(reference, caller, signal) {
      const limit = limited(signal, CHECK_MS);
      const image = await askRegistry(reference, limit, imagesOf(caller), caller.credentials);
      return image.digest;
    },
    async contentOf(reference, digest, caller, signal) {
      const all = await manifestsOf({ reference, digest }, caller, signal);
      const present = [...view.machines.values()].map(({ value }) => value.architecture);
      const used = all
        .filter(({ platform }) => architecturesOf([platform]).some((one) => present.includes(one)))
        .map((manifest) => manifest.digest);
      return used.length === 0 ? digest : [...new Set(used)].sort().join(" ");
    },
    async versionOf(reference, digest, caller) {
      const limit = AbortSignal.timeout(VERSION_MS);
      try {
        const version =
          versions.get(digest) ??
          (await parts.versionOf(
            { reference, digest },
            limit,
            imagesOf(caller),
            caller.credentials,
          ));
        return remember(versions, digest, version);
      } catch {
        // The version is only shown, and the digest can stand in for it.
        return {};
      }
    },
    async storedVersionOf(reference, digest, project) {
      if (holdersOf(digest).length === 0) return versions.get(digest) ?? {};
      return this.versionOf(reference, digest, { project });
    },
    async isUnrelatedBuild(reference, digest, caller, signal) {
      const { buildKey, builtElsewhere, origin } = view.records.image.get(digest)?.value ?? {};
      const isBuilt = (buildKey !== undefined || builtElsewhere === true) && origin === undefined;
      if (!isBuilt) return false;

      try {
        await manifestsOf({ reference, digest, skipsStore: true }, caller, signal);
        return false;
      } catch (error) {
        signal.throwIfAborted();
        // An imported image may have been pulled, so only the registry's answer makes it a build.
        if (buildKey === undefined && !isAbsent(error)) throw error;
        return true;
      }
    },
    async pull(reference, digest, caller, signal) {
      const own = imagesOf(caller);
      const isVisible = (own?.names() ?? view.records.image).has(digest);
      if (isVisible && holdersOf(digest).length > 0) return;

      const job = { signal: limited(signal, PULL_MS), own };
      const { tag: _, ...name } = parseReference(reference);
      await cluster().pull({ reference: formatReference({ ...name, digest }) }, job);
    },
    async publish(reference, digest, project, caller) {
      await writer.catchUp();
      if (!view.records.image.has(digest)) return;
      const own = imagesOf(caller);
      const isStaged = true;
      if (own) await own.tag(digest, [reference], isStaged);
      else await writer.use(digest, reference, project, isStaged);
    },
    share: (digest, project) => writer.moveProjectTags(project, [], digest),
  };
}

/** Stores and returns an answer. The answers stay in the order of their last use, and the oldest goes. */
function remember<Answer>(answers: Map<string, Answer>, key: string, answer: Answer): Answer {
  answers.delete(key);
  answers.set(key, answer);
  const [oldest = key] = answers.keys();
  if (answers.size > ANSWERS_MAX) answers.delete(oldest);
  return answer;
}
