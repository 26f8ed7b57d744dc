import { CatalogWriter } from "../../src/features/images/catalog-writer.js";
import { digestOfName } from "../../src/features/images/project-tags.js";
import { ImageResolver } from "../../src/features/images/resolver.js";
import { IMAGE } from "./deployment-world.js";

/** Gives a deployment world the real tags and resolver of images, in place of its single tag. */
export async function withImages(world) {
  const { view, tags, resolvers } = world;
  const images = new CatalogWriter(world);
  const askRegistry = () => Promise.reject(new Error("there is no registry"));
  const resolver = new ImageResolver({ view, writer: images, askRegistry });
  resolvers[0] = (request) => resolver.resolve(request);
  tags.digestOf = (name, _caller, scope) => digestOfName(view, name, scope);
  /** Stores an image, as a build or pull does: by a project, or else by a user outside any. */
  const pushImage = (tag: string | undefined, digest: string, project?: string) =>
    images.add({ digest, platforms: ["linux/amd64"], size: 1 }, tag ? [tag] : [], false, project);
  await pushImage("localhost/base:latest", IMAGE);
  /** The digest that the project's next `up` deploys. */
  const nextDigest = (name: string, project = "shop") => digestOfName(view, name, { project });
  return { ...world, images, pushImage, nextDigest };
}
