import { expect, it } from "vitest";
import { RunOutput } from "./run-output.js";

const piece = (data: string) => ({ type: "data", stream: "stdout", data });

it("continues after the pieces that a client has received, also if the old connection hangs", async () => {
  const output = new RunOutput();
  const hanging = Promise.withResolvers<void>();
  const hangs = ({ data }) => (data === "c" ? new Promise(() => hanging.resolve()) : undefined);
  void output.read(0, hangs, undefined);
  for (const data of ["a", "b"]) await output.write(piece(data));
  const blocked = output.write(piece("c"));
  await hanging.promise;

  const received = [];
  const reading = output.read(1, ({ data }) => void received.push(data), undefined);
  await blocked;
  await output.write(piece("d"));
  output.close();
  await reading;
  expect(received).toEqual(["b", "c", "d"]);
});

it("refuses to continue with a gap", async () => {
  const output = new RunOutput();
  const first = output.read(0, () => {}, undefined);
  for (let count = 0; count < 10; count++) await output.write(piece("x".repeat(1024 * 1024)));
  output.close();
  await first;
  await expect(output.read(0, () => {}, undefined)).rejects.toThrow("output was lost");
});
