// The `repository` and `homepage` of a packed package. The manifests name no address: it comes from the clone's remote.
import { spawnSync } from "node:child_process";

/** These serve a repository over HTTPS at the path that SSH uses. Other hosts may not. */
const FORGES = ["github.com", "gitlab.com", "codeberg.org", "bitbucket.org"];
/** Addresses, names without a dot, and the domains that are reserved for private use or for examples. */
const PRIVATE_HOST =
  /^[\d.]+$|^[^.]*$|(^|\.)(localhost|localdomain|local|internal|intranet|lan|home|corp|arpa|test|invalid|example(\.\w+)?)$/;

/** Returns the web address of a git remote, without credentials, or undefined if it has no public one. */
export function publicAddress(remote) {
  // git reads `USER@HOST:PATH` as an SSH address.
  const address = remote.replace(/^([^/:]+@[^/:]+):/, "ssh://$1/");
  if (!URL.canParse(address)) return undefined;
  const { protocol, host, hostname, pathname } = new URL(address);
  const path = pathname.replace(/(\.git)?\/?$/, "");
  if (protocol === "ssh:" && FORGES.includes(hostname)) return `https://${hostname}${path}`;
  if (protocol === "https:" && !PRIVATE_HOST.test(hostname)) return `https://${host}${path}`;
  return undefined;
}

/** Returns the manifest's fields for the package in a directory: none unless the remote `origin` is public. */
export function originFields(directory) {
  const git = (...args) =>
    spawnSync("git", args, { cwd: directory, encoding: "utf8" }).stdout ?? "";
  const homepage = publicAddress(git("config", "remote.origin.url").trim());
  if (homepage === undefined) return {};
  const folder = git("rev-parse", "--show-prefix").trim().replace(/\/$/, "");
  const repository = {
    type: "git",
    url: `git+${homepage}.git`,
    ...(folder && { directory: folder }),
  };
  return { repository, homepage };
}
