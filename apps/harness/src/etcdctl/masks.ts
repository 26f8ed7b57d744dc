/** The cluster-specific values to mask in the output. */
export interface MaskContext {
  /** Maps this cluster's addresses and directories to placeholders that all clusters share. */
  readonly names: ReadonlyMap<string, string>;
  /** The revision before the case. Revisions are shown relative to it. */
  readonly baseRevision: number;
}

/** No case adds this many revisions, so a higher one does not exist. */
const ADDED_MAX = 1_000_000 - 1;

type Rule = readonly [pattern: RegExp, replacement: string];

/** The names of etcdctl's numeric fields that differ between any two clusters. */
const OWN_NUMBERS =
  "raft_term|raftTerm|raftIndex|raftAppliedIndex|dbSize|dbSizeInUse|hash|ttl|totalSize|totalKey";
const OWN_FIELDS = "RaftTerm|RaftIndex|RaftAppliedIndex|DBSize|DBSizeInUse|Hash|TTL|Size|Keys";

const RULES: readonly Rule[] = [
  [/client-[0-9a-f-]{36}/g, "client"],
  [/took = [0-9.]+[a-zµ0-9.]*/g, "took = TIME"],
  [/"took":"[^"]*"/g, '"took":"TIME"'],
  [/"Took" : [^\n]*/g, '"Took" : TIME'],
  [/\b(?:[0-9.]+(?:µs|ms)|\d+\.\d+s)\b/g, "TIME"],
  [/remaining\(\d+s\)/g, "remaining(SECONDS)"],
  [/\b\d+(?:\.\d+)? [kMG]?B\b/g, "SIZE"],
  [new RegExp(`"(${OWN_NUMBERS})":\\d+`, "g"), '"$1":"N"'],
  [new RegExp(`"(${OWN_FIELDS})" : "?\\d+"?`, "g"), '"$1" : N'],
  // 64-bit IDs, in hexadecimal and in decimal digits.
  [/(?<![0-9a-z])[0-9a-f]{12,16}(?![0-9a-z])/g, "ID"],
  [/(?<![0-9a-z.])-?\d{14,20}(?![0-9a-z])/g, "ID"],
  // Padded to 16 digits.
  [/^(Member) +ID/gm, "$1 ID"],
  // `endpoint status`: the term and indexes after the leader and learner columns.
  [/(true|false)(, | \| )(true|false)((?:\2\s*\d+\s*){3})/g, "$1$2$3$2TERM$2INDEX$2APPLIED"],
  // `endpoint hashkv`.
  [/^(\S*ADDRESS\S*), \d+$/gm, "$1, HASH"],
  [/^(\| \S*ADDRESS\S* \|) \d+ \|$/gm, "$1 HASH |"],
];

const REVISION =
  /("(?:revision|create_revision|mod_revision|compact_revision)":|"(?:Revision|CreateRevision|ModRevision|CompactRevision)" : |compacted revision |progress notify: |--rev=|^compaction )(\d+)/g;

/**
 * Masks the cluster-specific values in etcdctl's output, so that clusters that behave alike give
 * equal text.
 */
export function maskText(text: string, context: MaskContext): string {
  let masked = text;
  for (const [own, name] of context.names) masked = masked.replaceAll(own, name);
  masked = masked.replace(REVISION, (_, what: string, revision: string) => {
    return `${what}${relative(Number(revision), context)}`;
  });
  if (/^\+-|\|$/m.test(masked)) masked = masked.replace(/-{2,}/g, "--").replace(/ +/g, " ");
  for (const [pattern, replacement] of RULES) masked = masked.replace(pattern, replacement);
  return masked;
}

/** As {@link maskText}, for lines of `wireText`: a header's IDs and term, and revisions. */
export function maskWireLine(line: string, context: MaskContext): string {
  const [, path = "", value = ""] = /^([\d.]+): (.*)$/.exec(line) ?? [];
  if (/^1\.[124]$/.test(path)) return `${path}: OWN`;
  const isRevision = path === "1.3" || path === "3" || /(^|\.)[23]\.[23]$/.test(path);
  if (isRevision && /^\d+$/.test(value)) return `${path}: ${relative(Number(value), context)}`;
  return maskText(line, context);
}

function relative(revision: number, { baseRevision }: MaskContext): string {
  const added = revision - baseRevision;
  return added < 0 || added > ADDED_MAX ? String(revision) : `base+${added}`;
}

/**
 * Normalizes etcdctl's log: removes timestamps and panic stack traces, and collapses repeated
 * lines.
 */
export function maskLog(stderr: string): string {
  const [head = ""] = stderr.split(/^goroutine |^\[signal /m);
  const lines = head.split("\n").map((line) => {
    if (/^\d{4}-\d\d-\d\d /.test(line)) return line.replace(/^\S+ \S+/, "TIME");
    if (!line.startsWith("{")) return line;
    const entry = JSON.parse(line) as { level: string; msg: string; error?: string };
    return `${entry.level}: ${entry.msg}: ${entry.error ?? ""}`;
  });
  return lines.filter((line, i) => line !== lines[i - 1]).join("\n");
}
