import { useEffect, useRef, useState } from "preact/hooks";
import { NoResponse } from "../api/http.js";
import { isVisible } from "./browser.js";
import { changes } from "./cluster.js";
import { type Pace, refresher } from "./refresher.js";

/** A query that got no response is repeated after this time, whatever its interval is. */
const RETRY_MS = 2_000;

/** The last result, and the error if the last attempt failed. Both are absent while loading. */
export interface Query<T> {
  readonly data?: T;
  readonly error?: Error;
}

export interface QueryOptions extends Partial<Pace> {
  /** Another key discards the result and loads again. */
  readonly key?: string;
  /** Whether cluster events trigger a reload. Default true. */
  readonly onChange?: boolean;
}

/** Loads data while the component is mounted and the tab is visible. */
export function useQuery<T>(
  load: (signal: AbortSignal, previous: T | undefined) => Promise<T>,
  { key = "", intervalMs = 5_000, pauseMs, onChange = true }: QueryOptions = {},
): Query<T> {
  const [state, setState] = useState<Query<T> & { readonly key: string }>({ key });
  const current = state.key === key ? state : {};
  const latest = useRef({ load, current });
  latest.current = { load, current };
  const visible = isVisible.value;

  useEffect(() => {
    if (!visible) return;
    const stop = new AbortController();
    const { signal } = stop;
    let last: Query<T> = latest.current.current;
    const run = async (): Promise<void> => {
      try {
        last = { data: await latest.current.load(signal, last.data) };
      } catch (error) {
        last = { ...last, error: error as Error };
        if (error instanceof NoResponse) setTimeout(() => refresh(), RETRY_MS);
      }
      if (!signal.aborted) setState({ ...last, key });
    };
    const refresh: () => void = refresher(run, { intervalMs, pauseMs }, signal);
    const seen = changes.peek();
    if (onChange) {
      const unsubscribe = changes.subscribe((count) => count > seen && refresh());
      signal.addEventListener("abort", unsubscribe);
    }
    return () => stop.abort();
  }, [key, intervalMs, pauseMs, onChange, visible]);

  return current;
}
