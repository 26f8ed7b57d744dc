import { expect, it } from "vitest";
import { abandonedPacksIn, damageIn, failuresIn } from "./damage-messages.js";

const BAD = "ciphertext verification failed";
const output = (errors: string[], count = errors.length) =>
  `${errors.map((error) => `ignoring error for ${error}\n`).join("")}Fatal: There were ${count} errors\n`;

it.each([
  BAD,
  `decrypting blob <data/ab95a66b> from f077a1da failed: ${BAD}`,
  `decrypting blob <data/ab95a66b> from pack f077a1da failed: ${BAD}`,
  "read blob <data/ab95a66b> from pack f077a1da: wrong data returned, hash is 0f",
])("finds the end of any name before %s", (cause) => {
  const path = `/data/a: ${BAD}: b\nc`;
  const errors = [`${path}: ${cause}`, `${path}: lchown /x${path}: no such file or directory`];
  expect(failuresIn(output(errors))).toEqual([{ path, kind: "blob" }]);
});

it.each([
  "/data/b: write /x/data/b: no space left on device",
  "/data/b: write /x/data/b: input/output error",
  "/data/b: StreamPack: dial tcp 127.0.0.1:1: connect: connection refused",
  "/data/b: ReadFull(<data/f077a1da0e>): circuit breaker open for file <data/f077a1da0e>",
  "/data/b: lchown /x/data/b: no such file or directory",
])("blames no damage if restic also reports %s", (error) => {
  expect(failuresIn(output([`/data/a: ${BAD}`, error]))).toBeUndefined();
});

it("trusts no run that has stopped early, or has counted other errors", () => {
  expect(failuresIn(`ignoring error for /data/a: ${BAD}\n`)).toBeUndefined();
  expect(failuresIn(output([`/data/a: ${BAD}`], 2))).toBeUndefined();
});

it("takes a download that succeeds later for no lost pack", () => {
  const retry = (pack) => `Load(<data/${pack}>, 4, 0) returned error, retrying after 1s: EOF\n`;
  expect(abandonedPacksIn(retry("aa").repeat(10) + retry("bb").repeat(3))).toEqual(["aa"]);
});

it("takes no pack for lost if the storage could not list them", () => {
  const lost = "pack aa: does not exist\n";
  expect(damageIn(lost).lostPacks).toEqual(["aa"]);
  expect(damageIn(`List(data) returned error, retrying after 1s: EOF\n${lost}`).lostPacks).toEqual(
    [],
  );
});
