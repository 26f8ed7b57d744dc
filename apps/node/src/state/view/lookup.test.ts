import { expect, it } from "vitest";
import { digestOf, startImageState } from "../../../test/support/image-state.js";
import { claimsOn } from "../data/claims.js";

async function start() {
  const state = await startImageState("m1");
  const { store, keys, view } = state;
  const write = async (kind, name: string, text: string) =>
    view.reaches((await store.put(keys.of(kind, name), text)).revision);
  return { ...state, write };
}

it("tells an unreadable record from an absent one, with a condition that follows the store", async () => {
  const { store, view, write } = await start();
  const holds = async ({ unchanged }) =>
    (await store.txn({ compare: [unchanged], success: [] })).succeeded;
  const values = [
    ["{", "unreadable"],
    ['{"state":"launched"}', "present"],
    ['{"state":"launched","format":99}', "unreadable"],
  ];

  let found = view.lookup("desired", "a.service");
  expect(found.type).toBe("absent");
  for (const [text, type] of values) {
    expect(await holds(found)).toBe(true);
    await write("desired", "a.service", text);
    expect(await holds(found)).toBe(false);
    found = view.lookup("desired", "a.service");
    expect(found.type).toBe(type);
    expect(view.isAbsent("desired", "a.service")).toBe(false);
    expect(view.canReadAll()).toBe(type === "present");
    expect(view.canReadAll("unit")).toBe(true);
  }
});

it("lets an unreadable unit claim whatever a unit can name", async () => {
  const { view, write, writer } = await start();
  await write("unit", "db.service", "{");
  for (const resource of ["volume:data", "secret:key", "config:ini", `image:${digestOf("1")}`]) {
    expect(claimsOn(view, resource)).toMatchObject([{ what: expect.stringMatching(/db.service/) }]);
  }
  expect(claimsOn(view, "machine:m1")).toEqual([]);
  await expect(writer.prune(true)).rejects.toThrow("cannot read the record units/db.service");
});
