import { type ChildProcess, execFile } from "node:child_process";
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { checkContainerSupport } from "@flotilla/container";
import { FLOTILLA, freePorts, RealProcess, waitFor } from "../../src/index.js";
import { has } from "../support.js";

const BUSYBOX = "/bin/busybox";
const REGISTRY = "/usr/bin/docker-registry";
const HTPASSWD = "ada:$2y$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW\n";

export const canRunImages =
  (await checkContainerSupport()).available && has(BUSYBOX) && has(REGISTRY);
if (!canRunImages) console.warn("skipped: needs root, crun, busybox-static and docker-registry");

/** Writes files into a new directory below `parent`. */
export function writeFiles(parent: string, files: Record<string, string>): string {
  const directory = mkdtempSync(join(parent, "files-"));
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), content);
  }
  return directory;
}

/** A build context for an image of busybox alone. */
export function busyboxContext(parent: string): string {
  const directory = writeFiles(parent, {
    Dockerfile: [
      "FROM scratch",
      "COPY busybox /bin/busybox",
      // Some clusters run in this machine's own network namespace, which a build must not change.
      'RUN --network=none ["/bin/busybox", "--install", "-s", "/bin"]',
      "RUN --network=none mkdir -p /etc/old && echo kept > /etc/motd",
    ].join("\n"),
  });
  copyFileSync(BUSYBOX, join(directory, "busybox"));
  return directory;
}

export interface CommandOptions {
  readonly input?: string | Buffer;
  readonly env?: Record<string, string>;
  readonly onSpawn?: (child: ChildProcess) => void;
}

/** Runs `flotilla`. `bytes` is its standard output, undecoded. */
export function flotillaAt(endpoint: string, args: string[], options: CommandOptions = {}) {
  return new Promise<{ code: number; stdout: string; stderr: string; bytes: Buffer }>((resolve) => {
    const env = { ...process.env, FLOTILLA_ENDPOINT: endpoint, ...options.env };
    const settings = { env, encoding: "buffer", maxBuffer: 2 ** 26 } as const;
    const child = execFile(process.execPath, [FLOTILLA, ...args], settings, (_, bytes, stderr) =>
      resolve({ code: child.exitCode ?? -1, stdout: `${bytes}`, stderr: `${stderr}`, bytes }),
    );
    child.stdin?.on("error", () => undefined).end(options.input);
    options.onSpawn?.(child);
  });
}

/** Starts Debian's registry on loopback. Its only user is `login`. */
export async function startRegistry(parent: string) {
  const host = `127.0.0.1:${(await freePorts(1))[0]}`;
  const login = { username: "ada", password: "secret" };
  const auth = Buffer.from(`${login.username}:${login.password}`).toString("base64");
  const directory = writeFiles(parent, {
    htpasswd: HTPASSWD,
    "config.json": JSON.stringify({ auths: { [host]: { auth } } }),
  });
  const settings = {
    version: "0.1",
    storage: { filesystem: { rootdirectory: directory } },
    http: { addr: host },
    auth: { htpasswd: { realm: "test", path: join(directory, "htpasswd") } },
  };
  writeFileSync(join(directory, "registry.yml"), JSON.stringify(settings));
  const args = ["serve", join(directory, "registry.yml")];
  const server = new RealProcess({ command: REGISTRY, args, log: join(directory, "log") });
  await waitFor("the registry", async () => (await fetch(`http://${host}/`)).ok);
  return {
    host,
    login,
    /** A DOCKER_CONFIG directory with that login. */
    dockerConfig: directory,
    deleteBlob(digest: string): void {
      const hex = digest.slice("sha256:".length);
      rmSync(join(directory, "docker/registry/v2/blobs/sha256", hex.slice(0, 2), hex, "data"));
    },
    stop: () => server.kill(),
  };
}
