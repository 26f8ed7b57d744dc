import { isIPv4 } from "node:net";

/**
 * The variables in which units written for CoreOS find their machine's address. The daemon's own
 * environment overrides them, for machines whose public address differs from the cluster's.
 */
export function coreosVariables(
  address: string,
  environment: Readonly<Record<string, string | undefined>>,
): Record<string, string> {
  const variables: Record<string, string> = {};
  for (const name of ["COREOS_PRIVATE_IPV4", "COREOS_PUBLIC_IPV4"]) {
    const value = environment[name] || address;
    if (isIPv4(value)) variables[name] = value;
  }
  return variables;
}
