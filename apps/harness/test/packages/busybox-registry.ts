import { copyFile, mkdir, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { openImageStore } from "@flotilla/image";
import { packPath } from "@flotilla/image/build/context";
import { createRegistryClient } from "@flotilla/image/registry";
import { freePorts, waitFor } from "@flotilla/test-support";
import { onTestFinished } from "vitest";
import { RealProcess } from "../../src/index.js";
import { temporaryDirectory } from "../support.js";

/** Starts a registry that needs no login, pushes this machine's busybox for two platforms, and returns its name. */
export async function serveBusybox(repository = "busybox"): Promise<string> {
  const directory = temporaryDirectory();
  const host = `127.0.0.1:${(await freePorts(1))[0]}`;
  const storage = { filesystem: { rootdirectory: directory } };
  const settings = join(directory, "registry.yml");
  await writeFile(settings, JSON.stringify({ version: "0.1", storage, http: { addr: host } }));
  const log = join(directory, "log");
  const server = new RealProcess({ command: "docker-registry", args: ["serve", settings], log });
  onTestFinished(() => server.kill());
  await waitFor("the registry", async () => (await fetch(`http://${host}/v2/`)).ok);

  const bin = join(directory, "bin");
  await mkdir(bin);
  await copyFile("/bin/busybox", join(bin, "busybox"));
  for (const name of ["sh", "mkdir", "httpd"]) await symlink("busybox", join(bin, name));
  await using store = await openImageStore({ directory: join(directory, "images") });
  await using registry = createRegistryClient();
  const layer = await store.createLayer(packPath(bin, { name: "bin", reproducible: true }));
  const digests: string[] = [];
  for (const architecture of ["amd64", "arm64"]) {
    const platform = { os: "linux", architecture };
    digests.push((await store.createImage({ layers: [layer], platform })).digest);
  }
  await store.pushIndex(digests, registry.repository(`${host}/${repository}`), { tag: "1" });
  return `${host}/${repository}:1`;
}
