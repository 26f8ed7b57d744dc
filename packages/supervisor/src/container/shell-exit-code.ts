/**
 * Returns the exit code that shells and Docker use for a command that could not be executed: 127
 * if it does not exist, and otherwise 126. `reason` is the message of crun or runc.
 */
export function shellExitCode(reason: string): 126 | 127 {
  if (/permission denied|not permitted|is a directory|format error/i.test(reason)) return 126;
  return /not found|no such file/i.test(reason) ? 127 : 126;
}
