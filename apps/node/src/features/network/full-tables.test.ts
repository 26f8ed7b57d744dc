import { expect, it } from "vitest";
import { FullTables, neighbourDrops } from "./full-tables.js";

it("reports the packets that found the connection table full, but not lost races", async () => {
  const line = (failed: number, drop: number) =>
    `cpu=0 \tfound=0 invalid=9 insert=0 insert_failed=${failed} drop=${drop} early_drop=50 error=0\n`;
  let stats = line(2, 5) + line(1, 1);
  const tables = new FullTables(async () => stats);
  const findings = async () => (await tables.findings("n1")).filter((f) => f.key === "conntrack");
  expect(await findings()).toEqual([]);
  stats = line(2, 12) + line(1, 8);
  expect(await findings()).toMatchObject([
    { code: "network-table-full", what: expect.stringContaining("dropped 14 packets") },
  ]);
});

it("sums the overflows of the neighbour table", () => {
  const stats =
    "entries  allocs   table_fulls\n00000009 000000ff 00000010\n00000009 00000001 00000001\n";
  expect(neighbourDrops(stats)).toBe(17);
});
