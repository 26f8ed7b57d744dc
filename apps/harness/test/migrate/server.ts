import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { PATIENCE, type TestHost } from "@flotilla/test-support";
import { expect } from "vitest";
import { RealProcess } from "../../src/index.js";
import { run } from "../run.js";

/** BusyBox with a web server that stores rows in each directory of `$STORES`. See image/. */
export const NOTES = "localhost:5000/notes:latest";

/** The result of a script. `output` has both of its streams. */
export interface Outcome {
  readonly code: number;
  readonly output: string;
}

/** A machine without an uplink on which root has `docker` and `flotilla`. Projects are in /srv. */
export abstract class Server implements AsyncDisposable {
  abstract readonly ip: string;
  /** Another host of the server's network. */
  abstract readonly client: TestHost;
  /** A temporary directory for the test's own files. */
  abstract readonly scratch: string;
  #launches = 0;

  /** Prefix this to a command to run it as root on the server. */
  abstract get enter(): readonly string[];
  /** Returns the path by which the test reaches a file of the server, until its next boot. */
  abstract pathOf(file: string): string;
  abstract [Symbol.asyncDispose](): Promise<void>;

  /** Runs a shell script in /srv until one of its commands fails. */
  async attempt(script: string): Promise<Outcome> {
    const [command, ...args] = this.#shell(script);
    const { code, stdout, stderr } = await run(command, args, { timeoutMs: 900_000 * PATIENCE });
    const output = (stdout + stderr).trim();
    if (process.env["VERBOSE"]) process.stderr.write(`$ ${script}\n${output}\n`);
    return { code, output };
  }

  /** Runs a script that must succeed, and returns its output. */
  async sh(script: string): Promise<string> {
    const { code, output } = await this.attempt(script);
    expect(code, `${script}\n${output}`).toBe(0);
    return output;
  }

  /** Runs a script that must fail, and returns its output. */
  async fails(script: string): Promise<string> {
    const { code, output } = await this.attempt(script);
    expect(code, `${script}\n${output}`).toBeGreaterThan(0);
    return output;
  }

  /** Starts a script in its own process group, without waiting for it. */
  launch(script: string): RealProcess {
    const [command, ...args] = this.#shell(script);
    const log = join(this.scratch, `launch.${++this.#launches}.log`);
    return new RealProcess({ command, args, log });
  }

  /** Writes files by their paths below /srv. An object becomes JSON, which is valid YAML. */
  write(files: Readonly<Record<string, string | object>>): void {
    for (const [name, content] of Object.entries(files)) {
      const path = this.pathOf(join("/srv", name));
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, typeof content === "string" ? content : JSON.stringify(content, null, 2));
    }
  }

  /** Writes /srv/NAME/compose.yaml, and starts the project under Docker. */
  async dockerUp(name: string, model: string | object): Promise<void> {
    this.write({ [`${name}/compose.yaml`]: model });
    await this.sh(`cd ${name}; docker compose --progress quiet up -d`);
  }

  /** Builds {@link NOTES} with Docker from /srv/image. The image has its version in /version. */
  async buildNotes(version = 1): Promise<void> {
    cpSync(join(import.meta.dirname, "image"), this.pathOf("/srv/image"), { recursive: true });
    cpSync("/bin/busybox", this.pathOf("/srv/image/busybox"));
    await this.sh(`docker build --quiet --build-arg VERSION=${version} -t ${NOTES} image`);
  }

  #shell(script: string): string[] {
    return [...this.enter, "sh", "-ec", `exec 2>&1 </dev/null; cd /srv\n${script}`];
  }
}
