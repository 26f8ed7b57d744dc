import { existsSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { acquireHost } from "./availability.js";

it.runIf(existsSync("/bin/busybox"))("refuses BusyBox's ip", async () => {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-busybox-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const name of ["ip", "nft", "nsenter"]) symlinkSync("/bin/busybox", join(directory, name));
  vi.stubEnv("PATH", directory);
  // The address would be refused next, so the host is never acquired.
  await expect(acquireHost({ "public-ip": "::1" })).rejects.toThrow("is not iproute2's");
});
