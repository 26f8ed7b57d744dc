// A project outside the checkout, in which a library's examples run.
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import ts from "typescript";
import { waitFor } from "../../packages/test-support/dist/index.js";

const TIMEOUT_MS = 180_000;

export class ExampleProject {
  #children = [];

  constructor(name, directory) {
    this.name = name;
    this.directory = directory;
    // The examples must not find the developer's own cluster or credentials.
    this.env = { PATH: process.env.PATH, HOME: directory };
  }

  /** Compiles an example from the tarball, after checking that the README shows exactly that text. */
  async example(name) {
    const read = (path) => readFile(join(this.directory, "node_modules", this.name, path), "utf8");
    const source = await read(`examples/${name}.ts`);
    assert(
      (await read("README.md")).includes(source),
      `the README differs from examples/${name}.ts`,
    );
    const compilerOptions = { target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.ESNext };
    return this.write(`${name}.js`, ts.transpileModule(source, { compilerOptions }).outputText);
  }

  /** Writes a file, and returns its absolute path. */
  async write(name, content, mode) {
    const path = join(this.directory, name);
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, content, { mode });
    return path;
  }

  /** Runs a program to its end. Resolves with its output and exit code. */
  async run([program, ...args], options = {}) {
    const all = {
      cwd: this.directory,
      timeout: TIMEOUT_MS,
      ...options,
      env: { ...this.env, ...options.env },
    };
    const {
      stdout,
      stderr,
      code = 0,
    } = await promisify(execFile)(program, args, all).catch((error) => error);
    return { output: `${stdout}${stderr}`, code };
  }

  /** Like `run`, but the program must succeed. Resolves with its output. */
  async succeed(command, options) {
    const { output, code } = await this.run(command, options);
    assert.equal(code, 0, `${command.join(" ")} failed:\n${output}`);
    return output;
  }

  /** Starts a program, which runs until it is killed or the project is closed. */
  start([program, ...args]) {
    const child = spawn(program, args, { cwd: this.directory, env: this.env });
    const exited = once(child, "exit");
    const started = {
      output: "",
      type: (line) => child.stdin.write(`${line}\n`),
      printed: (pattern) =>
        waitFor(`${pattern} from ${args[0]}`, () => pattern.exec(started.output)),
      async kill(signal = "SIGKILL") {
        child.kill(signal);
        await exited;
      },
    };
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (data) => {
        started.output += data;
      });
    }
    this.#children.push(started);
    return started;
  }

  async close() {
    await Promise.all(this.#children.map((child) => child.kill("SIGTERM")));
  }
}
