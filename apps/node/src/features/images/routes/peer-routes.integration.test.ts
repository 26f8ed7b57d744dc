import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { callAfterDisconnect } from "../../../../test/support/departed-caller.js";
import { imagePeerRoutes } from "./peer-routes.js";

function isOpen(file: string): boolean {
  const { dev, ino } = statSync(file);
  return readdirSync("/dev/fd")
    .map((descriptor) => statSync(`/dev/fd/${descriptor}`, { throwIfNoEntry: false }))
    .some((open) => open?.dev === dev && open.ino === ino);
}

it("closes a blob if the peer has gone before it was opened", async () => {
  const directory = mkdtempSync(join(tmpdir(), "blobs-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const blob = join(directory, "blob");
  writeFileSync(blob, "layer");

  const sending = callAfterDisconnect(
    (router) =>
      imagePeerRoutes(router, { local: { blobPath: () => blob }, access: { check() {} } }),
    "GET /flotilla/v1/local/images/blobs/:digest",
    { digest: `sha256:${"0".repeat(64)}` },
  );
  await expect(sending).rejects.toMatchObject({ code: "ERR_STREAM_UNABLE_TO_PIPE" });
  expect(isOpen(blob)).toBe(false);
});
