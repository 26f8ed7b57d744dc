import { hash } from "node:crypto";
import type { AcceptedFinding, Diagnosis, Finding } from "@flotilla/client";
import { isAcceptable, isPast } from "@flotilla/client/internal";
import type { KeyValue } from "@flotilla/kv";
import { NodeError } from "../../errors.js";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { deleteOp, putOp, unchanged } from "../../state/writes/registry.js";

const ACCEPTED_MAX = 200;
/** The number of lapsed acceptances that one diagnosis deletes. */
const DELETIONS_MAX = 50;
const LIST_HINT = "flotilla doctor accept lists the findings and their IDs";

interface Parts {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
}

/** The findings that an admin has accepted. An acceptance lapses when its finding changes or clears. */
export class AcceptedFindings {
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Separates the accepted findings from the others. Their consequences become root causes. */
  divide(all: readonly Finding[]): Pick<Diagnosis, "findings" | "accepted"> {
    const accepted = all.flatMap((finding) => this.#acceptanceOf(finding) ?? []);
    const ids = new Set(accepted.map(({ id }) => id));
    const findings = all
      .filter(({ id = "" }) => !ids.has(id))
      .map(({ cause, ...finding }) => (cause && !ids.has(cause) ? { ...finding, cause } : finding));
    return { findings, ...(accepted.length > 0 && { accepted }) };
  }

  /** Accepts the finding with this ID among those of a diagnosis. */
  async accept(id: string, all: readonly Finding[], author: string): Promise<AcceptedFinding> {
    const { store, keys, view } = this.#parts;
    const finding = all.find((one) => one.id === id);
    if (finding === undefined) {
      throw new NodeError("not-found", `there is no finding ${id}`, { hint: LIST_HINT });
    }
    if (!isAcceptable(finding)) {
      const message = `cannot accept ${id}: it is an error that has not been fixed`;
      throw new NodeError("bad-request", message, { hint: finding.hint });
    }
    if (view.records.acceptedFinding.size >= ACCEPTED_MAX) {
      throw new NodeError("bad-request", `a cluster can accept ${ACCEPTED_MAX} findings at most`, {
        hint: "flotilla doctor accept --undo ID takes one back",
      });
    }

    const record = { id, digest: digestOf(finding), author, at: Date.now() };
    const key = keys.of("acceptedFinding", nameOf(id));
    const success = [putOp(key, encodeRecord("acceptedFinding", record))];
    await view.reaches((await store.txn({ compare: [], success })).revision);
    return { ...finding, id, acceptedBy: author, acceptedAt: record.at };
  }

  /** Makes an accepted finding count again. */
  async undo(id: string): Promise<void> {
    const { store, keys, view } = this.#parts;
    await view.refresh();
    if (!view.records.acceptedFinding.has(nameOf(id))) {
      throw new NodeError("not-found", `the finding ${id} is not accepted`, { hint: LIST_HINT });
    }
    const success = [deleteOp(keys.of("acceptedFinding", nameOf(id)))];
    await view.reaches((await store.txn({ compare: [], success })).revision);
  }

  /**
   * Deletes the acceptances that a complete diagnosis has no use for, so that a problem which returns
   * is reported. `revision` is that of the view when the diagnosis began.
   */
  async forgetLapsed(all: readonly Finding[], revision: number): Promise<void> {
    const { store, keys, view } = this.#parts;
    const inUse = new Set(all.flatMap((finding) => this.#acceptanceOf(finding)?.id ?? []));
    const lapsed = [...view.records.acceptedFinding]
      .filter(([, { value, modRevision }]) => modRevision <= revision && !inUse.has(value.id))
      .slice(0, DELETIONS_MAX)
      .map(([name, { modRevision }]) => ({ key: keys.of("acceptedFinding", name), modRevision }));
    if (lapsed.length === 0) return;

    await store.txn({
      compare: lapsed.map(({ key, modRevision }) => unchanged(key, modRevision)),
      success: lapsed.map(({ key }) => deleteOp(key)),
    });
  }

  #acceptanceOf(finding: Finding): AcceptedFinding | undefined {
    const { acceptedFinding } = this.#parts.view.records;
    if (acceptedFinding.size === 0) return undefined;
    const record = acceptedFinding.get(nameOf(finding.id ?? ""))?.value;
    if (record?.digest !== digestOf(finding)) return undefined;
    return { ...finding, id: record.id, acceptedBy: record.author, acceptedAt: record.at };
  }
}

function nameOf(id: string): string {
  return hash("sha256", id).slice(0, 32);
}

/** A past event cannot change, although its text may, as when a machine is removed. */
function digestOf(finding: Finding): string {
  return isPast(finding) ? "" : nameOf(`${finding.severity} ${finding.what}`);
}
