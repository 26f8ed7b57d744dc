// Lists the keys of the Compose specification's JSON schema.

/** A step of a path: a key, an item of a list, or a name that the user chooses. */
export type Step = string | 0 | typeof NAME;
export const NAME = "a";

/** A key of the schema, with the alternatives for its value. */
export interface SchemaKey {
  readonly path: readonly Step[];
  /** It has no keys of its own. */
  readonly isLeaf: boolean;
  readonly types: readonly string[];
  readonly choices: readonly unknown[];
}

/** Returns every key that the schema allows, parents first. */
export function keysOf(schema): SchemaKey[] {
  /** Returns a definition and all that it refers to or combines. */
  function partsOf(node) {
    const target = node.$ref
      ?.split("/")
      .slice(1)
      .reduce((parent, key) => parent[key], schema);
    const others = [target ?? [], node.allOf ?? [], node.oneOf ?? [], node.anyOf ?? []].flat();
    return [node, ...others.flatMap(partsOf)];
  }

  function below(node, path: readonly Step[]): SchemaKey[] {
    return partsOf(node).flatMap(({ properties = {}, patternProperties = {}, items }) => [
      ...Object.entries(properties).flatMap(([key, value]) => keyAt(value, [...path, key])),
      ...Object.values(patternProperties).flatMap((value) => below(value, [...path, NAME])),
      ...(items ? below(items, [...path, 0]) : []),
    ]);
  }

  function keyAt(node, path: readonly Step[]): SchemaKey[] {
    const inner = below(node, path);
    const parts = partsOf(node);
    const types = parts.flatMap(({ type = [] }) => type);
    const choices = parts.flatMap((part) => part.enum ?? []);
    return [{ path, isLeaf: inner.length === 0, types, choices }, ...inner];
  }

  return below(schema, []);
}

/** Returns a copy of `base` with a value at a path. Other values on the way give way to it. */
export function withValue(base, [step, ...rest]: readonly Step[], value: unknown) {
  if (step === undefined) return value;
  const isFitting = typeof base === "object" && Array.isArray(base) === (step === 0);
  const inner = withValue(isFitting ? base?.[step] : undefined, rest, value);
  return step === 0 ? [inner] : { ...(isFitting && base), [step]: inner };
}
