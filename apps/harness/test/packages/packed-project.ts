import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import ts from "typescript";
import { expect, onTestFinished } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";

const run = promisify(execFile);

/** A running program. It is killed at the end of the test. */
export interface Program {
  readonly pid: number;
  /** The lines of its standard output, and of its standard error. */
  readonly lines: string[];
  readonly errors: string[];
  /** Resolves with the exit code, or null after a kill, once all output has been read. */
  readonly ended: Promise<number | null>;
  type(line: string): void;
  kill(): Promise<void>;
}

/** A project outside the checkout, with libraries from their tarballs. It needs no registry. */
export class PackedProject {
  readonly directory: string;

  private constructor(directory: string) {
    this.directory = directory;
  }

  /** Unpacks these `@flotilla` packages, and links the third-party packages that they declare. */
  static async create(libraries: readonly string[]): Promise<PackedProject> {
    const directory = await mkdtemp(join(tmpdir(), "flotilla-packed-"));
    const flags = ["--json", "--ignore-scripts", `--pack-destination=${directory}`];
    const folders = libraries.map((name) => `--workspace=@flotilla/${name}`);
    const options = { cwd: REPOSITORY, maxBuffer: 2 ** 26 };
    const { stdout } = await run("npm", ["pack", ...flags, ...folders], options);
    for (const { name, filename } of JSON.parse(stdout)) {
      const target = join(directory, "node_modules", name);
      await mkdir(target, { recursive: true });
      await run("tar", ["-xzf", join(directory, filename), "--strip-components=1", "-C", target]);
      const manifest = JSON.parse(await readFile(join(target, "package.json"), "utf8"));
      for (const used of Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies })) {
        if (used.startsWith("@flotilla/")) continue;
        const link = join(target, "node_modules", used);
        const nested = join(REPOSITORY, "node_modules", name, "node_modules", used);
        await mkdir(dirname(link), { recursive: true });
        await symlink(existsSync(nested) ? nested : join(REPOSITORY, "node_modules", used), link);
      }
    }
    return new PackedProject(directory);
  }

  /** Lets the project's own programs import these third-party packages. */
  async link(...names: string[]): Promise<void> {
    for (const name of names) {
      const link = join(this.directory, "node_modules", name);
      await mkdir(dirname(link), { recursive: true });
      await symlink(join(REPOSITORY, "node_modules", name), link);
    }
  }

  /** Compiles the project as its tsconfig.json says. Rejects with the compiler's errors. */
  async compile(): Promise<void> {
    await this.link("@types/node");
    const compiler = join(REPOSITORY, "node_modules/@typescript/native/bin/tsc");
    await run(process.execPath, [compiler], { cwd: this.directory }).catch((error) => {
      throw new Error(`cannot compile ${this.directory}:\n${error.stdout}${error.stderr}`);
    });
  }

  /** Returns the first program of a library's README that contains `text`. */
  async readmeProgram(library: string, text: string): Promise<string> {
    const path = join(this.directory, "node_modules/@flotilla", library, "README.md");
    const blocks = [...(await readFile(path, "utf8")).matchAll(/^```ts\n(.*?)^```$/gms)];
    const source = blocks.find(([, block]) => block.includes(text))?.[1];
    expect(source, `a program with ${text} in ${path}`).toBeDefined();
    return source;
  }

  /** Removes a program's types, without lowering its syntax, and returns its file. */
  async save(name: string, source: string): Promise<string> {
    const compilerOptions = { target: ts.ScriptTarget.ESNext, module: ts.ModuleKind.ESNext };
    const file = join(this.directory, `${name}.mjs`);
    await writeFile(file, ts.transpileModule(source, { compilerOptions }).outputText);
    return file;
  }

  start(file: string, ...args: string[]): Program {
    const child = spawn(process.execPath, [file, ...args], { cwd: this.directory, env: {} });
    const lines: string[] = [];
    const errors: string[] = [];
    createInterface(child.stdout).on("line", (line) => lines.push(line));
    createInterface(child.stderr).on("line", (line) => errors.push(line));
    // Input for a killed program is lost.
    child.stdin.on("error", () => {});
    const ended = once(child, "close").then(([code]) => code);
    const kill = async (): Promise<void> => {
      child.kill("SIGKILL");
      await ended;
    };
    onTestFinished(kill);
    const type = (line: string): void => void child.stdin.write(`${line}\n`);
    return { pid: child.pid, lines, errors, ended, type, kill };
  }

  /** Runs a program, which must succeed, and returns its output. */
  async succeed(file: string, ...args: string[]): Promise<string[]> {
    const program = this.start(file, ...args);
    expect(await program.ended, program.errors.join("\n")).toBe(0);
    return program.lines;
  }

  async remove(): Promise<void> {
    await rm(this.directory, { recursive: true, force: true });
  }
}
