import { appendFileSync, cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PATIENCE, waitFor } from "@flotilla/test-support";
import { expect } from "vitest";
import { run } from "../run.js";
import type { Application } from "./application.js";
import type { Engine } from "./engines.js";

type BorrowedEngine = Omit<Engine, keyof AsyncDisposable>;

const LIMIT_MS = 300_000 * PATIENCE;

export const linesOf = (text: string): string[] => text.split(/\r?\n/).filter(Boolean);

/** Repeats assertions until they hold. Each attempt may start several programs, so it is patient. */
export async function eventually(what: string, assert: () => Promise<unknown>): Promise<void> {
  const options = { intervalMs: 2_000, timeoutMs: 120_000 * PATIENCE };
  await waitFor(what, () => assert().then(() => true), options);
}

/** A copy of an application's folder on an engine's machine. Each command must succeed. */
export class Project {
  readonly name: string;
  readonly directory: string;
  readonly engine: BorrowedEngine;

  /** With `source`, it is a second checkout of that project, under another name. */
  constructor(engine: BorrowedEngine, { name }: Application, source?: Project) {
    this.name = source ? `${name}-try` : name;
    this.directory = join(engine.root, this.name);
    this.engine = engine;
    const filter = (path: string) => !path.endsWith(".ts");
    cpSync(join(import.meta.dirname, name), this.directory, { recursive: true, filter });
    if (source) {
      // These are the files that `prepare` has added. Directories hold the source's data.
      const files = readdirSync(source.directory, { withFileTypes: true }).filter((one) =>
        one.isFile(),
      );
      for (const file of files)
        cpSync(join(source.directory, file.name), join(this.directory, file.name));
      return;
    }
    this.set("VERSION", "1");
    this.set("ADDRESS", engine.host.ip);
    // Some first starts succeed only if they are over before the first health check.
    this.set("CHECK_INTERVAL", `${Math.max(30, 15 * PATIENCE)}s`);
  }

  /** Sets a variable in the project's `.env`. */
  set(name: string, value: string): void {
    const file = join(this.directory, ".env");
    appendFileSync(file, "");
    const others = linesOf(readFileSync(file, "utf8")).filter((l) => !l.startsWith(`${name}=`));
    writeFileSync(file, [...others, `${name}=${value}`, ""].join("\n"));
  }

  /** Runs `docker` or `flotilla`. */
  cli(...args: string[]): Promise<string> {
    return succeed([...this.engine.cli, ...args], args);
  }

  compose(...args: string[]): Promise<string> {
    return this.cli("compose", "-f", join(this.directory, "compose.yaml"), ...args);
  }

  /** Returns the port of the machine on which a published port of the file is reached. */
  port(published: number): number {
    return published;
  }

  exec(service: string, ...command: string[]): Promise<string> {
    return this.compose("exec", "-T", service, ...command);
  }

  /** Runs a command with the machine's mounts. */
  onMachine(...command: string[]): Promise<string> {
    return succeed([...this.engine.enter, ...command], command);
  }

  /** Runs one of this computer's programs in the machine's network. */
  client(...command: string[]): Promise<string> {
    return succeed([...this.engine.host.enter, ...command], command);
  }

  /** Returns the URL of a path on a published port. */
  url(port: number, path: string): string {
    return `http://${this.engine.host.ip}:${port}${path}`;
  }

  curl(...args: string[]): Promise<string> {
    return this.client(
      "curl",
      "-sS",
      "--fail-with-body",
      "--max-time",
      `${60 * PATIENCE}`,
      ...args,
    );
  }

  /** Runs an action. If it fails, this prints the containers' states and last log lines. */
  async explainFailure(action: () => Promise<void>): Promise<void> {
    try {
      await action();
    } catch (error) {
      console.error(await this.compose("ps", "--all").catch(String));
      console.error(await this.compose("logs", "--tail", "1000").catch(String));
      throw error;
    }
  }
}

async function succeed([program, ...args]: string[], shown: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(program, args, { timeoutMs: LIMIT_MS });
  expect(code, `${shown.join(" ")}\n${stdout}${stderr}`).toBe(0);
  return stdout.trim();
}
