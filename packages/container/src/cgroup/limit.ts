/** Controllers by their v1 names; `blkio` is `io` in v2. eBPF programs always attach to v2. */
export type Controller = "cpu" | "cpuset" | "memory" | "pids" | "blkio" | "bpf";

export type Write = readonly [file: string, content: string];

/** The file writes for a limit in each cgroup version; absent if that version lacks it. */
export interface Writes {
  readonly v2?: readonly Write[];
  readonly v1?: readonly Write[];
}

/** One limit. It is enforced if any of its writes succeeds, or if all its programs attach. */
export interface Limit extends Writes {
  /** Its name in the specification, which is reported if it cannot be enforced. */
  readonly name: string;
  readonly controller: Controller;
}
