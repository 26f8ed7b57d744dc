// A command that a scenario has started, as the promises see it.
import type { Process } from "./kernel/host.js";
import { isBuilt, type Project, servicesOf } from "./project.js";

const WITH_VALUE =
  /^(-p|-e|--(profile|project|pull|scale|from|expire|checkpoint-of|exit-code-from|user|rmi|host|machine|backup|as|accept|keep|schedule))$/;
const READS =
  /^(doctor|explain|journal|status|list-\S+|\S+ (ls|logs|ps|inspect|history|follow|show|status))$/;
const GROUPS = [
  "compose",
  "volume",
  "backup",
  "image",
  "machine",
  "project",
  "secret",
  "ingress",
  "docker",
];

export class Command {
  readonly argv: readonly string[];
  readonly directory: string;
  /** Such as `compose up` or `doctor`. */
  readonly verb: string;
  readonly operands: readonly string[];
  /** The project that it acts on. A command for the whole cluster has none. */
  readonly project: string | undefined;
  /** The files of its directory when it began. */
  readonly files: Project;
  /** The versions that its builds may find. Each one reads the sources when its turn has come. */
  readonly versions: Set<number>;
  readonly process: Process;
  /** The date at which it began. */
  readonly beganAt: number;
  endedAt: number | undefined;
  /** A machine or a daemon stopped or started while it ran. */
  sawFault = false;
  /** The operator gave up waiting for it. Its deployment may continue. */
  wasInterrupted = false;
  /** A container of its project started while it ran. */
  hasStartedContainer = false;
  /** The command that printed it as a hint. */
  hintOf: Command | undefined;

  constructor(argv: readonly string[], directory: string, files: Project, process: Process) {
    this.argv = argv;
    this.directory = directory;
    this.files = files;
    this.versions = new Set(files ? [files.release.version] : []);
    this.process = process;
    this.beganAt = process.host.kernel.clock.wall;
    const words = argv.filter(
      (word, index) => !word.startsWith("-") && !WITH_VALUE.test(argv[index - 1]),
    );
    const verbLength = GROUPS.includes(words[0]) ? (words[1] === "snapshot" ? 3 : 2) : 1;
    this.verb = words.slice(0, verbLength).join(" ");
    this.operands = words.slice(verbLength);
    this.project =
      this.value("-p") ??
      this.value("--project") ??
      (words[0] === "compose" || words[0] === "docker" ? directory : undefined);
  }

  get line(): string {
    return `flotilla ${this.argv.join(" ")}`;
  }

  get output(): string {
    return this.process.output;
  }

  get succeeded(): boolean {
    return this.process.exitCode === 0 && !this.wasInterrupted;
  }

  get onlyReads(): boolean {
    return READS.test(this.verb);
  }

  /** Not every service with a build has been sent to a builder yet. */
  get hasBuildsLeft(): boolean {
    const begun = this.output.match(/^Building (?!on )/gm) ?? [];
    return begun.length < servicesOf(this.files).filter(([, service]) => isBuilt(service)).length;
  }

  /** The error that it ended with. */
  get error(): string {
    return /^flotilla: .*/ms.exec(this.output)?.[0].trim() ?? this.output.trim().split("\n").at(-1);
  }

  /** The consequences that it has printed as a reason to fail. */
  get refused(): string[] {
    if (this.has("--dry-run")) return [];
    return [...this.output.matchAll(/--accept '?([a-z-]+:[^\s']+)/g)].map(([, name]) => name);
  }

  /** Tells whether it names one of these consequences. A code stands for each of its names. */
  accepts(...consequences: string[]): boolean {
    const names = this.argv.filter((_, index) => this.argv[index - 1] === "--accept");
    return names.some((name) => consequences.some((one) => `${name}:`.startsWith(`${one}:`)));
  }

  has(...options: string[]): boolean {
    return options.some((option) => this.argv.includes(option));
  }

  value(option: string): string | undefined {
    return this.has(option) ? this.argv[this.argv.indexOf(option) + 1] : undefined;
  }

  /** Tells whether it may change a project. The containers of `docker run` have the project "". */
  concerns(project: string): boolean {
    const isOwnContainer = project === "" && this.verb.startsWith("docker ");
    return !this.onlyReads && (isOwnContainer || (this.project ?? project) === project);
  }
}
