import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { localFiles } from "../../src/mounts/local-files.js";
import { convert, web } from "./support.js";

/** Returns a checkout, and a function that converts it after the given earlier result. */
function checkout(mount) {
  const cwd = mkdtempSync(join(tmpdir(), "flotilla-missing-upload-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const up = async (earlier?) => {
    const deployed = new Map(earlier ? [[earlier.unit, earlier.content]] : []);
    const options = { cwd, files: localFiles, deployed };
    return (await convert(web(`volumes: ['./site:${mount}']`), {}, options)).of("web");
  };
  return { site: join(cwd, "site"), up };
}

it.each([
  ["a directory", "/site:ro", "index.html"],
  ["a writable directory", "/site", "index.html"],
  ["a file", "/site:ro", ""],
])("does not empty the upload of %s that a checkout lacks", async (_, mount, file) => {
  const { site, up } = checkout(mount);
  if (file) mkdirSync(site);
  writeFileSync(join(site, file), "hello");
  const deployed = await up();

  rmSync(site, { recursive: true });
  await expect(up(deployed)).rejects.toThrow(/:4: .*site does not exist, but the service has/);
  mkdirSync(site);
  expect((await up(deployed)).content).not.toBe(deployed.content);
});

it("keeps deploying a directory that has always been missing", async () => {
  const { up } = checkout("/site:ro");
  const deployed = await up();
  expect((await up(deployed)).content).toBe(deployed.content);
});
