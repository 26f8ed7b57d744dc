import { existsSync, readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { disksOf } from "./block-device.js";

const DEVICES = existsSync("/sys/class/block") ? readdirSync("/sys/class/block") : [];

test.runIf(DEVICES.length > 0)("every block device leads to a disk that has a queue", async () => {
  const paths = DEVICES.map((name) => {
    const number = readFileSync(`/sys/class/block/${name}/dev`, "utf8").trim();
    return `/dev/block/${number}`;
  });
  const disks = await disksOf(paths);
  expect([...disks.keys()]).toEqual(paths);
  for (const disk of disks.values()) expect(existsSync(`/sys/dev/block/${disk}/queue`)).toBe(true);
});

test("a missing path or one without a block device has no disk", async () => {
  expect(await disksOf(["/dev/null", "/dev/not-there", "/proc"])).toEqual(new Map());
});
