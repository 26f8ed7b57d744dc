import { expect, it } from "vitest";
import { differencesOf } from "./observe/facts.js";
import { sinceMove } from "./since-move.js";

/** A container that has started these versions, and still runs. */
function running(versions: number[], id = "kept") {
  const log = versions.map((version) => `version ${version} starts\n`).join("");
  const socket = { "socket state": "running", "socket ID": id, "socket log": log };
  return { web: { ...socket, process: "running", container: id, starts: versions.join(" ") } };
}

function stopped(state: string, log: string, code?: string, id = "kept") {
  const aspects = { "socket state": state, "socket ID": id, "socket log": log };
  return { web: code === undefined ? aspects : { ...aspects, "socket exit code": code } };
}

const aspectsOf = (stayed, moved) =>
  differencesOf(sinceMove(stayed), sinceMove(moved)).map(({ aspect }) => aspect);

it("accepts a new container at the move, if it runs the same version", () => {
  expect(aspectsOf([running([1, 1])], [running([1], "new")])).toEqual([]);
  expect(aspectsOf([running([1, 1])], [running([2], "new")])).toEqual(["socket log", "starts"]);
});

it("counts the starts and replacements after the move", () => {
  const stayed = [running([1, 1]), running([1, 1, 1])];
  const moved = running([1], "new");
  expect(aspectsOf(stayed, [moved, running([1, 1])])).toEqual([]);
  expect(aspectsOf(stayed, [moved, running([1])])).toEqual(["socket log", "starts"]);
  expect(aspectsOf(stayed, [moved, running([1], "new")])).toContain("container");
});

it("ignores only an exit from before the move", () => {
  const log = "version 1 starts\n";
  const exited = stopped("exited", log, "3");
  const created = stopped("created", "", undefined, "new");
  expect(aspectsOf([exited], [created])).toEqual([]);
  expect(aspectsOf([exited], [running([1], "new")])).toContain("process");

  const stayed = [running([1]), exited];
  expect(aspectsOf(stayed, [running([1]), stopped("exited", log, "0")])).toEqual([
    "socket exit code",
  ]);
});
