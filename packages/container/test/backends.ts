import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { engineKinds, TestEngine, type TestHost, TestNetwork } from "@flotilla/test-support";
import { afterAll, beforeAll } from "vitest";
import { openDockerEngine, type RuntimeOptions } from "../src/index.js";
import { IMAGE_RUNTIMES, observeImage } from "./images.js";

export const OWNER = "test0owner";

/** crun, runc, and the engines that can be started here. */
export const BACKENDS: string[] = IMAGE_RUNTIMES.length
  ? [...IMAGE_RUNTIMES, ...engineKinds()]
  : [];

const LAYER = `umask 022; chmod 755 .; mkdir bin etc data; cp /bin/busybox bin
for name in $(bin/busybox --list); do [ -e bin/$name ] || ln -s busybox bin/$name; done
printf 'root:x:0:0::/:/bin/sh\\nweb:x:1234:1235::/data:/bin/sh\\n' >etc/passwd
printf 'root:x:0:\\nweb:x:1235:\\nextra:x:1240:web\\n' >etc/group
echo seed >data/f; chown -R 1234:1235 data`;

const digestOf = (data: Buffer | string) =>
  `sha256:${createHash("sha256").update(data).digest("hex")}`;

/** Writes the layer as an archive in the format of `docker save`. */
function archiveOf(directory: string, tag: string) {
  execFileSync("tar", ["-cf", "layer.tar", "-C", "layer", "."], { cwd: directory });
  const config = JSON.stringify({
    os: "linux",
    architecture: process.arch === "x64" ? "amd64" : process.arch,
    // The adapter must override both.
    config: { Entrypoint: ["false"], Cmd: ["from-the-image"] },
    rootfs: { type: "layers", diff_ids: [digestOf(readFileSync(join(directory, "layer.tar")))] },
  });
  const manifest = [{ Config: "config.json", RepoTags: [tag], Layers: ["layer.tar"] }];
  writeFileSync(join(directory, "config.json"), config);
  writeFileSync(join(directory, "manifest.json"), JSON.stringify(manifest));
  const files = ["manifest.json", "config.json", "layer.tar"];
  const archive = execFileSync("tar", ["-c", ...files], { cwd: directory, maxBuffer: 2 ** 26 });
  return { archive, id: digestOf(config) };
}

/** Provides a backend with a busybox image to the tests of the enclosing suite. */
export function useBackend(name: string) {
  let directory: string;
  let network: TestNetwork | undefined;
  const backend = {
    options: { oci: name } as Partial<RuntimeOptions>,
    image: { digest: digestOf("manifest"), id: "" },
    engine: undefined as unknown as TestEngine,
    host: undefined as unknown as TestHost,
    /** Like `observeImage`, on this backend. */
    async observe(options: Partial<RuntimeOptions> = {}, sandbox = {}) {
      const layers = [join(directory, "layer")];
      const observed = await observeImage(
        { ...backend.options, ...options },
        { layers, ...sandbox },
      );
      if (backend.engine) Object.assign(observed.root, { engineImage: backend.image.id });
      return observed;
    },
  };
  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "flotilla-backend-"));
    execFileSync("sh", ["-ec", `mkdir layer; cd layer; ${LAYER}`], { cwd: directory });
    if (name !== "podman" && name !== "dockerd") return;
    network = await TestNetwork.create();
    backend.host = await network.addHost("engine");
    backend.engine = await TestEngine.start(name, backend.host);
    const dockerEngine = { socket: backend.engine.socket, owner: OWNER };
    backend.options = { dockerEngine };
    const images = await openDockerEngine(dockerEngine);
    const { archive, id } = archiveOf(directory, images.tagOf(backend.image.digest));
    await images.load(Readable.from([archive]), AbortSignal.timeout(120_000));
    backend.image.id = id;
  });
  afterAll(async () => {
    await backend.engine?.[Symbol.asyncDispose]();
    await network?.[Symbol.asyncDispose]();
    rmSync(directory, { recursive: true, force: true });
  });
  return backend;
}
