import type { LocalSupervisor } from "@flotilla/supervisor";
import { withOutput } from "../../../../agent/health/check-output.js";
import { unitStatus } from "../../../../agent/host/unit-status.js";
import { NodeError } from "../../../../errors.js";
import { withLimit } from "../../../../limited.js";
import type { BeforeCommand } from "../../records.js";
import { FIRST_SAVE_MS, redisPorts } from "./redis.js";
import REDIS_SCRIPT from "./redis.sh?raw";

const COMMAND_MS = 10 * 60_000;
const PROBE_MS = 30_000;
/** A probe starts a process in the container, so its result is reused for this long. */
const PROBE_AGE_MS = 5 * 60_000;

/** How a capture must treat a container that runs Redis or one of its relatives. */
export interface RedisFacts {
  /** It cannot be asked to save, so only a stop or a `before` command saves its keys. */
  readonly mustStop: boolean;
  /** It is no mere cache, so even an empty volume of it stands for data. */
  readonly keepsKeys: boolean;
}

/** Has containers write to disk what they keep in memory, before their data is captured. */
export class Flusher {
  readonly #pipes: string;
  /** The results of recent probes, by unit, main process and ports. */
  readonly #probed = new Map<string, { readonly at: number; readonly facts: RedisFacts }>();
  #supervisor: LocalSupervisor | undefined;

  /** `pipes` is a private directory for the commands' output. */
  constructor(pipes: string) {
    this.#pipes = pipes;
  }

  start(supervisor: LocalSupervisor): void {
    this.#supervisor = supervisor;
  }

  /** Tells whether a unit saves its data only if it stops: it runs a Redis that cannot be asked to save. */
  async mustStop(
    unit: string,
    before: readonly BeforeCommand[],
    signal: AbortSignal,
  ): Promise<boolean> {
    if (commandsOf(unit, before).length > 0) return false;
    const ports = await this.#redisPorts(unit);
    if (ports.length === 0) return false;
    if (!ports.every((port) => port !== undefined)) return true;
    const probe = [REDIS_SCRIPT, "sh", "probe", ...ports];
    return (await this.#run(unit, probe, PROBE_MS, signal)) !== undefined;
  }

  /** Describes the Redis that a unit runs, if it runs one. The answer may be a few minutes old. */
  async describeRedis(unit: string, signal: AbortSignal): Promise<RedisFacts | undefined> {
    for (const [key, { at }] of this.#probed) {
      if (performance.now() - at > PROBE_AGE_MS) this.#probed.delete(key);
    }

    const { mainPid, startedAt = 0 } = unitStatus(this.#supervisor!, unit) ?? {};
    const ports = await this.#redisPorts(unit);
    if (ports.length === 0) return undefined;

    // The ports are part of the key, because a server shows its port only once it listens.
    const key = `${unit} ${mainPid} ${ports}`;
    const known = this.#probed.get(key);
    if (known !== undefined) return known.facts;

    const mustStop = await this.mustStop(unit, [], signal);
    const rules = [REDIS_SCRIPT, "sh", "has-rules", ...ports.flatMap((port) => port ?? [])];
    // Without access to its rules, only the time shows that a server never saves.
    const keepsKeys = mustStop
      ? Date.now() - startedAt < FIRST_SAVE_MS
      : (await this.#run(unit, rules, PROBE_MS, signal)) === undefined;
    this.#probed.set(key, { at: performance.now(), facts: { mustStop, keepsKeys } });
    return { mustStop, keepsKeys };
  }

  /**
   * Runs a unit's `before` commands. Without any, it has Redis save if it can. Returns false if there was
   * nothing to run, and throws if a command fails.
   */
  async flush(
    unit: string,
    before: readonly BeforeCommand[],
    signal: AbortSignal,
  ): Promise<boolean> {
    // A container that is starting or between two runs has nothing in memory.
    if (unitStatus(this.#supervisor!, unit)?.sub !== "running") return false;

    const commands = commandsOf(unit, before);
    for (const command of commands) {
      const failure = await this.#run(unit, [command], COMMAND_MS, signal);
      if (failure === undefined) continue;
      throw new NodeError("failed", `the before command in ${unit} ${failure}`, {
        hint: "fix x-flotilla.backup.before in the Compose file, and run flotilla compose up",
      });
    }

    if (commands.length > 0) return true;
    if (await this.mustStop(unit, [], signal)) return false;
    const ports = (await this.#redisPorts(unit)).flatMap((port) => port ?? []);
    if (ports.length === 0) return false;
    const save = [REDIS_SCRIPT, "sh", "save", ...ports];
    const failure = await this.#run(unit, save, COMMAND_MS, signal);
    if (failure === undefined) return true;
    throw new NodeError("failed", `the command that saves the keys of ${unit} ${failure}`, {
      hint: "its logs show why; to stop it instead, give its volume the backup method stop",
    });
  }

  async #redisPorts(unit: string): Promise<(string | undefined)[]> {
    const { mainPid = 0 } = unitStatus(this.#supervisor!, unit) ?? {};
    return mainPid === 0 ? [] : redisPorts(unit, mainPid);
  }

  /** Runs a script with its arguments in a container. Returns how it has failed, if it has. */
  async #run(
    unit: string,
    script: readonly string[],
    limitMs: number,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const argv = ["/bin/sh", "-ec", ...script];
    const command = { path: argv[0]!, argv, ignoreFailure: false, noEnvironmentExpansion: true };
    let failure = `did not finish within ${limitMs / 1_000} s`;
    const onFailed = (reason: string): void => {
      failure = `cannot start: ${reason}`;
    };

    const exit = await withLimit(signal, limitMs, (limit) =>
      withOutput(this.#pipes, (streams) =>
        this.#supervisor!.exec(
          unit,
          { ...command, privileges: "default" },
          { ...streams, signal: limit, killsChildren: true, onFailed },
        ),
      ),
    );
    signal.throwIfAborted();

    if (exit?.type !== "exited") return failure;
    if (exit.code === 0) return undefined;
    return `exited with status ${exit.code}${exit.output ? `: ${exit.output}` : ""}`;
  }
}

/** Returns a unit's `before` commands, each once. */
function commandsOf(unit: string, before: readonly BeforeCommand[]): string[] {
  const own = before.filter((entry) => entry.unit === unit);
  return [...new Set(own.map((entry) => entry.command))];
}
