/** The oldest major version of Node that runs Flotilla. Its archives have this one. */
export const NODE_MAJOR = 26;

/**
 * Returns the error to print if this Node is too old. npm only warns of that, and the program would then
 * fail at its first use of a newer feature. Call this before the program's bundle is compiled.
 */
export function outdatedNodeError(program: string): string | undefined {
  if (Number.parseInt(process.versions.node, 10) >= NODE_MAJOR) return undefined;
  return (
    `error: ${program} needs Node ${NODE_MAJOR} or later, but ${process.execPath} is ${process.version}\n` +
    "  hint: update that Node, or install Flotilla with install.sh, which includes one\n"
  );
}
