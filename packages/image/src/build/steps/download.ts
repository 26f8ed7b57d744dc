import { unescape as unescapeUrl } from "node:querystring";
import { ImageError } from "../../errors.js";
import { isDigest, splitDigest } from "../../oci/digest.js";
import { sendFollowing } from "../../registry/redirects.js";
import { refusal } from "../../registry/response.js";
import { Backoff, throwIfTransient } from "../../registry/retry.js";
import { basicAuthorization } from "../../registry/token.js";
import { quote, syntaxError } from "../dockerfile/errors.js";
import { hashContent } from "../files/content.js";
import { type Entry, ROOT } from "../files/tree.js";
import type { Session } from "../session.js";

/** Returns the URL that a source of ADD names, or undefined for a path. */
export function parseSourceUrl(source: string): URL | undefined {
  if (/^(?:git@|git:\/\/|ssh:\/\/|https?:\/\/.*\.git(?:#|$))/.test(source)) {
    throw new ImageError("unsupported", "Git repositories are not supported as sources", {
      hint: "clone the repository in a RUN step, or add the URL of a tar archive",
    });
  }
  if (!/^https?:\/\//.test(source)) return undefined;
  if (!URL.canParse(source)) throw syntaxError(`invalid URL ${quote(source)}`);
  return new URL(source);
}

/** Downloads a file for ADD, with retries, and verifies `--checksum`. */
export async function download(session: Session, url: URL, checksum: string): Promise<Entry> {
  if (session.options.downloads === false) {
    throw new ImageError("build-failed", "ADD cannot download a URL in this build", {
      hint: "download it in a RUN step",
    });
  }
  if (checksum !== "" && !isDigest(checksum)) {
    throw syntaxError(`invalid checksum ${quote(checksum)}`, "write --checksum=sha256:HEX");
  }
  const { signal } = session.options;
  // The query and the user information may hold secrets, so errors omit them.
  const operation = `download ${url.origin}${url.pathname}`;
  const value = basicAuthorization(unescapeUrl(url.username), unescapeUrl(url.password));
  const policy = {
    allowsPlainHttp: () => url.protocol === "http:" || checksum !== "",
    authorization: url.username || url.password ? { origin: url.origin, value } : undefined,
  };
  const file = await new Backoff(operation, {}, signal).run(async (): Promise<Entry> => {
    const response = await sendFollowing(session.transport, { url, method: "GET", signal }, policy);
    await throwIfTransient(response);
    if (response.status !== 200) {
      throw new ImageError("build-failed", (await refusal(response, operation)).message);
    }
    const mtime = Math.floor(Date.parse(response.headers["last-modified"] ?? "") / 1000) || 0;
    return {
      type: "file",
      mode: 0o600,
      ...ROOT,
      mtime,
      ...(await session.spool.add(response.body)),
    };
  });
  if (checksum === "") return file;
  const { algorithm } = splitDigest(checksum);
  const actual = `${algorithm}:${await hashContent(file, algorithm, session.pacer)}`;
  if (actual === checksum) return file;
  throw new ImageError(
    "digest-mismatch",
    `cannot ${operation}: its checksum is ${actual}, not ${checksum}`,
  );
}
