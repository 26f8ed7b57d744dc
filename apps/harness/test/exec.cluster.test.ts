import { type ChildProcess, execFile, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import {
  closeSync,
  constants,
  existsSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import type { ExecInput, ExecOutput } from "@flotilla/client";
import { openPseudoTerminal, type PseudoTerminal } from "@flotilla/container";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { type Certificates, makeCertificates } from "../src/cluster/certificates.js";
import { FLOTILLA, FlotillaCluster, type Member, waitFor } from "../src/index.js";
import { LONG_LEASES } from "./support.js";
import { busyboxRoot, containers } from "./units/containers.js";

/** A command's output and exit code. */
interface Output {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Writes until every buffer up to the reader is full, notes the count in a file, and exits. */
const FILL = `use Fcntl; fcntl STDOUT, F_SETFL, O_NONBLOCK; vec(my $out = "", 1, 1) = 1;
  $count += syswrite STDOUT, "x" x 65536 while select undef, my $ready = $out, undef, 1;
  open my $file, ">", "$ARGV[0].new"; print $file $count; close $file; rename "$ARGV[0].new", $ARGV[0]`;

describe("flotilla exec with input", () => {
  let directory: string;
  let certificates: Certificates;
  let cluster: FlotillaCluster;
  /** The member that runs the unit, and one that forwards requests to it. */
  let host: Member;
  let other: Member;
  let token: string;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "flotilla-exec-"));
    certificates = await makeCertificates(directory, []);
    const { ca, server } = certificates;
    const tls = [`--api-cert-file=${server.cert}`, `--api-key-file=${server.key}`];
    const flags = [LONG_LEASES, ...tls, `--api-ca-file=${ca}`];
    cluster = await FlotillaCluster.start({ directory, members: 2, flags });
    const [member] = cluster.members;
    const content = "[Service]\nExecStart=/bin/sleep 1000\n";
    await member?.api.put("web.service", { content, desired: "launched" });
    await waitFor("the unit", async () =>
      (await member?.api.states())?.some(({ active }) => active === "active"),
    );
    const target = (await member?.api.unit("web.service"))?.target;
    const ids = await Promise.all(cluster.members.map((each) => each.machineId()));
    host = cluster.members[ids.indexOf(target ?? "")] as Member;
    other = cluster.members.find((each) => each !== host) as Member;
    token = (await host.api.createToken({ name: "deployer", role: "deploy" })).token;
  });

  afterAll(async () => {
    await cluster?.stopAll();
    rmSync(directory, { recursive: true, force: true });
  });

  /** By the unix socket of the unit's machine, or by another one over TLS. */
  const WAYS = ["its own machine", "another one"] as const;

  function environment(way: (typeof WAYS)[number]): Record<string, string> {
    const access = { FLOTILLA_TOKEN: token, FLOTILLA_CA_FILE: certificates.ca };
    const endpoint = way === "another one" ? other.apiUrl : host.socket;
    return {
      XDG_CONFIG_HOME: directory,
      TERM: "xterm-test",
      FLOTILLA_ENDPOINT: endpoint,
      ...access,
    };
  }

  function start(way: (typeof WAYS)[number], ...args: string[]): ChildProcess {
    const env = { ...process.env, ...environment(way) };
    const child = spawn(process.execPath, [FLOTILLA, "exec", ...args], { env });
    onTestFinished(() => void child.kill("SIGKILL"));
    // The command may exit before reading all input.
    child.stdin?.on("error", () => {});
    return child;
  }

  async function result(child: ChildProcess, input?: string | Buffer): Promise<Output> {
    const said = { stdout: "", stderr: "" };
    child.stdout?.on("data", (text) => (said.stdout += text));
    child.stderr?.on("data", (text) => (said.stderr += text));
    if (input !== undefined) child.stdin?.end(input);
    const [code] = (await once(child, "close")) as [number | null];
    return { code, ...said };
  }

  it.each(WAYS)("forwards input and EOF, via %s", async (way) => {
    const script = "wc -c; echo done >&2; exit 7";
    const large = Buffer.alloc(8 * 1024 * 1024, "some bytes ");
    const counted = await result(start(way, "-i", "web", "sh", "-c", script), large);
    expect(counted).toEqual({ code: 7, stdout: `${large.length}\n`, stderr: "done\n" });
    // Unread input does not block the client.
    const first = await result(start(way, "-i", "web", "head", "-c", "4"), large);
    expect(first).toEqual({ code: 0, stdout: "some", stderr: "" });
    const without = await result(start(way, "web", "wc", "-c"), "unread");
    expect(without).toEqual({ code: 0, stdout: "0\n", stderr: "" });
  });

  it.each(WAYS)("changes no byte that waits for a slow reader, via %s", async (way) => {
    const sent = randomBytes(16 * 1024 * 1024);
    const child = start(way, "-i", "web", "tee", "/dev/stderr");
    child.stdin?.end(sent);
    async function readSlowly(stream: Readable): Promise<boolean> {
      const chunks: Buffer[] = [];
      for await (const chunk of stream) {
        chunks.push(chunk);
        await sleep(2);
      }
      return Buffer.concat(chunks).equals(sent);
    }
    expect(await Promise.all([child.stdout, child.stderr].map(readSlowly))).toEqual([true, true]);
  });

  it("delivers all output to a reader that resumes long after the command has exited", async () => {
    const ways = [
      ["its own machine", "-i"],
      ["its own machine", "-t"],
      ["another one", "-i"],
    ] as const;
    const readLate = async ([way, option]: (typeof ways)[number], i: number): Promise<void> => {
      const count = join(directory, `count-${i}`);
      const child = start(way, option, "web", "--", "perl", "-e", FILL, count);
      // Input that arrives after the end must not reset the connection.
      const typing = setInterval(() => child.stdin?.write("unread"), 100);
      onTestFinished(() => clearInterval(typing));
      await waitFor("the command's exit", () => existsSync(count));
      // The reader's delay is the subject. It is longer than the wait for background processes.
      await sleep(3_000);
      const { stdout, ...rest } = await result(child);
      const bytes = Number(readFileSync(count, "utf8"));
      expect({ bytes: stdout.length, ...rest }).toEqual({ bytes, code: 0, stderr: "" });
    };
    await Promise.all(ways.map(readLate));
  });

  it("ends although a background process keeps the output open, and says so", async () => {
    const run = (option: string, script: string) =>
      result(start("its own machine", option, "web", "sh", "-c", `trap "" HUP; ${script}`), "");
    const [idle, onTerminal, flooding] = await Promise.all([
      run("-i", "sleep 100 & printf done"),
      run("-t", "sleep 100 & printf done"),
      run("-i", "yes & exit 3"),
    ]);
    const stderr = expect.stringContaining("left a background process");
    expect(idle).toEqual({ code: 0, stdout: "done", stderr });
    expect(onTerminal).toEqual({ code: 0, stdout: "done", stderr });
    expect({ code: flooding.code, stderr: flooding.stderr }).toEqual({ code: 3, stderr });
  });

  it.each(WAYS)("serves a client that sends lines of JSON, via %s", async (way) => {
    const { api } = way === "another one" ? other : host;
    const sent = randomBytes(300_000);
    const input = Readable.from([{ type: "input", data: sent.toString("base64") }]);
    const pieces: Buffer[] = [];
    for await (const each of api.exec("web.service", { argv: ["cat"] }, { input })) {
      if (each.type === "output") pieces.push(Buffer.from(each.data, "base64"));
      else expect(each).toEqual({ type: "end", code: 0 });
    }
    expect(Buffer.concat(pieces).equals(sent)).toBe(true);
  });

  it.each(WAYS)(
    "forwards signals and stops the command when the client exits, via %s",
    async (way) => {
      const mark = `exec-${way.length}-${process.pid}`;
      const script = `trap "echo told; exit 5" TERM; echo ${mark}; while :; do sleep 0.05; done`;
      const child = start(way, "-i", "web", "sh", "-c", script);
      await once(child.stdout as NodeJS.ReadableStream, "data");
      child.kill("SIGTERM");
      expect(await result(child)).toEqual({ code: 5, stdout: "told\n", stderr: "" });
      // The same applies if the command reads none of its input.
      const busy = start(
        way,
        "-i",
        "web",
        "sh",
        "-c",
        `echo ${mark}; exec sleep 1000.${process.pid}`,
      );
      busy.stdin?.write(Buffer.alloc(8 * 1024 * 1024));
      await once(busy.stdout as NodeJS.ReadableStream, "data");
      await waitFor("the command", () => isRunning(`sleep 1000.${process.pid}`));
      busy.kill("SIGKILL");
      await waitFor(
        "the command's end",
        async () => !(await isRunning(`sleep 1000.${process.pid}`)),
      );
    },
  );

  it.each(WAYS)("gives the command a terminal that matches the client's, via %s", async (way) => {
    const screen = await openScreen();
    const script =
      'trap "stty size" WINCH; tty; echo $TERM; stty size; while [ -t 0 ]; do read a && echo got $a; done';
    const ended = screen.run(environment(way), "exec", "-it", "web", "--", "sh", "-c", script);
    await screen.shows("30 90\r\n");
    expect(screen.text).toMatch(/^\/dev\/pts\/\d+\r\nxterm-test\r\n30 90\r\n$/);
    screen.terminal.resize({ rows: 40, columns: 100 });
    await screen.shows("40 100");
    screen.terminal.input.write("word\n");
    await screen.shows("got word");
    screen.terminal.input.write("\x03");
    expect(await ended).toBe(130);
    await expect.poll(() => screen.text).toMatch(/word\r\ngot word\r\n\^C$/);
  });

  it.runIf(containers)("^C ends a command in a container as it does any other", async () => {
    const content = `[Service]\nRootDirectory=${busyboxRoot(directory)}\nExecStart=/bin/sleep 1000\n`;
    await host.api.put("box.service", { content, desired: "launched" });
    await waitFor("the container", async () =>
      (await host.api.states()).some(
        ({ name, active }) => name === "box.service" && active === "active",
      ),
    );
    const screen = await openScreen();
    const command = ["box", "--", "sh", "-c", "echo ready; exec sleep 1000"];
    const ended = screen.run(environment("another one"), "exec", "-it", ...command);
    await screen.shows("ready");
    screen.terminal.input.write("\x03");
    expect(await ended).toBe(130);
  });

  it.each(WAYS)("reports why a command did not complete, via %s", async (way) => {
    const large = Buffer.alloc(8 * 1024 * 1024, "some bytes ");
    const missing = await result(start(way, "-i", "web", "no-such-program"), large);
    expect(missing).toMatchObject({
      code: 203,
      stderr: expect.stringContaining("no-such-program"),
    });
    const { api } = way === "another one" ? other : host;
    async function* torn(): AsyncGenerator<ExecInput> {
      yield { type: "input", data: "?" };
      // Further input must not delay the response.
      for (;;) yield { type: "input", data: "" };
    }
    const said: ExecOutput[] = [];
    const input = torn();
    for await (const each of api.exec("web.service", { argv: ["sleep", "1000"] }, { input })) {
      said.push(each);
    }
    const reason = expect.stringMatching(/^cannot read the command's input: .*base64/i);
    expect(said).toEqual([{ type: "end", reason }]);
  });

  it("reports a signal as exit code 128 + n", async () => {
    const killed = start("its own machine", "web", "sh", "-c", "kill -35 $$");
    expect(await result(killed)).toEqual({ code: 128 + 35, stdout: "", stderr: "" });
  });

  it("requires a terminal for -t", async () => {
    const { code, stderr } = await result(start("its own machine", "-it", "web", "sh"), "exit 3\n");
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining("leave out -t") });
  });

  // This one is last, because it stops a member.
  it("fails if the command's daemon is lost before the command exits", async () => {
    const children = WAYS.map((way) => start(way, "web", "sh", "-c", "echo ready; exec sleep 100"));
    await Promise.all(children.map((child) => once(child.stdout as Readable, "data")));
    const results = Promise.all(children.map((child) => result(child)));
    await host.kill();
    const failure = { code: 1, stdout: "", stderr: expect.stringContaining("connection") };
    expect(await results).toEqual([failure, failure]);
  });
});

