import { createHash } from "node:crypto";
import { buffer } from "node:stream/consumers";
import { createTransport, proxyFromEnvironment } from "@flotilla/image/registry";
import { messageOf } from "@flotilla/internal";
import { NODE_MAJOR } from "@flotilla/internal/node-version";
import { CliError } from "../errors.js";

const DOWNLOAD_MS = 600_000;
const REDIRECTS_MAX = 5;
const HINT = "give --node-mirror URL, or an --archive that includes Node";

/** Downloads Node's .tar.gz for Linux, and verifies it against the published checksums. */
export async function downloadNode(mirror: string, architecture: string): Promise<Buffer> {
  const base = mirror.replace(/\/+$/, "");
  const list = `${base}/latest-v${NODE_MAJOR}.x/SHASUMS256.txt`;
  const entries = (await download(list))
    .toString()
    .matchAll(/^([\da-f]{64}) +(node-(v[\d.]+)-linux-(\w+)\.tar\.gz)$/gm);
  const [, sha256, name, version] = [...entries].find((entry) => entry[4] === architecture) ?? [];
  if (name === undefined) {
    throw new CliError(`${list} lists no Node for linux-${architecture}`, { hint: HINT });
  }
  const url = `${base}/${version}/${name}`;
  const archive = await download(url);
  if (createHash("sha256").update(archive).digest("hex") === sha256) return archive;
  throw new CliError(`${url} does not match its checksum`, { hint: `try again, or ${HINT}` });
}

/** Node's `fetch` ignores HTTPS_PROXY. */
async function download(url: string): Promise<Buffer> {
  const transport = createTransport({ proxy: proxyFromEnvironment(process.env) });
  const request = { method: "GET", headers: {}, signal: AbortSignal.timeout(DOWNLOAD_MS) };
  try {
    for (let next = new URL(url), redirects = 0; ; redirects++) {
      const { status, headers, body } = await transport.request({ ...request, url: next });
      if (status === 200) return await buffer(body);
      body.destroy();
      const { location } = headers;
      if (!location || redirects === REDIRECTS_MAX) throw new Error(`HTTP status ${status}`);
      next = new URL(location, next);
    }
  } catch (cause) {
    const reason = messageOf((cause as Error).cause ?? cause);
    throw new CliError(`cannot download ${url}: ${reason}`, { hint: HINT, cause });
  } finally {
    await transport.close();
  }
}
