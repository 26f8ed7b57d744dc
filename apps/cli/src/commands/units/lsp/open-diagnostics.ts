import type { Diagnostic } from "@flotilla/units";
import type { UnitDocument } from "./document.js";

/**
 * The minimum interval between checks while the user types. A check loads all of a unit's
 * dependencies.
 */
const PAUSE_MS = 100;

/** Publishes diagnostics for open documents shortly after they change. */
export class OpenDiagnostics {
  readonly #documents: ReadonlyMap<string, UnitDocument>;
  readonly #publish: (uri: string, diagnostics: readonly Diagnostic[]) => void;
  readonly #changed = new Set<string>();
  /** The documents whose last diagnostics included an ordering cycle. */
  readonly #inCycles = new Set<string>();
  #timer: NodeJS.Timeout | undefined;

  constructor(
    documents: ReadonlyMap<string, UnitDocument>,
    publish: (uri: string, diagnostics: readonly Diagnostic[]) => void,
  ) {
    this.#documents = documents;
    this.#publish = publish;
  }

  /** A document was opened, changed or closed. */
  changed(uri: string): void {
    this.#changed.add(uri);
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#publishAll();
    }, PAUSE_MS);
  }

  /**
   * Rechecks all documents after files changed on disk, because neighbouring files affect a unit.
   */
  filesChanged(): void {
    for (const uri of this.#documents.keys()) this.changed(uri);
  }

  /** Cancels the pending check when the client disconnects. */
  stop(): void {
    clearTimeout(this.#timer);
  }

  #publishAll(): void {
    const changed = new Set(this.#changed);
    this.#changed.clear();
    const names = new Set(Array.from(changed, (uri) => this.#documents.get(uri)?.name));
    const isInCycle = (): boolean => [...changed].some((uri) => this.#inCycles.has(uri));
    const wasInCycle = isInCycle();
    for (const uri of changed) this.#judge(uri);
    // A unit and its drop-ins affect each other's diagnostics, and a cycle affects all of its
    // units.
    const isAll = wasInCycle || isInCycle();
    for (const { uri, name } of this.#documents.values()) {
      if (!changed.has(uri) && (isAll || names.has(name))) this.#judge(uri);
    }
  }

  #judge(uri: string): void {
    const diagnostics = this.#documents.get(uri)?.diagnostics(this.#documents.values()) ?? [];
    if (diagnostics.some(({ code }) => code === "ordering-cycle")) this.#inCycles.add(uri);
    else this.#inCycles.delete(uri);
    this.#publish(uri, diagnostics);
  }
}
