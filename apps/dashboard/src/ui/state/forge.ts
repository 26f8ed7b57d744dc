// Derives the addresses of a forge's web pages from a repository's URL. No forge is asked.
import type { GitFollow } from "@flotilla/client";

/** The parts of a forge's addresses between the repository and the branch. */
interface Layout {
  readonly edit: string;
  readonly tree: string;
}

const GITHUB: Layout = { edit: "edit", tree: "tree" };
const GITLAB: Layout = { edit: "-/edit", tree: "-/tree" };
const BITBUCKET: Layout = { edit: "src", tree: "src" };
const FORGEJO: Layout = { edit: "_edit", tree: "src/branch" };

interface Repository {
  /** With the port, if the web pages have one. */
  readonly host: string;
  /** The owner, any groups, and the name. */
  readonly path: readonly string[];
}

const HTTPS = /^https:\/\/(?:[^@/]*@)?(?<host>[a-z\d.-]+(?::\d+)?)\/(?<path>.+)$/i;
const SSH = /^ssh:\/\/git@(?<host>[a-z\d.-]+)(?::\d+)?\/(?<path>.+)$/i;
const SCP = /^git@(?<host>[a-z\d.-]+):(?<path>.+)$/i;
/** A name that forges allow. The path of a plain SSH server, such as `/srv/shop` or `~/shop`, has others. */
const NAME = /^(?!\.+$)[\w.-]+$/;

function repositoryOf(url: string): Repository | undefined {
  const { host, path } = (HTTPS.exec(url) ?? SSH.exec(url) ?? SCP.exec(url))?.groups ?? {};
  if (host === undefined || path === undefined) return undefined;
  const names = path.replace(/(?:\.git)?\/?$/, "").split("/");
  if (names.length < 2 || !names.every((name) => NAME.test(name))) return undefined;
  // These hosts serve only SSH, on port 443.
  return { host: host.toLowerCase().replace(/^(?:alt)?ssh\./, ""), path: names };
}

/** A forge that its host name does not reveal is taken for Forgejo or Gitea, unless it has GitLab's subgroups. */
function layoutOf({ host, path }: Repository): Layout {
  if (host.includes("github")) return GITHUB;
  if (host === "bitbucket.org") return BITBUCKET;
  return host.includes("gitlab") || path.length > 2 ? GITLAB : FORGEJO;
}

/**
 * Returns the address at which a forge edits a project's Compose file, or lists its folder of units. It is
 * always an HTTPS address of the repository's host. A URL that is not like a forge's has none.
 */
export function forgeLink({
  url,
  branch,
  file,
  isFolder,
}: Pick<GitFollow, "url" | "branch" | "file" | "isFolder">): string | undefined {
  const repository = repositoryOf(url);
  if (repository === undefined || branch === undefined || file === undefined) return undefined;
  const { edit, tree } = layoutOf(repository);
  const place = `${branch}/${file}`.split("/").filter((name) => !/^\.{0,2}$/.test(name));
  const parts = [...repository.path, isFolder ? tree : edit, ...place.map(encodeURIComponent)];
  return `https://${repository.host}/${parts.join("/")}`;
}
