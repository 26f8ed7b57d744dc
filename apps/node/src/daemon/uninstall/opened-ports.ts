// Finds the firewall rules of `flotilla machine init` and `add`, which an uninstall keeps.
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { readIfPresent } from "../../pki/files.js";

/** The set-up's mark in ufw's rules. */
const UFW_COMMENT = `comment=${Buffer.from("flotilla").toString("hex")}`;
/** The set-up's mark in firewalld's rules. */
const FIREWALLD_PRIORITY = 'priority="30153"';

/** Returns a line for each firewall that has such rules. */
export async function describeOpenedPorts(systemRoot: string): Promise<string[]> {
  const lines: string[] = [];
  if (readIfPresent(join(systemRoot, "etc/ufw/user.rules"))?.includes(UFW_COMMENT)) {
    lines.push(
      'Kept the ports that were opened in ufw; "ufw status numbered" marks them with "flotilla".',
    );
  }

  const zones = join(systemRoot, "etc/firewalld/zones");
  const names = await readdir(zones).catch(() => []);
  // firewalld keeps each zone's previous version as NAME.xml.old.
  const files = names.filter((name) => name.endsWith(".xml")).map((name) => join(zones, name));
  if (files.some((file) => readIfPresent(file)?.includes(FIREWALLD_PRIORITY))) {
    lines.push(
      `Kept the ports that were opened in firewalld; "firewall-cmd --list-all-zones" shows them with ${FIREWALLD_PRIORITY}.`,
    );
  }
  return lines;
}
