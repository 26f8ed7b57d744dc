import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { conformanceFolder } from "@flotilla/test-support/conformance";
import { expect, it } from "vitest";
import { convertProject, type LocalFiles } from "../../src/convert/index.js";
import { loadProject } from "../../src/index.js";

const SAMPLES = conformanceFolder("compose");

/** The samples come without their other files. A name with an extension stands for a file. */
const files: LocalFiles = {
  inspect: async (path) => ({
    kind: /\.\w+$/.test(path) ? "file" : "directory",
    size: 1,
    executable: false,
    entries: ["file"],
  }),
  read: async () => Buffer.from("x"),
  pack: async () => Buffer.from("x"),
};

it.runIf(existsSync(SAMPLES))("converts all samples but those for Wasm", async () => {
  const names = readdirSync(SAMPLES).filter((name) => /^[a-z]/.test(name));
  const refused = {};
  for (const name of names) {
    const project = await loadProject({
      cwd: join(SAMPLES, name),
      environment: { HOME: "/home/a" },
    });
    await convertProject(project, { files }).catch(({ message, details }) => {
      const keys = [message, ...details].join().matchAll(/ya?ml:\d+: [^:]*\.([^.:]+):/g);
      refused[name] = [...new Set([...keys].map(([, key]) => key))].sort();
    });
  }
  expect(names).toHaveLength(39);
  expect(refused).toEqual({
    "wasmedge-kafka-mysql": ["platform", "runtime"],
    "wasmedge-mysql-nginx": ["platform", "runtime"],
  });
});
