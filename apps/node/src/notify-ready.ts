import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readlinkSync, writeSync } from "node:fs";
import { messageOf } from "@flotilla/internal";
import type { Logger } from "pino";
import OPENER from "./notify-socket.pl?raw";

/** The system call number of sendmsg(2). */
const SENDMSG: { readonly [_ in NodeJS.Architecture]?: number } = { x64: 46, arm64: 211 };
/** Timeout of the Perl helper, in seconds. */
const OPENER_SECONDS = 10;

/** Returns systemd's socket, or "". No child may inherit it: runc and Caddy would report to it. */
export function takeNotifySocket(): string {
  const path = process.env["NOTIFY_SOCKET"] ?? "";
  delete process.env["NOTIFY_SOCKET"];
  return path;
}

/**
 * Notifies systemd of readiness if the unit has `Type=notify`; see sd_notify(3). Never rejects:
 * failures are logged.
 *
 * By default systemd accepts notifications only from the main process, and Node has no Unix
 * datagram sockets. So Perl opens the socket and passes it to this process, which writes to it like
 * a file.
 */
export async function notifyReady(log: Logger, path: string = takeNotifySocket()): Promise<void> {
  if (path === "") return;
  try {
    await writeOwn(path, "READY=1");
  } catch (error) {
    log.warn({ reason: messageOf(error) }, "cannot notify systemd of readiness");
  }
}

async function writeOwn(path: string, text: string): Promise<void> {
  const args = [String(SENDMSG[process.arch]), path, String(OPENER_SECONDS)];
  const opener = spawn("perl", ["-e", OPENER, ...args], {
    stdio: ["ignore", "ignore", "pipe", "ipc"],
  });
  let errorText = "";
  opener.stderr?.on("data", (chunk) => (errorText += String(chunk)));
  try {
    const [reply] = await Promise.race([once(opener, "message"), once(opener, "close")]);
    const inode = (reply as { readonly inode?: number } | null)?.inode;
    if (inode === undefined) throw new Error(errorText.trim() || "perl exited without output");
    writeSync(descriptorOf(inode), text);
  } finally {
    // Disconnecting closes the passed descriptor, and makes the helper exit.
    if (opener.connected) opener.disconnect();
  }
}

/**
 * Finds the descriptor by inode. Node keeps a passed socket of an unknown type open, but does not
 * expose its number.
 */
function descriptorOf(inode: number): number {
  const link = `socket:[${inode}]`;
  const found = readdirSync("/proc/self/fd").find((fd) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`) === link;
    } catch {
      // This was readdir's own descriptor, which is closed by now.
      return false;
    }
  });
  if (found === undefined) throw new Error("the notification socket was not received");
  return Number(found);
}
