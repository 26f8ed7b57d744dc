// The `prepack`, `postpack` and `postpublish` scripts of each published package. The first adds `repository` and
// `homepage` to its package.json, and the last one of npm's command removes them again.
import { readFileSync, writeFileSync } from "node:fs";
import { originFields } from "./origin.mjs";

const { npm_command: command, npm_lifecycle_event: event } = process.env;
// After packing, `npm publish` reads the file again for the registry's page.
const isNeeded = event === "prepack" || (event === "postpack" && command === "publish");

const { repository, homepage, ...manifest } = JSON.parse(readFileSync("package.json", "utf8"));
const fields = isNeeded ? originFields(".") : {};
if (fields.homepage !== homepage) {
  writeFileSync("package.json", `${JSON.stringify({ ...manifest, ...fields }, null, 2)}\n`);
}
