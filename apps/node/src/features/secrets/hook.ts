import { messageOf, sleep } from "@flotilla/internal";
import type {
  PreparationHook,
  PreparationRequest,
  Prepared,
  PreparedFile,
} from "@flotilla/supervisor";
import type { UnitModel } from "@flotilla/units";
import { NodeError } from "../../errors.js";
import type { MemoryDirectory } from "./memory-directory.js";
import { referencesOf, usesSecrets } from "./references.js";
import { referenceOf, secretPins, valueId } from "./usage.js";
import { variablesOf, variableText } from "./variables.js";

/** The sources of values for {@link SecretHook}. */
export interface SecretHookOptions {
  readonly memory: MemoryDirectory;
  /** Gets a value from a manager. */
  readonly fetch: (id: string, signal: AbortSignal) => Promise<Uint8Array>;
}

/** A unit's values, in the forms in which it gets them. */
interface Values {
  readonly environment: Record<string, string>;
  readonly credentials: readonly [string, Uint8Array][];
  readonly mounts: readonly PreparedFile[];
}

const RETRY_MS = { first: 100, max: 3_000 };

/** Gives a unit its secrets and config files before it starts. */
export class SecretHook implements PreparationHook {
  readonly name = "secrets";
  /** The units that were prepared or adopted and not yet released. */
  readonly active: Set<string> = new Set();
  readonly #options: SecretHookOptions;

  constructor(options: SecretHookOptions) {
    this.#options = options;
  }

  applies(model: UnitModel): boolean {
    return usesSecrets(model);
  }

  async prepare(request: PreparationRequest): Promise<Prepared> {
    this.active.add(request.name);
    // A run that ended while no daemon ran has left its files.
    await this.#options.memory.removeUnit(request.name);
    return await this.adopt(request);
  }

  async adopt(request: PreparationRequest): Promise<Prepared> {
    this.active.add(request.name);
    return await this.#collect(request);
  }

  /** Fetches and checks a unit's values. The files of its present run stay as they are. */
  async prepareAhead(request: PreparationRequest): Promise<void> {
    if (this.applies(request.model)) await this.#read(request);
  }

  async release(name: string): Promise<void> {
    this.active.delete(name);
    await this.#options.memory.removeUnit(name);
  }

  async #collect(request: PreparationRequest): Promise<Prepared> {
    const { environment, credentials, mounts } = await this.#read(request);
    if (credentials.length + mounts.length === 0) return { environment };
    const directory = await this.#options.memory.unitDirectory(request.name);
    const named = credentials.length === 0 ? undefined : Object.fromEntries(credentials);
    return { environment, files: { directory, credentials: named, mounts } };
  }

  async #read(request: PreparationRequest): Promise<Values> {
    const pins = secretPins(request.content);
    const variables: [string, string][] = [];
    const credentials: [string, Uint8Array][] = [];
    const mounts: PreparedFile[] = [];
    for (const reference of referencesOf(request.model)) {
      const { kind, name, type, target, uid, gid, mode } = reference;
      const version = pins[referenceOf(kind, name)];
      if (version === undefined) {
        throw new NodeError("bad-unit", `the unit has no pinned version of ${kind} ${name}`, {
          hint: "submit it again through an up-to-date machine: flotilla start --replace FILE",
        });
      }
      const content = await this.#value(valueId(referenceOf(kind, name), version), request);
      if (type === "env") variables.push([target, variableText(reference, content)]);
      else if (type === "variables") variables.push(...variablesOf(reference, content));
      else if (type === "credential") credentials.push([target, content]);
      else mounts.push({ path: target, content, uid, gid, mode });
    }
    return { environment: Object.fromEntries(variables), credentials, mounts };
  }

  /** Waits for a manager until the unit is stopped: failing would only use up its restarts. */
  async #value(id: string, { signal, progress }: PreparationRequest): Promise<Uint8Array> {
    const { memory, fetch } = this.#options;
    const cached = await memory.read(id);
    if (cached !== undefined) return cached;
    for (let pause = RETRY_MS.first; ; pause = Math.min(pause * 2, RETRY_MS.max)) {
      const value = await fetch(id, signal).catch((error: unknown) => {
        signal.throwIfAborted();
        const isFinal = NodeError.is(error) && ["not-found", "bad-request"].includes(error.code);
        if (isFinal) throw error;
        progress(`waiting for ${id.replace(":", " ").split("/")[0]}: ${withHint(error)}`);
      });
      if (value !== undefined) {
        await memory.write(id, value);
        return value;
      }
      await sleep(pause, signal);
      signal.throwIfAborted();
    }
  }
}

function withHint(error: unknown): string {
  const hint = NodeError.is(error) ? error.hint : undefined;
  return hint === undefined ? messageOf(error) : `${messageOf(error)}; hint: ${hint}`;
}
