import { openImageStore, parsePlatform } from "@flotilla/image";
import { packPath } from "@flotilla/image/build/context";
import { createRegistryClient, dockerCredentials } from "@flotilla/image/registry";

async function publish(base: string, folder: string, target: string): Promise<void> {
  const credentials = dockerCredentials({ environment: process.env }); // those of `docker login`
  const registry = createRegistryClient({ credentials });
  const store = await openImageStore({ directory: ".images" }); // a cache for the next run
  try {
    const [from, to] = [registry.repository(base), registry.repository(target)];
    const omit = [".git", "**/.env*"]; // as in .dockerignore
    const layer = await store.createLayer(
      packPath(folder, { name: "app", omit, reproducible: true }),
    );
    const images: string[] = [];
    for (const platform of ["linux/amd64", "linux/arm64"].map(parsePlatform)) {
      const parent = await store.pull(from, from.reference, { platform, unpack: false });
      const image = await store.createImage({
        parent: parent.digest,
        layers: [layer],
        extendConfig: { WorkingDir: "/app", Env: ["NODE_ENV=production"] },
      });
      images.push(image.digest);
    }
    console.log((await store.pushIndex(images, to, { tag: to.reference })).digest);
  } finally {
    await store.close();
    await registry.close();
  }
}

const [base, folder, target] = process.argv.slice(2);
if (base && folder && target) await publish(base, folder, target);
else console.log("usage: node add-folder.js localhost:5000/base:1 dist localhost:5000/web:1");
