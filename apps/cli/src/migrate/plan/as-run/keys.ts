/** Has the keys of `T`, each of which may be empty. */
type Loose<T> = { readonly [Key in keyof T]?: T[Key] | null | undefined | false | 0 | "" };

/** Leaves out the keys that are empty, false or zero, as a loaded Compose file does. */
export function stated<T extends object>(keys: Loose<T>): Partial<T> {
  const entries = Object.entries(keys).filter(([, value]) => !isEmpty(value));
  return Object.fromEntries(entries) as Partial<T>;
}

/** Returns those of these keys that an object has. */
export function pick<T extends object>(source: T, keys: readonly (keyof T)[]): Partial<T> {
  const entries = Object.entries(source).filter(([key]) => keys.includes(key as keyof T));
  return Object.fromEntries(entries) as Partial<T>;
}

/** Returns an object without these keys. */
export function omit<T extends object>(source: T, keys: readonly (keyof T)[]): T {
  const entries = Object.entries(source).filter(([key]) => !keys.includes(key as keyof T));
  return Object.fromEntries(entries) as T;
}

function isEmpty(value: unknown): boolean {
  return typeof value === "object" ? Object.keys(value ?? {}).length === 0 : !value;
}
