import { expect, it } from "vitest";
import { createProjects } from "./model.js";

/** A volume with the rows 1 to 4, which a container on n1 wrote at those seconds. */
function written() {
  const [volume] = createProjects()[0].services[0].volumes;
  volume.rows = [1, 2, 3, 4].map((n) => ({
    text: `<shop-plain:${n}>`,
    machine: "n1",
    writerSince: 0,
    sentAt: n * 1_000,
    acknowledgedAt: n * 1_000 + 10,
  }));
  return volume;
}
const content = (...rows: number[]) => rows.map((n) => `<shop-plain:${n}>`).join(" ");
const failover = {
  at: 9_000,
  from: "n1",
  to: "n2",
  snapshotAt: 1_500,
  lossMs: 2_000,
  manual: false,
};

it("finds missing and foreign rows", () => {
  expect(written().check(content(1, 2, 3, 4, 5), 9_000, [])).toEqual([]);
  expect(written().check(`${content(1, 2, 4)} <shop_db-dump:3>`, 9_000, [])).toEqual([
    "shop_db_data lacks acknowledged rows: <shop-plain:3>",
    "shop_db_data has rows of another service: <shop_db-dump:3>",
  ]);
});

it("excuses only the rows that a failover declares lost", () => {
  expect(written().check("", 9_000, [failover])).toEqual([
    "shop_db_data lacks acknowledged rows: <shop-plain:1> <shop-plain:4>",
  ]);
  expect(written().check(content(1, 4), 9_000, [{ ...failover, from: "n3" }])).toHaveLength(1);
});

it("requires a restore to bring back its copy, and nothing later", () => {
  const volume = written();
  volume.replace(5_000, { rows: volume.rows.slice(0, 2), endedAt: 3_500 });
  expect(volume.check(content(1, 3, 4), 9_000, [])).toEqual([
    "shop_db_data lacks acknowledged rows: <shop-plain:2>",
    "shop_db_data has rows from after the restored copy: <shop-plain:4>",
  ]);
});
