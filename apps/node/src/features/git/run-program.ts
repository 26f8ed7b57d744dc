import { once } from "node:events";
import { chown } from "node:fs/promises";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { GIT_LIMITS } from "@flotilla/client";
import * as v from "valibot";
import type { ApiServer } from "../../api/api-server.js";
import type { Job, Report } from "./program/protocol.js";
import { ObstacleSchema } from "./records.js";
import { gitInputs, type Remote } from "./remote.js";
import { runSandbox, type SandboxResult, type SandboxRun, USER_ID } from "./sandbox/sandbox.js";
import { AUTHOR } from "./state.js";

/** Numbers the sockets. Their paths are no longer than that of the daemon's own. */
let sockets = 0;

const KeptFileSchema = v.object({ path: v.string(), mode: v.number(), content: v.string() });

/** The program has read the repository's files, so its report is checked. */
const ReportSchema: v.GenericSchema<unknown, Report> = v.object({
  state: v.picklist(["same", "current", "waiting", "failed"]),
  obstacle: v.exactOptional(ObstacleSchema),
  inputs: v.exactOptional(v.string()),
  file: v.exactOptional(v.string()),
  isFolder: v.exactOptional(v.boolean()),
  kept: v.exactOptional(v.array(KeptFileSchema)),
});

/**
 * Fetches a branch, and has the program deploy it. The program's credential is a socket that exists only
 * meanwhile, and only in its sandbox. The status is null if a time limit has ended it.
 */
export async function runProgram(
  api: ApiServer,
  remote: Remote,
  job: Job,
  sandbox: Pick<SandboxRun, "workDirectory" | "signal">,
): Promise<SandboxResult & { readonly report?: Report }> {
  const { project, record } = remote;
  const limit = record.access === "cluster" ? {} : { project };
  const caller = { kind: "user", name: AUTHOR, role: "deploy", ...limit } as const;
  const socket = join(sandbox.workDirectory, `${++sockets % 10_000}`);
  const server = api.createListenerFor(caller);

  const late = new AbortController();
  let timer = setTimeout(() => late.abort(), GIT_LIMITS.fetchMs);
  const onOutput = (): void => {
    clearTimeout(timer);
    timer = setTimeout(() => late.abort(), GIT_LIMITS.deployMs);
  };
  try {
    await once(server.listen(socket), "listening");
    await chown(socket, USER_ID, USER_ID);
    const root = dirname(createRequire(import.meta.url).resolve("@flotilla/node/package.json"));
    const result = await runSandbox({
      ...sandbox,
      ...gitInputs("fetch", remote),
      program: { file: join(root, "dist/git-deploy.cjs"), socket, input: JSON.stringify(job) },
      onOutput,
      signal: AbortSignal.any([sandbox.signal, late.signal]),
    });
    if (result.status !== 0) return result;
    const lastLine = result.stdout.trimEnd().split("\n").at(-1) ?? "";
    return { ...result, report: v.parse(ReportSchema, JSON.parse(lastLine)) };
  } finally {
    clearTimeout(timer);
    server.close().closeAllConnections();
  }
}
