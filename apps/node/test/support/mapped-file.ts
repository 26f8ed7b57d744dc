import { spawn } from "node:child_process";
import { once } from "node:events";

const [MMAP, READ, WRITE] = process.arch === "arm64" ? [222, 63, 64] : [9, 0, 1];
const SCRIPT = `open F, "+<", $ARGV[0]; open R, "/dev/urandom"; pipe P, Q; $| = 1;
  my $page = syscall ${MMAP}, 0, 4096, 3, 1, fileno F, 0;
  while (<STDIN>) {
    syscall(${WRITE}, fileno Q, $page, 1) == 1 && syscall(${READ}, fileno R, $page, 16) == 16 or die $!;
    print "done";
  }`;

/** Maps a file in another process, until the result is disposed of. */
export function mapFile(path: string) {
  const child = spawn("perl", ["-e", SCRIPT, path], { stdio: ["pipe", "pipe", "inherit"] });
  const exited = once(child, "exit");
  return {
    /** Reads the mapping first, which hides the write from tmpfs, and then writes to it. */
    async write(): Promise<void> {
      child.stdin.write("\n");
      await once(child.stdout, "data");
    },
    async [Symbol.asyncDispose](): Promise<void> {
      child.kill();
      await exited;
    },
  };
}
