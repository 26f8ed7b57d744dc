// Since version 1.29, crun mounts the source of each bind entry, also if it has the option `remount`.
import { globSync, readFileSync } from "node:fs";
import { readFile, realpath } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { busyboxRoot } from "./containers.js";
import { IMAGE_RUNTIMES, observeImage } from "./images.js";
import { observe, PATH, temporaryDirectory, testRuntime, until } from "./support.js";

// A file without any test fails.
if (IMAGE_RUNTIMES.length === 0) test.skip("no container can be made here", () => {});

/** Returns the mounts of the bundles below a directory that come from a root, or cover one. */
async function mountsOfRoots(directory: string) {
  const files = globSync(join(await realpath(directory), "**/config.json"));
  expect(files).not.toEqual([]);
  const mounts = files.flatMap((file) => JSON.parse(readFileSync(file, "utf8")).mounts);
  const isRoot = (path) => /^[/.]+$/.test(path);
  return mounts.filter(({ source, destination }) => isRoot(source) || isRoot(destination));
}

/** Returns those flags of a process's root that restrict it. */
async function rootFlagsOf(pid: number) {
  const table = (await readFile(`/proc/${pid}/mountinfo`, "utf8")).split("\n");
  const roots = table.map((line) => line.split(" ")).filter((fields) => fields[4] === "/");
  expect(roots).toHaveLength(1);
  return roots[0][5].split(",").filter((flag) => ["ro", "nodev", "noexec"].includes(flag));
}

describe.each(IMAGE_RUNTIMES)("the root of a container on %s", (oci) => {
  // A hook gets the container's state as input. crun 1.8 fails if the hook ends before that is written.
  const hooks = [{ stage: "createRuntime", path: "/bin/cat" }];

  test.each([
    [{ userNamespace: "host", network: "host" }, ["nodev"]],
    [{ userNamespace: "host", privileged: true }, ["nodev"]],
    [{ userNamespace: "host", readOnly: true }, ["ro", "nodev"]],
    [{ userNamespace: "host", readOnly: true, hooks }, ["ro", "nodev"]],
    [{ userNamespace: "private", readOnly: true }, ["ro", "nodev"]],
  ])("is the image, with its flags: %j", async (options, flags) => {
    const { start, directory } = await observeImage({ oci });
    const { pid } = await start(options);
    expect(await mountsOfRoots(join(directory, "bundles"))).toEqual([]);
    expect(await rootFlagsOf(pid)).toEqual(flags);
    expect(await readFile(`/proc/${pid}/root/etc/passwd`, "utf8")).toContain("web:x:1234");
  });

  test("has its flags if the container is only created", async () => {
    const { sandbox, specOf, output } = await observeImage({ oci });
    const options = { userNamespace: "host", readOnly: true, process: { createOnly: true } };
    const created = await sandbox.exec(specOf("echo started", options));
    expect(await created.executed).toBeUndefined();
    expect(await rootFlagsOf(created.pid)).toEqual(["ro", "nodev"]);
    expect(output.stdout).toBe("");
  });

  test("is the unit's root directory, with the flags of its rules", async () => {
    const [directory, rootDirectory] = [await temporaryDirectory(), await busyboxRoot()];
    const runtime = await testRuntime({ oci, directory });
    const { sandbox, output } = await observe(runtime, { rootDirectory });
    const mounts = [
      { kind: "read-only", path: "/" },
      { kind: "not-executable", path: "/" },
      { kind: "executable", path: "/bin" },
    ];
    const { pid } = await sandbox.exec({
      path: "/bin/sh",
      argv: ["sh", "-c", "echo ready; exec sleep 1000"],
      environment: { PATH },
      protection: { mounts },
    });
    await until(() => output.stdout.includes("ready"));
    expect(await mountsOfRoots(join(directory, "oci"))).toEqual([]);
    expect(await rootFlagsOf(pid)).toEqual(expect.arrayContaining(["ro", "noexec"]));
  });
});
