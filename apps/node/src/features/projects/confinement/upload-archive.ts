import { spawn } from "node:child_process";
import { once } from "node:events";
import { markPromiseAsHandled } from "node:util";
import { splitLines } from "@flotilla/internal/node";
import { NodeError } from "../../../errors.js";

const ENTRIES_MAX = 500_000;

/** A line of `tar -tv --quoting-style=c`: the type, then the name in quotes. */
const ENTRY = /^(.)[^"]*"((?:[^"\\]|\\.)*)"/;

/**
 * Checks an upload's archive before root unpacks it and mounts its `content`. GNU tar lists it, so the
 * check sees what the extraction will. Throws NodeError `not-allowed` if an entry could leave `content`.
 */
export async function checkUploadArchive(archive: Uint8Array, signal: AbortSignal): Promise<void> {
  const argv = ["-tvzf", "-", "--quoting-style=c", "--numeric-owner", "--absolute-names"];
  const env = { PATH: process.env["PATH"] ?? "/usr/bin:/bin", LC_ALL: "C" };
  const tar = spawn("tar", argv, { env, signal, stdio: ["pipe", "pipe", "ignore"] });
  const closed = once(tar, "close");
  markPromiseAsHandled(closed);
  tar.stdin.on("error", () => undefined).end(archive);
  const types = new Map<string, string>();
  try {
    for await (const line of splitLines(tar.stdout)) {
      const [, type = "", quoted = ""] = ENTRY.exec(line) ?? [];
      const name = quoted.replace(/\/$/, "");
      const problem = problemOf(type, name, types);
      if (problem !== undefined) throw refusal(`its entry "${name}" ${problem}`);
      if (types.set(name, type).size > ENTRIES_MAX) throw refusal("it has too many entries");
    }
    const [status] = await closed;
    if (status !== 0 || types.size === 0) throw refusal("it is not a gzip-compressed tar archive");
  } finally {
    tar.stdout.destroy();
    tar.kill("SIGKILL");
  }
}

function problemOf(
  type: string,
  name: string,
  earlier: ReadonlyMap<string, string>,
): string | undefined {
  if (earlier.has(name)) return "occurs twice";
  if (name === "content") return /^[d-]$/.test(type) ? undefined : "is not a file or directory";
  if (!/^[dl-]$/.test(type)) return "is not a file, directory or symbolic link";
  const [, parent = "", last = ""] = /^(.*)\/([^/]*)$/.exec(name) ?? [];
  const isInside = earlier.get(parent) === "d" && !/^\.{0,2}$/.test(last);
  return isInside ? undefined : "is not in one of its directories";
}

function refusal(problem: string): NodeError {
  return new NodeError("not-allowed", `cannot unpack an upload: ${problem}`, {
    hint: "run flotilla compose up --force-recreate",
  });
}
