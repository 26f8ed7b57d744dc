// `machine ls` in a cluster whose machines are separated by NAT.
import type { MemberInfo, UnderlayPath } from "@flotilla/client";
import type { Context } from "../../command-context.js";
import { type Columns, rowsText } from "../../output/rows.js";
import { UNDERLAY } from "./over-ssh/firewalls/firewall.js";

/** Lists the machines with the path to each from the one that answers, and names the port of a path that is down. */
export async function listWithPaths(
  { api, output, note }: Pick<Context, "api" | "output" | "note">,
  members: readonly MemberInfo[],
  columns: Columns<MemberInfo>,
): Promise<void> {
  const paths = new Map((await api.membership.underlayPaths()).map((path) => [path.id, path]));
  const rows = members.map((member) => ({ ...member, path: paths.get(member.id) }));
  const all = { ...columns, path: (member: MemberInfo) => pathText(member, paths.get(member.id)) };
  await output.show(rows, () => rowsText(members, all, Object.keys(all), output));

  for (const { name, distant, path } of rows) {
    if (path?.state !== "down") continue;
    const isDialled = distant?.exposed !== false;
    const place = path.via ?? (isDialled ? name : "the machines that it connects to");
    note(
      `No packets arrive from ${name}. If it runs, open UDP port ${UNDERLAY.ports[0]} on ${place}.`,
    );
  }
}

function pathText({ state, distant }: MemberInfo, path: UnderlayPath | undefined): string {
  if (state === "removed") return "";
  if (path === undefined) return distant ? "wireguard" : "direct";
  const way = path.via === undefined ? path.endpoint : `via ${path.via}`;
  return ["wireguard", way, path.state === "down" && "(down)"].filter(Boolean).join(" ");
}
