import { openImageStore } from "@flotilla/image";
import { packPath } from "@flotilla/image/build/context";
import { createRegistryClient, dockerCredentials } from "@flotilla/image/registry";

async function publish(base: string, folder: string, target: string): Promise<void> {
  const credentials = dockerCredentials({ environment: process.env }); // those of `docker login`
  const registry = createRegistryClient({ credentials });
  await using store = await openImageStore({ directory: ".images" }); // a cache for the next run
  try {
    const from = registry.repository(base);
    const parent = await store.pull(from, from.reference, { unpack: false });
    const layer = await store.createLayer(packPath(folder, { name: "app", reproducible: true }));
    const image = await store.createImage({
      parent: parent.digest,
      layers: [layer],
      extendConfig: { WorkingDir: "/app", Env: ["NODE_ENV=production"] },
    });
    const to = registry.repository(target);
    console.log((await store.push(image.digest, to, { tag: to.reference })).digest);
  } finally {
    await registry.close();
  }
}

const [base, folder, target] = process.argv.slice(2);
if (base && folder && target) await publish(base, folder, target);
else console.log("usage: node add-folder.js localhost:5000/base:1 dist localhost:5000/web:1");
