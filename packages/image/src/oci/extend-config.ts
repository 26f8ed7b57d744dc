import type { ContainerConfig } from "./types.js";

const nameOf = (variable: string): string | undefined => variable.split("=", 1)[0];

/** Applies `CreateImageOptions.extendConfig` to a configuration. */
export function extendConfig(
  base: ContainerConfig,
  changes: ContainerConfig = {},
): ContainerConfig {
  const { Env, Labels, ExposedPorts, Volumes, Entrypoint } = changes;
  const given = Object.entries(changes).filter(([, value]) => value !== undefined);
  const replaced = new Set(Env?.map(nameOf));
  const inherited = base.Env?.filter((variable) => !replaced.has(nameOf(variable))) ?? [];
  return {
    ...base,
    ...(Entrypoint && { Cmd: undefined }),
    ...Object.fromEntries(given),
    ...(Env && { Env: [...inherited, ...Env] }),
    ...(Labels && { Labels: { ...base.Labels, ...Labels } }),
    ...(ExposedPorts && { ExposedPorts: { ...base.ExposedPorts, ...ExposedPorts } }),
    ...(Volumes && { Volumes: { ...base.Volumes, ...Volumes } }),
  };
}
