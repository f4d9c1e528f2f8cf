/** Returns a proxy of `target` with the given methods overridden. */
export function overriding<T extends object>(target: T, methods: Partial<T>): T {
  return new Proxy(target, {
    get(_, key): unknown {
      if (Object.hasOwn(methods, key)) return methods[key as keyof T];
      const value: unknown = Reflect.get(target, key);
      return typeof value === 'function' ? value.bind(target) : value;
    },
    // Assigning to an overridden method replaces the override. Writing to the target instead could cause infinite
    // recursion, since the override calls the target's method.
    set: (_, key, value) => Reflect.set(Object.hasOwn(methods, key) ? methods : target, key, value),
  });
}