/** Whether a process of this command line is there. */
async function isRunning(command: string): Promise<boolean> {
  return new Promise((resolve) => {
    execFile("pgrep", ["-fx", command], (error) => resolve(error === null));
  });
}

/** A terminal to run flotilla in, and what it shows. */
interface Screen {
  readonly terminal: PseudoTerminal;
  readonly text: string;
  shows(text: string): Promise<void>;
  run(env: Record<string, string>, ...args: string[]): Promise<number | null>;
}

async function openScreen(): Promise<Screen> {
  const terminal = await openPseudoTerminal({ rows: 30, columns: 90 });
  onTestFinished(() => terminal[Symbol.dispose]());
  let text = "";
  terminal.output.on("data", (piece: Buffer) => (text += piece));
  return {
    terminal,
    get text() {
      return text;
    },
    async shows(wanted) {
      await waitFor(`"${wanted}" in ${JSON.stringify(text)}`, () => text.includes(wanted));
    },
    async run(env, ...args) {
      const fd = openSync(terminal.path, constants.O_RDWR | constants.O_NOCTTY);
      const child = spawn("setsid", ["--ctty", "--wait", process.execPath, FLOTILLA, ...args], {
        env: { ...process.env, ...env },
        stdio: [fd, fd, fd],
      });
      closeSync(fd);
      onTestFinished(() => void child.kill("SIGKILL"));
      const [code] = (await once(child, "exit")) as [number | null];
      return code;
    },
  };
}
