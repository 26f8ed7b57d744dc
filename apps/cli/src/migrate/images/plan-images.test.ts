import { expect, it } from "vitest";
import type { Pair, Sides } from "../sides.js";
import { planImages } from "./plan-images.js";

const RootFS = { Layers: ["sha256:1"] };
const IMAGES = {
  v1: { Size: 10, RootFS },
  v2: { Size: 10, RootFS },
  partial: { Size: 1, RootFS: {} },
};
const docker = { image: async (id: string) => IMAGES[id], json: async () => ({ SizeRootFs: 30 }) };
const plan = (...pairs: Pair[]) => planImages({ docker } as unknown as Sides, pairs);

function pair(name: string, tag: string, Image: string, Running = true): Pair {
  const [project, service] = name.split("-");
  const container = {
    Id: name,
    Name: name,
    Image,
    Created: "",
    State: { Running },
    Config: { Image: tag },
  };
  const content = `[Container]\nImage=${tag}\n`;
  return { project, service, unit: `${name}@1.service`, content, container } as Pair;
}

it("keeps each project's own version of a tag, and counts an image once", async () => {
  const reference = "docker.io/library/notes:latest";
  const pairs = [
    pair("a-web", "notes", "v1"),
    pair("b-web", "notes", "v2"),
    pair("c-web", "notes", "v1"),
  ];
  expect(await plan(...pairs)).toMatchObject({
    images: [
      { project: "a", reference, dockerId: "v1", bytes: 10 },
      { project: "b", reference, dockerId: "v2", bytes: 10 },
      { project: "c", reference, dockerId: "v1", bytes: 0 },
    ],
    remarks: [],
  });
});

it("prefers the running version to that of a stopped container, and says so", async () => {
  expect(
    await plan(pair("a-job", "notes", "v2", false), pair("a-web", "notes", "v1")),
  ).toMatchObject({
    images: [{ dockerId: "v1", services: ["web", "job"] }],
    remarks: [{ refuses: false }],
  });
});

it.each(["gone", "partial"])("exports a container whose image is %s", async (id) => {
  const { images } = await plan(pair("a-web", "notes", id));
  expect(images).toMatchObject([{ exportedContainer: "a-web", bytes: 30 }]);
});

it.each([
  ["a pulled image", { RepoDigests: ["notes@sha256:1"] }, false],
  ["an image in containerd's store", { Id: "sha256:1", RepoDigests: ["notes@sha256:1"] }, true],
  ["a build in the classic store", { RepoDigests: [] }, true],
  [
    "a build of Compose in containerd's store",
    { RepoDigests: ["notes@sha256:1"], Config: { Labels: { "com.docker.compose.project": "a" } } },
    true,
  ],
])("tells whether %s may have been built here", async (_, image, isBuilt) => {
  const sides = { docker: { image: async () => ({ ...image, RootFS }) } };
  const { images } = await planImages(sides, [pair("a-web", "notes", "v1")]);
  expect(images).toMatchObject([{ isBuilt }]);
});
