import { canMount } from "@flotilla/test-support/abilities";
import { describe, expect, it } from "vitest";
import { file, MemorySource, tar } from "../support/images.js";
import { useBuilder } from "./support.js";

describe.skipIf(!canMount)("FROM", () => {
  const { build, read, store } = useBuilder();

  /** Pulls an image whose file /tag has the tag. */
  async function pull(tag: string) {
    const source = new MemorySource();
    source.image("latest", [tar([file("tag", tag)])]);
    return await store().pull(source, "latest", { tag });
  }
  const baseOf = async (name: string) => read((await build(`FROM ${name}`)).image, "/tag");

  it.each([
    ["busybox", "busybox"],
    ["alpine:3", "docker.io/library/alpine:3"],
    ["library/debian:latest", "debian"],
    ["localhost:5000/base", "localhost:5000/base"],
  ])("finds the tag %s as %s, and leaves it as it is stored", async (tag, name) => {
    const { digest } = await pull(tag);
    expect(await baseOf(name)).toBe(tag);
    expect((await store().get(tag)).digest).toBe(digest);
  });

  it("prefers the canonical tag, even if it is older", async () => {
    await pull("docker.io/library/both:latest");
    await pull("both");
    expect(await baseOf("both")).toBe("docker.io/library/both:latest");
  });

  it("finds a digest", async () => {
    const { digest } = await pull("pinned");
    expect(await baseOf(`pinned@${digest}`)).toBe("pinned");
  });

  it.each(["near:2", "localhost/near", `near@sha256:${"0".repeat(64)}`])(
    "does not take the tag near for %s",
    async (name) => {
      await pull("near");
      await expect(baseOf(name)).rejects.toThrow("is not in the store");
    },
  );
});
