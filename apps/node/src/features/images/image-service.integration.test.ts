import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { expect, it, onTestFinished } from "vitest";
import { ImageService } from "./image-service.js";

it("replaces a process that is never idle, and loses no job", async () => {
  const root = mkdtempSync(join(tmpdir(), "flotilla-image-service-"));
  const socket = join(root, "images.sock");
  const paths = { directory: join(root, "images"), daemonSocket: join(root, "api.sock"), socket };
  const settings = { ...paths, missing: ["crun"], mirrors: {}, insecureRegistries: [] };
  const service = new ImageService(settings, pino({ level: "silent" }));
  onTestFinished(async () => {
    await service.close();
    rmSync(root, { recursive: true });
  });
  const job = () => service.run("collect", { drop: [] });

  // Each process creates the socket again.
  await job();
  const firstStart = statSync(socket).ctimeMs;
  for (let round = 0; round < 20; round++) await Promise.all(Array.from({ length: 7 }, job));
  expect(statSync(socket).ctimeMs).not.toBe(firstStart);
});
