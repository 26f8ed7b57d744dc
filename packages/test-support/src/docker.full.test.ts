import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { dockerUnavailable, TestDocker } from "./docker.js";

test.skipIf(dockerUnavailable())("builds and runs a Compose project", async () => {
  const cwd = mkdtempSync(join(tmpdir(), "docker-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  copyFileSync("/bin/busybox", join(cwd, "busybox"));
  const run = '["/busybox", "sh", "-c", "echo built >/file"]';
  writeFileSync(join(cwd, "Dockerfile"), `FROM scratch\nCOPY busybox /\nRUN ${run}`);
  const app = "{build: ., image: localhost/app, command: /busybox cat /file}";
  writeFileSync(join(cwd, "compose.yaml"), `name: test\nservices: {app: ${app}}`);
  await using docker = await TestDocker.start();
  await docker.run(["compose", "build"], { cwd });
  expect(await docker.run(["compose", "run", "--rm", "app"], { cwd })).toBe("built\n");
  await expect(docker.run(["inspect", "absent"])).rejects.toThrow(/no such object/i);
});
