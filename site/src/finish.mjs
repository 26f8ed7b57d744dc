// Adds the API reference to the built pages, and fails if a page has a dead link.
import { cpSync } from "node:fs";
import { join } from "node:path";
import { findDeadLinks } from "./dead-links.mjs";
import { routeOf } from "./links.mjs";
import { findPages } from "./pages.mjs";
import { BASE, OUTPUT, STAGED_API } from "./settings.mjs";

cpSync(STAGED_API, join(OUTPUT, "api"), { recursive: true });

const routes = [...findPages().keys()].map(routeOf);
const deadLinks = findDeadLinks(routes, { folder: OUTPUT, base: BASE });
for (const { route, link } of deadLinks) console.error(`error: dead link in ${route}: ${link}`);
if (deadLinks.length > 0) process.exit(1);

console.log(`Built ${routes.length} pages and the API reference in site/dist`);
console.log("To read them, run: npm run preview --prefix site");
