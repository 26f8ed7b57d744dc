// `npm run clean`: deletes what builds, tests and the demo have created in the checkout. The dependencies stay.
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { join, relative } from "node:path";
import { root, workspaces } from "./run.mjs";

const IN_THE_ROOT = [".flotilla", ".cache", "node_modules/.cache", "site/.cache", "site/dist"];
const IN_EACH_WORKSPACE = ["dist", "reports", ".turbo", "node_modules/.vite"];
const paths = [
  ...IN_THE_ROOT.map((name) => join(root, name)),
  ...[".", ...workspaces].flatMap((folder) =>
    IN_EACH_WORKSPACE.map((name) => join(root, folder, name)),
  ),
].filter(existsSync);

if (await isDemoRunning()) fail("the demo is running", "stop it with Ctrl-C, and try again");
const mount = mountPoints().find((point) =>
  paths.some((path) => `${point}/`.startsWith(`${path}/`)),
);
if (mount !== undefined) fail(`${mount} is mounted`, `run umount ${mount}, and try again`);
for (const path of paths) {
  try {
    rmSync(path, { recursive: true, force: true });
  } catch (error) {
    fail(error.message, "run this command as the user who ran the demo and the tests");
  }
}
console.log(`Deleted: ${paths.map((path) => relative(root, path)).join(", ") || "nothing"}`);

function fail(cause, hint) {
  console.error(`error: cannot clean the checkout: ${cause}\nhint: ${hint}`);
  process.exit(1);
}

/** Tells whether one of the demo's machines answers on its API socket. */
async function isDemoRunning() {
  const sockets = [".flotilla/demo", ".flotilla/demo/compose"]
    .map((folder) => join(root, folder))
    .filter(existsSync)
    .flatMap((folder) => readdirSync(folder).map((machine) => join(folder, machine, "api.sock")));
  const answers = (path) =>
    new Promise((resolve) => {
      const socket = connect(path, () => {
        socket.destroy();
        resolve(true);
      });
      socket.on("error", () => resolve(false));
    });
  return (await Promise.all(sockets.map(answers))).includes(true);
}

/** Deleting below a mount point would delete files that are not the checkout's. */
function mountPoints() {
  if (process.platform !== "linux") return [];
  const lines = readFileSync("/proc/self/mounts", "utf8").trim().split("\n");
  return lines.map((line) => line.split(" ")[1].replaceAll("\\040", " "));
}
