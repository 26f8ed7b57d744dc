import { createCipheriv, createHash } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { expect, it, onTestFinished } from "vitest";
import { FlotillaCluster } from "../../src/index.js";
import { temporaryDirectory, untilFinished } from "../support.js";
import { canRunImages } from "./support.js";

const MIB = 2 ** 20;
const FILES = 2_048;

/** A tar of incompressible files of 1 MiB. It is the same every time, so it need not be stored. */
function* tar(): Generator<Buffer> {
  const noise = createCipheriv("aes-128-ctr", Buffer.alloc(16), Buffer.alloc(16));
  for (let i = 0; i < FILES; i++) {
    const header = Buffer.alloc(512);
    header.write(`file-${i}`);
    const octal = (value: number, digits: number) => `${value.toString(8).padStart(digits, "0")}\0`;
    const fields = [octal(0o644, 7), octal(0, 7), octal(0, 7), octal(MIB, 11), octal(0, 11)];
    header.write(`${fields.join("")}${" ".repeat(8)}0`, 100);
    header.write("ustar\x0000", 257);
    const checksum = header.reduce((sum, byte) => sum + byte, 0);
    header.write(octal(checksum, 6), 148);
    yield Buffer.concat([header, noise.update(Buffer.alloc(MIB))]);
  }
  yield Buffer.alloc(1_024);
}

const layer = () => Readable.from(tar()).pipe(createGzip({ level: 0, chunkSize: MIB }));

async function describe(chunks: Iterable<Buffer> | AsyncIterable<Buffer>) {
  const hash = createHash("sha256");
  let size = 0;
  for await (const chunk of chunks) {
    hash.update(chunk);
    size += chunk.length;
  }
  return { digest: `sha256:${hash.digest("hex")}`, size };
}

/** Serves one image, whatever its name, and returns the host. */
async function serveImage(architecture: string): Promise<string> {
  const oci = "application/vnd.oci.image";
  const rootfs = { type: "layers", diff_ids: [(await describe(tar())).digest] };
  const config = Buffer.from(JSON.stringify({ os: "linux", architecture, rootfs }));
  const manifest = {
    schemaVersion: 2,
    mediaType: `${oci}.manifest.v1+json`,
    config: { mediaType: `${oci}.config.v1+json`, ...(await describe([config])) },
    layers: [{ mediaType: `${oci}.layer.v1.tar+gzip`, ...(await describe(layer())) }],
  };
  const server = createServer(({ url = "" }, response) => {
    if (url.includes("/manifests/")) {
      response.writeHead(200, { "content-type": manifest.mediaType }).end(JSON.stringify(manifest));
    } else if (url.endsWith(manifest.config.digest)) response.end(config);
    else pipeline(layer(), response).catch(() => undefined);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** The peak resident memory of a daemon and its image service, in MiB, without Node's shared code. */
function peakMemory(pid: number): { daemon: number; service: number } {
  const read = (path: string) => readFileSync(`/proc/${path}`, "utf8");
  const peak = (id: string | number) => {
    const kib = (field: string) => Number(read(`${id}/status`).match(`${field}:\\s*(\\d+)`)?.[1]);
    return Math.round((kib("VmHWM") - kib("RssFile")) / 1_024);
  };
  const children = read(`${pid}/task/${pid}/children`).match(/\d+/g) ?? [];
  const service = children.find((id) => read(`${id}/cmdline`).includes("image-service"));
  return { daemon: peak(pid), service: service === undefined ? 0 : peak(service) };
}

// npm run large-pull -w @flotilla/harness. It needs 8 GiB in the temporary directory.
it.runIf(canRunImages)(
  "loses no lease while a 2 GiB image is pulled and copied to a second machine",
  async () => {
    const host = await serveImage(process.arch === "x64" ? "amd64" : process.arch);
    const cluster = untilFinished(await FlotillaCluster.start({ directory: temporaryDirectory() }));
    const memory = () => cluster.members.map(({ process }) => peakMemory(process.pid));
    const before = memory();
    const startedAt = performance.now();

    const [image] = await cluster.other().api.images.pull({ reference: `${host}/large` });

    const seconds = Math.round((performance.now() - startedAt) / 1_000);
    console.log(JSON.stringify({ seconds, peakMiB: { before, after: memory() } }));
    expect(image?.size).toBeGreaterThan(FILES * MIB);
    expect(image?.machines).toHaveLength(2);
    for (const { process } of cluster.members) {
      expect(process.output().match(/"msg":"registered"/g)).toHaveLength(1);
    }
  },
  1_800_000,
);
