/** Returns a proxy of `target` with the given methods overridden. */
export function overriding<T extends object>(target: T, methods: Partial<T>): T {
  return new Proxy(target, {
    get(_, key): unknown {
      if (Object.hasOwn(methods, key)) return methods[key as keyof T];
      const value: unknown = Reflect.get(target, key);
      return typeof value === 'function' ? value.bind(target) : value;
    },
    // If a caller replaces an overridden method, store the replacement in `methods` rather than on `target`. The
    // replacement may call the previous override, which in turn calls the method on `target`. If the replacement were
    // stored on `target`, these calls would recurse forever.
    set: (_, key, value) => Reflect.set(Object.hasOwn(methods, key) ? methods : target, key, value),
  });
}
