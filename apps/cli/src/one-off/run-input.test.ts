import { Readable } from "node:stream";
import { expect, it, vi } from "vitest";
import { RunInput } from "./run-input.js";

it("sends the input that has not arrived again, and no other", async () => {
  const source = new Readable({ objectMode: true, read() {} });
  const type = (text: string) => source.push({ type: "input", data: btoa(text) });
  const requests: string[][] = [];
  async function input(_unit, pieces) {
    const sent = [];
    requests.push(sent);
    for await (const { data } of pieces) sent.push(atob(data));
    sent.push("end");
  }
  const onError = vi.fn();
  using run = new RunInput({ containers: { input } }, source, onError);

  run.send("job.service", 0);
  for (const text of ["one", "two"]) type(text);
  await vi.waitUntil(() => requests[0].length === 2);
  run.send("job.service", "one".length);
  type("three");
  source.push(null);
  await vi.waitUntil(() => requests[1].includes("end"));
  expect(requests).toEqual([
    ["one", "two"],
    ["two", "three", "end"],
  ]);
  expect(onError).not.toHaveBeenCalled();
});
