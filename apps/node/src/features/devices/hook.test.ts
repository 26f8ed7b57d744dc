import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { CdiFiles } from "./cdi-files.js";
import { DeviceHook } from "./hook.js";

const spec = (variable: string, shared: object = {}) =>
  JSON.stringify({
    cdiVersion: "0.5.0",
    kind: "example.com/gpu",
    containerEdits: shared,
    devices: ["0", "1"].map((name) => ({
      name,
      containerEdits: { env: [variable], deviceNodes: [{ path: `/dev/gpu${name}` }] },
    })),
  });

function machine() {
  const root = mkdtempSync(join(tmpdir(), "flotilla-cdi-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const directories = ["etc", "run"].map((name) => join(root, name));
  for (const directory of directories) mkdirSync(directory);
  const hook = new DeviceHook(new CdiFiles([...directories, join(root, "missing")]));
  return {
    write: (path: string, text: string) => writeFileSync(join(root, path), text),
    prepare: (...cdiDevices: string[]) =>
      hook.prepare({ name: "a.service", model: { container: { cdiDevices } } }),
  };
}

it("applies the edits of a file once for all of its devices", async () => {
  const { write, prepare } = machine();
  write("etc/a.json", spec("A=b=c", { hooks: [{ hookName: "createContainer", path: "/hook" }] }));
  expect(await prepare("example.com/gpu=0", "example.com/gpu=1")).toMatchObject({
    environment: { A: "b=c" },
    devices: {
      nodes: [{ source: "/dev/gpu0" }, { source: "/dev/gpu1" }],
      hooks: [{ stage: "createContainer", args: ["/hook"] }],
    },
  });
});

it("prefers the later directory, and notices a new file", async () => {
  const { write, prepare } = machine();
  write("etc/a.json", spec("FROM=etc"));
  expect((await prepare("example.com/gpu=0")).environment).toEqual({ FROM: "etc" });
  write("run/a.yaml", spec("FROM=run"));
  expect((await prepare("example.com/gpu=0")).environment).toEqual({ FROM: "run" });
});

it("skips a file that it cannot use, and names it if a device is missing", async () => {
  const { write, prepare } = machine();
  write("etc/a.json", spec("A=1", { intelRdt: {} }));
  await expect(prepare("example.com/gpu=0")).rejects.toMatchObject({
    hint: expect.stringMatching(/a\.json: containerEdits\.intelRdt: this edit is not supported/),
  });
  write("etc/b.json", spec("B=1"));
  expect((await prepare("example.com/gpu=0")).environment).toEqual({ B: "1" });
});
