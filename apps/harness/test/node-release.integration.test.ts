import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { HttpResponse, http } from "msw";
import { setupServer } from "msw/node";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { chooseNode } from "../../../scripts/package/node-release.mjs";
import { writeFiles } from "./images/support.js";

const NAME = "node-v26.3.1-linux-arm64";
const RUNNING = { platform: "linux", arch: "arm64", version: "v26.1.0", execPath: "/running" };

const root = mkdtempSync(join(tmpdir(), "flotilla-node-"));
const tree = writeFiles(root, { [`${NAME}/bin/node`]: "binary", [`${NAME}/LICENSE`]: "MIT" });
const tarball = execFileSync("tar", ["-cz", "-C", tree, NAME]);
const checksums = `${"0".repeat(64)}  ${NAME}.tar.xz
${"1".repeat(64)}  node-v26.3.1-linux-x64.tar.gz
${createHash("sha256").update(tarball).digest("hex")}  ${NAME}.tar.gz
`;

// The last handler answers every other request, so that none leaves the process.
const server = setupServer(http.all("*", () => HttpResponse.error()));
beforeAll(() => server.listen({ onUnhandledFrame: "error" }));
afterAll(() => {
  server.close();
  rmSync(root, { recursive: true });
});

function choose(files: { checksums?: string; tarball?: Buffer }, running = RUNNING) {
  const serve = (path, body) =>
    http.get(`https://nodejs.org/dist/${path}`, () =>
      body === undefined ? HttpResponse.error() : new HttpResponse(body),
    );
  server.use(
    serve("latest-v26.x/SHASUMS256.txt", files.checksums),
    serve(`v26.3.1/${NAME}.tar.gz`, files.tarball),
  );
  const [directory, warn] = [mkdtempSync(join(root, "out-")), vi.fn()];
  return { directory, warn, node: chooseNode(directory, "arm64", warn, running) };
}

it("downloads the latest Node 26 with its license", async () => {
  const { node, warn } = choose({ checksums, tarball });
  const { binary, platform } = await node;
  const texts = [binary, join(binary, "../../LICENSE")].map((file) => readFileSync(file, "utf8"));
  expect([platform, ...texts]).toEqual(["linux-arm64", "binary", "MIT"]);
  expect(warn).not.toHaveBeenCalled();
});

it.each([
  [{ checksums, tarball: Buffer.concat([tarball, Buffer.of(0)]) }, "published checksum"],
  [{ checksums: "<html>Sign in</html>", tarball }, "lists no Node 26"],
])("refuses a download that it cannot verify (%#)", async (files, message) => {
  const { node, directory } = choose(files);
  await expect(node).rejects.toThrow(message);
  expect(readdirSync(directory)).toEqual([]);
});

it.each([
  ["v26.1.0", "2029-04-30", false],
  ["v26.1.0", "2029-05-01", true],
  ["v28.1.0", "2029-05-01", false],
])("uses the running Node %s without a network on %s", async (version, day, isEndOfLife) => {
  vi.spyOn(Date, "now").mockReturnValue(Date.parse(day));
  const { node, warn } = choose({}, { ...RUNNING, version });
  expect(await node).toEqual({ binary: "/running" });
  expect(warn.mock.calls[0][0].includes("no more security updates")).toBe(isEndOfLife);
});

it("does not fall back to a Node for another system", async () => {
  const { node } = choose({ checksums }, { ...RUNNING, platform: "darwin" });
  await expect(node).rejects.toThrow("build on linux-arm64");
});
