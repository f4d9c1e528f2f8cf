/** Returns a proxy of `target` with the given methods overridden. */
export function overriding<T extends object>(target: T, methods: Partial<T>): T {
  return new Proxy(target, {
    get(_, key): unknown {
      if (Object.hasOwn(methods, key)) return methods[key as keyof T];
      const value: unknown = Reflect.get(target, key);
      return typeof value === 'function' ? value.bind(target) : value;
    },
    // If a caller assigns to an overridden method, store the new function in `methods`. Storing it on `target` could
    // cause infinite recursion: the new function may wrap the override, and the override calls the method on `target`.
    set: (_, key, value) => Reflect.set(Object.hasOwn(methods, key) ? methods : target, key, value),
  });
}
