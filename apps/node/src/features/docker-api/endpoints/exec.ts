import { constants } from "node:os";
import { Transform, type Writable } from "node:stream";
import type { RawExecOutput, TerminalSize } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { inTime, readBody } from "../../../api/router.js";
import type { Entry } from "../view/entries.js";
import {
  type DockerCall,
  DockerError,
  type Endpoint,
  findRunning,
  readingApi,
  reply,
} from "./call.js";
import type { Exec } from "./execs.js";
import { frameOf, send, streamType } from "./frames.js";

const yes = v.nullish(v.boolean(), false);
const text = v.nullish(v.string(), "");
const ConsoleSize = v.nullish(v.tuple([v.number(), v.number()]));

const Creation = v.object({
  Cmd: v.pipe(v.nullish(v.array(v.string()), []), v.minLength(1, "No exec command specified")),
  Env: v.nullish(v.array(v.string()), []),
  AttachStdin: yes,
  AttachStdout: yes,
  AttachStderr: yes,
  Tty: yes,
  Privileged: yes,
  User: text,
  WorkingDir: text,
  ConsoleSize,
});

const Start = v.object({ Detach: yes, ConsoleSize });

const USUAL_SIZE: TerminalSize = { rows: 24, columns: 80 };

type End = Extract<RawExecOutput, { type: "end" }>;

function sizeOf(pair: readonly number[] | null | undefined): TerminalSize | undefined {
  const [rows = 0, columns = 0] = pair ?? [];
  const isValid = [rows, columns].every((one) => Number.isInteger(one) && one > 0 && one < 2 ** 16);
  return isValid ? { rows, columns } : undefined;
}

/** `POST /containers/ID/exec`. */
export const createExec: Endpoint = async (call) => {
  const entry = findRunning(call);
  const given = checked(Creation, await readBody(call.request));
  if (given.Privileged)
    throw new DockerError(403, "a command cannot have more privileges than its container");
  const variables = given.Env.filter((one) => one.includes("=")).map((one) => one.split(/=(.*)/s));
  const exec = call.execs.add({
    containerId: entry.details.id,
    command: {
      argv: given.Cmd,
      environment: Object.fromEntries(variables),
      ...(given.User && { user: given.User }),
      ...(given.WorkingDir && { workingDirectory: given.WorkingDir }),
    },
    streams: { stdin: given.AttachStdin, stdout: given.AttachStdout, stderr: given.AttachStderr },
    size: given.Tty ? (sizeOf(given.ConsoleSize) ?? USUAL_SIZE) : undefined,
  });
  announce(call, entry, exec, "exec_create");
  reply(call.response, { Id: exec.id }, 201);
};

/** `POST /exec/ID/start`. */
export const startExec: Endpoint = async (call) => {
  const { response, upgraded, signal } = call;
  const exec = call.execs.get(call.name);
  const given = checked(Start, await inTime(call.request, startBody(call)));
  const entry = findRunning(call, exec.containerId);
  if (exec.phase !== "created")
    throw new DockerError(409, `exec ${exec.id} has already been started`);
  exec.size &&= sizeOf(given.ConsoleSize) ?? exec.size;
  if (given.Detach) {
    void run(call, entry, exec, undefined, new AbortController().signal);
    return void response.writeHead(200, { "Content-Length": 0 }).end();
  }
  const type = streamType(exec.size !== undefined, call.minor);
  if (upgraded === undefined) {
    // Clients read the rest of the connection as the stream, so it has no chunks.
    response.useChunkedEncodingByDefault = false;
    response.writeHead(200, { "Content-Type": type, Connection: "close" }).flushHeaders();
  } else {
    const headers = `Content-Type: ${type}\r\nConnection: Upgrade\r\nUpgrade: tcp`;
    upgraded.write(`HTTP/1.1 101 UPGRADED\r\n${headers}\r\n\r\n`);
    if (exec.streams.stdin) upgraded.pipe(asInput()).pipe(exec.input);
    else upgraded.resume();
  }
  await run(call, entry, exec, upgraded ?? response, signal);
  (upgraded ?? response).end();
};

