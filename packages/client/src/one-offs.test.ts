import { importOneOff } from "@flotilla/internal/compose";
import { expect, it } from "vitest";
import { oneOffSection } from "./one-offs.js";

// Stored unit files have these texts.
it.each([
  [{ command: "run" }, ["Description=flotilla run"]],
  [
    { command: "compose", project: "shop", service: "web", hasCopies: true },
    [
      "Description=One-off of Compose service web of project shop",
      "# It writes to copies of local paths",
    ],
  ],
  [{ command: "docker", name: "a.b", isTemporary: false }, ["Description=Docker container a.b"]],
  [
    { command: "docker", name: "a", isTemporary: true },
    ["Description=Docker container a, removed when it stops"],
  ],
])("stores %j", (facts, lines) => {
  expect(oneOffSection(facts)).toEqual(["[Unit]", ...lines]);
  const description = lines[0].slice("Description=".length);
  expect(importOneOff(description, lines.join("\n"))).toEqual(facts);
});

it("finds no facts in another unit", () => {
  expect(importOneOff("Compose service web of project shop")).toBeUndefined();
});
