import { expect, it } from "vitest";
import { StoredFiles } from "./stored-files.js";

const file = { kind: "secret", name: "compose.shop.env", value: Buffer.from("A=1") };

it.each([
  ["a unit", { units: ["shop-web@.service"] }, []],
  ["a revision", { units: [], retained: true }, []],
  ["nothing", { units: [] }, ["compose.shop.key", file.name]],
])(
  "stores an existing file again only if the sweep may take it: used by %s",
  async (_, use, sent) => {
    const lists = {
      secret: [{ name: file.name, ...use }],
      config: [{ name: "compose.shop.key", units: [] }],
    };
    const names = [];
    const secrets = {
      list: async (kind) => lists[kind],
      readConfig: async () => Buffer.from("key"),
      set: async (_kind, name) => names.push(name),
    };

    const stored = await StoredFiles.open({ secrets }, "shop");
    expect(stored.keepsAll([file])).toBe(sent.length === 0);
    await stored.store([file]);
    expect(names).toEqual(sent);
  },
);
