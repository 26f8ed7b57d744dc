import type { StoreMember } from "@flotilla/kv";
import { pino } from "pino";
import { expect, it } from "vitest";
import { FullDisk } from "./full-disk.js";

it("tolerates a full disk while the member keeps up, and logs when it fills and recovers", async () => {
  const logged: string[] = [];
  const log = pino({ base: null }, { write: (line) => void logged.push(JSON.parse(line).msg) });
  let [diskFull, isStuck] = [false, true];
  const get = async (): Promise<null> => {
    if (isStuck) throw new Error("timed out");
    return null;
  };
  const member = { status: () => ({ diskFull }), local: { get } } as unknown as StoreMember;
  const disk = new FullDisk({ member, directory: "/store", log });
  const follows = (): Promise<void> => disk.follows(AbortSignal.timeout(1_000));
  await follows();
  diskFull = true;
  await expect(follows()).rejects.toThrow("no space left for the store's log in /store");
  isStuck = false;
  for (let beat = 0; beat < 2; beat++) await follows();
  diskFull = false;
  await follows();
  expect(logged).toEqual([
    expect.stringContaining("the disk is full"),
    expect.stringContaining("has free space"),
  ]);
});
