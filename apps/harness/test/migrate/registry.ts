import { waitFor } from "@flotilla/test-support";
import type { RealProcess } from "../../src/index.js";
import type { Server } from "./server.js";

/** Starts an image registry at localhost:5000 of the server. */
export async function startRegistry(server: Server): Promise<RealProcess> {
  const storage = { filesystem: { rootdirectory: "/srv/registry" } };
  server.write({ "registry.yml": { version: "0.1", storage, http: { addr: "127.0.0.1:5000" } } });
  const registry = server.launch("exec docker-registry serve registry.yml");
  await waitFor("the image registry", () => registry.output().includes("listening on"));
  return registry;
}
