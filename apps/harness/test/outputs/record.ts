import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestHost } from "@flotilla/test-support";
import { onTestFinished } from "vitest";
import { writeFiles } from "../images/support.js";
import { run } from "../run.js";
import { normalize } from "./normalize.js";
import { startWeekRegistry } from "./registry.js";
import { FILES, IMAGES, RELEASES, type Step } from "./week.js";

/** A server with Docker or Flotilla. */
export interface Server {
  readonly host: TestHost;
  /** Shell code that defines the command `docker` or `flotilla`. */
  readonly prelude: string;
  readonly env?: Record<string, string>;
}

function withSortedMiddle(text: string): string {
  const lines = text.match(/.*\n/g) ?? [];
  return [lines[0], ...lines.slice(1, -2).sort(), ...lines.slice(-2)].join("");
}

/** Runs the steps, and returns their commands with all that they print and any exit code but 0. */
export async function record(server: Server, steps: readonly Step[]): Promise<string> {
  const root = mkdtempSync(join(tmpdir(), "flotilla-week-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const [srv, backup] = [writeFiles(root, FILES), join(root, "backup")];
  await using registry = await startWeekRegistry(server.host, root);
  for (const [reference, script] of Object.entries(IMAGES)) registry.publish(reference, script);

  const entries: string[] = [];
  for (const { folder, command, release, isConcurrent } of steps) {
    if (release) registry.publish("wiki:stable", RELEASES[release]);
    const script = [
      `exec 2>&1 </dev/null; cd '${join(srv, folder)}'`,
      server.prelude,
      command.replace("/mnt/backup", backup),
    ].join("\n");
    const [enter, ...args] = [...server.host.enter, "sh", "-c", script];
    const { code, stdout } = await run(enter, args, { env: server.env, timeoutMs: 600_000 });
    const text = normalize(stdout.replaceAll(srv, "/srv").replaceAll(backup, "/mnt/backup"));
    const output = isConcurrent ? withSortedMiddle(text) : text;
    const exit = code === 0 ? "" : `[exit code ${code}]\n`;
    entries.push(`${join("/srv", folder)}$ ${command}\n${output}${exit}`);
  }
  return entries.join("\n");
}
