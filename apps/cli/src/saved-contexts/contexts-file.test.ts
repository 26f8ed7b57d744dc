import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { contextsPath } from "@flotilla/client/internal/context";
import { expect, it, onTestFinished, vi } from "vitest";
import { storeBundle } from "./context-bundle.js";
import { writeContexts } from "./contexts-file.js";

it("has synced the credentials and their directories once they are saved", () => {
  const home = fs.mkdtempSync(join(tmpdir(), "flotilla-contexts-"));
  const synced = new Set<number>();
  vi.spyOn(fs, "fsyncSync").mockImplementation((fd) => void synced.add(fs.fstatSync(fd).ino));
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
    fs.rmSync(home, { recursive: true });
  });
  const environment = { HOME: home, XDG_CONFIG_HOME: home };
  const bundle = { endpoints: ["https://a:49153"], ca: "ca", certificate: "crt", key: "key" };

  const context = storeBundle(environment, bundle);
  writeContexts(environment, { contexts: { shop: context } });

  const files = [contextsPath(environment), context.caFile, context.certFile, context.keyFile];
  const directories = [home, ...files.map(dirname), dirname(dirname(context.keyFile))];
  const unsynced = [...files, ...directories].filter((path) => !synced.has(fs.statSync(path).ino));
  expect(unsynced).toEqual([]);
  expect(files.map((file) => fs.statSync(file).mode & 0o777)).toEqual(files.map(() => 0o600));
});
