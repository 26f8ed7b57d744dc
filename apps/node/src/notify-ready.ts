import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readlinkSync, writeSync } from "node:fs";
import type { Logger } from "pino";
import { messageOf } from "./errors.js";

/** sendmsg(2)'s number. */
const SENDMSG: { readonly [_ in NodeJS.Architecture]?: number } = { x64: 46, arm64: 211 };
/** How long the other process may live, seconds. */
const OPENER_SECONDS = 10;

/** Opens the socket, passes it to its parent with the inode's number, and waits until it is taken. */
const OPENER = String.raw`
use Socket;
my ($sendmsg, $path) = @ARGV;
alarm ${OPENER_SECONDS};
$path =~ s/^@/\0/;
socket(my $manager, AF_UNIX, SOCK_DGRAM, 0) or die "socket: $!\n";
connect($manager, pack_sockaddr_un($path)) or die "$path: $!\n";
my $text = '{"inode":' . (stat $manager)[1] . "}\n";
my $vector = pack 'PQ', $text, length $text;
my $rights = pack 'Q l l l x4', 20, SOL_SOCKET, 1, fileno $manager;
my $message = pack 'Q2 P Q P Q Q', 0, 0, $vector, 1, $rights, length $rights, 0;
syscall($sendmsg, 0 + $ENV{NODE_CHANNEL_FD}, $message, 0) >= 0 or die "sendmsg: $!\n";
open my $parent, '<&=', $ENV{NODE_CHANNEL_FD};
sysread $parent, my $end, 1;
`;

/**
 * Tells systemd that this process serves, where its unit has `Type=notify`; sd_notify(3). Never
 * rejects: what is in the way is logged.
 *
 * systemd hears nobody but a service's main process, unless the unit says otherwise, and Node has no
 * datagram sockets of Unix. So Perl opens one and passes it over; this process writes to it as to a file.
 */
export async function notifyReady(log: Logger): Promise<void> {
  const path = process.env["NOTIFY_SOCKET"] ?? "";
  if (path === "") return;
  try {
    await writeOwn(path, "READY=1");
  } catch (error) {
    log.warn({ reason: messageOf(error) }, "cannot notify systemd of readiness");
  }
}

async function writeOwn(path: string, text: string): Promise<void> {
  const opener = spawn("perl", ["-e", OPENER, String(SENDMSG[process.arch]), path], {
    stdio: ["ignore", "ignore", "pipe", "ipc"],
  });
  let complaint = "";
  opener.stderr?.on("data", (chunk) => (complaint += String(chunk)));
  try {
    const [told] = await Promise.race([once(opener, "message"), once(opener, "close")]);
    const inode = (told as { readonly inode?: number } | null)?.inode;
    if (inode === undefined) throw new Error(complaint.trim() || "perl exited without output");
    writeSync(descriptorOf(inode), text);
  } finally {
    // With the channel Node closes what was passed through it, and the other process ends.
    if (opener.connected) opener.disconnect();
  }
}

/** Node keeps a socket that it does not know, and tells nobody its number. */
function descriptorOf(inode: number): number {
  const link = `socket:[${inode}]`;
  const found = readdirSync("/proc/self/fd").find((fd) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`) === link;
    } catch {
      // That of the folder itself, which is closed by now.
      return false;
    }
  });
  if (found === undefined) throw new Error("the notification socket was not received");
  return Number(found);
}
