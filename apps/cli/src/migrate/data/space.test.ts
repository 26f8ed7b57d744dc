import { tmpdir } from "node:os";
import { expect, it } from "vitest";
import { planSpace, RESERVE_BYTES } from "./space.js";

it.each([
  ["containerd's store", { dockerId: "a", bytes: 64 }, [150, 0, 45], 259],
  ["the classic store", { dockerId: "a", bytes: 195 }, [150, 0, 45], 390],
  ["a store that has not unpacked it", { dockerId: "a", bytes: 64 }, [0], 128],
  ["an earlier entry", { dockerId: "a", bytes: 0 }, [150], 0],
  ["Flotilla", { bytes: 64 }, [], 256],
])("counts the archive and the layers of an image of %s", async (_, image, layers, expected) => {
  const sides = {
    api: { volumes: { importDirectory: async () => ({ volumes: tmpdir() }) } },
    docker: {
      info: async () => ({ DockerRootDir: tmpdir() }),
      json: async () => layers.map((Size) => ({ Size })),
    },
  };
  const { neededBytes } = await planSpace(sides, "from-docker", [], [image]);
  expect(neededBytes - RESERVE_BYTES).toBe(expected);
});
