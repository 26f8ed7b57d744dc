/** The system calls that Node lacks, with their numbers on x64 and on arm64. */
const SYSTEM_CALLS = {
  getxattr: [191, 8],
  llistxattr: [195, 12],
  statx: [332, 291],
  utimensat: [280, 88],
} as const;

/** Returns the command that runs a Perl script, whose first arguments are the numbers of these system calls. */
export function perlCommand(
  script: string,
  calls: readonly (keyof typeof SYSTEM_CALLS)[],
): string[] {
  const column = ["x64", "arm64"].indexOf(process.arch);
  if (column === -1) throw new Error(`${process.arch} is not supported`);
  const numbers = calls.map((call) => `${SYSTEM_CALLS[call][column]}`);
  return ["perl", "-e", script, ...numbers];
}
