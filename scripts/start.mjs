// `npm start`: builds what changed, installs the demo's programs, and runs the demo. Running needs no
// declarations, which take most of a build.
import { run } from "./run.mjs";

const args = process.argv.slice(2);
await run("building (what did not change is not built again)", ["turbo", "run", "build:js"]);
if (!args.includes("--processes") && !args.includes("--help")) {
  await run("looking for the demo's programs", ["/bin/sh", "scripts/install-demo-tools.sh"]);
}
const { demo } = await import("../apps/harness/dist/demo.js");
process.exit(await demo(args));
