import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { pino } from "pino";
import { afterEach, expect, test, vi } from "vitest";
import { notifyReady } from "./notify-ready.js";

const HELPER = join(import.meta.dirname, "../../../packages/container/helper");
/** Listens as systemd does, and prints each message with its sender's PID. */
const MANAGER = `
my $socket = open_notify($ARGV[0]) or die "$ARGV[0]: $!";
$| = 1;
print "listens\n";
my $asked = '';
vec($asked, fileno $socket, 1) = 1;
select $asked, undef, undef, 10;
my ($pid, $text) = receive_notify($socket);
print "$pid $text\n";
`;

afterEach(() => void vi.unstubAllEnvs());

test("sends READY=1 from the main process", async () => {
  const directory = await mkdtemp(join(tmpdir(), "flotilla-notify-"));
  const path = join(directory, "own", "socket");
  const manager = spawn("perl", ["-I", HELPER, "-MNotify", "-e", MANAGER, path]);
  const ended = once(manager, "close");
  const lines = createInterface(manager.stdout)[Symbol.asyncIterator]();
  expect((await lines.next()).value).toBe("listens");
  vi.stubEnv("NOTIFY_SOCKET", path);
  await notifyReady(pino({ level: "silent" }));
  expect((await lines.next()).value).toBe(`${process.pid} READY=1`);
  await ended;
  await rm(directory, { recursive: true });
});

test("only logs a missing notification socket", async () => {
  const lines: string[] = [];
  vi.stubEnv("NOTIFY_SOCKET", "/nowhere/socket");
  await notifyReady(pino({}, { write: (line) => void lines.push(line) }));
  expect(lines).toEqual([expect.stringContaining("/nowhere/socket: No such file")]);
});
