import { NodeError } from "../../errors.js";
import { findProgram } from "../../find-program.js";
import { warn } from "./report.js";

const NETWORK_PROGRAMS = [
  ["ip", "iproute2", "container networks need it"],
  ["conntrack", "conntrack", "without it connections to a dead container hang"],
  ["wg", "wireguard-tools", "without it container traffic between machines is unencrypted"],
] as const;

/** Warns of each missing program that some units need. Throws if Perl is missing: no unit runs without it. */
export function checkPrerequisites(path: string): void {
  const has = (name: string): boolean => findProgram(name, path) !== undefined;
  if (!has("caddy")) {
    warn(
      "Caddy (caddy) is not on PATH, so this machine cannot serve Ingress= host names; install the package caddy",
    );
  }
  for (const [program, name, purpose] of NETWORK_PROGRAMS) {
    if (!has(program))
      warn(`${program} is not on PATH, and ${purpose}; install the package ${name}`);
  }
  if (!has("crun") && !has("runc")) {
    warn(
      "crun (or runc) is not on PATH, so this machine cannot run containers; install the package crun",
    );
  }
  if (!has("nft")) {
    warn(
      "nftables (nft) is not on PATH, and container networks need it; install the package nftables",
    );
  }
  if (has("perl")) return;
  throw new NodeError(
    "failed",
    "Perl (perl) is not on PATH, and flotillad needs it to start units",
    {
      hint: "install the package perl-base (Debian, Ubuntu) or perl-interpreter (Fedora)",
    },
  );
}
