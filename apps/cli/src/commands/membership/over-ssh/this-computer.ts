// `machine init` without a server sets up the computer that it runs on, with the same scripts.
import { type ChildProcessWithoutNullStreams, execFileSync, spawn } from "node:child_process";
import type { NamedContext } from "@flotilla/client/internal/context";
import { CliError } from "../../../errors.js";
import type { Environment } from "../../../options/global-options.js";
import { rootCommand, Server } from "./server.js";

/** The user who gets the context. */
export interface ContextOwner {
  readonly name: string;
  /** Its variables name that user's configuration. */
  readonly environment: Environment;
  /** Makes this process that user's, so that the files that it writes are too. */
  become(): void;
}

/** This computer, on which scripts run as root without SSH. */
export class ThisComputer extends Server {
  override readonly label = "this computer";

  override get directHost(): undefined {
    return undefined;
  }

  protected override async start(): Promise<ChildProcessWithoutNullStreams> {
    if (process.platform !== "linux") {
      const hint = "name a server: flotilla machine init USER@HOST";
      throw new CliError("cannot set up this computer: it does not run Linux", { hint });
    }
    // On a terminal, sudo may ask for the password.
    const sudo = process.stdin.isTTY ? "sudo" : "sudo -n";
    return spawn("/bin/sh", ["-c", rootCommand(sudo)], { stdio: "pipe" });
  }

  protected override startFailure(details: string[]): CliError {
    const hint = "repeat the command as root, or as a user who may use sudo";
    return new CliError("cannot become root on this computer", { details, hint });
  }
}

/** Returns the user who has given the command, with or without sudo. Undefined if that is root. */
export function contextOwner(environment: Environment): ContextOwner | undefined {
  const isRoot = process.getuid?.() === 0;
  const id = isRoot ? (environment["SUDO_UID"] ?? "0") : String(process.getuid?.());
  if (id === "0") return undefined;
  const entry = execFileSync("getent", ["passwd", "--", id], { encoding: "utf8" });
  const [name = "", , uid, gid, , HOME = ""] = entry.split(":");
  if (!isRoot) return { name, environment, become: () => undefined };
  return {
    name,
    environment: { ...environment, HOME },
    become() {
      process.setgroups?.([]);
      process.setgid?.(Number(gid));
      process.setuid?.(Number(uid));
    },
  };
}

/** Puts the loopback address first, on which the API answers if the machine has got another address. */
export function throughLoopback(context: NamedContext): NamedContext {
  const [first = ""] = context.endpoint?.split(",") ?? [];
  return { ...context, endpoint: `https://127.0.0.1:${new URL(first).port},${context.endpoint}` };
}
