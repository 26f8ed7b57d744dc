import { spawn } from "node:child_process";
import { once } from "node:events";
import { waitFor } from "@flotilla/test-support";
import { onTestFinished } from "vitest";
import { FLOTILLA } from "../../src/index.js";
import type { shellProject } from "./project.js";

/** Runs `compose port-forward` in a project until the test ends, and waits until it listens. */
export async function forward(
  project: ReturnType<typeof shellProject>,
  args: string,
  env: Record<string, string> = {},
) {
  await project.run("true");
  const script = `exec "${process.execPath}" "${FLOTILLA}" compose port-forward ${args} 2>&1`;
  const [program, ...rest] = project.command(script);
  const child = spawn(program, rest, { cwd: project.directory, env: { ...project.env, ...env } });
  onTestFinished(() => void child.kill());
  const exited = once(child, "close").then(([code]) => code);
  let output = "";
  child.stdout.on("data", (chunk) => {
    output += chunk;
  });
  await waitFor("the local port", () => output.includes("Forwarding") || child.exitCode !== null);
  return { exited, output: () => output, port: /127\.0\.0\.1:(\d+)/.exec(output)?.[1] };
}