/** The body is optional. */
async function startBody({ request }: DockerCall): Promise<unknown> {
  const { "content-length": length = 0, "transfer-encoding": encoding } = request.headers;
  return encoding || Number(length) > 0 ? readBody(request) : {};
}

function asInput(): Transform {
  return new Transform({
    readableObjectMode: true,
    transform: (data: Buffer, _, done) => done(null, { type: "input", data }),
  });
}

/** Never rejects. As in Docker, the reason why a command cannot run appears in its output. */
async function run(
  call: DockerCall,
  entry: Entry & { readonly machine: string },
  exec: Exec,
  output: Writable | undefined,
  signal: AbortSignal,
): Promise<void> {
  const { command, size, streams } = exec;
  const print = async (stream: "stdout" | "stderr", data: Uint8Array): Promise<void> => {
    if (output && streams[stream])
      await send(output, frameOf(stream, data, size !== undefined), signal);
  };
  exec.phase = "running";
  announce(call, entry, exec, "exec_start");
  const hasInput = size !== undefined || (streams.stdin && output === call.upgraded && !!output);
  const body = { ...command, machine: entry.machine, ...(size && { terminal: size }) };
  let end: End = { type: "end" };
  try {
    const options = { signal, ...(hasInput && { input: exec.input }) };
    for await (const message of readingApi(call, entry).execRaw(
      entry.details.unit.name,
      body,
      options,
    )) {
      if (message.type === "end") end = message;
      else await print(message.stream, Buffer.from(message.data));
    }
  } catch (error) {
    end = { type: "end", reason: messageOf(error) };
  }
  exec.exitCode = exitCodeOf(end);
  exec.phase = "exited";
  exec.input.destroy();
  if (end.reason)
    await print("stdout", Buffer.from(`exec failed: ${end.reason}\r\n`)).catch(() => undefined);
  announce(call, entry, exec, "exec_die");
}

/** As in a shell, a missing program gives 127, and any other that cannot run gives 126. */
function exitCodeOf({ code, signal, reason }: End): number {
  if (reason !== undefined) return /not found|No such file/.test(reason) ? 127 : 126;
  if (signal === undefined) return code ?? 126;
  return 128 + (constants.signals[signal as NodeJS.Signals] ?? 0);
}

/** `POST /exec/ID/resize`. */
export const resizeExec: Endpoint = ({ execs, name, query, response }) => {
  const exec = execs.get(name);
  const size = sizeOf([Number(query.get("h")), Number(query.get("w"))]);
  if (size === undefined) throw new DockerError(400, "h and w must be positive numbers");
  const isOpen = exec.size !== undefined && exec.input.writable && !exec.input.writableNeedDrain;
  if (isOpen) exec.input.write({ type: "resize", ...size });
  response.writeHead(200, { "Content-Length": 0 }).end();
};

/** `GET /exec/ID/json`. */
export const inspectExec: Endpoint = ({ execs, name, response }) => {
  const { id, phase, exitCode, command, size, streams, containerId } = execs.get(name);
  const [entrypoint, ...rest] = command.argv;
  reply(response, {
    ID: id,
    Running: phase === "running",
    ExitCode: exitCode,
    ContainerID: containerId,
    ProcessConfig: { tty: size !== undefined, entrypoint, arguments: rest, privileged: false },
    OpenStdin: streams.stdin,
    OpenStdout: streams.stdout,
    OpenStderr: streams.stderr,
    CanRemove: false,
    DetachKeys: "",
    Pid: 0,
  });
};

/** Docker's event has the arguments too. They may hold a password, and readers would get it. */
function announce({ catalog }: DockerCall, entry: Entry, exec: Exec, word: string): void {
  const { id: execID, exitCode, command } = exec;
  const attributes = { execID, ...(exitCode !== null && { exitCode: `${exitCode}` }) };
  const action = exitCode === null ? `${word}: ${command.argv[0]}` : word;
  catalog.events.add([{ entry, action, attributes }]);
}
