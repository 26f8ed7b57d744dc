import { basename } from "node:path";
import type { ExecCommand, ServiceSection } from "@flotilla/units";
import type { Clock } from "../clock.js";
import { LineSplitter } from "../journal/line-splitter.js";
import type { OutputChunk } from "../runtime.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import type { UnitSurroundings } from "../unit.js";
import { OutputCopies } from "./output-copies.js";
import { RateLimit } from "./rate-limit.js";
import { standardSettings } from "./standard-settings.js";

/** syslog's levels by their numbers. */
const LEVELS = "emerg alert crit err warning notice info debug".split(" ");
const LEVEL_PREFIX = /^<[0-7]>/;
/** Processes whose name is remembered for their lines. */
const IDENTIFIERS_MAX = 64;

interface Stream {
  readonly key: string;
  readonly pid: number;
  readonly source: OutputChunk["stream"];
}

interface OutputLogOptions {
  readonly name: string;
  readonly service: ServiceSection;
  readonly settings: UnitSettings;
  /** Present for a container unit. Docker keeps its lines as they are, so `<3>` is only text. */
  readonly container?: object | undefined;
  readonly log: UnitSurroundings["log"];
  readonly clock: Clock;
}

/** Brings what the processes of a service print to its journal: whole lines, with who said them. */
export class OutputLog {
  readonly #options: OutputLogOptions;
  readonly #lines: LineSplitter;
  readonly #copies: OutputCopies;
  readonly #limit: RateLimit | undefined;
  readonly #defaultPriority: number;
  readonly #priorityMax: number;
  readonly #readsPrefix: boolean;
  /** The stream of the latest line: most lines have the same as the one before. */
  #stream: Stream = { key: "", pid: 0, source: "stdout" };
  readonly #identifiers = new Map<number, string>();
  /** What is being started: its first output may be here before its process ID is. */
  #starting: string | undefined;

  constructor(options: OutputLogOptions) {
    this.#options = options;
    this.#lines = new LineSplitter((key, message) => this.#line(key, message));
    const tell = (message: string): void => {
      options.log({ source: "supervisor", identifier: "supervisor", pid: process.pid, message });
    };
    this.#copies = new OutputCopies(standardSettings(options.settings), tell);
    this.#limit = RateLimit.of(options.settings, tell);
    this.#defaultPriority = this.#levelOf("SyslogLevel", "info");
    this.#priorityMax = this.#levelOf("LogLevelMax", "debug");
    this.#readsPrefix = options.settings.flag("Service", "SyslogLevelPrefix", !options.container);
  }

  /** What processes are called, by pid. */
  get identifiers(): ReadonlyMap<number, string> {
    return this.#identifiers;
  }

  push({ stream, pid, data }: OutputChunk): void {
    this.#lines.push(`${pid} ${stream}`, data);
  }

  /** Writes lines out that have no end yet. */
  flush(): void {
    this.#lines.flush();
  }

  /** Knows the process that `start` gives as the command's, from its first line on. */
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
    // Output may come after its process has gone, but not after so many others.
    const oldest = this.#identifiers.keys().next().value;
    if (this.#identifiers.size > IDENTIFIERS_MAX && oldest !== undefined) {
      this.#identifiers.delete(oldest);
    }
  }

  #line(key: string, line: string): void {
    // SyslogLevel=, unless the line begins with a level of its own, `<4>` (sd-daemon(3)).
    const hasPrefix = this.#readsPrefix && LEVEL_PREFIX.test(line);
    const priority = hasPrefix ? Number(line[1]) : this.#defaultPriority;
    if (priority > this.#priorityMax) return;
    if (this.#limit?.admit(priority, this.#options.clock.steady()) === false) return;
    const message = hasPrefix ? line.slice(3) : line;
    const { pid, source } = this.#streamOf(key);
    const identifier = this.#identifiers.get(pid) ?? this.#starting ?? this.#options.name;
    this.#options.log({ source, identifier, pid, priority, message });
    this.#copies.write({ stream: source, identifier, pid, priority, message });
  }

  #streamOf(key: string): Stream {
    if (key !== this.#stream.key) {
      const [pid, stream] = key.split(" ");
      this.#stream = { key, pid: Number(pid), source: stream === "stderr" ? "stderr" : "stdout" };
    }
    return this.#stream;
  }

  /** A file may give the number or the word; the key's type makes words of both. */
  #levelOf(key: string, otherwise: string): number {
    const word = this.#options.settings.typed<string>("Service", [key]).at(-1) ?? otherwise;
    return LEVELS.indexOf(word);
  }
}
