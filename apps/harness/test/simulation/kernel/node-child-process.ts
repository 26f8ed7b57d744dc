// `node:child_process`, for the programs of a simulated computer.
import { EventEmitter, once } from "node:events";
import { posix } from "node:path";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { Process, type Slot } from "./host.js";

const START_MS = 5;

function spawn(parent: Process, command: string, args: string[] = [], options = {}) {
  const process = new Process(parent.host);
  const [stdin, stdout, stderr] = [new PassThrough(), new PassThrough(), new PassThrough()];
  let signal: string | null = null;

  function kill(name = "SIGTERM"): void {
    if (process.isAlive) signal = name;
    process.end(128);
  }

  const child = Object.assign(new EventEmitter(), {
    pid: process.pid,
    stdin,
    stdout,
    stderr,
    kill,
    unref: () => undefined,
  });
  const onAbort = () => {
    kill(options.killSignal);
    child.emit(
      "error",
      Object.assign(new Error("The operation was aborted"), { name: "AbortError" }),
    );
  };
  options.signal?.addEventListener("abort", onAbort);
  if (options.signal?.aborted) parent.after(0, onAbort);
  parent.on("end", kill);
  process.once("end", () => {
    parent.off("end", kill);
    options.signal?.removeEventListener("abort", onAbort);
    parent.after(0, () => {
      const status = signal === null ? process.exitCode : null;
      stdout.end();
      stderr.end();
      stdin.resume();
      child.emit("exit", status, signal);
      parent.after(0, () => child.emit("close", status, signal));
    });
  });

  process.after(START_MS, async () => {
    const { env = parent.env, cwd = parent.cwd } = options;
    try {
      const program = parent.host.programs[posix.basename(command)];
      if (program === undefined) throw parent.host.kernel.unsupported(`program ${command}`);
      const status = await program({ args: [...args], env, cwd, stdin, stdout, process });
      process.end(typeof status === "number" ? status : 0);
    } catch (error) {
      if (process.isAlive) stderr.write(`${error.message}\n`);
      process.end(1);
    }
  });
  return child;
}

export function childProcessModule(slot: Slot) {
  function execFile(command, args, ...rest) {
    const done = rest.pop();
    const child = spawn(slot.process, command, args, ...rest);
    const outputs = [text(child.stdout), text(child.stderr)];
    Promise.all([once(child, "close"), ...outputs]).then(
      ([[code], stdout, stderr]) =>
        done(
          code === 0 ? null : Object.assign(new Error(stderr), { code, stderr }),
          stdout,
          stderr,
        ),
      (error) => done(error, "", ""),
    );
    return child;
  }

  const run = (...args) =>
    new Promise((resolve, reject) => {
      execFile(...args, (error, stdout, stderr) =>
        error ? reject(error) : resolve({ stdout, stderr }),
      );
    });

  return {
    spawn: (...args) => spawn(slot.process, ...args),
    execFile: Object.assign(execFile, { [promisify.custom]: run }),
  };
}
