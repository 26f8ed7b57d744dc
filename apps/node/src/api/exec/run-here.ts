import type { ExecOutput } from "@flotilla/client";
import { sleep } from "@flotilla/internal";
import type { LocalSupervisor, ProcessExit } from "@flotilla/supervisor";
import { unitStatus } from "../../agent/host/unit-status.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { Call } from "../router.js";
import { unitName } from "../unit-routes.js";
import type { ExecRequest } from "./exec-request.js";
import type { ExecResponse } from "./exec-response.js";
import { isContainer, notRunning, refusePod, requireContainer } from "./not-running.js";
import { forwardInput, forwardOutput, openStreams } from "./streams.js";

/**
 * The supervisor that runs commands, and the directory for their pipes, which no other user may
 * write to.
 */
export interface CommandHost {
  readonly view: ClusterView;
  readonly supervisor: Pick<LocalSupervisor, "exec" | "list" | "peek">;
  readonly directory: string;
}

/**
 * Milliseconds of setup after which the response begins. Until then the command can still be
 * refused with an error status.
 */
const BEGUN_MS = 2_000;
/** How long background processes may keep the output open after the command exits, as in Docker. */
const BACKGROUND_MS = 2_000;
/** The most output that they may add. It ends the wait for a client that never catches up. */
const BACKGROUND_BYTES = 16 * 1024 * 1024;
const POLL_MS = 100;

/** Runs a command in a local service's sandbox, and streams its output and exit status. */
export async function runHere(
  { parameters, signal }: Call,
  { command, input }: ExecRequest,
  response: ExecResponse,
  { supervisor, directory, view }: CommandHost,
): Promise<void> {
  const unit = unitName(parameters);
  refusePod(unit, view);
  const { argv, machine: _machine, terminal, ...settings } = command;
  if ((settings.user ?? settings.workingDirectory) !== undefined) requireContainer(unit, view);
  const containerPid =
    terminal && isContainer(unit.name, view)
      ? unitStatus(supervisor, unit.name)?.mainPid
      : undefined;
  let send = (_signal: string): void => {};
  using streams = await openStreams(
    { ...command, containerPid },
    input !== undefined,
    directory,
    (signal) => send(signal),
  );
  const broken = new AbortController();
  const outputEnded = new AbortController();
  const forwarded = forwardOutput(streams, (output) => response.send(output))
    .catch((error) => broken.abort(error))
    .finally(() => outputEnded.abort());
  let reason: string | undefined;
  const begun = setTimeout(() => response.begin(), BEGUN_MS);
  try {
    const exit = await supervisor.exec(unit.name, execCommand(argv), {
      ...settings,
      ...streams.given,
      signal: AbortSignal.any([signal, broken.signal]),
      onStarted(sendIt) {
        send = sendIt;
        streams.release();
        response.begin();
        if (input) forwardInput(input, streams, send).catch((error) => broken.abort(error));
      },
      onFailed(why) {
        reason = why;
      },
    });
    // A client that has gone is no failure of the request.
    if (!signal.aborted) broken.signal.throwIfAborted();
    if (exit === undefined) throw notRunning(unit, view);
    streams.release();
    const truncated = reason === undefined && (await staysOpen(response, outputEnded.signal));
    streams.finish();
    await forwarded;
    if (!signal.aborted) broken.signal.throwIfAborted();
    response.end({ ...endOf(exit, reason), ...(truncated && { truncated }) });
  } finally {
    clearTimeout(begun);
  }
}

/**
 * Waits for the output of a command that has exited to end. Returns true if a background process
 * keeps it open. Time that is spent waiting for the client does not count.
 */
async function staysOpen(response: ExecResponse, ended: AbortSignal): Promise<boolean> {
  const bytesMax = response.sentBytes + BACKGROUND_BYTES;
  let waitedMs = 0;
  while (!ended.aborted && waitedMs < BACKGROUND_MS && response.sentBytes < bytesMax) {
    await sleep(POLL_MS, ended);
    if (!response.isBlocked) waitedMs += POLL_MS;
  }
  return !ended.aborted;
}

function execCommand(argv: readonly string[]): Parameters<LocalSupervisor["exec"]>[1] {
  return {
    path: argv[0] ?? "",
    argv,
    ignoreFailure: false,
    noEnvironmentExpansion: true,
    privileges: "default",
  };
}

function endOf(exit: ProcessExit, reason?: string): Extract<ExecOutput, { type: "end" }> {
  const why = reason === undefined ? {} : { reason };
  if (exit.type === "exited") return { type: "end", code: exit.code, ...why };
  return { type: "end", signal: exit.signal };
}
