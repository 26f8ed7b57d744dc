import { basename } from "node:path";
import type { ContainerSection, ExecCommand, ServiceSection } from "@flotilla/units";
import type { Clock } from "../clock.js";
import { LineSplitter } from "../journal/line-splitter.js";
import type { OutputChunk } from "../runtime.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import type { UnitContext } from "../unit.js";
import { OutputCopies } from "./output-copies.js";
import { RateLimit } from "./rate-limit.js";
import { standardSettings } from "./standard-settings.js";

/** syslog's levels by their numbers. */
const LEVELS = "emerg alert crit err warning notice info debug".split(" ");
const LEVEL_PREFIX = /^<[0-7]>/;
/** The number of processes whose journal identifier is remembered. */
const IDENTIFIERS_MAX = 64;
/** Docker shows a line of any length whole, and applications log large JSON documents as one line. */
const CONTAINER_LINE_BYTES_MAX = 1024 * 1024;

interface Stream {
  readonly pid: number;
  readonly source: OutputChunk["stream"];
}

interface OutputLogOptions {
  readonly name: string;
  readonly service: ServiceSection;
  readonly settings: UnitSettings;
  /** Present for a container unit. Docker keeps its lines as they are, so `<3>` is only text. */
  readonly container?: Pick<ContainerSection, "discardsOutput"> | undefined;
  readonly log: UnitContext["log"];
  readonly logLines: UnitContext["logLines"];
  readonly clock: Clock;
}

/** Writes a service's output to its journal as whole lines, attributed to their processes. */
export class OutputLog {
  readonly #options: OutputLogOptions;
  readonly #lines: LineSplitter;
  readonly #copies: OutputCopies;
  readonly #limit: RateLimit | undefined;
  readonly #defaultPriority: number;
  readonly #priorityMax: number;
  readonly #readsPrefix: boolean;
  readonly #identifiers = new Map<number, string>();
  /** The identifier of the command being started, whose output may arrive before its PID. */
  #starting: string | undefined;

  constructor(options: OutputLogOptions) {
    this.#options = options;
    const report = (message: string): void => {
      options.log({ source: "supervisor", identifier: "supervisor", pid: process.pid, message });
    };
    const containerLimit = {
      bytesMax: CONTAINER_LINE_BYTES_MAX,
      onCut: () => report("The line above is longer than 1 MiB, and continues below."),
    };
    this.#lines = new LineSplitter(
      (key, lines) => this.#write(streamOf(key), lines),
      options.container && containerLimit,
    );
    this.#copies = new OutputCopies(standardSettings(options.settings), report);
    this.#limit = RateLimit.of(options.settings, report);
    this.#defaultPriority = this.#levelOf("SyslogLevel", "info");
    this.#priorityMax = this.#levelOf("LogLevelMax", "debug");
    this.#readsPrefix = options.settings.flag("Service", "SyslogLevelPrefix", !options.container);
  }

  /** The journal identifier of each process, by PID. */
  get identifiers(): ReadonlyMap<number, string> {
    return this.#identifiers;
  }

  push({ stream, pid, data }: OutputChunk): void {
    if (this.#options.container?.discardsOutput) return;
    this.#lines.push(`${pid} ${stream}`, data);
  }

  /** Writes the partial lines, except those that `giveBack` accepts, and reports suppressed lines. */
  flush(giveBack?: (chunk: OutputChunk) => boolean): void {
    this.#lines.flush((key, data) => {
      const { pid, source } = streamOf(key);
      return giveBack?.({ pid, stream: source, data }) ?? false;
    });
    this.#limit?.flush();
  }

  /** Runs `start` and attributes its process's output to the command, from the first line on. */
  async during<T extends { readonly pid: number }>(
    { path }: ExecCommand,
    start: () => Promise<T>,
  ): Promise<T> {
    const identifier = this.#options.service.syslogIdentifier ?? basename(path);
    this.#starting = identifier;
    try {
      const started = await start();
      this.identify(started.pid, identifier);
      return started;
    } finally {
      this.#starting = undefined;
    }
  }

  identify(pid: number, identifier: string): void {
    this.#identifiers.set(pid, identifier);
    // Output can arrive after its process exits, so evict only the oldest identifiers.
    const oldest = this.#identifiers.keys().next().value;
    if (this.#identifiers.size > IDENTIFIERS_MAX && oldest !== undefined) {
      this.#identifiers.delete(oldest);
    }
  }

  #write({ pid, source }: Stream, lines: readonly string[]): void {
    const identifier = this.#identifiers.get(pid) ?? this.#starting ?? this.#options.name;
    for (const { priority, messages } of this.#byPriority(lines)) {
      if (priority > this.#priorityMax) continue;
      const count = this.#limit?.admit(priority, this.#options.clock.steady(), messages.length);
      const admitted = messages.slice(0, count);
      this.#options.logLines({ source, identifier, pid, priority }, admitted);
      this.#copies.write({ stream: source, identifier, pid, priority }, admitted);
    }
  }

  /** Groups consecutive lines. Their level is SyslogLevel=, or a prefix such as `<4>` (sd-daemon(3)). */
  #byPriority(lines: readonly string[]): { priority: number; messages: readonly string[] }[] {
    if (!this.#readsPrefix) return [{ priority: this.#defaultPriority, messages: lines }];
    const groups: { priority: number; messages: string[] }[] = [];
    for (const line of lines) {
      const hasPrefix = LEVEL_PREFIX.test(line);
      const priority = hasPrefix ? Number(line[1]) : this.#defaultPriority;
      if (groups.at(-1)?.priority !== priority) groups.push({ priority, messages: [] });
      groups.at(-1)?.messages.push(hasPrefix ? line.slice(3) : line);
    }
    return groups;
  }

  /** Returns a level's number. The key's parser turns both numbers and names into names. */
  #levelOf(key: string, otherwise: string): number {
    const word = this.#options.settings.typed<string>("Service", [key]).at(-1) ?? otherwise;
    return LEVELS.indexOf(word);
  }
}

function streamOf(key: string): Stream {
  const [pid, stream] = key.split(" ");
  return { pid: Number(pid), source: stream === "stderr" ? "stderr" : "stdout" };
}
