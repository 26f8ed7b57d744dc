import { expect, it } from "vitest";
import { coveringMount, sourceOfMount } from "./mounts.js";

const HOST = [
  { device: "8:1", root: "/", point: "/" },
  { device: "8:2", root: "/@home", point: "/home" },
  { device: "8:2", root: "/", point: "/mnt/all" },
];

it.each([
  ["is where it was", "8:2", "/@home/a/data", undefined],
  ["was renamed", "8:2", "/@home/b/data", "/home/b/data"],
  ["was deleted", "8:2", "/@home/a/data//deleted", undefined],
  ["is on a file system that the host has unmounted", "8:3", "/data", undefined],
])("finds a mount's directory that %s", (_, device, root, expected) => {
  const container = [{ device, root, point: "/data" }];
  expect(sourceOfMount(container, "/data", HOST, "/home/a/data")).toBe(expected);
});

it.each([
  ["the system disk's folder", { device: "8:1", root: "/home/a" }, "/home"],
  ["the disk's folder", { device: "8:2", root: "/@home/a" }, undefined],
  ["a deleted folder", { device: "8:1", root: "/home/a//deleted" }, undefined],
  ["an earlier mount of a pool", { device: "0:50", root: "/a" }, undefined],
])("finds the mount that covers %s", (_, mount, expected) => {
  // A mount that was prepared before the container's root is listed before it.
  const container = [
    { ...mount, point: "/data" },
    { device: "0:40", root: "/", point: "/" },
  ];
  expect(coveringMount(container, "/data", HOST, "/home/a")).toBe(expected);
});

it("finds no covered folder for a process that has the host's mounts", () => {
  const host = [...HOST, { device: "8:1", root: "/home/a", point: "/data" }];
  expect(coveringMount(host, "/data", host, "/home/a")).toBeUndefined();
});
