// A distant machine gets only the images of its own units, and those that a manager tells it to fetch.
import { randomUUID } from "node:crypto";
import { readFile, stat } from "node:fs/promises";
import { MAX_MANIFEST_BYTES } from "@flotilla/image/internal";
import type { KeyValue } from "@flotilla/kv";
import * as v from "valibot";
import { NodeError } from "../../errors.js";
import type { RegistryKeys } from "../../state/keys.js";
import { isDistant } from "../../state/membership/distant.js";
import { belongsOn, selects } from "../../state/placement/belongs-on.js";
import { modelOf } from "../../state/placement/ties.js";
import { encodeRecord } from "../../state/records.js";
import { successorsOn } from "../../state/rollouts/successors.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { machineTopic } from "../../state/view/topics.js";
import { imageUsers, pinnedImages } from "./pins.js";
import { displayName, isDigest } from "./references.js";

/** The parts of the daemon that {@link DistantAccess} uses. */
export interface DistantAccessOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly blobPath: (digest: string) => string;
}

const STORE_MS = 5_000;

const Descriptor = v.object({ digest: v.pipe(v.string(), v.check(isDigest)) });
const Manifest = v.object({
  manifests: v.optional(v.array(Descriptor), []),
  config: v.optional(Descriptor),
  layers: v.optional(v.array(Descriptor), []),
});

/** Decides which image content a distant machine may fetch from this one. */
export class DistantAccess {
  readonly #options: DistantAccessOptions;

  constructor(options: DistantAccessOptions) {
    this.#options = options;
  }

  /** Rejects with `not-allowed` if the machine is distant, and the digest is no part of an image that it needs. */
  async check(machine: string | undefined, digest: string): Promise<void> {
    const { view } = this.#options;
    if (machine === undefined || !isDistant(view, machine)) return;
    if (await this.#isNeeded(machine, digest)) return;

    // The caller's view may be ahead of this one.
    await view.refresh();
    if (await this.#isNeeded(machine, digest)) return;
    throw new NodeError("not-allowed", `no unit on machine ${machine} uses ${displayName(digest)}`);
  }

  /** Runs on a manager. Lets a machine fetch an image during `work`, although no unit has it yet. */
  async whileGranted<T>(machine: string, digest: string, work: () => Promise<T>): Promise<T> {
    const { store, keys, view } = this.#options;
    if (!isDistant(view, machine)) return await work();

    const key = keys.of("imageGrant", `${randomUUID()}/${machine}`);
    const limit = (): { signal: AbortSignal } => ({ signal: AbortSignal.timeout(STORE_MS) });
    await store.put(key, encodeRecord("imageGrant", { digest }), limit());
    try {
      return await work();
    } finally {
      // A grant that stays covers only an image which the machine was meant to have.
      await store.delete(key, limit()).catch(() => undefined);
    }
  }

  async #isNeeded(machine: string, digest: string): Promise<boolean> {
    const { view } = this.#options;
    const images = await view.including([machineTopic(machine)], () => this.#imagesOf(machine));
    const manifests = new Set(images);
    for (const manifest of manifests) {
      if (manifest === digest) return true;
      const { manifests: nested, config, layers } = await this.#read(manifest);
      if ([config, ...layers].some((part) => part?.digest === digest)) return true;
      for (const part of nested) manifests.add(part.digest);
    }
    return false;
  }

  #imagesOf(machine: string): string[] {
    const { view, models } = this.#options;
    const record = view.machines.get(machine)?.value;
    const mayRunThere = (unit: string): boolean => {
      const model = modelOf(unit, view, models);
      if (model === undefined || record === undefined) return false;
      return belongsOn(model, machine, view) || selects(model, record);
    };
    const withParts = (user: string): string[] => [
      user,
      ...(view.rollouts.get(user)?.value.units ?? []),
    ];

    const ofUnits = [...imageUsers(view)]
      .filter(([, users]) => [...users].flatMap(withParts).some(mayRunThere))
      .map(([digest]) => digest);
    const ofSuccessors = successorsOn(view, machine).flatMap(({ record: { next } }) => [
      ...pinnedImages(next?.file.content ?? "").values(),
    ]);
    const granted = [...view.records.imageGrant].flatMap(([name, { value }]) =>
      name.endsWith(`/${machine}`) ? value.digest : [],
    );
    return [...ofUnits, ...ofSuccessors, ...granted].filter(isDigest);
  }

  /** An index or manifest that this machine lacks names no blobs. */
  async #read(digest: string): Promise<v.InferOutput<typeof Manifest>> {
    const path = this.#options.blobPath(digest);
    try {
      if ((await stat(path)).size > MAX_MANIFEST_BYTES) return v.parse(Manifest, {});
      return v.parse(Manifest, JSON.parse(await readFile(path, "utf8")));
    } catch {
      return v.parse(Manifest, {});
    }
  }
}
