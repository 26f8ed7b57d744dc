import { readdir, readlink } from "node:fs/promises";
import { posix } from "node:path";
import { readInRoot, resolveInRoot } from "@flotilla/container/internal";
import { readIfPresent } from "../processes.js";

/** The files and directories that are read for one proxy. This also ends a cycle of includes or links. */
const READS_MAX = 2_000;

/** A proxy's process, with its files as it sees them. A file that cannot be read is empty. */
export class RunningProxy {
  readonly args: readonly string[];
  readonly variables: ReadonlyMap<string, string>;
  readonly #root: string;
  readonly #directory: string;
  #reads = 0;

  private constructor(pid: number, commandLine: string, environment: string, directory: string) {
    // nginx replaces its arguments with a title that has them.
    this.args = commandLine.split(commandLine.startsWith("nginx: ") ? /[\0 ]/ : "\0");
    const entries = environment.split("\0").map((entry) => entry.split(/=(.*)/s));
    this.variables = new Map(entries.map(([name = "", value = ""]) => [name, value]));
    this.#root = `/proc/${pid}/root/`;
    this.#directory = directory;
  }

  static async of(pid: number): Promise<RunningProxy> {
    const commandLine = await readIfPresent(`/proc/${pid}/cmdline`);
    const environment = await readIfPresent(`/proc/${pid}/environ`);
    const directory = await readlink(`/proc/${pid}/cwd`).catch(() => "/");
    return new RunningProxy(pid, commandLine, environment, directory);
  }

  /** Returns the value of a lower-case option such as `--config`, in any case and with or without `=`. */
  option(name: string): string | undefined {
    const index = this.args.findLastIndex((arg) => arg.toLowerCase().split("=")[0] === name);
    if (index < 0) return undefined;
    return this.args[index]!.slice(name.length + 1) || this.args[index + 1];
  }

  async read(path: string): Promise<string> {
    if (++this.#reads > READS_MAX) return "";
    return readInRoot(this.#root, posix.resolve(this.#directory, path)).catch(() => "");
  }

  /** Returns the sorted paths that match a shell pattern. A path without wildcards need not exist. */
  async expand(pattern: string): Promise<string[]> {
    let paths = ["/"];
    for (const part of posix.resolve(this.#directory, pattern).split("/")) {
      const next: string[] = [];
      for (const path of paths) {
        const names = /[*?[]/.test(part) ? await this.#matching(path, part) : [part];
        next.push(...names.map((name) => posix.join(path, name)));
      }
      paths = next;
    }
    return paths;
  }

  async #matching(directory: string, pattern: string): Promise<string[]> {
    if (++this.#reads > READS_MAX) return [];
    const path = await resolveInRoot(this.#root, directory).catch(() => undefined);
    const names = path === undefined ? [] : await readdir(path).catch(() => []);
    return names.filter((name) => posix.matchesGlob(name, pattern)).sort();
  }
}
