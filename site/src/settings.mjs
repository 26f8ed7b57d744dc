// The site's folders and addresses.
import { join } from "node:path";
import { originFields } from "../../scripts/package/origin.mjs";
import { root } from "../../scripts/run.mjs";

/** The copies of the pages and pictures, which VitePress reads. */
export const STAGED_PAGES = join(root, "site/.cache/pages");
/** TypeDoc's output. It is outside the site until the end, because VitePress empties that folder. */
export const STAGED_API = join(root, "site/.cache/api");
export const OUTPUT = join(root, "site/dist");

/** The path under which the site is served, with a slash at both ends. */
export const BASE = `/${process.env.SITE_BASE ?? ""}/`.replaceAll(/\/+/g, "/");

/** The repository's web address, or undefined if the remote `origin` is not public. */
export const REPOSITORY = originFields(root).homepage;
