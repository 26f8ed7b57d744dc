import CADDY_BACKPORT from "./caddy-backport.sh?raw";
import FIND_MANAGER from "./find-manager.sh?raw";
import INSTALL_PACKAGES from "./install-packages.sh?raw";
import { HOST_PACKAGES, type HostPackage } from "./packages.js";

function findLine({ program, apt, dnf, isOptional, test }: HostPackage): string {
  const list = isOptional ? "optional" : "required";
  const isUsable = test === undefined ? `has ${program}` : `{ ${test}; } >/dev/null 2>&1`;
  return `${isUsable} || ${list}="$${list} $(pick '${apt.join(" ")}' '${dnf.join(" ")}')"`;
}

const DOWNLOADS = HOST_PACKAGES.flatMap(({ program, download }) =>
  download === undefined ? [] : `${program}) echo "; get it from ${download}" ;;`,
);

/**
 * A POSIX shell script that changes nothing. It sets `manager` to `apt`, `dnf` or nothing, and
 * `required` and `optional` to the missing packages. PATH must include the sbin directories.
 */
export const FIND_PACKAGES_SCRIPT: string = [FIND_MANAGER, ...HOST_PACKAGES.map(findLine), ""].join(
  "\n",
);

/**
 * A POSIX shell script for root that installs the missing packages, and removes none. It fails if a
 * required one cannot be installed, and prints a warning for an optional one.
 */
export const INSTALL_PACKAGES_SCRIPT: string = [
  FIND_PACKAGES_SCRIPT,
  `download() { case $1 in ${DOWNLOADS.join(" ")} esac; }`,
  CADDY_BACKPORT,
  INSTALL_PACKAGES,
].join("\n");
