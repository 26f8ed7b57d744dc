/** The major version of Node that runs Flotilla. Its archives have this one. */
export const NODE_MAJOR = 26;
/** The oldest minor version of it that has all the built-in functions that Flotilla calls. */
const NODE_MINOR = 15;

/**
 * Returns the error to print if this Node is too old. npm only warns of that, and the program would then
 * fail at its first use of a newer feature. Call this before the program's bundle is compiled.
 */
export function outdatedNodeError(program: string): string | undefined {
  const [major = 0, minor = 0] = process.versions.node.split(".").map(Number);
  if (major > NODE_MAJOR || (major === NODE_MAJOR && minor >= NODE_MINOR)) return undefined;
  return (
    `error: ${program} needs Node ${NODE_MAJOR}.${NODE_MINOR} or later, but ${process.execPath} is ${process.version}\n` +
    "  hint: update that Node, or install Flotilla with install.sh, which includes one\n"
  );
}
