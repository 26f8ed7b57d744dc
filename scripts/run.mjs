// Runs one of the workspace's own tools and ends this process when it fails.
import { spawn } from "node:child_process";
import { readdirSync } from "node:fs";
import { join, resolve as resolvePath } from "node:path";
import { fileURLToPath } from "node:url";

export const root = fileURLToPath(new URL("..", import.meta.url));

/** The folder of each workspace, relative to the root. */
export const workspaces = ["packages", "apps"].flatMap((folder) =>
  readdirSync(join(root, folder)).map((name) => `${folder}/${name}`),
);

export async function run(what, [tool, ...args], { optional = false } = {}) {
  console.log(`… ${what}`);
  const child = spawn(resolvePath(root, "node_modules/.bin", tool), args, {
    cwd: root,
    stdio: "inherit",
    env: { ...process.env, TURBO_TELEMETRY_DISABLED: "1" },
  });
  const status = await new Promise((resolve) => {
    child.once("exit", resolve);
    child.once("error", (error) => {
      console.error(error.message);
      resolve(1);
    });
  });
  if (status !== 0 && !optional) process.exit(status ?? 1);
  return status === 0;
}
