import { X509Certificate } from "node:crypto";
import type { PostCaRotation } from "@flotilla/client";
import type { Compare, RequestOp } from "@flotilla/kv";
import { newPeerKey } from "../../../api/auth/peer-key.js";
import { NodeError } from "../../../errors.js";
import { type Authority, createAuthority } from "../../../pki/authority.js";
import { Enrollment } from "../../../pki/enrollment.js";
import {
  type CaRotation,
  generationOf,
  signSuccessor,
  wantedAuthorities,
} from "../../../pki/succession.js";
import { CURRENT_AUTHORITY } from "../../../state/kinds/membership.js";
import { joinTokenKey } from "../../../state/membership/member-table.js";
import { encodeRecord } from "../../../state/records.js";
import { deleteOp, noneUnder, putOp, unchanged } from "../../../state/writes/registry.js";
import { authorityBackupKey, nextAuthorityKey } from "../controller/authority-backup.js";
import type { CaRotationOptions } from "./follower.js";
import { type CaRotationState, nextCaStep } from "./next-step.js";
import { rotatingMachines, rotationState } from "./state.js";

/** A machine that has missed more rotations needs a join token. */
const SUCCESSION_MAX = 20;

/**
 * Moves a rotation of the CA through its phases. It runs on every manager, and each write requires
 * that the rotation's record is unchanged, so any manager continues for one that fails.
 */
export class CaRotator {
  readonly #options: CaRotationOptions;
  readonly #enrollment: Enrollment;

  constructor(options: CaRotationOptions) {
    this.#options = options;
    this.#enrollment = new Enrollment(options.directory.path);
  }

  /** Handles an admin's request. See the route's description. */
  async request(current: Authority, { force, resume }: PostCaRotation): Promise<void> {
    const { view, signal } = this.#options;
    await view.refresh({ signal });
    const known = view.records.authority.get(CURRENT_AUTHORITY);
    if (known === undefined || known.value.acknowledged) {
      if (!resume) await this.#start(current, known?.value, known?.modRevision ?? 0);
    } else if (known.value.phase === "done") {
      await this.#write({ ...known.value, acknowledged: true }, known.modRevision);
    } else await this.#advance(force ? "force" : "proceed");
  }

  /** Whether there is nothing to do until another rotation begins. */
  get isIdle(): boolean {
    const rotation = this.#options.view.records.authority.get(CURRENT_AUTHORITY)?.value;
    if (rotation === undefined) return true;
    return rotation.phase === "done" && this.#enrollment.ca === rotation.certificate;
  }

  async pass(): Promise<void> {
    if (this.#options.view.connected) await this.#advance(undefined);
  }

  async #start(current: Authority, last: CaRotation | undefined, revision: number): Promise<void> {
    const { view, keys, config } = this.#options;
    const unable = rotatingMachines(view).filter(({ isUp, canFollow }) => isUp && !canFollow);
    if (unable.length > 0) {
      const names = unable.map(({ name }) => name).join(", ");
      throw new NodeError("membership-conflict", `cannot rotate the CA: ${names} cannot follow`, {
        hint: "a machine with hand-made certificates must first join with a token",
      });
    }
    const generation = generationOf(current.certificate) + 1;
    const now = Date.now();
    const next = await createAuthority(config["cluster-id"], now, generation);
    const succession = [...(last?.succession ?? []), signSuccessor(current, next.certificate)];
    const rotation: CaRotation = {
      generation,
      phase: "trust",
      certificate: next.certificate,
      previous: new X509Certificate(current.certificate).toString(),
      succession: succession.slice(-SUCCESSION_MAX),
      startedAt: now,
    };
    const reports = deleteAll(keys.of("authorityReport", ""));
    await this.#write(rotation, revision, [
      await this.#seal(nextAuthorityKey(keys), next),
      reports,
    ]);
  }

  async #advance(request: CaRotationState["request"]): Promise<void> {
    const { view, keys, store, log, signal } = this.#options;
    const known = view.records.authority.get(CURRENT_AUTHORITY);
    if (known === undefined || this.isIdle) return;
    const { value: rotation, modRevision } = known;
    if (wantedAuthorities(this.#enrollment.authorities, rotation).length === 0) {
      // The store was restored, and its record describes other CAs than the managers have.
      const key = keys.of("authority", CURRENT_AUTHORITY);
      const success = [deleteOp(key), deleteOp(nextAuthorityKey(keys))];
      await store.txn({ compare: [unchanged(key, modRevision)], success }, { signal });
      return;
    }
    const { enter } = nextCaStep({ ...rotationState(view, rotation, Date.now()), request });
    const next = enter && this.#enrollment.authorityOf(rotation.certificate);
    if (enter === undefined || next === undefined) return;
    const changed = {
      ...rotation,
      phase: enter,
      ...(enter === "done" && { finishedAt: Date.now() }),
    };
    const noNewContexts: Compare = {
      ...noneUnder(keys.of("client", "")),
      target: "mod",
      result: "less",
      revision: view.revision + 1,
    };
    const writes: RequestOp[] = [];
    if (enter === "issue") {
      // Join tokens pin the old CA, and a former manager may have created some.
      writes.push(
        await this.#seal(authorityBackupKey(keys), next),
        deleteAll(joinTokenKey(keys, "")),
      );
    } else if (enter === "done") {
      writes.push(deleteOp(nextAuthorityKey(keys)), putOp(keys.peerKey, newPeerKey()));
    }
    if (await this.#write(changed, modRevision, writes, enter === "issue" ? [noNewContexts] : [])) {
      log.info({ generation: rotation.generation, phase: enter }, "rotating the CA");
    }
  }

  async #seal(key: string, authority: Authority): Promise<RequestOp> {
    const value = await this.#options.sealer.seal(key, Buffer.from(JSON.stringify(authority)));
    return { type: "put", request: { key: Buffer.from(key), value } };
  }

  async #write(
    rotation: CaRotation,
    modRevision: number,
    writes: readonly RequestOp[] = [],
    guards: readonly Compare[] = [],
  ): Promise<boolean> {
    const { store, keys, view, signal } = this.#options;
    const key = keys.of("authority", CURRENT_AUTHORITY);
    const compare = [unchanged(key, modRevision), ...guards];
    const success = [putOp(key, encodeRecord("authority", rotation)), ...writes];
    const { succeeded, revision } = await store.txn({ compare, success }, { signal });
    await view.reaches(revision, signal);
    return succeeded;
  }
}

function deleteAll(prefix: string): RequestOp {
  const { key, rangeEnd } = noneUnder(prefix);
  return { type: "delete", request: { key, ...(rangeEnd && { rangeEnd }) } };
}
