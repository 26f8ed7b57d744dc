import { mkdirSync } from "node:fs";
import { expect } from "vitest";
import type { ImageStore } from "../../src/index.js";
import { describeTree, describeXattrs, mountOverlay, run } from "./host.js";

/** Compares our mounted image with umoci's unpacked one, and returns the number of entries. */
export async function expectSameAsUmoci(store: ImageStore, image: string, scratch: string) {
  mkdirSync(`${scratch}/layout`, { recursive: true });
  await store.saveToFile([{ image, tags: ["latest"] }], `${scratch}/image.tar`);
  await run("tar", ["-xf", "image.tar", "-C", "layout"], scratch);
  await run("umoci", ["raw", "unpack", "--image", "layout:latest", "theirs"], scratch);
  await using ours = await mountOverlay((await store.unpack(image)).lowerDirectories, scratch);
  const tree = describeTree(ours.path);
  expect(tree).toEqual(describeTree(`${scratch}/theirs`));
  const xattrs = await describeXattrs(ours.path);
  expect(xattrs).toEqual(await describeXattrs(`${scratch}/theirs`));
  return { entries: Object.keys(tree).length, xattrs };
}
